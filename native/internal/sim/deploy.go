package sim

import (
	"context"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// Disk identifies the disk of a process. A Service that keeps files of its own must discard them
// when the disk of a node is replaced.
func (p *Process) Disk() *memfs.Disk { return p.machine.disk }

// Redeploy restarts a process after the given time, so that the Service can start other code.
func (w *World) Redeploy(p *Process, after time.Duration) {
	w.After(after, func() {
		switch {
		case !p.Serves():
		case w.now < w.randomEventsPausedUntil: // a scripted fault is in progress
			w.Redeploy(p, w.randomEventsPausedUntil-w.now)
		default:
			w.onlyDiskFullUntil = 0
			w.restart(p, 0)
		}
	})
}

// A Deployer is a Writer whose nodes can be started with faulty code. It checks the results that
// its clients get.
type Deployer interface {
	Writer
	// Deploy selects the code for a node's later processes.
	Deploy(id paxos.NodeID, faulty bool)
	// UseChangedRule sends a command whose result the faulty code changes.
	UseChangedRule(ctx context.Context, p *Process) error
}

// A FaultyDeploy describes a deploy of code that contradicts the stored state, and its rollback.
type FaultyDeploy struct {
	Rolling bool // the nodes restart one at a time, and not all at once
	// AfterSnapshot leaves no command to replay, so that only Restore can reveal the fault.
	AfterSnapshot bool
}

// Run simulates the deploy and the rollback under load. A node must refuse clients exactly while it
// runs the faulty code. The seed selects the order of the nodes, the timing, and how they stop.
func (d FaultyDeploy) Run(seed uint64, o Options, newDeployer func(*World) Deployer) *Result {
	w := newWorld(seed, o)
	w.Plan = faultFreePlan(3)
	w.Plan.ThinkTime = 100 * time.Millisecond
	service := newDeployer(w)
	return w.runScript(service, func(s *scriptRunner) {
		machines := s.nonRetiredMachines()
		for _, m := range machines {
			s.writeValues(m.ID, 1+s.Random.IntN(4), smallValueBytes)
			s.defragment(m.ID) // the snapshots have different slots
		}
		s.writeValues(1, 2, smallValueBytes)
		s.sleep(2 * time.Second)
		for _, m := range machines {
			if d.AfterSnapshot {
				s.defragment(m.ID)
			}
		}

		for _, faulty := range []bool{true, false} {
			s.Random.Shuffle(len(machines), func(i, j int) {
				machines[i], machines[j] = machines[j], machines[i]
			})
			if !d.Rolling {
				s.deploy(service, faulty, machines...)
				continue
			}
			for _, m := range machines {
				s.deploy(service, faulty, m)
			}
		}
	})
}

// A LateFault describes a rolling deploy whose changed rule is first used once a minority of the
// nodes has it. Those nodes have passed every check at their start.
type LateFault struct {
	Nodes int
	// Hurried restarts the next node at once, before the minority can be outvoted.
	Hurried bool
}

// Run simulates the deploy and its rollback. The nodes with the correct code must keep serving, and
// the others must refuse, however many they are.
func (f LateFault) Run(seed uint64, o Options, newDeployer func(*World) Deployer) *Result {
	w := newWorld(seed, o)
	w.Plan = faultFreePlan(f.Nodes)
	w.hasLateFault = true
	w.Plan.ThinkTime = 100 * time.Millisecond
	service := newDeployer(w)
	return w.runScript(service, func(s *scriptRunner) {
		machines := s.nonRetiredMachines()
		s.Random.Shuffle(len(machines), func(i, j int) {
			machines[i], machines[j] = machines[j], machines[i]
		})
		early, late := machines[:f.Nodes/2], machines[f.Nodes/2:]
		s.writeValues(1, 1+s.Random.IntN(4), smallValueBytes)
		s.sleep(2 * time.Second)
		for _, m := range early {
			s.restartWith(service, true, m)
			s.require(s.allNodesPassProbe(scriptStepTimeout, m), "deploy",
				"a node refuses before the rule is used")
		}

		next := late[0]
		s.mustRunOnNode(next.ID, service.UseChangedRule)
		if !f.Hurried {
			s.sleep(s.Between(2*time.Second, 5*time.Second))
		}
		s.shutDown(next) // a crash could lose the digest of that result
		s.startWith(service, true, next)
		// The early nodes give wrong results until they learn of it, so the clients begin afterward.
		for _, m := range early {
			s.require(s.runUntil(scriptStepTimeout, m.process.refusesAsWrong), "deploy",
				"a node keeps serving results that contradict an acknowledged one")
		}

		// The first of these restarts is that node's second in a row.
		for _, m := range late {
			s.deploy(service, true, m)
		}
		for _, m := range late {
			s.deploy(service, false, m)
		}
		for _, m := range early {
			s.shutDown(m)
			service.Deploy(m.ID, false)
			// It may refuse until its peers have confirmed the new results.
			m.onStart = func(p *Process) { p.runsFaultyCode = true }
			s.startMachines(m)
			s.require(s.allNodesPassProbe(scriptStepTimeout, m), "deploy",
				"a node does not serve after the rollback")
		}
	})
}

// restartWith stops or crashes machines, and starts them with other code.
func (s *scriptRunner) restartWith(service Deployer, faulty bool, machines ...*Machine) {
	for _, m := range machines {
		if s.Chance(3) {
			s.crash(m.process, foreverDuration)
		} else {
			s.shutDown(m)
		}
	}
	s.startWith(service, faulty, machines...)
}

func (s *scriptRunner) startWith(service Deployer, faulty bool, machines ...*Machine) {
	for _, m := range machines {
		service.Deploy(m.ID, faulty)
		m.onStart = func(p *Process) { p.runsFaultyCode = faulty }
	}
	s.startMachines(machines...)
}

// deploy restarts machines with other code. It then starts a client, and checks who serves.
func (s *scriptRunner) deploy(service Deployer, faulty bool, machines ...*Machine) {
	s.restartWith(service, faulty, machines...)
	s.runClient()
	s.sleep(s.Between(0, 7*time.Second))
	for _, m := range s.nonRetiredMachines() {
		if m.process.runsFaultyCode {
			s.require(m.process.refusesAsWrong(), "deploy", "a node serves with faulty code")
			s.mustRunOnNode(m.ID, func(ctx context.Context, p *Process) error {
				return p.Engine.ReadStale(ctx, func() {})
			})
		} else {
			s.require(s.allNodesPassProbe(scriptStepTimeout, m), "deploy",
				"a node with correct code does not serve")
		}
	}
}
