package placement

import (
	"cmp"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// This file detects that a leader may be filling its links itself, as during an import. A successor
// would have to send as much, and the hand-over would fail the requests that wait in the queues.

const (
	// trafficPeriod is the time over which the traffic is measured. It outlasts a slow ping.
	trafficPeriod = paxos.Time(2500 * time.Millisecond)
	// lightBytesPerSecond is a rate that is assumed to fill no link.
	lightBytesPerSecond = 64 << 10
	// calmPeriod is the time without a surge after which a longer round trip becomes the normal
	// one. It outlasts the queue that a surge leaves behind.
	calmPeriod = paxos.Time(30 * time.Second)
)

// A trafficMeter compares the rate at which a node sends with one that its links have carried
// easily. All rates are in bytes per second.
type trafficMeter struct {
	maxQueueDelay paxos.Time // a ping is quick if it takes at most this much longer than normal

	baselines   [paxos.MaxNodes]baseline
	calmBeganAt paxos.Time

	periodBeganAt paxos.Time
	sentBefore    uint64 // View.SentBytes when the period began
	sawQueue      bool   // whether quick pings failed to reach a quorum at some time in this period

	previousRate float64
	easyRate     float64    // the rate of the latest period that was followed by only quick pings
	surgedAt     paxos.Time // when the rate was last far above easyRate, and pings were not quick
}

// A baseline holds the round trip that a link has without a queue. Each field is 0 if it is unknown.
type baseline struct {
	normal paxos.Time
	recent paxos.Time // the shortest since the last calm period ended
}

func (m *trafficMeter) observe(v *View) {
	m.updateBaselines(v)
	if !m.reachesQuorumQuickly(v) {
		m.sawQueue = true
	}
	elapsed := v.Now - m.periodBeganAt
	if elapsed < trafficPeriod {
		return
	}

	sent := v.SentBytes - min(m.sentBefore, v.SentBytes) // the sum falls when a peer is removed
	rate := float64(sent) / time.Duration(elapsed).Seconds()
	if !m.sawQueue {
		// Pings show a queue only later, so this period vouches for the one before it.
		m.easyRate = m.previousRate
	} else if rate > max(2*m.easyRate, lightBytesPerSecond) {
		m.surgedAt = v.Now
		m.calmBeganAt = v.Now
	}

	m.previousRate = rate
	m.periodBeganAt = v.Now
	m.sentBefore = v.SentBytes
	m.sawQueue = false
}

// updateBaselines learns the normal round trip of each link.
func (m *trafficMeter) updateBaselines(v *View) {
	for id, roundTrip := range v.RoundTrips {
		b := &m.baselines[id]
		b.normal = shorter(b.normal, roundTrip)
		b.recent = shorter(b.recent, roundTrip)
	}
	if v.Now-m.calmBeganAt < calmPeriod {
		return
	}

	// This node has caused no queue, so a longer round trip means that a route or a peer has moved.
	m.calmBeganAt = v.Now
	for id, b := range m.baselines {
		m.baselines[id] = baseline{normal: cmp.Or(b.recent, b.normal)}
	}
}

// shorter returns the shorter of two round trips, of which 0 stands for an unknown one.
func shorter(a, b paxos.Time) paxos.Time { return min(cmp.Or(a, b), cmp.Or(b, a)) }

// reachesQuorumQuickly reports whether the links that a write needs are clear. One quick ping is
// not enough, because a ping to a neighbor bypasses the queue at the site's uplink.
func (m *trafficMeter) reachesQuorumQuickly(v *View) bool {
	quick := filterNodes(v.Reaches&v.Voters&^v.Stalls, func(id paxos.NodeID) bool {
		// Without a measurement, nothing shows that the link is clear.
		return v.RoundTrips[id] != 0 && v.RoundTrips[id] <= m.baselines[id].normal+m.maxQueueDelay
	})
	return 1+quick.Len() >= v.Accept
}

// surgedSince reports whether the node's own traffic may have filled its links since some time.
func (m *trafficMeter) surgedSince(t paxos.Time) bool { return m.surgedAt != 0 && m.surgedAt >= t }
