package wire

import (
	"encoding/binary"
	"sync"
)

// Lane is one of the two queues to a peer.
type Lane uint8

const (
	Urgent Lane = iota // beats, elections: small, sent first
	Bulk               // everything else
	lanes
)

// ring holds messages in a fixed number of bytes, each behind its length, oldest first.
type ring struct {
	buf        []byte
	head, tail uint64 // bytes taken and put since it was empty
}

func (r *ring) free() int   { return len(r.buf) - int(r.tail-r.head) }
func (r *ring) empty() bool { return r.head == r.tail }

// write copies b in behind the tail; there is room.
func (r *ring) write(b []byte) {
	at := int(r.tail % uint64(len(r.buf)))
	n := copy(r.buf[at:], b)
	copy(r.buf, b[n:])
	r.tail += uint64(len(b))
}

// appendTo appends the n oldest bytes to dst.
func (r *ring) appendTo(dst []byte, n int) []byte {
	at := int(r.head % uint64(len(r.buf)))
	first := min(n, len(r.buf)-at)
	dst = append(dst, r.buf[at:at+first]...)
	return append(dst, r.buf[:n-first]...)
}

// oldest is the size of the oldest message, its length included.
func (r *ring) oldest() int {
	var b [lengthBytes]byte
	return lengthBytes + int(binary.LittleEndian.Uint32(r.appendTo(b[:0], lengthBytes)))
}

// put adds a message and forgets as many of the oldest as that takes; it returns how many.
func (r *ring) put(msg []byte) (forgotten int) {
	for r.free() < lengthBytes+len(msg) {
		r.head += uint64(r.oldest())
		forgotten++
	}
	var b [lengthBytes]byte
	binary.LittleEndian.PutUint32(b[:], uint32(len(msg)))
	r.write(b[:])
	r.write(msg)
	return forgotten
}

// take moves messages to dst until it is limit bytes long, but the first one in any case.
func (r *ring) take(dst []byte, limit int) (_ []byte, count int) {
	for !r.empty() {
		n := r.oldest()
		if len(dst) > frameFixed && len(dst)+n > limit {
			break
		}
		dst = r.appendTo(dst, n)
		r.head += uint64(n)
		count++
	}
	if r.empty() {
		r.head, r.tail = 0, 0 // memory that no backlog needs is never touched
	}
	return dst, count
}

// laneQueue is the queue of one lane.
type laneQueue struct {
	ring
	open bool          // a connection carries the lane, or will soon
	wake chan struct{} // holds one token while something may wait
}

// queue is what waits for one peer. Any goroutine may add; one at a time takes from a lane.
type queue struct {
	mu    sync.Mutex
	lanes [lanes]laneQueue
	stats *PeerStats // guarded by mu
}

func newQueue(urgentBytes, bulkBytes int, stats *PeerStats) *queue {
	q := &queue{stats: stats}
	for i := range q.lanes {
		q.lanes[i].wake = make(chan struct{}, 1)
	}
	q.lanes[Urgent].buf = make([]byte, urgentBytes)
	q.lanes[Bulk].buf = make([]byte, bulkBytes)
	return q
}

// add queues a copy of a message, or counts it as lost while its lane is closed.
func (q *queue) add(to Lane, msg []byte) {
	q.mu.Lock()
	defer q.mu.Unlock()
	lane := &q.lanes[to]
	if !lane.open {
		q.stats.LostDown++
		return
	}
	q.stats.LostFull += uint64(lane.put(msg))
}

// wake tells the goroutine that takes from a lane.
func (q *queue) wake(l Lane) {
	select {
	case q.lanes[l].wake <- struct{}{}:
	default:
	}
}

// takeSmall makes one frame of all data that waits; nil if there is none, or more than limit.
func (q *queue) takeSmall(b []byte, limit int) []byte {
	q.mu.Lock()
	lane := &q.lanes[Bulk]
	if lane.empty() || frameFixed+len(lane.buf)-lane.free() > limit {
		q.mu.Unlock()
		return nil
	}
	b, count := lane.take(beginFrame(b), limit)
	q.count(b, count)
	q.mu.Unlock()
	sealFrame(b, count)
	return b
}

// count counts a frame of so many messages. The caller holds mu.
func (q *queue) count(frame []byte, messages int) {
	q.stats.Frames++
	q.stats.Messages += uint64(messages)
	q.stats.Bytes += uint64(len(frame))
}

// take makes one frame of what waits in the lanes of a purpose, the urgent messages first. count is
// 0 if nothing waits.
func (q *queue) take(b []byte, limit int, of Purpose) (frame []byte, count int) {
	b = beginFrame(b)
	q.mu.Lock()
	for i := range q.lanes {
		if of.carries(Lane(i)) {
			var n int
			b, n = q.lanes[i].take(b, limit)
			count += n
		}
	}
	if count > 0 {
		q.count(b, count)
	}
	q.mu.Unlock()
	if count > 0 {
		sealFrame(b, count)
	}
	return b, count
}

// wakes returns the channels that get a token when a lane of this purpose has messages, and nil for
// the other lanes.
func (q *queue) wakes(of Purpose) (wakes [lanes]chan struct{}) {
	for i := range q.lanes {
		if of.carries(Lane(i)) {
			wakes[i] = q.lanes[i].wake
		}
	}
	return wakes
}

// open lets messages into a lane. What waits there already stays.
func (q *queue) open(l Lane) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lanes[l].open = true
}

// close turns messages away; what waited for a connection that broke is lost.
func (q *queue) close(l Lane) {
	q.mu.Lock()
	defer q.mu.Unlock()
	lane := &q.lanes[l]
	lane.open = false
	for ; !lane.empty(); q.stats.LostDown++ {
		lane.head += uint64(lane.oldest())
	}
}

// bytes is how much waits in all lanes.
func (q *queue) bytes() (n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i := range q.lanes {
		n += len(q.lanes[i].buf) - q.lanes[i].free()
	}
	return n
}
