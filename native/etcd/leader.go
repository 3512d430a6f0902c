package etcd

import (
	"cmp"
	"context"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

const (
	// leaderCheckInterval is how often the server checks for a leader while streams require one.
	leaderCheckInterval = 500 * time.Millisecond
	// maxLeaderlessTime is how long a stream that requires a leader may continue without one. It is
	// longer than an election takes.
	maxLeaderlessTime = 3 * time.Second
)

// requiresLeader reports whether the client used clientv3.WithRequireLeader. Such a client wants an
// error, rather than stale data or silence, from a member that has no leader.
func requiresLeader(header func(string) string) bool {
	return header(rpctypes.MetadataRequireLeaderKey) == rpctypes.MetadataHasLeader
}

// lacksRequiredLeader reports whether a call requires a leader, and none is known or expected soon.
func lacksRequiredLeader(node *servedNode, header func(string) string) bool {
	if !requiresLeader(header) {
		return false
	}
	// A hand-over must not fail any request, so the call then waits for the next leader.
	s := node.Status()
	return s.LeaderID == 0 && !s.Electing
}

// leaderUnaryInterceptor refuses requests that require a leader while none is known.
func leaderUnaryInterceptor(node *servedNode) grpc.UnaryServerInterceptor {
	return func(ctx context.Context, r any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any,
		error) {
		if lacksRequiredLeader(node, metadataLookupFunc(ctx)) {
			return nil, rpctypes.ErrGRPCNoLeader
		}
		return next(ctx, r)
	}
}

// leaderStreamInterceptor ends streams that require a leader when none is known. Unlike
// leaderUnaryInterceptor, it allows time for an election, even before the stream starts. This
// matters because ErrGRPCNoLeader ends a client's watch permanently, and clients reconnect
// immediately to a member that has just started. If there is still no leader after that time, the
// handler's context is canceled, and the client receives the error regardless of the handler's
// result.
func leaderStreamInterceptor(node *servedNode) grpc.StreamServerInterceptor {
	patience := node.scaleByElectionTimeout(maxLeaderlessTime)
	leaderKnown := &sharedCheck{
		interval: leaderCheckInterval / 10,
		holds:    func() bool { return node.Status().LeaderID != 0 },
	}
	leaderLost := &sharedCheck{
		interval:    leaderCheckInterval,
		minDuration: patience,
		holds:       func() bool { return !leaderKnown.holds() },
	}

	return func(service any, s grpc.ServerStream, _ *grpc.StreamServerInfo,
		next grpc.StreamHandler) error {
		if !requiresLeader(metadataLookupFunc(s.Context())) {
			return next(service, s)
		}

		opening, cancel := context.WithTimeoutCause(s.Context(), patience, rpctypes.ErrGRPCNoLeader)
		err := leaderKnown.await(opening, nil)
		cancel()
		if err != nil {
			return cmp.Or(s.Context().Err(), err)
		}

		ctx, end := context.WithCancelCause(s.Context())
		defer end(nil)
		stop := leaderLost.afterFunc(func() { end(rpctypes.ErrGRPCNoLeader) })
		defer stop()

		err = next(service, streamWithContext{s, ctx})
		if context.Cause(ctx) == rpctypes.ErrGRPCNoLeader {
			return rpctypes.ErrGRPCNoLeader
		}
		return err
	}
}

// streamWithContext is a stream with a replaced context.
type streamWithContext struct {
	grpc.ServerStream
	ctx context.Context
}

// Context implements grpc.ServerStream.
func (s streamWithContext) Context() context.Context { return s.ctx }
