package rpc

import (
	"context"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/internal/rpc/budget"
	"github.com/synodlab/synod/native/internal/rpc/intake"
)

// This file limits how much memory a connection's calls use, and for how long. Unless noted
// otherwise, its functions require the connection's mu.

const (
	// maxConnMemory limits the memory of a connection's requests. A single message is always
	// allowed, whatever its size.
	maxConnMemory = 256 << 20
	// deadlineGracePeriod is the grace period after a call's deadline. It gives the handler time to
	// report a more precise outcome, and limits how often the calls are scanned for expiry.
	deadlineGracePeriod = 100 * time.Millisecond
	// unsentCallBytes estimates the memory of a call whose response waits for the client.
	unsentCallBytes = 512
	// PartBytes is the memory that each part of a message needs besides its data.
	PartBytes = 56
)

var (
	errRequestMemoryLimit = status.Error(codes.ResourceExhausted,
		"synod: the requests on this connection use too much memory; this one was not executed")
	// ErrResponseDropped takes the place of a response for which its connection has no room.
	ErrResponseDropped = status.Error(codes.ResourceExhausted,
		"synod: the response was dropped because too many others on this connection are unread; a write may have taken effect")
)

// Shared is a message buffer that refers to memory that exists anyway, such as a value in the
// store. It does not count toward the memory budget.
type Shared struct{ mem.SliceBuffer }

// Reserved is a response that carries its own reservation of memory, which the codec releases with
// the response's buffers. The server neither counts nor drops it.
type Reserved interface{ Reserved() }

// connMemoryAndDeadlines tracks the memory and the deadlines of a connection's calls.
type connMemoryAndDeadlines struct {
	requestBytes int
	requests     *intake.Account
	responses    *budget.Account

	deadlineTimer *time.Timer
	nextDeadline  time.Time // zero if the timer is not set
}

// countRequestBytes adds bytes, which may be negative, to the memory of a call's request.
func (d *connMemoryAndDeadlines) countRequestBytes(call *Call, bytes int) {
	call.requestBytes += bytes
	d.requestBytes += bytes
}

// admitRequestBytes charges bytes that have arrived for a call, whose current message has the
// declared size. If there is no memory for them, it refuses the call and reports false.
func (c *conn) admitRequestBytes(call *Call, bytes, declared int) bool {
	c.countRequestBytes(call, bytes)
	size := call.requestBytes
	if c.requestBytes > maxConnMemory && c.requestBytes != size {
		c.refuseRequest(call, errRequestMemoryLimit)
		return false
	}
	if call.requestMemory == nil {
		// Most requests are small and arrive at once, and need not lock the budget.
		if size <= intake.TinyBytes || (call.requestDone && size <= intake.SmallBytes) {
			return true
		}
		call.requestMemory = c.requests.Begin(func(bool) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.refuseRequest(call, intake.ErrRefused)
			c.flush()
		})
	}
	if !call.requestMemory.Resize(size, declared) {
		c.refuseRequest(call, intake.ErrRefused)
		return false
	}
	return true
}

// completeRequest reports whether a unary call may be executed, and refuses it otherwise. content
// is its message after decompression. It is called without mu.
func (c *conn) completeRequest(call *Call, m grpcMessage, content []byte) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if call.removedFromConn.Load() ||
		(m.compressed && !c.admitRequestBytes(call, len(content), 0)) {
		return false
	}
	if call.requestMemory != nil && !call.requestMemory.Complete() {
		c.refuseRequest(call, intake.ErrRefused)
		return false
	}
	return true
}

// refuseRequest ends a call whose request has no room.
func (c *conn) refuseRequest(call *Call, err error) {
	switch {
	case call.removedFromConn.Load():
	case call.httpResponse != nil: // only its handler knows how to answer
		call.httpResponse.bodyRefused = true
		c.freeRequest(call)
		signalNonBlocking(call.stream.readable)
	case call.outgoingMessage.unsentBytes > 0: // a status cannot follow a partial message
		c.resetStream(call.streamID, http2.ErrCodeEnhanceYourCalm)
	default:
		c.server.opt.Refused(call, false, call.requestBytes)
		c.finishCall(call, err)
	}
}

// freeRequest frees all memory of a call's request.
func (c *conn) freeRequest(call *Call) {
	c.countRequestBytes(call, -call.requestBytes)
	call.requestMemory.Release()
	call.unreadBody = nil
}

// OwnBytes returns the memory of a message without the data of its [Shared] parts.
func OwnBytes(parts mem.BufferSlice) (bytes int) {
	for _, part := range parts {
		if _, shared := part.(Shared); !shared {
			bytes += part.Len()
		}
	}
	return bytes + len(parts)*PartBytes
}

// armDeadlineTimer arranges for expireCalls to run shortly after deadline. All calls on the
// connection share one timer.
func (c *conn) armDeadlineTimer(deadline time.Time) {
	if deadline.IsZero() || (!c.nextDeadline.IsZero() && !deadline.Before(c.nextDeadline)) {
		return
	}
	c.nextDeadline = deadline
	if wait := min(time.Until(deadline), time.Hour) + deadlineGracePeriod; c.deadlineTimer == nil {
		c.deadlineTimer = time.AfterFunc(wait, c.expireCalls)
	} else {
		c.deadlineTimer.Reset(wait)
	}
}

// expireCalls ends the calls whose deadlines have passed. It is called without mu.
func (c *conn) expireCalls() {
	c.mu.Lock()
	defer c.mu.Unlock()
	var next time.Time
	overdue := time.Now().Add(-deadlineGracePeriod / 2)
	for _, call := range c.calls {
		switch at := call.deadline; {
		case at.IsZero():
		case at.After(overdue):
			if next.IsZero() || at.Before(next) {
				next = at
			}
		// A status cannot follow a partial message.
		case call.outgoingMessage.unsentBytes > 0 || call.httpResponse != nil:
			c.resetStream(call.streamID, http2.ErrCodeCancel)
		default:
			c.finishCall(call, Status(context.DeadlineExceeded).Err())
		}
	}
	c.nextDeadline = time.Time{}
	c.armDeadlineTimer(next)
	c.flush()
}
