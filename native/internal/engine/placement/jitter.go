package placement

import (
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/wire"
)

// stallMargin is the least time by which a ping must be late to count as stalled, with the default
// election timeout. It is below the 200 ms that TCP waits before it repeats a lost packet.
const stallMargin = 125 * time.Millisecond

// A JitterMeter finds out whether the pings over one link often stall, as they do if packets are
// lost or a process is starved. Most of its round trips may still be short. The zero value is ready
// to use.
type JitterMeter struct {
	roundTrips [8]paxos.Time // of the latest pings, newest first; 0 for those that are yet to come
	sampledAt  paxos.Time
}

// Observe notes the round trip of the latest ping. The caller may report a ping more than once.
func (m *JitterMeter) Observe(now, roundTrip paxos.Time) {
	const longestPingGap = 2 * paxos.Time(wire.DefaultPingEvery)
	if roundTrip == m.roundTrips[0] && now-m.sampledAt < longestPingGap {
		return
	}
	copy(m.roundTrips[1:], m.roundTrips[:])
	m.roundTrips[0] = roundTrip
	m.sampledAt = now
}

// Stalls reports whether at least two of the last eight pings took far longer than an earlier one.
func (m *JitterMeter) Stalls(election time.Duration) bool {
	sorted := m.roundTrips
	slices.Sort(sorted[:])
	if sorted[0] == 0 {
		return false
	}

	// The ordinary jitter of a link grows with its length, so the limit does too. The very quickest
	// pings say little about that length.
	quick := sorted[2]
	limit := 2*quick + paxos.Time(base.ScaleTimeout(stallMargin, election))

	// Slow pings that precede all quick ones only show a queue that has drained since.
	stalls := 0
	afterQuick := false
	for _, roundTrip := range slices.Backward(m.roundTrips[:]) {
		if roundTrip <= limit {
			afterQuick = true
		} else if afterQuick {
			stalls++
		}
	}
	return stalls >= 2
}
