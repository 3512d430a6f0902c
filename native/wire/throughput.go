package wire

import (
	"math"
	"sync"
	"time"
)

// throughputHalfLife is the time after which a measurement has half its original weight.
const throughputHalfLife = 2 * time.Second

// throughputMeter estimates a link's speed with a decaying average. It counts only the time spent
// writing, so that a mostly idle link does not appear slow.
type throughputMeter struct {
	mu        sync.Mutex
	bytes     float64
	busyTime  time.Duration
	updatedAt time.Time
}

// record records that writing the given number of bytes took the time busy.
func (p *throughputMeter) record(bytes int, busy time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	// The factor is 0 the first time.
	fade := math.Exp2(-float64(now.Sub(p.updatedAt)) / float64(throughputHalfLife))
	p.bytes = p.bytes*fade + float64(bytes)
	p.busyTime = time.Duration(float64(p.busyTime)*fade) + max(busy, 1)
	p.updatedAt = now
}

// bytesPerSecond returns the bytes per second, 0 if nothing was measured yet.
func (p *throughputMeter) bytesPerSecond() float64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.busyTime == 0 {
		return 0
	}
	return p.bytes / p.busyTime.Seconds()
}
