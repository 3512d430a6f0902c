package etcd

import (
	"context"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

const (
	// leaderCheck is how often a stream that requires a leader looks for one.
	leaderCheck = 500 * time.Millisecond
	// leaderless is how long such a stream goes on without one: longer than an election takes.
	leaderless = 3 * time.Second
)

// requiresLeader reports whether a client wants an error from a member without a leader, rather
// than an old answer or silence: clientv3.WithRequireLeader.
func requiresLeader(header func(string) string) bool {
	return header(rpctypes.MetadataRequireLeaderKey) == rpctypes.MetadataHasLeader
}

// lacksLeader reports whether a call requires a leader, and none is known.
func lacksLeader(node Node, header func(string) string) bool {
	return requiresLeader(header) && briefStatus(node).LeaderID == 0
}

// unaryWithLeader refuses requests that require a leader while none is known.
func unaryWithLeader(node Node) grpc.UnaryServerInterceptor {
	return func(ctx context.Context, r any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any,
		error) {
		if lacksLeader(node, headersOf(ctx)) {
			return nil, rpctypes.ErrGRPCNoLeader
		}
		return next(ctx, r)
	}
}

// streamWithLeader does the same for streams, but gives an election time, also before a stream
// begins: ErrGRPCNoLeader ends a client's watch for good, and clients come back at once to a member
// that has just started. When no leader is known for a while, the context of a stream's handler is
// done, and the client gets the error whatever the handler returns.
func streamWithLeader(node Node) grpc.StreamServerInterceptor {
	return func(service any, s grpc.ServerStream, _ *grpc.StreamServerInfo,
		next grpc.StreamHandler) error {
		if !requiresLeader(headersOf(s.Context())) {
			return next(service, s)
		}
		if err := awaitLeader(s.Context(), node); err != nil {
			return err
		}
		ctx, end := context.WithCancelCause(s.Context())
		defer end(nil)
		go watchLeader(ctx, node, end)
		err := next(service, contextStream{s, ctx})
		if context.Cause(ctx) == rpctypes.ErrGRPCNoLeader {
			return rpctypes.ErrGRPCNoLeader
		}
		return err
	}
}

// contextStream is a stream with another context.
type contextStream struct {
	grpc.ServerStream
	ctx context.Context
}

// Context is grpc.ServerStream's.
func (s contextStream) Context() context.Context { return s.ctx }

// awaitLeader returns once a leader is known, or ErrGRPCNoLeader if none is for a while.
func awaitLeader(ctx context.Context, node Node) error {
	for began := time.Now(); node.Status().LeaderID == 0; {
		if time.Since(began) > leaderless {
			return rpctypes.ErrGRPCNoLeader
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(leaderCheck / 10):
		}
	}
	return nil
}

func watchLeader(ctx context.Context, node Node, end context.CancelCauseFunc) {
	tick := time.NewTicker(leaderCheck)
	defer tick.Stop()
	seen := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-tick.C:
			if node.Status().LeaderID != 0 {
				seen = now
			} else if now.Sub(seen) > leaderless {
				end(rpctypes.ErrGRPCNoLeader)
				return
			}
		}
	}
}
