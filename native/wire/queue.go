package wire

import (
	"encoding/binary"
	"sync"
)

// Lane selects one of the two send queues that each peer has.
type Lane uint8

// These are the two send queues, in order of priority.
const (
	Urgent Lane = iota // heartbeats and elections, which are small and are sent first
	Bulk               // everything else
	sendLaneCount
)

// messageRing is a fixed-size ring buffer of length-prefixed messages.
type messageRing struct {
	buf        []byte
	head, tail uint64 // total bytes removed and added since the buffer was last empty
}

func (r *messageRing) freeBytes() int { return len(r.buf) - int(r.tail-r.head) }
func (r *messageRing) empty() bool    { return r.head == r.tail }

// writeBytes appends b to the ring buffer. The caller must have made enough space.
func (r *messageRing) writeBytes(b []byte) {
	at := int(r.tail % uint64(len(r.buf)))
	n := copy(r.buf[at:], b)
	copy(r.buf, b[n:])
	r.tail += uint64(len(b))
}

// appendOldestBytesTo appends the n oldest bytes to dst.
func (r *messageRing) appendOldestBytesTo(dst []byte, n int) []byte {
	at := int(r.head % uint64(len(r.buf)))
	first := min(n, len(r.buf)-at)
	dst = append(dst, r.buf[at:at+first]...)
	return append(dst, r.buf[:n-first]...)
}

// oldestMessageBytes returns the size of the oldest message, including its length prefix.
func (r *messageRing) oldestMessageBytes() int {
	var b [lengthPrefixBytes]byte
	return lengthPrefixBytes +
		int(binary.LittleEndian.Uint32(r.appendOldestBytesTo(b[:0], lengthPrefixBytes)))
}

// pushEvictingOldest adds a message, dropping the oldest messages if necessary, and returns how
// many it dropped.
func (r *messageRing) pushEvictingOldest(msg []byte) (forgotten int) {
	for r.freeBytes() < lengthPrefixBytes+len(msg) {
		r.head += uint64(r.oldestMessageBytes())
		forgotten++
	}
	var b [lengthPrefixBytes]byte
	binary.LittleEndian.PutUint32(b[:], uint32(len(msg)))
	r.writeBytes(b[:])
	r.writeBytes(msg)
	return forgotten
}

// drainIntoFrame moves messages into the frame dst while it stays within limit bytes. An empty
// frame always receives one message, whatever its size.
func (r *messageRing) drainIntoFrame(dst []byte, limit int) (_ []byte, count int) {
	for !r.empty() {
		n := r.oldestMessageBytes()
		if len(dst) > frameHeaderBytes && len(dst)+n > limit {
			break
		}
		dst = r.appendOldestBytesTo(dst, n)
		r.head += uint64(n)
		count++
	}
	if r.empty() {
		// The buffer is empty, so start again at its beginning. The rest of its memory is then
		// touched only when messages pile up.
		r.head = 0
		r.tail = 0
	}
	return dst, count
}

// sendLane is one of a peer's two send queues, for urgent messages or for data.
type sendLane struct {
	messageRing
	acceptsMessages bool          // a connection sends this queue's messages, or soon will
	wake            chan struct{} // signaled when messages may be waiting
}

// sendQueue holds the messages waiting for one peer, in two lanes: one for urgent messages and one
// for data. Any goroutine may add messages, but only one at a time may take from each lane.
type sendQueue struct {
	mu    sync.Mutex
	lanes [sendLaneCount]sendLane
	stats *PeerStats // guarded by mu
}

func newSendQueue(urgentBytes, bulkBytes int, stats *PeerStats) *sendQueue {
	q := &sendQueue{stats: stats}
	for i := range q.lanes {
		q.lanes[i].wake = make(chan struct{}, 1)
	}
	q.lanes[Urgent].buf = make([]byte, urgentBytes)
	q.lanes[Bulk].buf = make([]byte, bulkBytes)
	return q
}

// add appends a copy of msg to the urgent or the data queue. If that queue is closed, it counts the
// message as lost instead.
func (q *sendQueue) add(to Lane, msg []byte) {
	q.mu.Lock()
	defer q.mu.Unlock()
	lane := &q.lanes[to]
	if !lane.acceptsMessages {
		q.stats.LostDown++
		return
	}
	q.stats.LostFull += uint64(lane.pushEvictingOldest(msg))
}

// wakeWriter wakes the goroutine that sends the messages in queue l.
func (q *sendQueue) wakeWriter(l Lane) {
	select {
	case q.lanes[l].wake <- struct{}{}:
	default:
	}
}

// takeBulkFrameIfFits moves all queued data messages into one frame. It returns nil if there are
// none or the frame would exceed limit.
func (q *sendQueue) takeBulkFrameIfFits(b []byte, limit int) []byte {
	q.mu.Lock()
	lane := &q.lanes[Bulk]
	if lane.empty() || frameHeaderBytes+len(lane.buf)-lane.freeBytes() > limit {
		q.mu.Unlock()
		return nil
	}
	b, count := lane.drainIntoFrame(beginFrame(b), limit)
	q.recordFrameStats(b, count)
	q.mu.Unlock()
	finishFrame(b, count)
	return b
}

// recordFrameStats adds a frame with the given number of messages to the statistics. The caller
// holds mu.
func (q *sendQueue) recordFrameStats(frame []byte, messages int) {
	q.stats.Frames++
	q.stats.Messages += uint64(messages)
	q.stats.Bytes += uint64(len(frame))
}

// takeFrame builds one frame from the messages in a lane. count is 0 if no message is waiting.
func (q *sendQueue) takeFrame(b []byte, limit int, l Lane) (frame []byte, count int) {
	b = beginFrame(b)
	q.mu.Lock()
	b, count = q.lanes[l].drainIntoFrame(b, limit)
	if count > 0 {
		q.recordFrameStats(b, count)
	}
	q.mu.Unlock()
	if count > 0 {
		finishFrame(b, count)
	}
	return b, count
}

// startAcceptingMessages makes the send queue l accept messages. Messages that are already queued
// are kept.
func (q *sendQueue) startAcceptingMessages(l Lane) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lanes[l].acceptsMessages = true
}

// stopAcceptingAndDiscard makes the send queue l reject new messages, and drops the queued ones.
func (q *sendQueue) stopAcceptingAndDiscard(l Lane) {
	q.mu.Lock()
	defer q.mu.Unlock()
	lane := &q.lanes[l]
	lane.acceptsMessages = false
	for ; !lane.empty(); q.stats.LostDown++ {
		lane.head += uint64(lane.oldestMessageBytes())
	}
}

// queuedBytes returns the number of bytes in both send queues together.
func (q *sendQueue) queuedBytes() (n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i := range q.lanes {
		n += len(q.lanes[i].buf) - q.lanes[i].freeBytes()
	}
	return n
}
