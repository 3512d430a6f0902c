package sim

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/wire"
)

// This file makes the state of one node diverge, and checks that the node keeps that state to
// itself once it has been found to be wrong. The trial follows all other faults of a run, because
// the oracle for damage assumes that any intact node can supply a snapshot.

// A Diverger is a Service whose states the simulation may corrupt. Other services run without
// Plan.Diverges.
type Diverger interface {
	Service
	// Reveals tries each way in which a client can obtain a node's state, including a backup. It
	// returns the name of one that has succeeded, or "".
	Reveals(ctx context.Context, p *Process) string
}

const (
	// divergedStateTrial is the name under which a result counts the trial.
	divergedStateTrial = "diverged state"
	// divergenceTrialDuration is how long faults are injected during the trial.
	divergenceTrialDuration = 12 * time.Second
	// verdictDurableAge is the time after which a verdict must survive a crash.
	verdictDurableAge = 2 * time.Second
	// snapshotReadTime is how long a job that has begun may still send a piece of a snapshot.
	snapshotReadTime = 200 * time.Millisecond
	// phantomClient is a client ID that no node uses.
	phantomClient = paxos.MaxNodes - 1
)

// divergenceOracle follows the one machine whose state has been corrupted.
type divergenceOracle struct {
	machine *Machine // nil before the trial
	over    bool     // the machine has the right state again, and all nodes know that

	condemned      *Process // the process that found its state to be wrong; nil without a verdict
	condemnedAt    time.Duration
	verdictDurable bool
	unawareAt      time.Duration // when the machine last ran without knowing of a difference
	mayHaveSpread  bool          // it has supplied a snapshot at such a time
}

func (d *divergenceOracle) active() bool { return d.machine != nil && !d.over }

// wantsDivergenceTrial reports whether a cluster that has recovered should undergo the trial.
func (w *World) wantsDivergenceTrial() bool {
	return w.Plan.Diverges && w.divergence.machine == nil && !w.hasUnrepairedDamage()
}

// divergeUnderFaults corrupts the state of a node, and then injects faults while clients write.
func (w *World) divergeUnderFaults() {
	victim := w.maybePickLeader()
	if victim == nil {
		victim = w.AnyProcess()
	}
	w.corruptState(victim)

	// Without a snapshot, the first restart would compute the right state from the log.
	if !w.Chance(4) {
		w.After(w.Between(0, time.Second), func() { w.runMaintenanceCommands(victim, 0) })
	}

	w.runClient()
	w.runClient()
	for at := time.Second; at < divergenceTrialDuration; at += w.Between(0, 3*time.Second) {
		w.After(at, func() {
			p := Pick(w.Random, w.runningProcess(victim.ID()), w.AnyProcess())
			if p != nil && p.Serves() {
				Pick(w.Random, w.crash, w.cutPower, w.cutAllPower, w.restart, w.pauseProcess,
					w.partition, w.stallDisk, w.fillDisk, w.damageWrongNode, w.damageWrongNode)(
					p, w.Between(0, min(2*time.Second, divergenceTrialDuration-at)))
			}
		})
	}

	w.extendFaultPhase(divergenceTrialDuration + recoveryTimeout)
	w.operator.lastTrialAt = w.now + divergenceTrialDuration
	w.operator.recoveredNodes = 0
}

// corruptState makes a machine execute a command that is not in the log. The command changes only
// the table of sessions, so all checks of the clients' results stay in force.
func (w *World) corruptState(p *Process) {
	w.logEvent(p.ID(), "computes a wrong state")
	w.result.Faults[divergedStateTrial]++
	w.divergence.machine = p.machine
	p.Go(func() {
		// If this fails, the state stays right, which the oracle allows.
		_ = p.Engine.ReadStale(context.Background(), func() {
			m := p.Engine.Machine()
			m.BeginBatch()
			defer m.EndBatch()
			m.Apply(p.Engine.Status().Applied, &paxos.Entry{
				Kind:   paxos.Value,
				Client: phantomClient,
				Seq:    1,
				Data:   m.NoopCommand(),
			}, false)
		})
	})
	w.temptWrongNode()
}

// damageWrongNode makes the corrupted machine start with a salvage, which has its own code for
// supplying snapshots.
func (w *World) damageWrongNode(_ *Process, down time.Duration) {
	if m := w.divergence.machine; m.process != nil && m.unrepairedDamage == nil {
		w.cutPower(m.process, down)
		w.damageDiskAtRandom(m, "log-", damageLosesEntries)
		m.disk.DropCache()
	}
}

// temptWrongNode keeps asking a condemned node for its state, as a client and as a peer. As a peer,
// it begins as soon as the node knows of a difference.
func (w *World) temptWrongNode() {
	d := &w.divergence
	if d.over {
		return
	}
	w.After(operatorPollInterval/2, w.temptWrongNode)

	p := w.runningProcess(d.machine.ID)
	if p == nil || p.paused || p.stopping {
		return
	}
	condemned := w.isCondemned(p)
	if !condemned && !w.knowsOfDifference(p, snapshotReadTime) {
		return
	}

	p.Go(func() {
		peer, tag := uint8(p.ID())%uint8(w.Plan.Nodes)+1, p.replicaObserver.config.Genesis.ID()
		p.network.cfg.Receive(peer, 0, frame.AppendFetchSnapshot(nil, frame.TagOf(tag), 0, 0))
		p.network.cfg.OnFrame(wire.ForBulk)
		if !condemned {
			return
		}

		ctx, cancel := p.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if way := w.serviceUnderTest.(Diverger).Reveals(ctx, p); way != "" && w.isCondemned(p) {
			w.Fail("wrong node", "node %d was found to be wrong, but supplies %s", p.ID(), way)
		}
	})
}

// checkSnapshotSender checks a process that sends or offers a snapshot.
func (w *World) checkSnapshotSender(p *Process) {
	switch d := &w.divergence; {
	case p.machine != d.machine:
	case w.isCondemned(p):
		w.Fail("wrong node", "node %d was found to be wrong, but supplies a snapshot", p.ID())
	case d.over, d.mayHaveSpread:
	case !w.knowsOfDifference(p, snapshotReadTime):
		d.mayHaveSpread = true
	case w.hasWrongState(p):
		w.Fail("wrong node",
			"node %d knows that its state differs, and no majority shares it, but it supplies a snapshot",
			p.ID())
	}
}

// trackKnownDifference is called after each event of a process.
func (w *World) trackKnownDifference(p *Process) {
	d := &w.divergence
	if p.machine == d.machine && !p.dead && p.Engine.Status().OtherStores == 0 {
		d.unawareAt = w.now
	}
}

// knowsOfDifference reports whether a process of the corrupted machine has been reporting a
// difference for the given time, during which its disk has worked.
func (w *World) knowsOfDifference(p *Process, d time.Duration) bool {
	since := max(w.divergence.unawareAt, p.machine.diskWrites.diskWritableSince)
	return p.Engine.Status().OtherStores != 0 && w.now > since+d
}

func (p *Process) refusesAsWrong() bool { return p.Engine.CheckState() != nil }

// isCondemned reports whether a process of the corrupted machine must keep its state to itself. The
// node decides when a verdict begins, but it may end only when the state is right.
func (w *World) isCondemned(p *Process) bool {
	d := &w.divergence
	switch refuses := p.refusesAsWrong(); {
	case refuses && d.condemned != p:
		d.condemned = p
		d.condemnedAt = w.now
	case refuses:
		since := max(d.condemnedAt, p.machine.diskWrites.diskWritableSince)
		d.verdictDurable = d.verdictDurable || w.now > since+verdictDurableAge
	case !w.hasWrongState(p), d.condemned != p && !d.verdictDurable:
		d.condemned = nil
		d.verdictDurable = false
	}
	return d.condemned != nil
}

// cureWrongNode follows the advice for a node that stays wrong, which is to replace its disk. It
// reports whether the trial is still in progress.
func (w *World) cureWrongNode() bool {
	d := &w.divergence
	if !d.active() {
		return false
	}
	w.operator.lastErr = errors.New("a difference between states is not resolved")
	switch p := w.runningProcess(d.machine.ID); {
	case p == nil:
	case !w.hasWrongState(p):
		d.over = p.Engine.Status().Ready && !slices.ContainsFunc(w.processes(),
			func(x *Process) bool {
				return x.Engine.Status().OtherStores != 0 || x.refusesAsWrong()
			})
	case w.isCondemned(p), w.lacksTieBreaker(p):
		w.replaceDisk(d.machine)
	}
	return true
}

// lacksTieBreaker reports whether a person must decide against the wrong node, because too few
// others have caught up to outvote it. Until then, neither side sends them a snapshot.
func (w *World) lacksTieBreaker(wrong *Process) bool {
	current := 0
	for _, p := range w.processes() {
		if p != wrong && !p.dead && !p.Engine.Status().Behind {
			current++
		}
	}
	return 2*current <= w.Plan.Nodes && w.knowsOfDifference(wrong, recoveryTimeout/3)
}

func divergenceRegressionScripts() []Regression {
	return []Regression{
		{Name: "wrong-node-stays-out", nodeCount: 3, script: wrongNodeStaysOutScript},
		{Name: "wrong-node-returns", nodeCount: 3, script: wrongNodeReturnsScript},
		{Name: "wrong-node-with-broken-link", nodeCount: 3, script: wrongNodeWithBrokenLinkScript},
		{Name: "wrong-node-left-alone", nodeCount: 3, script: wrongNodeLeftAloneScript},
		{Name: "wrong-node-and-lagging-node", nodeCount: 3, script: wrongAndLaggingNodeScript},
		{Name: "tie-breaker-needs-snapshot", Long: true, nodeCount: 3, script: breakTieScript},
	}
}

// condemn corrupts the state of a node, and waits until the verdict must be durable.
func (s *scriptRunner) condemn(m *Machine) {
	s.operator.leavesDisksAlone = true
	s.corruptState(m.process)
	s.writeValues(1, 2, smallValueBytes)
	s.require(s.runUntil(scriptStepTimeout, func() bool { return s.divergence.verdictDurable }),
		"wrong node", "a wrong state is not noticed")
}

// wrongNodeStaysOutScript takes away the majority that has outvoted a node, and then restarts that
// node, first with intact files and then with a damaged log.
func wrongNodeStaysOutScript(s *scriptRunner) {
	m := s.machines[3]
	s.condemn(m)
	s.defragment(m.ID)
	s.shutDown(s.machines[2])
	s.writeValues(1, 20, smallValueBytes)
	s.sleep(2 * time.Second)
	s.cutPower(m.process, 0)
	s.sleep(2 * time.Second)
	s.startMachines(s.machines[2])
	s.sleep(2 * time.Second)
	s.damageWrongNode(nil, 0)
	s.requireDiskRepaired(m)
	s.sleep(time.Second)
}

// wrongNodeReturnsScript restarts a wrong node that computes the right state from its log.
func wrongNodeReturnsScript(s *scriptRunner) {
	m := s.machines[3]
	s.condemn(m)
	s.crash(m.process, 0)
	s.require(s.allNodesPassProbe(scriptStepTimeout, m), "recovery",
		"a node with the right state stays out")
}

// wrongNodeWithBrokenLinkScript corrupts a node that reaches only one of the two that outvote it.
func wrongNodeWithBrokenLinkScript(s *scriptRunner) {
	s.rejectConnections(2, 3, foreverDuration)
	s.sleep(time.Second)
	s.condemn(s.machines[3])
	s.sleep(2 * time.Second) // the oracle keeps asking it for its state
}

// wrongNodeLeftAloneScript tries to remove both nodes that have outvoted a node. It would then be
// the majority, and they would be told to empty their disks.
func wrongNodeLeftAloneScript(s *scriptRunner) {
	s.condemn(s.machines[3])
	s.changeMember("remove", 2)
	s.sleep(time.Second)
	for _, through := range []paxos.NodeID{1, 3} {
		s.require(s.beginMemberRemoval(through, 1)() != nil, "wrong node",
			"the last node with the right state is removed")
	}
	s.changeMember("remove", 3)
	s.sleep(time.Second) // the oracle checks that node 1 is not outvoted
}

// wrongAndLaggingNodeScript corrupts a state while node 3 executes nothing, so that its last hash
// matches both sides. The oracle checks that the wrong node answers no request for a snapshot.
func wrongAndLaggingNodeScript(s *scriptRunner) {
	s.operator.leavesDisksAlone = true
	s.writeValues(1, 1, smallValueBytes)
	s.defragment(1)
	s.sleep(time.Second)
	s.stallStateMachine(s.runningProcess(3), 4*time.Second)
	s.corruptState(s.runningProcess(1))
	s.writeValues(2, 2, smallValueBytes)
	s.require(s.runUntil(scriptStepTimeout, func() bool { return s.divergence.verdictDurable }),
		"wrong node", "the node that has caught up does not break the tie")
}

// breakTieScript leaves node 3 without a snapshot, because its peers differ. Once the operator has
// stopped the wrong one, node 3 must catch up from the other.
func breakTieScript(s *scriptRunner) {
	s.operator.leavesDisksAlone = true
	wrong := s.machines[1]
	lagging := s.machines[3]
	s.shutDown(lagging)
	s.corruptState(wrong.process)
	s.writeValues(2, 2*s.Plan.Limits.Window, smallValueBytes)
	s.discardLogs(s.machines[1:3])
	s.sleep(2 * time.Second)
	s.startMachines(lagging)
	s.require(s.runUntil(recoveryTimeout, func() bool { return s.lacksTieBreaker(wrong.process) }),
		"wrong node", "a disputed state has been sent to a peer")
	s.shutDown(wrong)
	s.require(s.allNodesPassProbe(scriptStepTimeout, lagging), "recovery",
		"the remaining node sends no snapshot")
}
