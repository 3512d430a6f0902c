package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/memfs"
	"github.com/synodlab/synod/native/internal/rsm/adminapi"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

const (
	// supervisePeriod is how often the operator checks the cluster.
	supervisePeriod = 100 * time.Millisecond
	// recoveryLimit is the time after the last fault within which every node must serve again. It
	// allows for the longest backoff between attempts to fetch a snapshot, which is one minute.
	recoveryLimit = 90 * time.Second
	// overloadLimit replaces recoveryLimit in runs whose only fault is overload.
	overloadLimit = 30 * time.Second
)

// operator holds the state of the simulated service manager and human operator.
type operator struct {
	bootstrapped bool // all initial members have become ready
	changing     bool // a membership change is in progress
	hasWitness   bool

	removalTrials int           // the number of calls of runRemovalTrial
	lastTrialAt   time.Duration // the time of the last one

	placingLeader bool // all nodes have served, and only the leader has yet to move
	probing       bool
	served        paxos.NodeSet // the nodes that have served a test request since the faults ended
	lastErr       error         // the latest error of a test request or membership change
}

// supervise does the periodic work of the simulated operator. It starts machines that are down,
// checks those that are up, and finishes repairs.
func (w *World) supervise() {
	w.After(supervisePeriod, w.supervise)
	o, ready := &w.operator, 0
	for _, m := range w.activeMachines() {
		switch p := m.process; {
		case p == nil && w.now >= m.startAt && !m.absent:
			w.start(m)
		case p == nil || !p.Serves():
		case base.Closed(p.Engine.Done()):
			w.onStop(p)
		default:
			if w.Chance(20) {
				p.checkHealth()
			}
			w.checkState(p)
			m.journal.markDetectable(w.now)
			if s := p.Engine.Status(); s.Ready {
				ready, m.votes = ready+1, s.Votes
			}
			w.trackDamage(p)
		}
	}
	o.bootstrapped = o.bootstrapped || ready == w.Plan.Nodes
	if i := slices.IndexFunc(w.activeMachines(), func(m *Machine) bool { return m.wiped }); i >= 0 {
		w.replaceMember(w.activeMachines()[i])
	} else if w.witness != nil && !o.hasWitness {
		w.addWitness()
	} else if w.healed {
		w.probe()
	}
	limit := recoveryLimit
	if len(w.Plan.Faults) == 1 && w.hasFault(overload) && w.Plan.Loss == 0 {
		limit = overloadLimit
	}
	// A node may lag far behind the quorum. On a link with limited bandwidth, allow extra time for
	// it to catch up.
	if rate := w.Plan.Bandwidth; rate > 0 {
		// The factor of two allows for framing and resends.
		limit += time.Duration(2*w.history.bytes/rate) * time.Second
	}
	if o.placingLeader {
		limit += placementLimit
	}
	if w.now > max(w.Plan.Duration, o.lastTrialAt)+limit {
		w.Fail("recovery", "some nodes still do not serve %v after the last fault: %v%s", limit,
			o.lastErr, w.describeNodes())
	}
}

func (w *World) describeNodes() (text string) {
	for _, p := range w.processes() {
		if !p.dead {
			s := p.Engine.Status()
			text += fmt.Sprintf("\nnode %d: %v, chosen %d, applied %d, troubles %q", s.Node, s.Role,
				s.Chosen, s.Applied, s.Troubles)
		}
	}
	return text
}

// onStop handles a node that has stopped by itself.
func (w *World) onStop(p *Process) {
	w.kill(p, time.Second)
	w.onRefusal(p.machine, "stopped", p.Engine.Err())
}

// onFailedStart handles a node that fails to start. If its disk is full, it tries again later.
func (w *World) onFailedStart(m *Machine, err error) {
	if m.startAt = w.now + time.Second; !disk.Full(err) {
		w.onRefusal(m, "start", err)
	}
}

// onRefusal fails the named check, unless the oracle allows a damaged node to give up.
func (w *World) onRefusal(m *Machine, check string, err error) {
	w.logEvent(m.ID, "refuses to run")
	w.logf("%v", err)
	m.refusal = err
	if m.loss == nil || w.mustRecover(w.activeMachines()) {
		w.Fail(check, "node %d refuses to run: %v", m.ID, err)
	}
}

// replaceDisk gives a machine an empty disk.
func (w *World) replaceDisk(m *Machine) {
	if m.process != nil {
		w.kill(m.process, 0)
	}
	w.logEvent(m.ID, "gets an empty disk")
	m.disk, m.journal, m.diskCopies = memfs.New(diskBytes), journal{}, nil
	m.loss, m.damaged, m.restored, m.wiped = nil, false, false, true
	m.listsNoPeers = false // otherwise the node would bootstrap a new cluster
}

// runChange runs a membership change on a random node, unless another change is in progress.
func (w *World) runChange(run func(context.Context, *Process)) {
	p := w.AnyProcess()
	if p == nil || w.operator.changing {
		return
	}
	w.operator.changing = true
	p.Call(func() {
		ctx, cancel := p.WithTimeout(context.Background(), 20*time.Second)
		defer cancel()
		run(ctx, p)
	}, func() { w.operator.changing = false })
}

// replaceMember runs `synod member replace` for a wiped machine, so that its new disk can vote.
func (w *World) replaceMember(m *Machine) {
	if p := w.runningProcess(m.ID); p == nil {
		return
	} else if p.Engine.Status().Votes {
		m.wiped = false
		return
	}
	w.runChange(func(ctx context.Context, p *Process) {
		w.operator.lastErr = p.member(ctx, adminapi.MemberRequest{Op: "replace", Node: uint8(m.ID),
			WaitMS: 2000})
	})
}

func (w *World) addWitness() {
	w.runChange(func(ctx context.Context, p *Process) {
		w.operator.lastErr = p.member(ctx, adminapi.MemberRequest{Op: "add witness",
			Node: uint8(witnessID), Witness: witnessURL, WaitMS: 2000})
		w.operator.hasWitness = p.Engine.Status().Era > 1
	})
}

// heal ends the part of the run in which faults are injected. It need not undo temporary faults,
// because they were scheduled to be over by this time.
func (w *World) heal() {
	w.logEvent(0, "the faults end")
	w.healed = true
	for _, m := range w.activeMachines() {
		if m.startAt = min(m.startAt, w.now); m.process != nil {
			m.process.files.KillAt(0, nil)
			m.process.stallsAfter = 0
		}
	}
	if m := w.absentMachine(); m != nil {
		others := slices.DeleteFunc(w.activeMachines(), func(x *Machine) bool { return x == m })
		m.absent = len(others) >= 2 && !w.hasFault(membershipChange) && !w.hasFault(lostDisk) &&
			w.mustRecover(others)
	}
}

// absentMachine returns the machine that stays down, or nil.
func (w *World) absentMachine() *Machine {
	i := slices.IndexFunc(w.activeMachines(), func(m *Machine) bool { return m.absent })
	if i >= 0 {
		return w.activeMachines()[i]
	}
	return nil
}

// addAgain adds back a removed node that is still running. The node must then serve like any other.
func (w *World) addAgain(removed *Process) {
	if removed.machine.removals == 0 {
		w.Fail("members", "node %d is excluded although it was never removed", removed.ID())
	}
	w.runChange(func(ctx context.Context, p *Process) {
		w.operator.lastErr = p.member(ctx,
			adminapi.MemberRequest{Op: "add", Node: uint8(removed.ID()),
				WaitMS: 2000})
	})
}

// probe sends test requests to each node in turn, and ends the run once every node has served them.
func (w *World) probe() {
	o := &w.operator
	if o.probing || o.changing {
		return
	}
	i := slices.IndexFunc(w.activeMachines(), func(m *Machine) bool {
		return !o.served.Has(m.ID) && !m.absent
	})
	if m := w.absentMachine(); i < 0 && m != nil {
		m.absent, o.served = false, 0
		return
	}
	if i < 0 && w.leaderMisplaced() {
		o.placingLeader, o.lastErr = true, errors.New("no node with the highest priority leads")
		return
	}
	if i < 0 {
		for _, p := range w.processes() {
			if s := p.Engine.Status(); !s.Votes && s.Life != 0 && p.machine.removals == 0 {
				w.Fail("members", "node %d was removed although the request was refused", p.ID())
			}
			w.checkState(p)
		}
		if w.hasFault(membershipChange) && o.removalTrials < removalTrials {
			w.runRemovalTrial()
			return
		}
		for _, p := range w.processes() {
			w.service.Finish(p)
		}
		w.ended = true
		return
	}
	p := w.runningProcess(w.activeMachines()[i].ID)
	if p == nil || p.stopping {
		return
	}
	excluded := slices.ContainsFunc(w.processes(), func(x *Process) bool {
		return x.Serves() && x.Engine.Status().Excluded.Has(p.ID())
	})
	// Peers refuse connections from a removed node that runs an older release, so that node never
	// learns of its removal. Switch it off.
	if w.Plan.Older && p.ID() == 1 && excluded {
		w.retire(p.machine, 0)
		return
	}
	// Peers supply nothing to a removed node, so it cannot repair its files until it is added back.
	if p.Engine.Status().Removed || excluded && p.repairing {
		w.addAgain(p)
		return
	}
	o.probing = true
	p.Call(func() {
		ctx, cancel := p.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		if err := w.service.Probe(ctx, p); err != nil {
			o.lastErr = fmt.Errorf("node %d: %w", p.ID(), err)
		} else if p.repairing && w.absentMachine() == nil {
			o.lastErr = fmt.Errorf("node %d is still repairing its files", p.ID())
		} else {
			o.served = o.served.With(p.ID())
		}
	}, func() { o.probing = false })
}
