package etcd

import (
	"context"
	"errors"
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

// A period is a time during which a node is either available or unavailable throughout.
type period struct {
	unavailable bool
	began       time.Time
	ended       chan struct{}
	returning   returningCalls
}

func (n *servedNode) unavailable() bool { return n.period.Load().unavailable }

func (n *servedNode) beginPeriod(unavailable bool) {
	next := &period{unavailable: unavailable, began: time.Now(), ended: make(chan struct{})}
	if last := n.period.Swap(next); last != nil {
		close(last.ended)
	}
}

// monitorAvailability keeps n.period up to date until ctx is done or the node stops.
func (n *servedNode) monitorAvailability(ctx context.Context) {
	remove := n.addConditions(func(set *health.Set) {
		// The other conditions name the cause, so this one is for an unexplained failure.
		set.AddIf(n.unavailable() && !set.Fails(health.Reads|health.CaughtUp), health.ReadsFail)
	})
	defer remove()

	tick := time.NewTimer(monitorTick)
	defer tick.Stop()
	scale := n.scaleByElectionTimeout
	result := make(chan error, 1)
	reading := false

	// Both durations count from the last successful read, and exclude pauses of the process.
	// A node that has just started waits for an election timeout before it campaigns.
	elapsed := time.Duration(0)
	impaired := -scale(time.Second)

	for lastCheck := time.Now(); ; {
		wait := monitorTick
		updated := n.nextUpdate()
		// A healthy node needs no attention until its next read, unless its conditions change.
		if updated != nil && !reading && impaired <= 0 && !n.impaired() {
			wait = max(probeInterval-elapsed, monitorTick)
		} else {
			updated = nil
		}

		tick.Reset(wait - time.Since(lastCheck))
		select {
		case <-ctx.Done():
			return
		case <-n.Done():
			return
		case err := <-result:
			answered := err == nil || (errors.Is(err, ErrBusy) && !n.impaired())
			reading = false
			// A node without a working disk can still read, but only its peers can serve writes.
			if answered && !n.refusesWrites() {
				elapsed = 0
				impaired = 0
				if n.unavailable() {
					n.beginPeriod(false)
					n.logger().Info("this node serves all clients again")
				}
			}
			continue
		case <-updated:
		case <-tick.C:
		}

		elapsed += min(wait, time.Since(lastCheck))
		lastCheck = time.Now()
		if n.impaired() {
			impaired += monitorTick
		} else if s := n.Status(); s.LeaderID == s.MemberID && !n.unavailable() {
			// The others depend on the leader, so none of them is better.
			elapsed = 0
			impaired = 0
		}

		if !reading && (impaired > 0 || elapsed >= probeInterval) {
			reading = true
			go func() {
				probe := kv.AppendRequest(nil, noopReadRequest(trustedCaller))
				_, err := n.Read(base.AsProbe(ctx), probe)
				result <- err
			}()
		}

		if !n.unavailable() && (impaired >= scale(unavailableAfter) ||
			elapsed >= probeInterval+scale(requestTimeout)) {
			n.beginPeriod(true)
			n.logger().Info("this node sends clients to other nodes",
				"because", "its linearizable reads fail, or it cannot write its log")
		}
	}
}
