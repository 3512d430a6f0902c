package wire

import (
	"math"
	"sync"
	"time"
)

const (
	// throughputHalfLife is the time after which a measurement has half its original weight.
	throughputHalfLife = 2 * time.Second
	// longWriteTime is the duration from which a write may have waited for a fault to end.
	longWriteTime = 500 * time.Millisecond
	// minBufferedBytes is an amount of data that the kernel accepts without waiting for the link.
	minBufferedBytes = 16 << 10
)

// throughputMeter estimates a link's speed with a decaying average. It counts only the time spent
// writing, so that a mostly idle link does not appear slow.
//
// Timers for retransmissions are computed from the estimate, and keep running when it improves. A
// link that has merely paused must therefore not appear slow either.
type throughputMeter struct {
	mu          sync.Mutex
	bytes       float64
	busyTime    time.Duration
	updatedAt   time.Time
	longWriteAt time.Time // when the last long write ended
}

// recordWrite is like record, but ignores a write whose duration says nothing about the link.
func (p *throughputMeter) recordWrite(bytes int, took time.Duration) {
	if took <= time.Millisecond || p.waitedForLink(bytes, took) {
		p.record(bytes, took)
	}
}

// waitedForLink reports whether the link's speed explains a write that has just taken long.
func (p *throughputMeter) waitedForLink(bytes int, took time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.bytes+float64(bytes) < minBufferedBytes {
		return false // this process was not running
	}
	if took < longWriteTime {
		return true
	}
	// A cut or a frozen peer holds up one write, whereas a slow link holds up the next one too.
	previous := p.longWriteAt
	p.longWriteAt = time.Now()
	return p.longWriteAt.Sub(previous)-took <= throughputHalfLife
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

// reset forgets the measurements of a connection that has ended.
func (p *throughputMeter) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bytes, p.busyTime, p.longWriteAt = 0, 0, time.Time{}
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
