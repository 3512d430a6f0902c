package rpc

import (
	"context"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
)

// This file limits how much memory a connection's calls use, and for how long. Unless noted
// otherwise, its functions require the connection's mu.

const (
	// maxConnMemory limits the memory of a connection's requests and, separately, of its unsent
	// responses. A single message is always allowed, whatever its size.
	maxConnMemory = 256 << 20
	// deadlineGracePeriod is the grace period after a call's deadline. It gives the handler time to
	// report a more precise outcome, and limits how often the calls are scanned for expiry.
	deadlineGracePeriod = 100 * time.Millisecond
)

var (
	errRequestMemoryLimit = status.Error(codes.ResourceExhausted,
		"synod: the requests on this connection use too much memory; this one was not executed")
	errResponseMemoryLimit = status.Error(codes.ResourceExhausted,
		"synod: the response was dropped because too many others on this connection are unread; "+
			"a write may have taken effect")
)

// Shared is a message buffer that refers to memory that exists anyway, such as a value in the
// store. It does not count toward the connection's memory limit.
type Shared struct{ mem.SliceBuffer }

// connMemoryAndDeadlines tracks the memory and the deadlines of a connection's calls.
type connMemoryAndDeadlines struct {
	requestBytes    int
	unsentResponses Unsent

	deadlineTimer *time.Timer
	nextDeadline  time.Time // zero if the timer is not set
}

// chargeRequestBytes adds bytes, which may be negative, to the memory of a call's request. It
// reports whether the connection is still within its limit.
func (u *connMemoryAndDeadlines) chargeRequestBytes(call *Call, bytes int) bool {
	call.requestBytes += bytes
	u.requestBytes += bytes
	return u.requestBytes <= maxConnMemory || u.requestBytes == call.requestBytes
}

// Unsent counts the memory of a connection's unsent responses. It is not safe for concurrent use.
type Unsent struct{ bytes int }

// Hold counts a response of the given size. If that would exceed the limit, it counts nothing and
// returns the error to send instead.
func (u *Unsent) Hold(bytes int) error {
	// Always allow small responses. They use less memory than the call itself, and must not fail
	// because of another call's large response.
	if bytes > maxFrameBytes/16 && u.bytes > 0 && u.bytes+bytes > maxConnMemory {
		return errResponseMemoryLimit
	}
	u.bytes += bytes
	return nil
}

// Release undoes Hold.
func (u *Unsent) Release(bytes int) { u.bytes -= bytes }

// OwnBytes returns the size of a message without its [Shared] parts.
func OwnBytes(parts mem.BufferSlice) (bytes int) {
	for _, part := range parts {
		if _, shared := part.(Shared); !shared {
			bytes += part.Len()
		}
	}
	return bytes
}

// Reserve counts a response that is still being prepared toward the connection's limit, until
// Answer is called. After an error, the response must be dropped. Reserve is called without mu.
func (call *Call) Reserve(bytes int) error {
	c := call.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.unsentResponses.Hold(bytes)
	if err == nil {
		call.reservedBytes = bytes
	}
	return err
}

// chargeResponseBytes accounts for the message that a call is about to send. It reports false, and
// counts nothing, if the message would exceed the connection's limit.
func (u *connMemoryAndDeadlines) chargeResponseBytes(call *Call, parts mem.BufferSlice) bool {
	bytes := OwnBytes(parts)
	if u.unsentResponses.Hold(bytes) != nil {
		return false
	}
	call.responseBytes = bytes
	return true
}

func (u *connMemoryAndDeadlines) releaseResponseBytes(call *Call) {
	u.unsentResponses.Release(call.responseBytes)
	call.responseBytes = 0
}

// armDeadlineTimer arranges for expireCalls to run shortly after deadline. All calls on the
// connection share one timer.
func (c *conn) armDeadlineTimer(deadline time.Time) {
	if deadline.IsZero() || !c.nextDeadline.IsZero() && !deadline.Before(c.nextDeadline) {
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
