package rpc

import (
	"context"
	"time"
)

// drainPollInterval is how often AwaitLastCalls checks the connections.
const drainPollInterval = 10 * time.Millisecond

// AwaitLastCalls waits until every client has acknowledged a GracefulStop, and the unary requests
// that it began before then have arrived in full. It gives up when ctx is done.
func (s *Server) AwaitLastCalls(ctx context.Context) {
	for s.expectsRequests() {
		select {
		case <-ctx.Done():
			return
		case <-time.After(drainPollInterval):
		}
	}
}

func (s *Server) expectsRequests() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		if c.expectsRequests() {
			return true
		}
	}
	return false
}

func (c *conn) expectsRequests() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state < stateDraining {
		return true
	}
	// The acknowledgment can overtake the rest of a large request.
	for _, call := range c.calls {
		if call.stream == nil && !call.requestDone {
			return true
		}
	}
	return false
}

// A Handle lets this module reach the Server inside a public type, which then needs no exported
// method for that.
type Handle struct{ server *Server }

// Handle returns a Handle for s.
func (s *Server) Handle() Handle { return Handle{s} }

func (h Handle) handledServer() *Server { return h.server }

// ServerOf returns the Server of a value that embeds a Handle.
func ServerOf(owner interface{ handledServer() *Server }) *Server { return owner.handledServer() }
