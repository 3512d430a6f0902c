package etcd

import (
	"context"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/synodlab/synod/core/paxos"
)

const (
	// leaderCheckInterval is how often a stream that requires a leader checks that there is one.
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
func lacksRequiredLeader(node *nodeWithCapabilities, header func(string) string) bool {
	if !requiresLeader(header) {
		return false
	}
	// A hand-over must not fail any request, so the call then waits for the next leader.
	if node.synodNode != nil {
		s := node.synodNode.Node.Status()
		return s.Leader == paxos.NoNode && !s.Electing
	}
	return node.Status().LeaderID == 0
}

// leaderUnaryInterceptor refuses requests that require a leader while none is known.
func leaderUnaryInterceptor(node *nodeWithCapabilities) grpc.UnaryServerInterceptor {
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
func leaderStreamInterceptor(node *nodeWithCapabilities) grpc.StreamServerInterceptor {
	return func(service any, s grpc.ServerStream, _ *grpc.StreamServerInfo,
		next grpc.StreamHandler) error {
		if !requiresLeader(metadataLookupFunc(s.Context())) {
			return next(service, s)
		}
		if err := awaitLeader(s.Context(), node); err != nil {
			return err
		}
		ctx, end := context.WithCancelCause(s.Context())
		defer end(nil)
		go cancelOnLeaderLoss(ctx, node, end)
		err := next(service, streamWithContext{s, ctx})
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

// awaitLeader waits until a leader is known. It returns ErrGRPCNoLeader if that takes more than a
// few seconds (see maxLeaderlessTime).
func awaitLeader(ctx context.Context, node *nodeWithCapabilities) error {
	for began := time.Now(); node.Status().LeaderID == 0; {
		if time.Since(began) > node.scaleByElectionTimeout(maxLeaderlessTime) {
			return rpctypes.ErrGRPCNoLeader
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(leaderCheckInterval / 10):
		}
	}
	return nil
}

func cancelOnLeaderLoss(ctx context.Context, node *nodeWithCapabilities,
	end context.CancelCauseFunc) {
	tick := time.NewTicker(leaderCheckInterval)
	defer tick.Stop()
	seen := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-tick.C:
			if node.Status().LeaderID != 0 {
				seen = now
			} else if now.Sub(seen) > node.scaleByElectionTimeout(maxLeaderlessTime) {
				end(rpctypes.ErrGRPCNoLeader)
				return
			}
		}
	}
}
