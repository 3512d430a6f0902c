package wire

import (
	"math"
	"sync"
	"time"
)

// halfLife is the time after which a measurement has half its original weight.
const halfLife = 2 * time.Second

// throughput estimates a link's speed with a decaying average. It counts only the time spent
// writing, so that a mostly idle link does not appear slow.
type throughput struct {
	mu        sync.Mutex
	bytes     float64
	busy      time.Duration
	updatedAt time.Time
}

// record records that writing the given number of bytes took the time busy.
func (p *throughput) record(bytes int, busy time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	fade := math.Exp2(-float64(now.Sub(p.updatedAt)) / float64(halfLife)) // 0 the first time
	p.bytes = p.bytes*fade + float64(bytes)
	p.busy = time.Duration(float64(p.busy)*fade) + max(busy, 1)
	p.updatedAt = now
}

// perSecond returns the bytes per second, 0 if nothing was measured yet.
func (p *throughput) perSecond() float64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.busy == 0 {
		return 0
	}
	return p.bytes / p.busy.Seconds()
}
