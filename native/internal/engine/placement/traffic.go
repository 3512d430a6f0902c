package placement

import (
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
)

// A trafficMeter compares the rate at which a node sends with one that its links have carried
// easily. All rates are in bytes per second.
type trafficMeter struct {
	quickRoundTrip paxos.Time // a ping that is this quick has met no long queue

	periodBeganAt paxos.Time
	sentBefore    uint64 // View.SentBytes when the period began
	sawQueue      bool   // whether a ping in this period was not quick

	previousRate float64
	easyRate     float64    // the rate of the latest period that was followed by only quick pings
	surgedAt     paxos.Time // when the rate was last far above easyRate, and pings were not quick
}

func (m *trafficMeter) observe(v *View) {
	// Without a measurement, nothing shows that the links are clear.
	if v.ShortestRoundTrip == 0 || v.ShortestRoundTrip > m.quickRoundTrip {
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
	}

	m.previousRate = rate
	m.periodBeganAt = v.Now
	m.sentBefore = v.SentBytes
	m.sawQueue = false
}

// surgedSince reports whether the node's own traffic may have filled its links since some time.
func (m *trafficMeter) surgedSince(t paxos.Time) bool { return m.surgedAt != 0 && m.surgedAt >= t }
