package etcd

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/health"
)

// This file decides for how long a node that has just started keeps its clients waiting.

const (
	// maxStartupWithoutLeader limits the wait at a node that has no leader. It may hold the only
	// copy of the data, which tools must be able to read.
	maxStartupWithoutLeader = 20 * time.Second
	// maxStartup applies even with a leader, because an unforeseen fault may prevent the catch-up.
	maxStartup = 2 * time.Minute
	// firstContactTime is how long a new process may take to hear from its peers.
	firstContactTime = time.Second
)

var (
	// obstacles are the conditions in which a node lacks space, or needs an operator. It may never
	// catch up then, and the remedy may need its client port.
	obstacles = []health.Name{
		health.DiskNearlyFull, health.DiskFull, health.NeededDiskFull, health.ClusterOutOfSpace,
		health.DiskUnwritable, health.SnapshotFailed,
		health.Removed, health.StoppedByRival, health.Duplicate, health.Diverged,
	}
	// obstaclesWithoutLeader need an operator only if the node finds no leader. For example, every
	// node with a new disk has one of the first two until a peer connects.
	obstaclesWithoutLeader = []health.Name{
		health.NotBootstrapped, health.NotJoined, health.NewDisk, health.DiskReturned,
		health.PeerRefused, health.NoAddress, health.CertificateExpired, health.Rival,
		health.LostRecords, health.MajorityLostRecords,
	}
)

// A startup is the time from the start of a server until its node has caught up, or the server has
// stopped waiting for that. It never begins again.
type startup struct {
	serviceBase
	stopped <-chan struct{} // closed when the server stops

	// over is done once new clients no longer wait. A server that stops leaves it as it is, so that
	// it attracts no clients at its last moment.
	over context.Context
	// released is closed once the waiting calls may proceed.
	released chan struct{}
	// leaderLost holds a channel that is closed while the node has lacked a leader for longer than
	// an election takes.
	leaderLost atomic.Pointer[chan struct{}]

	memory waitingMemory
}

// beginStartup follows the start of a node until ctx is done. It returns nil if the node has
// already caught up.
func (b serviceBase) beginStartup(ctx context.Context) *startup {
	if b.node.CaughtUp() {
		return nil
	}
	over, end := context.WithCancel(context.Background())
	s := &startup{
		serviceBase: b,
		stopped:     ctx.Done(),
		over:        over,
		released:    make(chan struct{}),
	}
	s.memory.freeBytes = b.requestBudgetBytes()
	s.memory.usedBytes = map[connectionID]int{}
	s.leaderLost.Store(new(make(chan struct{})))
	go s.run(end)
	return s
}

// lasts reports whether new clients have to wait. s may be nil.
func (s *startup) lasts() bool { return s != nil && s.over.Err() == nil }

// isCatchingUp reports whether the startup lasts, and the node has a leader. s may be nil.
func (s *startup) isCatchingUp() bool { return s.lasts() && s.hasLeader() }

// run calls end when the startup is over, and then releases the waiting calls.
func (s *startup) run(end func()) {
	if !s.awaitEnd() {
		return
	}
	end()

	// Without a leader, a released call would begin its wait for one again. Let it use up the wait
	// that it has begun instead.
	patience := s.node.scaleByElectionTimeout(base.LeaderWait) + monitorTick
	for ended := time.Now(); s.hasLostLeader() && time.Since(ended) < patience; {
		if !s.pause(s.nextChanges()) {
			return
		}
		if s.hasLeader() || base.Closed(s.node.Done()) {
			break
		}
	}
	close(s.released)
}

// awaitEnd waits until the startup is over, and reports false if the server stops first.
func (s *startup) awaitEnd() bool {
	scale := s.node.scaleByElectionTimeout
	began := time.Now()
	leaderlessSince := began // zero while there is a leader
	electionTime := scale(firstContactTime + unavailableAfter)

	for {
		changes := s.nextChanges()
		var leaderless time.Duration
		switch {
		case s.hasLeader():
			leaderlessSince = time.Time{}
			electionTime = scale(unavailableAfter)
		// The time counts from now, because a pause of this process also makes it miss its leader.
		case leaderlessSince.IsZero():
			leaderlessSince = time.Now()
		default:
			leaderless = time.Since(leaderlessSince)
		}
		s.setLeaderLost(leaderless >= electionTime)

		obstacle := s.obstacle()
		var cause string
		switch {
		// A node that is still unavailable would turn away the clients that have waited for it.
		case s.node.CaughtUp() && !s.node.unavailable(), base.Closed(s.node.Done()):
			return true
		case obstacle != "":
			cause = obstacle
		case leaderless >= maxStartupWithoutLeader:
			cause = "it has had no leader for " + maxStartupWithoutLeader.String()
		case time.Since(began) >= maxStartup:
			cause = "it has been starting for " + maxStartup.String()
		}
		if cause != "" {
			s.node.logger().Info("this node no longer keeps clients waiting for its start",
				"because", cause)
			return true
		}

		if !s.pause(changes) {
			return false
		}
	}
}

// nodeChanges holds channels that are closed when a node's state next changes.
type nodeChanges struct{ conditions, availability <-chan struct{} }

func (s *startup) nextChanges() nodeChanges {
	return nodeChanges{s.node.nextUpdate(), s.node.period.Load().ended}
}

// pause waits until something may have changed, and reports false if the server has stopped.
func (s *startup) pause(next nodeChanges) bool {
	select {
	case <-s.stopped:
		return false
	case <-s.node.Done():
	case <-next.conditions:
	case <-next.availability:
	case <-time.After(monitorTick):
	}
	return true
}

// obstacle describes a condition because of which clients should not wait, or returns "".
func (s *startup) obstacle() string {
	for _, c := range s.node.conditions() {
		if slices.Contains(obstacles, c.Name) ||
			(s.hasLostLeader() && slices.Contains(obstaclesWithoutLeader, c.Name)) {
			return c.What
		}
	}
	return ""
}

// hasLeader reports whether the node knows a leader from which it can catch up.
func (s *startup) hasLeader() bool {
	return s.node.Status().LeaderID != 0 &&
		!s.node.conditions().Has(health.LeaderUnreachable)
}

func (s *startup) hasLostLeader() bool { return base.Closed(*s.leaderLost.Load()) }

func (s *startup) setLeaderLost(lost bool) {
	switch {
	case lost == s.hasLostLeader():
	case lost:
		close(*s.leaderLost.Load())
	default:
		s.leaderLost.Store(new(make(chan struct{})))
	}
}
