package rpc

import (
	"context"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
)

// This file bounds what the calls of one connection hold, and for how long. All of it is called
// with the connection's mu.

const (
	// memoryBytes bounds the requests of a connection, and also its unsent answers. One message is
	// admitted whatever its size.
	memoryBytes = 256 << 20
	// expiryStep is by how much a call may outlive its deadline. Its handler can usually say more
	// about the outcome within that time, and the calls are looked at no more often.
	expiryStep = 100 * time.Millisecond
)

var (
	errManyRequests = status.Error(codes.ResourceExhausted,
		"synod: the requests of this connection take too much memory; this one was not executed")
	errManyAnswers = status.Error(codes.ResourceExhausted,
		"synod: the answer was dropped, because too many others of this connection are unread; "+
			"a write may have taken effect")
)

// Shared is a part of a message whose memory exists anyway, so it does not count.
type Shared struct{ mem.SliceBuffer }

// usage is what the calls of a connection hold.
type usage struct {
	requestBytes, answerBytes int

	expiry    *time.Timer
	expiresAt time.Time // zero if the timer is not set
}

// holdRequest counts more bytes of a call's request, and reports whether they fit.
func (u *usage) holdRequest(call *Call, bytes int) bool {
	call.requestBytes += bytes
	u.requestBytes += bytes
	return u.requestBytes <= memoryBytes || u.requestBytes == call.requestBytes
}

// holdAnswer counts the message that a call is about to send, and reports whether it fits.
func (u *usage) holdAnswer(call *Call, parts mem.BufferSlice) bool {
	bytes := 0
	for _, part := range parts {
		if _, shared := part.(Shared); !shared {
			bytes += part.Len()
		}
	}
	// A small answer takes less than the call itself, and must not suffer from a large one.
	if bytes > frameBytes/16 && u.answerBytes > 0 && u.answerBytes+bytes > memoryBytes {
		return false
	}
	call.answerBytes = bytes
	u.answerBytes += bytes
	return true
}

func (u *usage) releaseAnswer(call *Call) {
	u.answerBytes -= call.answerBytes
	call.answerBytes = 0
}

// watchDeadline makes sure that the calls are looked at after a deadline. One timer serves them
// all.
func (c *conn) watchDeadline(deadline time.Time) {
	if deadline.IsZero() || !c.expiresAt.IsZero() && !deadline.Before(c.expiresAt) {
		return
	}
	c.expiresAt = deadline
	if wait := min(time.Until(deadline), time.Hour) + expiryStep; c.expiry == nil {
		c.expiry = time.AfterFunc(wait, c.expire)
	} else {
		c.expiry.Reset(wait)
	}
}

// expire ends the calls whose deadlines have passed. It is called without mu.
func (c *conn) expire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	var next time.Time
	overdue := time.Now().Add(-expiryStep / 2)
	for _, call := range c.calls {
		switch at := call.deadline; {
		case at.IsZero():
		case at.After(overdue):
			if next.IsZero() || at.Before(next) {
				next = at
			}
		case call.message.left > 0 || call.plain != nil: // no status can follow half a message
			c.reset(call.id, http2.ErrCodeCancel)
		default:
			c.finish(call, Status(context.DeadlineExceeded).Err())
		}
	}
	c.expiresAt = time.Time{}
	c.watchDeadline(next)
	c.flush()
}
