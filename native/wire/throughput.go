package wire

import (
	"math"
	"sync"
	"time"
)

const (
	// throughputHalfLife is the time after which a measurement has half its original weight.
	throughputHalfLife = 2 * time.Second
	// slowLinkMemory is how long a link counts as slow after a write had to wait for it.
	slowLinkMemory = 30 * time.Second
	// maxFirstWaitTime is the most that a write counts on any other link, where it may have waited
	// for a fault to end. It must count for something, or a first burst would flood a slow link.
	maxFirstWaitTime = 500 * time.Millisecond
	// minBufferedBytes is an amount of data that the kernel accepts without waiting for the link.
	minBufferedBytes = 16 << 10
)

// throughputMeter estimates a link's speed with a decaying average. It counts only the time spent
// writing, so that a mostly idle link does not appear slow.
//
// Timers for retransmissions are computed from the estimate, and keep running when it improves. A
// link that has merely paused must therefore not appear slow either.
type throughputMeter struct {
	mu        sync.Mutex
	bytes     float64
	busyTime  time.Duration
	updatedAt time.Time
	blockedAt time.Time // when a write last had to wait for the link
}

// recordWrite is like record, but leaves out the time that the link's speed does not explain.
func (m *throughputMeter) recordWrite(bytes int, took time.Duration) {
	if took > time.Millisecond {
		took = m.timeSpentOnLink(bytes, took)
		if took == 0 {
			return
		}
	}
	m.record(bytes, took)
}

// timeSpentOnLink returns how much of a slow write, which has just ended, counts toward the rate.
func (m *throughputMeter) timeSpentOnLink(bytes int, took time.Duration) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	// A cut or a frozen peer holds up one write, whereas a slow link does so again and again.
	knownSlow := now.Sub(m.blockedAt) <= slowLinkMemory
	if !knownSlow && m.bytes+float64(bytes) < minBufferedBytes {
		return 0 // this process was not running
	}
	if took >= minBlockedWriteTime {
		m.blockedAt = now
	}
	if knownSlow || took <= maxFirstWaitTime {
		return took
	}
	m.updatedAt = now.Add(-maxFirstWaitTime) // earlier writes do not age during a pause
	return maxFirstWaitTime
}

// record records that writing the given number of bytes took the time busy.
func (m *throughputMeter) record(bytes int, busy time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	// The factor is 0 the first time.
	fade := math.Exp2(-float64(now.Sub(m.updatedAt)) / float64(throughputHalfLife))
	m.bytes = m.bytes*fade + float64(bytes)
	m.busyTime = time.Duration(float64(m.busyTime)*fade) + max(busy, 1)
	m.updatedAt = now
}

// reset forgets the measurements of a connection that has ended.
func (m *throughputMeter) reset() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.bytes = 0
	m.busyTime = 0
	m.blockedAt = time.Time{}
}

// bytesPerSecond returns the bytes per second, 0 if nothing was measured yet.
func (m *throughputMeter) bytesPerSecond() float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.busyTime == 0 {
		return 0
	}
	return m.bytes / m.busyTime.Seconds()
}
