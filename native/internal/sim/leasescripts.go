package sim

import (
	"context"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// A LeaseHolder is a Service with leases. It fails the run if any node would end one early, so these
// scripts mostly create situations.
type LeaseHolder interface {
	GrantLease(ctx context.Context, p *Process, ttl time.Duration) (id int64, err error)
	// RenewLease sends one request that names the lease the given number of times.
	RenewLease(ctx context.Context, p *Process, id int64, copies int) error
	// HasLease reports whether the lease exists according to the chosen log.
	HasLease(id int64) bool
}

func leaseRegressionScripts() []Regression {
	return []Regression{
		{Name: "lease-in-rolling-restart", nodeCount: 3, script: restartNodesDuringLease},
		{Name: "lease-in-follower-outages", nodeCount: 3, script: interruptFollowerDuringLease},
		{Name: "lease-without-quorum", nodeCount: 3, script: loseQuorumDuringLease},
		{Name: "renewal-lost", nodeCount: 3, script: loseRenewals},
		{Name: "renewal-partly-lost", nodeCount: 3, script: losePartsOfRenewals},
		{Name: "renewal-answered-late", nodeCount: 3, script: renewAtSlowFollower},
	}
}

// A scriptedLease is a lease that is renewed only when its script says so.
type scriptedLease struct {
	holder LeaseHolder
	id     int64
}

func (l scriptedLease) renew(ctx context.Context, p *Process) error {
	return l.holder.RenewLease(ctx, p, l.id, 1)
}

func (l scriptedLease) hasEnded() bool { return !l.holder.HasLease(l.id) }

// grantLease grants a lease through node 1.
func (s *scriptRunner) grantLease(ttl time.Duration) scriptedLease {
	l := scriptedLease{holder: s.valueWriter.(LeaseHolder)}
	s.mustRunOnNode(1, func(ctx context.Context, p *Process) (err error) {
		l.id, err = l.holder.GrantLease(ctx, p, ttl)
		return err
	})
	return l
}

// startRenewal starts a renewal that need not succeed.
func (s *scriptRunner) startRenewal(id paxos.NodeID, l scriptedLease) {
	p := s.runningProcess(id)
	p.Go(func() { _ = l.renew(context.Background(), p) })
}

// restartNodesDuringLease restarts each node in turn, so that all know the ages of the leases only
// from their peers. A lease must then neither end early nor begin again.
func restartNodesDuringLease(s *scriptRunner) {
	const ttl = 15 * time.Second
	deadline := s.now + ttl + 3*time.Second
	abandoned := s.grantLease(ttl)
	s.sleep(2 * time.Second)
	s.grantLease(ttl)
	s.sleep(2 * time.Second)
	kept := s.grantLease(ttl)

	for _, m := range s.nonRetiredMachines() {
		s.shutDown(m)
		s.sleep(500 * time.Millisecond)
		s.startMachines(m)
		s.sleep(2 * time.Second)
		s.mustRunOnNode(m.ID, kept.renew)
	}

	s.require(s.runUntil(deadline-s.now, abandoned.hasEnded), "lease", "restarts prolong a lease")
	s.require(s.runUntil(scriptStepTimeout, kept.hasEnded), "lease", "a lease does not end")
}

// interruptFollowerDuringLease makes a follower ask for the ages of leases after a pause, a
// partition and a snapshot. It then lets that node end a lease.
func interruptFollowerDuringLease(s *scriptRunner) {
	const outage = 3 * time.Second
	m := s.machines[3]
	abandoned := s.grantLease(30 * time.Second)
	kept := s.grantLease(30 * time.Second)
	s.sleep(time.Second)

	s.pauseProcess(m.process, outage)
	s.sleep(2 * outage)

	s.isolate(m, outage)
	s.mustRunOnNode(1, kept.renew)
	s.sleep(2 * outage)

	s.isolate(m, 2*outage)
	s.mustRunOnNode(1, kept.renew)
	s.discardLogs([]*Machine{s.machines[1], s.machines[2]})
	s.sleep(3 * outage)

	s.makeLeader(m.ID)
	s.require(s.runUntil(scriptStepTimeout, abandoned.hasEnded), "lease", "a lease does not end")
}

// loseQuorumDuringLease keeps clients from renewing for longer than their TTL. That time must not
// count, and a lease that was about to end must get the grace period.
func loseQuorumDuringLease(s *scriptRunner) {
	const outage = 15 * time.Second
	short := s.grantLease(4 * time.Second)
	long := s.grantLease(12 * time.Second)
	s.sleep(3 * time.Second)

	s.isolate(s.machines[2], outage)
	s.isolate(s.machines[3], outage)
	s.sleep(outage)
	s.writeValues(1, 1, smallValueBytes)

	s.require(!s.runUntil(2*time.Second, short.hasEnded), "lease", "there is no grace period")
	s.require(!s.runUntil(4*time.Second, long.hasEnded), "lease", "an outage uses up a lease")
	s.require(s.runUntil(scriptStepTimeout, long.hasEnded), "lease", "a lease does not end")
}

// loseRenewals sends overlapping renewals through a node that cannot send, or cannot receive. It
// does so for shorter and for longer than the node keeps trying.
func loseRenewals(s *scriptRunner) {
	l := s.grantLease(time.Minute)
	for _, lasts := range []time.Duration{300 * time.Millisecond, 2 * time.Second, 8 * time.Second} {
		for _, link := range [][2]paxos.NodeID{{2, 1}, {1, 2}} {
			s.cutLink(link[0], link[1], lasts)
			for range 4 {
				s.startRenewal(2, l)
				s.sleep(lasts / 3)
			}
			s.mustRunOnNode(2, l.renew)
		}
	}

	// The leader cannot know the outcome of this one.
	s.makeLeader(1)
	s.isolate(s.machines[1], 2*time.Second)
	s.startRenewal(1, l)
	s.sleep(5 * time.Second)
}

// losePartsOfRenewals interrupts a renewal that needs several commands, at a later moment each time.
// The interruption is long enough for one command to fail, but not for two.
func losePartsOfRenewals(s *scriptRunner) {
	const outage = 5 * time.Second
	l := s.grantLease(time.Hour)
	p := s.runningProcess(2)
	for moment := range time.Duration(6) {
		p.Go(func() { _ = l.holder.RenewLease(context.Background(), p, l.id, 1000) })
		s.sleep(2 * moment * s.Plan.LinkTime)
		s.isolate(p.machine, outage)
		s.sleep(2 * outage)
	}
}

// renewAtSlowFollower delays the answer to a renewal for longer than the TTL. The client sends no
// other renewal while it waits, so its node must.
func renewAtSlowFollower(s *scriptRunner) {
	const delay = 3500 * time.Millisecond
	l := s.grantLease(2 * time.Second)
	s.stallStateMachine(s.runningProcess(2), delay)
	s.startRenewal(2, l)
	s.require(!s.runUntil(delay, l.hasEnded), "lease", "a lease ends while its client waits")
}
