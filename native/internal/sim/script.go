package sim

import (
	"context"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/adminapi"
)

// A Writer is a Service that can write a value of a given size. It splits a value that is too large
// for one entry.
type Writer interface {
	Service
	Write(ctx context.Context, p *Process, bytes int) error
}

// A scriptRunner drives a World step by step, instead of with random clients and faults. Each
// method runs the simulation until its step is complete. After the run has ended, the methods panic
// with scriptEndedPanic.
type scriptRunner struct {
	*World
	valueWriter Writer
	victim      *Machine
	fixture     *dataDirFixture // nil outside the enumerations
}

type scriptEndedPanic struct{}

// scriptStepTimeout is the time within which a step must be complete.
const scriptStepTimeout = 20 * time.Second

// faultFreePlan returns the plan of a cluster with fast disks and links, and without random faults.
func faultFreePlan(nodes int) Plan {
	const ms = time.Millisecond
	return Plan{
		Nodes: nodes,
		Limits: paxos.Limits{
			Window:       8,
			EntryBytes:   4096,
			WindowBytes:  16 << 10,
			BatchEntries: 8,
			BatchBytes:   8 << 10,
		},
		Election:   500 * ms,
		ScrubPause: shortScrubPause,
		DiskTime:   ms,
		LinkTime:   ms,
		ValueBytes: 16,
		Duration:   time.Hour,
	}
}

// runScript bootstraps the cluster that the plan describes, and then calls steps.
func (w *World) runScript(writer Writer, steps func(*scriptRunner)) *Result {
	return w.runScriptOnEmptyDisks(writer, func(s *scriptRunner) {
		s.startMachines(s.nonRetiredMachines()...)
		s.require(s.runUntil(scriptStepTimeout, func() bool { return s.operator.bootstrapped }),
			"setup", "the cluster is not bootstrapped")
		steps(s)
	})
}

// runScriptOnEmptyDisks calls steps before any node has started. If the writer has a method Close,
// it calls that at the end.
func (w *World) runScriptOnEmptyDisks(writer Writer, steps func(*scriptRunner)) (r *Result) {
	if closer, ok := writer.(interface{ Close() }); ok {
		defer closer.Close()
	}
	w.createCluster(writer)
	s := &scriptRunner{World: w, valueWriter: writer, victim: w.machines[1]}
	defer func() {
		if p := recover(); p != nil && p != (scriptEndedPanic{}) {
			panic(p)
		}
		r = s.finishRun()
	}()
	steps(s)
	return nil
}

// runUntil runs the simulation until done returns true, but at most for the given time.
func (s *scriptRunner) runUntil(limit time.Duration, done func() bool) bool {
	deadline := s.now + limit
	s.After(limit, func() {})
	s.runEvents(func() bool { return s.now >= deadline || done() })
	if s.runEnded {
		panic(scriptEndedPanic{})
	}
	return done()
}

func (s *scriptRunner) sleep(d time.Duration) { s.runUntil(d, func() bool { return false }) }

// require fails the run unless ok is true.
func (s *scriptRunner) require(ok bool, check, problem string) {
	if !ok {
		s.Fail(check, "%s: %v%s", problem, s.operator.lastErr, s.describeNodes())
		panic(scriptEndedPanic{})
	}
}

// retryOnNode repeats a client's call on a node until it succeeds, but at most for the given time.
func (s *scriptRunner) retryOnNode(id paxos.NodeID, limit time.Duration,
	call func(context.Context, *Process) error) (ok bool) {
	for deadline := s.now + limit; s.now < deadline; s.sleep(operatorPollInterval) {
		p := s.runningProcess(id)
		returned := false
		if p == nil {
			continue
		}
		p.Call(func() {
			ctx, cancel := p.WithTimeout(context.Background(), min(deadline-s.now, 5*time.Second))
			defer cancel()
			s.operator.lastErr = call(ctx, p)
			ok = s.operator.lastErr == nil
		}, func() { returned = true })
		s.runUntil(scriptStepTimeout, func() bool { return returned })
		if ok {
			return true
		}
	}
	return false
}

func (s *scriptRunner) mustRunOnNode(id paxos.NodeID, call func(context.Context, *Process) error) {
	s.require(s.retryOnNode(id, scriptStepTimeout, call), "setup",
		"a step failed before any damage")
}

// writeValues writes values one by one through a node.
func (s *scriptRunner) writeValues(id paxos.NodeID, count, bytes int) {
	for range count {
		s.mustRunOnNode(id, func(ctx context.Context, p *Process) error {
			return s.valueWriter.Write(ctx, p, bytes)
		})
	}
}

// startWrite starts a write that need not succeed.
func (s *scriptRunner) startWrite(id paxos.NodeID) {
	p := s.runningProcess(id)
	p.Go(func() { _ = s.valueWriter.Write(context.Background(), p, 100) })
}

// changeMember runs `synod member` on node 1.
func (s *scriptRunner) changeMember(op string, id paxos.NodeID) {
	s.mustRunOnNode(1, func(ctx context.Context, p *Process) error {
		return p.sendMemberRequest(ctx,
			adminapi.MemberRequest{Op: op, Node: uint8(id), WaitMS: 2000})
	})
}

func (s *scriptRunner) makeLeader(id paxos.NodeID) {
	s.mustRunOnNode(id, func(ctx context.Context, p *Process) error {
		return p.sendMemberRequest(ctx,
			adminapi.MemberRequest{Op: "lead", Node: uint8(id), WaitMS: 2000})
	})
}

// addVoter starts a new node and makes it a voter.
func (s *scriptRunner) addVoter(id paxos.NodeID) {
	s.addMachine(id, true)
	s.startMachines(s.machines[id])
	s.sleep(3 * operatorPollInterval)
	s.changeMember("add", id)
}

// registerPlannedMember announces a future member through node 1, as `etcdctl member add` does.
func (s *scriptRunner) registerPlannedMember(id paxos.NodeID, learner bool) {
	s.mustRunOnNode(1, func(ctx context.Context, p *Process) error {
		_, err := p.Engine.PlanMember(ctx, []string{(&Machine{ID: id}).address()}, learner)
		return err
	})
}

// beginMemberRemoval asks a node to remove a member, and returns a function that waits for the
// answer.
func (s *scriptRunner) beginMemberRemoval(through, id paxos.NodeID) (answer func() error) {
	var err error
	p := s.runningProcess(through)
	returned := false
	p.Call(func() { err = p.removeMemberWithTimeout(id) }, func() { returned = true })
	s.sleep(operatorPollInterval / 2)
	return func() error {
		s.require(s.runUntil(2*membershipChangeTimeout, func() bool { return returned }),
			"stuck change", "a removal does not return")
		s.operator.lastErr = err
		return err
	}
}

// defragment replaces a node's snapshots and closed log files with one new snapshot.
func (s *scriptRunner) defragment(id paxos.NodeID) {
	s.mustRunOnNode(id, func(ctx context.Context, p *Process) error {
		return p.Engine.Rewrite(ctx)
	})
}

// discardLogs leaves the machines unable to supply old entries except in a snapshot.
func (s *scriptRunner) discardLogs(machines []*Machine) {
	for _, m := range machines {
		s.defragment(m.ID)
		s.shutDown(m) // otherwise it would still supply the entries from memory
		s.startMachines(m)
	}
}

// crashWithUnsentVotes makes a node the leader, isolates it, and lets it vote for entries that are
// never chosen. It then kills the node, at a time when the node has been idle for the given time.
func (s *scriptRunner) crashWithUnsentVotes(m *Machine, idle time.Duration) {
	s.makeLeader(m.ID)
	s.isolate(m, idle+operatorPollInterval)
	const writes = 2
	lastSlot := s.highestStoredSlot(m) + writes
	for range writes {
		s.startWrite(m.ID)
		s.sleep(10 * time.Millisecond)
	}
	s.sleep(idle)

	// The simulated scheduler can delay a write, and the crash would then leave no votes behind.
	stored := s.runUntil(operatorPollInterval/2, func() bool {
		return s.highestStoredSlot(m) >= lastSlot
	})
	s.require(stored, "setup", "the isolated leader has not stored its votes")
	s.crash(m.process, foreverDuration)
	s.sleep(operatorPollInterval)
}

// startMachines starts the machines that are down.
func (s *scriptRunner) startMachines(machines ...*Machine) {
	for _, m := range machines {
		m.nextStartAt = s.now
		if m.process == nil {
			s.startProcess(m)
		}
	}
}

// shutDown stops a node cleanly.
func (s *scriptRunner) shutDown(m *Machine) {
	s.restart(m.process, foreverDuration)
	s.require(s.runUntil(scriptStepTimeout, func() bool { return m.process == nil }), "stopped",
		"a node does not stop")
}

// allNodesPassProbe reports whether all the machines serve a write and a read within the given
// time.
func (s *scriptRunner) allNodesPassProbe(limit time.Duration, machines ...*Machine) bool {
	for _, m := range machines {
		if !s.retryOnNode(m.ID, limit, s.serviceUnderTest.Probe) {
			return false
		}
	}
	return true
}
