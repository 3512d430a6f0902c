package etcd

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/rpc"
)

// This file makes clients leave a node that is unavailable. The package comment has an overview.

const (
	watchPath     = "/etcdserverpb.Watch/Watch"
	keepAlivePath = "/etcdserverpb.Lease/LeaseKeepAlive"
	observePath   = "/v3electionpb.Election/Observe"

	rangeStreamPath = "/etcdserverpb.KV/RangeStream"
)

var (
	// errStreamMoved ends a stream. ErrGRPCNoLeader would make the Go client give up its watches.
	errStreamMoved = status.Error(codes.Unavailable,
		"synod: this node cannot serve at the moment: try another node")
	// errRetryLogin has the one kind of text after which the Go client both retries a login and,
	// once it has run out of attempts, keeps the watches for which it logs in.
	errRetryLogin = status.Error(codes.Unavailable, "there is no connection available")
)

// isGoClient recognizes etcd's Go client by a header from the interceptor that retries its calls.
func isGoClient(header func(string) string) bool {
	return header(rpctypes.MetadataClientAPIVersionKey) != ""
}

// needsCluster reports whether a unary call needs more than this node's own state.
func (b serviceBase) needsCluster(ctx context.Context, method string, request any) bool {
	header := metadataLookupFunc(ctx)
	local := false
	switch r := request.(type) {
	case *pb.RangeRequest:
		local = r.Serializable
	case *pb.TxnRequest:
		local = isSerializable(r)
	case *pb.MemberListRequest:
		local = !r.Linearizable
	case *pb.AuthenticateRequest:
		return header(LocalLogin) == ""
	case *pb.AlarmRequest:
	default:
		// The remaining maintenance calls, and those of other services, are meant for this node.
		return slices.ContainsFunc([]string{
			"/etcdserverpb.KV/", "/etcdserverpb.Lease/",
			"/etcdserverpb.Auth/", "/etcdserverpb.Cluster/", "/v3lockpb.", "/v3electionpb.",
		},
			func(service string) bool { return strings.HasPrefix(method, service) })
	}
	// This node does not know a token that another node has issued in the meantime.
	_, code := b.identifyCaller(ctx, b.node.Auth(), header)
	return !local || code == kv.InvalidToken
}

// redirectUnary is the interceptor that turns unary calls away from an unavailable node. Except for
// a login, it invites a retry only instead of calling the handler, so no write runs twice.
func (b serviceBase) redirectUnary(ctx context.Context, r any, info *grpc.UnaryServerInfo,
	next grpc.UnaryHandler) (any, error) {
	header := metadataLookupFunc(ctx)
	starting := b.node.startup.lasts()
	p := b.node.period.Load()
	login, isLogin := r.(*pb.AuthenticateRequest)
	deadline, limited := ctx.Deadline()
	mayBeForWatch := isLogin && !limited && isGoClient(header) && !requiresLeader(header)

	switch {
	case !p.unavailable || !b.needsCluster(ctx, info.FullMethod, r):
		answer, err := next(ctx, r)
		switch {
		case !mayBeForWatch || status.Code(err) != codes.Unavailable:
		// The error would end the watch for good, although this node or another may serve it soon.
		case b.node.unavailable() || errors.Is(err, rpctypes.ErrGRPCStopped):
			return nil, errRetryLogin
		case header(rpctypes.TokenFieldNameGRPC) != "":
			return (&authServer{b}).repeatLogin(ctx, login)
		}
		return answer, err
	case requiresLeader(header) && !b.node.startup.isCatchingUp():
		return nil, rpctypes.ErrGRPCNoLeader
	case !isGoClient(header): // it may not retry
		return next(ctx, r)
	}

	// A proxy may open a new connection for each attempt, which a long start would use up.
	connection := connectionOf(ctx)
	if starting {
		connection = connectionID{}
	}
	returning, forget := p.returning.note(ctx, connection, info.FullMethod, r)
	err := rpctypes.ErrGRPCNoLeader
	switch {
	case returning && starting: // the client has no better endpoint, so holdUnary lets it wait
		answer, err := next(ctx, r)
		if mayBeForWatch && status.Code(err) == codes.Unavailable {
			return nil, errRetryLogin
		}
		return answer, err
	case mayBeForWatch && returning:
		return (&authServer{b}).repeatLogin(ctx, login)
	case mayBeForWatch:
		return nil, errRetryLogin
	case returning: // the client has no better endpoint, so let the call wait here
		if err = b.readBarrier(ctx); err == nil {
			return next(ctx, r)
		}

		// If no time is left to wait again, the program must still learn why the call failed.
		wait := b.node.scaleByElectionTimeout(base.LeaderWait + time.Second)
		if isLogin || (limited && time.Until(deadline) < wait) {
			return nil, err
		}
		if _, read := r.(*pb.RangeRequest); !limited && !read {
			forget() // the next attempt may be a new call; this also bounds the wait of a write
		}
	}

	// The client retries Canceled, even for a write. It identifies errors by their text alone.
	return nil, status.Error(codes.Canceled, rpctypes.ErrorDesc(err))
}

// repeatLogin answers a login that no node can serve with the token that its caller already has.
// The Go client logs in before each stream, and the login does not say for which. Any error would
// thus either end a watch for good, or make KeepAliveOnce try forever.
func (s *authServer) repeatLogin(ctx context.Context, r *pb.AuthenticateRequest) (any, error) {
	header := metadataLookupFunc(ctx)
	users := s.node.Auth()
	token := header(rpctypes.TokenFieldNameGRPC)
	switch caller, code := s.identifyCaller(ctx, users, header); {
	case token == "" && users.Enabled(): // a first login, so there is no watch to lose
		return s.Authenticate(ctx, r)
	case s.node.Status().NotReady || !s.node.CaughtUp(): // its users cannot be trusted
	case token == "":
		return nil, rpctypes.ErrGRPCAuthNotEnabled
	case users.Enabled() && code == kv.OK && caller.User == r.Name &&
		s.logins.passwords.check(ctx, users.User(r.Name), r.Password) == nil:
		return &pb.AuthenticateResponse{Header: s.currentHeader(), Token: token}, nil
	}
	time.Sleep(monitorTick) // the client retries without end
	return nil, errRetryLogin
}

// redirectStream is the interceptor that ends long-lived streams at an unavailable node.
func (b serviceBase) redirectStream(service any, s grpc.ServerStream, info *grpc.StreamServerInfo,
	next grpc.StreamHandler) (err error) {
	ctx := s.Context()
	method := info.FullMethod
	scale := b.node.scaleByElectionTimeout
	header := metadataLookupFunc(ctx)
	goClient := isGoClient(header)
	required := requiresLeader(header)
	if !(goClient || required) ||
		(method != watchPath && method != keepAlivePath && !(method == observePath && required)) {
		return next(service, s)
	}

	// ErrGRPCNoLeader is final for a Go program, so it must not come sooner than in leader.go.
	grace := scale(maxLeaderlessTime - unavailableAfter)
	// The Go client renews all its leases on one stream, which always requires a leader.
	renewals := goClient && required && method == keepAlivePath

	defer func() {
		// A login or another call may take the turn of the healthy endpoint before each attempt.
		p := b.node.period.Load()
		watchStays := errors.Is(err, errStreamMoved) && method == watchPath &&
			header(rpctypes.TokenFieldNameGRPC) != "" && time.Since(p.began) >= grace
		if p.unavailable && ctx.Err() == nil && (renewals || watchStays) {
			rpc.StepAside(ctx, p.ended)
		}
	}()

	// The minimum age paces clients that open their next stream without a pause.
	end := streamEnd{err: rpctypes.ErrGRPCNoLeader, minAge: 250 * time.Millisecond}
	switch p := b.node.period.Load(); {
	case !goClient:
	case renewals:
		end.grace = grace
	case required:
		end.grace, end.minAge = grace, scale(maxLeaderlessTime)
	case !p.unavailable:
		end.err = errStreamMoved
	default:
		// The first request identifies the stream. KeepAliveOnce also fails if it cannot send it.
		watch := new(pb.WatchRequest)
		var first any = watch
		if method == keepAlivePath {
			first = new(pb.LeaseKeepAliveRequest)
		}
		if err := s.RecvMsg(first); err != nil {
			return err
		}
		s = &peekedStream{s, first}

		returning, forget := p.returning.note(ctx, connectionOf(ctx), method, first)
		if !returning {
			time.Sleep(minRetryGap / 4) // KeepAliveOnce does not pause between its attempts
			return errStreamMoved
		}
		defer forget()

		end = streamEnd{err: errStreamMoved, minAge: time.Second} // enough to read some history
		if watch.GetCreateRequest().GetStartRevision() == 0 {
			end.minAge += scale(base.LeaderWait) // the program is blocked until the watch starts
		}
	}

	if method == keepAlivePath && !required { // KeepAliveOnce fails by itself
		return next(service, s)
	}
	end.outlastsCatchUp = required && method != keepAlivePath // see holdStream
	if method == watchPath && !required {
		end.watches = newResumeTracker(s)
		s = end.watches
	}

	bounded, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() { cancel(end.await(bounded, b.node)) }()
	if err = next(service, streamWithContext{s, bounded}); context.Cause(bounded) == end.err {
		return end.err
	}
	return err
}

// peekedStream is a stream whose first request has already been received.
type peekedStream struct {
	grpc.ServerStream
	first any // nil once the handler has it
}

// RecvMsg implements grpc.ServerStream.
func (s *peekedStream) RecvMsg(m any) error {
	if s.first == nil {
		return s.ServerStream.RecvMsg(m)
	}
	reflect.ValueOf(m).Elem().Set(reflect.ValueOf(s.first).Elem())
	s.first = nil
	return nil
}

// A streamEnd says how and when an unavailable node ends a stream.
type streamEnd struct {
	err    error
	grace  time.Duration // how long the node must have been unavailable
	minAge time.Duration // how long the stream must have been open
	// outlastsCatchUp keeps the stream open at a starting node, for as long as that has a leader.
	outlastsCatchUp bool
	// watches is nil unless the stream has watches that the client will try to resume.
	watches *resumeTracker
}

// await returns s.err when the stream has to end, or nil when ctx is done.
func (s streamEnd) await(ctx context.Context, node *servedNode) error {
	for opened := time.Now(); ; {
		var due <-chan time.Time
		p := node.period.Load()
		if p.unavailable {
			due = time.After(max(s.grace-time.Since(p.began), s.minAge-time.Since(opened)))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-due:
			if s.outlastsCatchUp && (node.startup.isCatchingUp() || base.Closed(p.ended)) {
				s.minAge = time.Since(opened) + leaderCheckInterval
				continue
			}
			if s.watches == nil || !s.watches.resumesBelow(node.CompactionHorizon()) {
				return s.err
			}
			// This node may never deliver another event. etcd would have exited by now.
			if node.stranded() {
				return s.err
			}
			// Moving would cancel a watch, whereas here it only has to wait. Check again later,
			// because the client may close that watch.
			s.minAge = time.Since(opened) + time.Second
		case <-p.ended:
		}
	}
}
