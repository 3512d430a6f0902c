package wire

import (
	"fmt"
	"sync"
)

// writer sends a peer's queued messages over one connection.
type writer struct {
	peer    *peer
	conn    *Conn
	purpose Purpose

	mu    sync.Mutex // held from building a frame until it is written, to keep frames in order
	frame []byte
}

// run sends messages whenever some are queued, until the connection ends.
func (w *writer) run() error {
	p := w.peer
	if w.purpose.carries(Bulk) {
		w.conn.out.measure(&p.throughput)
	}
	if w.purpose == ForBulk {
		p.writer.Store(w)
		defer p.writer.Store(nil)
	}
	wakes := p.queue.wakeChannels(w.purpose)
	for {
		select {
		case <-w.conn.ctx.Done():
			return nil
		case <-wakes[Urgent]:
		case <-wakes[Bulk]:
		}
		if err := w.sendAll(); err != nil {
			return fmt.Errorf("wire: sending: %w", err)
		}
	}
}

func (w *writer) sendAll() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	err := wrapCloseError(w.conn.out.flush()) // finish any frame that trySend wrote only in part
	for count := 0; err == nil; err = w.send() {
		w.frame, count = w.peer.queue.takeFrame(w.frame, w.peer.peers.cfg.FrameBytes, w.purpose)
		if count == 0 {
			break
		}
	}
	return err
}

// send writes the frame. Until the write returns, the frame's bytes count toward the peer's
// backlog.
func (w *writer) send() error {
	if w.purpose.carries(Bulk) {
		w.peer.sendingBytes.Store(int64(len(w.frame)))
		defer w.peer.sendingBytes.Store(0)
	}
	return w.conn.Write(w.frame, false)
}

// trySend sends the queued data without blocking, and reports whether it sent everything. If not,
// the caller must wake the goroutine that executes the run method.
func (w *writer) trySend() bool {
	if !w.mu.TryLock() {
		return false
	}
	defer w.mu.Unlock()
	return w.conn.out.tryDirect(func() []byte {
		limit := min(w.conn.out.maxUnfragmented(), w.peer.peers.cfg.FrameBytes)
		frame := w.peer.queue.takeSmall(w.frame, limit)
		if frame != nil {
			w.frame = frame
			w.conn.activity.Add(1)
		}
		return frame
	})
}
