package rpc

import (
	"context"
	"time"

	"google.golang.org/grpc"
)

const (
	// stepAsideTime is how long StepAside keeps a client away.
	stepAsideTime = time.Second
	// stepAsideInterval is the least time for which a client that has come back is not sent away
	// again.
	stepAsideInterval = 10 * time.Second
)

// StepAside makes the client of a call prefer its other servers for a second. It drains the call's
// connection, and delays the handshake of the next one. A gRPC client starts no calls on a
// connection without a handshake, and a client that has no other connection waits.
//
// The server cannot tell which new connection is that client's, so it delays all that arrive during
// that second. StepAside does nothing on such a connection while it is new, or if the call belongs
// to another kind of server. Closing recovered ends the delay early.
func StepAside(ctx context.Context, recovered <-chan struct{}) {
	s, ok := grpc.ServerTransportStreamFromContext(ctx).(transportStream)
	if !ok {
		return
	}
	c := s.call.conn
	if time.Since(c.delayedAt) < stepAsideInterval {
		return
	}
	c.server.mu.Lock()
	c.server.steppedAsideAt = time.Now()
	c.server.recovered = recovered
	c.server.mu.Unlock()
	c.drain()
}

// delayHandshake waits if a client has just been told to step aside.
func (c *conn) delayHandshake() {
	c.server.mu.Lock()
	recent := time.Since(c.server.steppedAsideAt) < stepAsideTime
	recovered := c.server.recovered
	c.server.mu.Unlock()
	if recent {
		c.delayedAt = time.Now()
		select {
		case <-time.After(stepAsideTime):
		case <-recovered:
			c.delayedAt = time.Time{} // the next fault must be able to move this client
		}
	}
}
