package etcd

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/health"
)

const (
	monitorTick   = 100 * time.Millisecond
	probeInterval = time.Second // between the reads of a healthy follower
	// unavailableAfter is how long the read of an impaired node may take. An election ends sooner.
	// Any other node may be merely overloaded, so its read gets the requestTimeout of a client's.
	unavailableAfter = 1500 * time.Millisecond
)

// monitoredNode is a Node whose server turns clients away while its linearizable reads fail.
type monitoredNode interface {
	impaired() bool      // something other than load would explain a read that gets no answer
	refusesWrites() bool // it is a follower that cannot write its log
	conditions() health.Set
	// nextUpdate returns a channel that is closed when impaired may have changed, or nil if the
	// caller has to poll.
	nextUpdate() <-chan struct{}
	logger() *slog.Logger
	Done() <-chan struct{}
}

func (n nodeAdapter) logger() *slog.Logger { return base.LoadOf(n.Node).Config.Logger }

func (n nodeAdapter) health() base.Health { return base.LoadOf(n.Node).Health }

func (n nodeAdapter) conditions() health.Set { return n.health().Conditions() }

func (n nodeAdapter) nextUpdate() <-chan struct{} {
	if time.Since(n.Node.Status().Updated) > probeInterval {
		return nil // an event loop that is stuck cannot announce it
	}
	return n.health().NextUpdate()
}

func (n nodeAdapter) impaired() bool {
	return n.conditions().Fails(health.Unimpaired) || n.refusesWrites()
}

func (n nodeAdapter) refusesWrites() bool {
	s := n.Node.Status()
	return n.conditions().Fails(health.Writes) && s.Leader != s.Node
}

// strandedReporter is a Node that knows whether it has fallen behind while it cannot write its log.
type strandedReporter interface {
	stranded() bool
}

func (n nodeAdapter) stranded() bool {
	s := n.Node.Status()
	return s.Full && s.Behind
}

// A period is a time during which a node is either available or unavailable throughout.
type period struct {
	unavailable bool
	began       time.Time
	ended       chan struct{}
	returning   returningCalls
}

func (nc *nodeWithCapabilities) unavailable() bool { return nc.period.Load().unavailable }

func (nc *nodeWithCapabilities) beginPeriod(unavailable bool) {
	next := &period{unavailable: unavailable, began: time.Now(), ended: make(chan struct{})}
	if last := nc.period.Swap(next); last != nil {
		close(last.ended)
	}
}

// monitorAvailability keeps nc.period up to date until ctx is done or the node stops.
func (nc *nodeWithCapabilities) monitorAvailability(ctx context.Context, node monitoredNode) {
	if nc.synodNode != nil {
		remove := nc.synodNode.health().AddConditions(func(set *health.Set) {
			// The other conditions name the cause, so this one is for an unexplained failure.
			set.AddIf(nc.unavailable() && !set.Fails(health.Reads|health.CaughtUp),
				health.ReadsFail)
		})
		defer remove()
	}

	tick := time.NewTimer(monitorTick)
	defer tick.Stop()
	scale := nc.scaleByElectionTimeout
	result := make(chan error, 1)
	reading := false

	// Both durations count from the last successful read, and exclude pauses of the process.
	// A node that has just started waits for an election timeout before it campaigns.
	elapsed := time.Duration(0)
	impaired := -scale(time.Second)

	for lastCheck := time.Now(); ; {
		wait := monitorTick
		updated := node.nextUpdate()
		// A healthy node needs no attention until its next read, unless its conditions change.
		if updated != nil && !reading && impaired <= 0 && !node.impaired() {
			wait = max(probeInterval-elapsed, monitorTick)
		} else {
			updated = nil
		}

		tick.Reset(wait - time.Since(lastCheck))
		select {
		case <-ctx.Done():
			return
		case <-node.Done():
			return
		case err := <-result:
			answered := err == nil || (errors.Is(err, ErrBusy) && !node.impaired())
			reading = false
			// A node without a working disk can still read, but only its peers can serve writes.
			if answered && !node.refusesWrites() {
				elapsed = 0
				impaired = 0
				if nc.unavailable() {
					nc.beginPeriod(false)
					node.logger().Info("this node serves all clients again")
				}
			}
			continue
		case <-updated:
		case <-tick.C:
		}

		elapsed += min(wait, time.Since(lastCheck))
		lastCheck = time.Now()
		if node.impaired() {
			impaired += monitorTick
		} else if s := nc.briefStatus(); s.LeaderID == s.MemberID && !nc.unavailable() {
			// The others depend on the leader, so none of them is better.
			elapsed = 0
			impaired = 0
		}

		if !reading && (impaired > 0 || elapsed >= probeInterval) {
			reading = true
			go func() {
				_, err := nc.Read(ctx, kv.AppendRequest(nil, noopReadRequest(trustedCaller)))
				result <- err
			}()
		}

		if !nc.unavailable() && (impaired >= scale(unavailableAfter) ||
			elapsed >= probeInterval+scale(requestTimeout)) {
			nc.beginPeriod(true)
			node.logger().Info("this node sends clients to other nodes",
				"because", "its linearizable reads fail, or it cannot write its log")
		}
	}
}
