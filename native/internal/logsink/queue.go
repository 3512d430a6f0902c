// Package logsink writes logs without ever making the program wait for long. If a destination is
// slow or full, whole lines are lost and counted.
package logsink

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxQueuedBytes is the backlog from which lines are lost. As much again may be in the write
	// that is in progress.
	maxQueuedBytes = 8 << 20
	// batchDelay is how long a batched queue collects lines, and how long Write waits otherwise.
	batchDelay = 10 * time.Millisecond
	// flushTimeout limits Flush.
	flushTimeout = 2 * time.Second
	// reportInterval is the shortest time between two calls of OnLoss.
	reportInterval = time.Minute
)

var errSlow = errors.New("the destination is too slow")

// A Queue passes lines to Out in the background. It is safe for concurrent use, but its fields may
// be set only before the first Write.
type Queue struct {
	Out io.Writer
	// Batched makes Write cheap. Otherwise Write waits briefly for its line unless there is a
	// backlog, so that a crash rarely loses the lines that explain it.
	Batched bool
	// OnLoss is called now and then while lines are being lost, with their total number.
	OnLoss func(total uint64, why error)

	lost atomic.Uint64

	mu      sync.Mutex
	queued  []byte
	drained chan struct{} // closed when the writing goroutine ends; nil if none is running

	// The remaining fields belong to the writing goroutine.
	reported   uint64
	reportedAt time.Time
	lastErr    error // of the latest failed write since that report
}

// Lost returns the number of lines that were not written.
func (q *Queue) Lost() uint64 { return q.lost.Load() }

// Write queues one line. It never fails.
func (q *Queue) Write(line []byte) (int, error) {
	var started chan struct{}
	q.mu.Lock()
	if len(q.queued) < maxQueuedBytes {
		q.queued = append(q.queued, line...)
	} else {
		q.lost.Add(1)
	}
	if q.drained == nil {
		q.drained = make(chan struct{})
		started = q.drained
		go q.drain()
	}
	q.mu.Unlock()
	if !q.Batched {
		await(started, batchDelay)
	}
	return len(line), nil
}

// Flush waits until the queue is empty, but gives up on a destination that is stuck.
func (q *Queue) Flush() {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	await(drained, flushTimeout)
}

func await(done chan struct{}, limit time.Duration) {
	if done != nil {
		select {
		case <-done:
		case <-time.After(limit):
		}
	}
}

func (q *Queue) drain() {
	for batch := q.nextBatch(nil); batch != nil; batch = q.nextBatch(batch) {
		if n, err := q.Out.Write(batch); err != nil {
			q.lost.Add(uint64(bytes.Count(batch[n:], []byte("\n"))))
			q.lastErr = err
		}
		if lost := q.Lost(); lost != q.reported && time.Since(q.reportedAt) >= reportInterval {
			q.reported = lost
			q.reportedAt = time.Now()
			q.OnLoss(lost, cmp.Or(q.lastErr, errSlow))
			q.lastErr = nil
		}
	}
}

// nextBatch exchanges a spare buffer for the queued lines. If it returns nil, the caller must end.
func (q *Queue) nextBatch(spare []byte) (batch []byte) {
	if q.Batched {
		time.Sleep(batchDelay)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.queued) == 0 {
		close(q.drained)
		q.queued = spare[:0]
		q.drained = nil
		// Keep a moderate buffer, because growing one for each burst costs more than its lines do.
		if cap(spare) > maxQueuedBytes/8 {
			q.queued = nil
		}
		return nil
	}
	batch = q.queued
	q.queued = spare[:0]
	return batch
}
