package etcd

import (
	"context"
	"slices"
	"time"

	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/health"
)

// This file decides for how long a node that has just started keeps its clients waiting.

const (
	// maxSilenceWithoutLeader limits the wait for a handshake at a node that has no leader. It may
	// hold the only copy of the data, which tools must be able to read.
	maxSilenceWithoutLeader = 20 * time.Second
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
	// obstaclesWithoutLeader may need an operator if the node finds no leader, so they end the
	// silence. The calls still wait, because the cause may be a peer that is about to start.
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

	// silence is done once new connections get their handshake, and hold once the calls that need
	// the cluster may proceed. A server that stops leaves both as they are, so that it attracts no
	// clients at its last moment.
	silence, hold context.Context
	// leaderLost ends the wait of the calls that require a leader.
	leaderLost *sharedCheck

	memory waitingMemory
}

// beginStartup follows the start of a node until ctx is done. It returns nil if the node has
// already caught up.
func (b serviceBase) beginStartup(ctx context.Context) *startup {
	if b.node.CaughtUp() {
		return nil
	}

	hold, endHold := context.WithCancel(context.Background())
	silence, endSilence := context.WithCancel(hold)
	s := &startup{serviceBase: b, stopped: ctx.Done(), silence: silence, hold: hold}
	s.leaderLost = &sharedCheck{
		interval:    leaderCheckInterval,
		minDuration: b.node.scaleByElectionTimeout(maxLeaderlessTime),
		holds:       func() bool { return !s.hasLeader() },
	}
	s.memory.freeBytes = b.requestBudgetBytes()
	s.memory.usedBytes = map[connectionID]int{}

	go s.run(endSilence, endHold)
	return s
}

// lasts reports whether the calls that need the cluster have to wait. s may be nil.
func (s *startup) lasts() bool { return s != nil && s.hold.Err() == nil }

// isCatchingUp reports whether the startup lasts, and the node has a leader. s may be nil.
func (s *startup) isCatchingUp() bool { return s.lasts() && s.hasLeader() }

// run ends the silence and the hold when they are due, unless the server stops first.
func (s *startup) run(endSilence, endHold func()) {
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

		// A node that is still unavailable would turn away the clients that have waited for it.
		if (s.node.CaughtUp() && !s.node.unavailable()) || base.Closed(s.node.Done()) {
			endHold()
			return
		}
		if cause := s.reasonToGiveUp(time.Since(began)); cause != "" {
			s.node.logger().Info("this node no longer keeps clients waiting for its start",
				"because", cause)
			endHold()
			return
		}

		if s.silence.Err() == nil && leaderless >= min(electionTime, maxSilenceWithoutLeader) {
			if cause := s.reasonToEndSilence(leaderless); cause != "" {
				s.node.logger().Info("this node no longer keeps clients waiting to connect",
					"because", cause)
				endSilence()
			}
		}

		if !s.pause(changes) {
			return
		}
	}
}

// reasonToGiveUp says why no client should wait for the catch-up any longer, or returns "".
func (s *startup) reasonToGiveUp(waited time.Duration) string {
	if waited >= maxStartup {
		return "it has been starting for " + maxStartup.String()
	}
	return s.describeAnyOf(obstacles)
}

// reasonToEndSilence says why a node without a leader should let clients connect, or returns "".
func (s *startup) reasonToEndSilence(leaderless time.Duration) string {
	if leaderless >= maxSilenceWithoutLeader {
		return "it has had no leader for " + maxSilenceWithoutLeader.String()
	}
	// The voters may be at a site that is lost, and its clients have no other node to go to.
	if s.node.Status().Replica {
		return "it is a replica without a leader"
	}
	return s.describeAnyOf(obstaclesWithoutLeader)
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

// describeAnyOf describes one of the named conditions that the node has, or returns "".
func (s *startup) describeAnyOf(names []health.Name) string {
	for _, c := range s.node.conditions() {
		if slices.Contains(names, c.Name) {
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
