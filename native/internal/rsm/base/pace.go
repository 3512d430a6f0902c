package base

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
)

const (
	// MinInFlight and MaxInFlight bound the bytes of one transfer that are on their way. The upper
	// bound is half of a peer's lane for data, and fills 400 Mbit/s at a round trip of 160 ms.
	MinInFlight = 1 << 20
	MaxInFlight = 8 << 20

	pacePeriod = 500 * paxos.Time(time.Millisecond)
)

// Pace decides how much of a transfer may be in flight: the minimum, and as much again as has
// arrived in the last half second. That doubles with each round trip until the link is full, and
// then other traffic waits behind the transfer for about half a second. The zero value is ready to
// use.
type Pace struct {
	since         paxos.Time
	current, last int // the bytes that have arrived in this period, and in the one before
}

// Arrived notes that bytes have reached the receiver.
func (p *Pace) Arrived(now paxos.Time, bytes int) {
	switch age := now - p.since; {
	case age >= 2*pacePeriod:
		*p = Pace{since: now}
	case age >= pacePeriod:
		*p = Pace{since: p.since + pacePeriod, last: p.current}
	}
	p.current += bytes
}

// InFlight returns how many bytes may be on their way.
func (p *Pace) InFlight() int { return min(MinInFlight+max(p.current, p.last), MaxInFlight) }
