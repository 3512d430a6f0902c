package etcd

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/internal/rpc"
)

// gateTick is short, so that held calls leave together with the first new one.
const gateTick = 20 * time.Millisecond

// errTurnedAway appears only in the metrics, because the client repeats its call.
var errTurnedAway = status.Error(codes.Unavailable, "synod: the call was sent to another node")

// movablePaths are the prefixes of the unary methods that a startupGate holds. Most others are for
// operators, and answer from the node's own state if they must.
var movablePaths = []string{
	"/etcdserverpb.KV/", "/etcdserverpb.Lease/", "/etcdserverpb.Auth/Authenticate",
	"/v3lockpb.", "/v3electionpb.",
}

// A startupGate holds the calls of plain gRPC clients until the node has caught up for the first
// time, or until they are better off at a peer. No handler has seen them by then, so no write runs
// twice. Its interceptors wrap those of redirect.go.
//
// A call that two nodes refuse fails, although it might have succeeded by waiting. A call therefore
// leaves only if no peer would refuse it too, or if it is about to fail here anyway.
type startupGate struct {
	serviceBase
	unavailable    *sharedCheck
	peersAreBetter *sharedCheck
}

func newStartupGate(b serviceBase, node monitoredNode) startupGate {
	return startupGate{
		serviceBase: b,
		unavailable: &sharedCheck{interval: gateTick, holds: b.node.unavailable},
		peersAreBetter: &sharedCheck{
			interval: gateTick,
			holds:    func() bool { return b.node.unavailable() && node.peersServe() },
		},
	}
}

func (g startupGate) appliesTo(ctx context.Context) bool {
	return !g.hasCaughtUpOnce() && !isGoClient(metadataLookupFunc(ctx)) && rpc.CanTurnAway(ctx)
}

func (g startupGate) interceptUnary(ctx context.Context, r any, info *grpc.UnaryServerInfo,
	next grpc.UnaryHandler) (any, error) {
	matches := func(path string) bool { return strings.HasPrefix(info.FullMethod, path) }
	if !g.appliesTo(ctx) || !slices.ContainsFunc(movablePaths, matches) ||
		!g.needsCluster(ctx, info.FullMethod, r) {
		return g.redirectUnary(ctx, r, info, next)
	}

	// Such a call is not held, because it would fail if it came back to an unavailable node.
	if header := metadataLookupFunc(ctx); requiresLeader(header) {
		wouldFail := g.node.unavailable() || lacksRequiredLeader(g.node, header)
		if wouldFail && rpc.TurnAway(ctx) {
			return nil, errTurnedAway
		}
		return g.redirectUnary(ctx, r, info, next)
	}

	// A write may wait for longer than a read, as long as there is a leader.
	_, isRead := r.(*pb.RangeRequest)
	err := g.hold(ctx, g.peersAreBetter)
	isFinal := isRead || errors.Is(err, errTurnedAway) || errors.Is(err, rpctypes.ErrGRPCNoLeader)
	if err != nil && (isFinal || ctx.Err() != nil) {
		return nil, err
	}
	return g.redirectUnary(ctx, r, info, next)
}

func (g startupGate) interceptStream(service any, s grpc.ServerStream, info *grpc.StreamServerInfo,
	next grpc.StreamHandler) error {
	ctx := s.Context()
	method := info.FullMethod
	isMovable := method == watchPath || method == keepAlivePath || method == observePath
	if !isMovable || !g.appliesTo(ctx) {
		return g.redirectStream(service, s, info, next)
	}

	shouldLeave := g.peersAreBetter
	if requiresLeader(metadataLookupFunc(ctx)) {
		shouldLeave = g.unavailable // redirectStream would then end it
	}
	err := g.hold(ctx, shouldLeave)
	if err == nil {
		err = g.redirectStream(service, s, info, next)
	}
	// Clients give up their watches after "no leader", which a starting etcd never sends.
	if !g.hasCaughtUpOnce() {
		return makeCatchUpErrorRetryable(err)
	}
	return err
}

// hold waits until the node has caught up, or tries to turn the call away once shouldLeave holds.
// The error is errTurnedAway, or that of a linearizable read.
func (g startupGate) hold(ctx context.Context, shouldLeave *sharedCheck) error {
	if !shouldLeave.holds() {
		waiting, cancel := context.WithCancel(ctx)
		defer cancel()
		stop := shouldLeave.afterFunc(cancel)
		defer stop()

		err := g.readBarrier(waiting)
		interrupted := waiting.Err() != nil && ctx.Err() == nil
		if err == nil || !interrupted {
			return err
		}
	}
	if rpc.TurnAway(ctx) {
		return errTurnedAway
	}
	return nil
}
