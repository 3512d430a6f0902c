package sim

import (
	"context"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/adminapi"
)

// A Writer is a Service that can write a value of a given size. It splits a value that is too large
// for one entry.
type Writer interface {
	Service
	Write(ctx context.Context, p *Process, bytes int) error
}

// A script drives a World step by step, instead of with random clients and faults. Each method runs
// the simulation until its step is complete. After the run has ended, the methods panic with ended.
type script struct {
	*World
	writer Writer
	victim *Machine
}

type scriptEnded struct{}

// stepLimit is the time within which a step must be complete.
const stepLimit = 20 * time.Second

// scriptPlan returns the plan of a cluster with fast disks and links, and without random faults.
func scriptPlan(nodes int) Plan {
	const ms = time.Millisecond
	return Plan{Nodes: nodes,
		Limits: paxos.Limits{Window: 8, EntryBytes: 4096, WindowBytes: 16 << 10, BatchEntries: 8,
			BatchBytes: 8 << 10},
		Election: 500 * ms, ScrubPause: fastScrub, DiskTime: ms, LinkTime: ms, ValueBytes: 16,
		Duration: time.Hour}
}

// runScript bootstraps the cluster that the plan describes, and then calls steps.
func (w *World) runScript(writer Writer, steps func(*script)) (r *Result) {
	w.createCluster(writer)
	s := &script{World: w, writer: writer, victim: w.machines[1]}
	defer func() {
		if p := recover(); p != nil && p != (scriptEnded{}) {
			panic(p)
		}
		r = s.end()
	}()
	s.boot(s.activeMachines()...)
	s.require(s.await(stepLimit, func() bool { return s.operator.bootstrapped }), "setup",
		"the cluster is not bootstrapped")
	steps(s)
	return nil
}

// await runs the simulation until done returns true, but at most for the given time.
func (s *script) await(limit time.Duration, done func() bool) bool {
	deadline := s.now + limit
	s.After(limit, func() {})
	if s.runEvents(func() bool { return s.now >= deadline || done() }); s.ended {
		panic(scriptEnded{})
	}
	return done()
}

func (s *script) sleep(d time.Duration) { s.await(d, func() bool { return false }) }

// require fails the run unless ok is true.
func (s *script) require(ok bool, check, problem string) {
	if !ok {
		s.Fail(check, "%s: %v%s", problem, s.operator.lastErr, s.describeNodes())
		panic(scriptEnded{})
	}
}

// try repeats a client's call on a node until it succeeds, but at most for the given time.
func (s *script) try(id paxos.NodeID, limit time.Duration,
	call func(context.Context, *Process) error) (ok bool) {
	for deadline := s.now + limit; s.now < deadline; s.sleep(supervisePeriod) {
		p, returned := s.runningProcess(id), false
		if p == nil {
			continue
		}
		p.Call(func() {
			ctx, cancel := p.WithTimeout(context.Background(), min(deadline-s.now, 5*time.Second))
			defer cancel()
			s.operator.lastErr = call(ctx, p)
			ok = s.operator.lastErr == nil
		}, func() { returned = true })
		if s.await(stepLimit, func() bool { return returned }); ok {
			return true
		}
	}
	return false
}

func (s *script) do(id paxos.NodeID, call func(context.Context, *Process) error) {
	s.require(s.try(id, stepLimit, call), "setup", "a step failed before any damage")
}

// write writes values one by one through a node.
func (s *script) write(id paxos.NodeID, count, bytes int) {
	for range count {
		s.do(id, func(ctx context.Context, p *Process) error {
			return s.writer.Write(ctx, p, bytes)
		})
	}
}

// propose starts a write that need not succeed.
func (s *script) propose(id paxos.NodeID) {
	p := s.runningProcess(id)
	p.Go(func() { _ = s.writer.Write(context.Background(), p, 100) })
}

// changeMember runs `synod member` on node 1.
func (s *script) changeMember(op string, id paxos.NodeID) {
	s.do(1, func(ctx context.Context, p *Process) error {
		return p.member(ctx, adminapi.MemberRequest{Op: op, Node: uint8(id), WaitMS: 2000})
	})
}

func (s *script) makeLeader(id paxos.NodeID) {
	s.do(id, func(ctx context.Context, p *Process) error {
		return p.member(ctx, adminapi.MemberRequest{Op: "lead", Node: uint8(id), WaitMS: 2000})
	})
}

// addVoter starts a new node and makes it a voter.
func (s *script) addVoter(id paxos.NodeID) {
	s.addMachine(id, true)
	s.boot(s.machines[id])
	s.sleep(3 * supervisePeriod)
	s.changeMember("add", id)
}

// announce announces a future member through node 1, as `etcdctl member add` does.
func (s *script) announce(id paxos.NodeID, learner bool) {
	s.do(1, func(ctx context.Context, p *Process) error {
		_, err := p.Engine.PlanMember(ctx, []string{(&Machine{ID: id}).address()}, learner)
		return err
	})
}

// beginRemoval asks a node to remove a member, and returns a function that waits for the answer.
func (s *script) beginRemoval(through, id paxos.NodeID) (answer func() error) {
	var err error
	p, returned := s.runningProcess(through), false
	p.Call(func() { err = p.removeInTime(id) }, func() { returned = true })
	s.sleep(supervisePeriod / 2)
	return func() error {
		s.require(s.await(2*changeLimit, func() bool { return returned }), "stuck change",
			"a removal does not return")
		s.operator.lastErr = err
		return err
	}
}

// defragment replaces a node's snapshots and closed log files with one new snapshot.
func (s *script) defragment(id paxos.NodeID) {
	s.do(id, func(ctx context.Context, p *Process) error { return p.Engine.Rewrite(ctx) })
}

// discardLogs leaves the machines unable to supply old entries except in a snapshot.
func (s *script) discardLogs(machines []*Machine) {
	for _, m := range machines {
		s.defragment(m.ID)
		s.shutDown(m) // otherwise it would still supply the entries from memory
		s.boot(m)
	}
}

// strandVotes makes a node the leader, isolates it, and lets it vote for entries that are never
// chosen. It then kills the node, at a time when the node has been idle for the given time.
func (s *script) strandVotes(m *Machine, idle time.Duration) {
	s.makeLeader(m.ID)
	s.isolate(m, idle+supervisePeriod)
	for range 2 {
		s.propose(m.ID)
		s.sleep(10 * time.Millisecond)
	}
	s.sleep(idle)
	s.crash(m.process, never)
	s.sleep(supervisePeriod)
}

// boot starts the machines that are down.
func (s *script) boot(machines ...*Machine) {
	for _, m := range machines {
		if m.startAt = s.now; m.process == nil {
			s.start(m)
		}
	}
}

// shutDown stops a node cleanly.
func (s *script) shutDown(m *Machine) {
	s.restart(m.process, never)
	s.require(s.await(stepLimit, func() bool { return m.process == nil }), "stopped",
		"a node does not stop")
}

// allServe reports whether all the machines serve a write and a read within the given time.
func (s *script) allServe(limit time.Duration, machines ...*Machine) bool {
	for _, m := range machines {
		if !s.try(m.ID, limit, s.service.Probe) {
			return false
		}
	}
	return true
}
