package etcd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/synodlab/synod/core/kv"
)

// rule says who may call a method while authentication is enabled.
type rule uint8

const (
	// forRoot is the rule of a method that has no other. It needs no leader.
	forRoot rule = iota
	// forRootNow is for a change that the store does not judge, or not if it names no caller. So
	// this node must know all that was acknowledged before: with a new disk it knows no user.
	forRootNow
	forUsers   // everybody who is known; the method may ask for more
	forLocks   // like forUsers, but not before the node has caught up since it started
	forAnybody // who reaches the port
	byCommand  // the store judges the command that the method makes
	byMessage  // the method judges each message of its stream
)

// membersMethod is that of `synod member`, which lists and changes the members.
const membersMethod = "/synod.Members/Ask"

// rules are those of etcd 3.6.12 and 3.7.
var rules = map[string]rule{
	"/etcdserverpb.KV/Range":       byCommand,
	"/etcdserverpb.KV/RangeStream": byCommand,
	"/etcdserverpb.KV/Put":         byCommand,
	"/etcdserverpb.KV/DeleteRange": byCommand,
	"/etcdserverpb.KV/Txn":         byCommand,
	"/etcdserverpb.KV/Compact":     forRootNow,
	"/etcdserverpb.Watch/Watch":    byMessage,

	"/etcdserverpb.Lease/LeaseGrant":      byCommand,
	"/etcdserverpb.Lease/LeaseRevoke":     byCommand,
	"/etcdserverpb.Lease/LeaseTimeToLive": byCommand,
	"/etcdserverpb.Lease/LeaseLeases":     byCommand,
	"/etcdserverpb.Lease/LeaseKeepAlive":  byMessage,

	"/v3lockpb.Lock/Lock":             forLocks,
	"/v3lockpb.Lock/Unlock":           forLocks,
	"/v3electionpb.Election/Campaign": forLocks,
	"/v3electionpb.Election/Proclaim": forLocks,
	"/v3electionpb.Election/Leader":   forLocks,
	"/v3electionpb.Election/Resign":   forLocks,
	"/v3electionpb.Election/Observe":  forLocks,

	"/etcdserverpb.Cluster/MemberList":     forUsers,
	"/etcdserverpb.Cluster/MemberAdd":      forRootNow,
	"/etcdserverpb.Cluster/MemberRemove":   forRootNow,
	"/etcdserverpb.Cluster/MemberUpdate":   forRootNow,
	"/etcdserverpb.Cluster/MemberPromote":  forRootNow,
	"/etcdserverpb.Maintenance/Status":     forUsers,
	"/etcdserverpb.Maintenance/Alarm":      forRootNow,
	"/etcdserverpb.Maintenance/MoveLeader": forRootNow,
	membersMethod:                          forRootNow,

	"/etcdserverpb.Auth/Authenticate": forAnybody,
	"/etcdserverpb.Auth/AuthStatus":   forAnybody,
	"/etcdserverpb.Auth/UserGet":      forUsers,
	"/etcdserverpb.Auth/RoleGet":      forUsers,
	"/grpc.health.v1.Health/Check":    forAnybody,
	"/grpc.health.v1.Health/Watch":    forAnybody,
}

// ruleOf returns the rule of a call, and how long its client wants to wait for a leader. Two
// methods both list and change.
func ruleOf(method string, request any) (_ rule, wait time.Duration) {
	switch r := request.(type) {
	case *pb.AlarmRequest:
		if rules[method] == forRootNow && r.Action == pb.AlarmRequest_GET {
			return forUsers, 0
		}
	case *wrapperspb.BytesValue:
		var ask struct {
			Op     string `json:"op"`
			WaitMS int64  `json:"wait_ms"`
		}
		if method == membersMethod && json.Unmarshal(r.Value, &ask) == nil && ask.Op == "list" {
			return forUsers, 0
		}
		wait = time.Duration(ask.WaitMS) * time.Millisecond
	}
	if r, listed := rules[method]; listed {
		return r, wait
	}
	return forRoot, wait
}

// guard refuses a call, or returns its context with the caller in it.
func (e endpoint) guard(ctx context.Context, method string, request any) (context.Context, error) {
	rule, wait := ruleOf(method, request)
	needs := (*kv.Auth).IsRoot
	switch {
	case rule == forAnybody || rule == byCommand:
		return ctx, nil
	case e.logins == nil:
		return ctx, e.refuseIfEnabled(ctx)
	case rule == forUsers && e.logins.openLists && (method == "/etcdserverpb.Cluster/MemberList" ||
		method == "/etcdserverpb.Maintenance/Alarm"):
		return ctx, nil
	case rule == forUsers:
		needs = nil
	case rule == forLocks || rule == byMessage:
		// These calls last, and keep the caller that is identified here. The state that a node
		// finds on its disk is too old for that.
		if err := e.confirmAfterStart(ctx); err != nil {
			return ctx, notCaughtUp(err)
		}
		needs = nil
	case rule == forRootNow:
		if err := e.confirmWithin(ctx, wait); err != nil {
			return ctx, err
		}
	// Such a method tells what went through the node, before its store knows if that is secret.
	case strings.HasPrefix(method, "/synod.") && briefStatus(e.node).NotReady && !e.isAstray():
		return ctx, nodeError(ErrNotReady)
	case e.auth() != nil || !e.caughtUp(): // users may have been added while the node was down
		e.catchUp(ctx)
	}
	c, err := e.judge(ctx, needs)
	if rule == byMessage {
		err = nil // clients expect it as the answer to a message
	}
	return withCaller(ctx, c), err
}

// notCaughtUp turns the error of confirm into one that makes clients try again, at any member.
// After ErrGRPCNoLeader, etcd's client would give up its watches for good.
func notCaughtUp(err error) error {
	if errors.Is(err, rpctypes.ErrGRPCNoLeader) ||
		errors.Is(err, rpctypes.ErrGRPCRequestTooManyRequests) {
		return nodeError(ErrNotReady)
	}
	return err
}

var errNoAuthority = notServed("users and roles here", "its Node is no etcd.Authority")

// refuseIfEnabled keeps a server that cannot tell who asks from being a way around the others.
func (e endpoint) refuseIfEnabled(ctx context.Context) error {
	if _, err := e.run(ctx, readNothing(nobody), true); errors.Is(err, rpctypes.ErrGRPCUserEmpty) {
		return errNoAuthority
	}
	return nil
}

// isAstray reports whether this node follows the log, but answers no reads.
func (e endpoint) isAstray() bool {
	s := briefStatus(e.node)
	return s.Astray>>s.MemberID&1 != 0
}

// confirmWithin is confirm that waits for a leader as long as told, if that is not 0.
func (e endpoint) confirmWithin(ctx context.Context, wait time.Duration) error {
	const pause = 50 * time.Millisecond
	// However short the wait, a leader that is there gets the time to answer.
	bounded, cancel := context.WithTimeout(ctx, max(cmp.Or(wait, requestTimeout), time.Second))
	defer cancel()
	for !e.isAstray() { // such a node may be asked to have itself replaced
		err := e.confirm(bounded)
		if err != nil && bounded.Err() != nil && ctx.Err() == nil {
			return rpctypes.ErrGRPCNoLeader
		}
		if wait == 0 || status.Code(err) != codes.Unavailable ||
			errors.Is(err, rpctypes.ErrGRPCStopped) {
			return err
		}
		time.Sleep(pause)
	}
	return nil
}

// catchUp is confirm for what must work without a leader, too.
func (e endpoint) catchUp(ctx context.Context) {
	if briefStatus(e.node).LeaderID != 0 {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_ = e.confirm(ctx) // then what this node knows must do
	}
}

func (e endpoint) guardUnary(ctx context.Context, r any, info *grpc.UnaryServerInfo,
	next grpc.UnaryHandler) (any, error) {
	ctx, err := e.guard(ctx, info.FullMethod, r)
	if err != nil {
		return nil, err
	}
	return next(ctx, r)
}

func (e endpoint) guardStream(server any, s grpc.ServerStream, info *grpc.StreamServerInfo,
	next grpc.StreamHandler) error {
	ctx, err := e.guard(s.Context(), info.FullMethod, nil)
	if err != nil {
		return err
	}
	return next(server, contextStream{s, ctx})
}

// guarded puts the guard into each method, for a server whose interceptors are somebody else's.
type guarded struct {
	endpoint
	server grpc.ServiceRegistrar
}

// RegisterService is grpc.ServiceRegistrar's.
func (g guarded) RegisterService(desc *grpc.ServiceDesc, service any) {
	d := *desc
	d.Methods, d.Streams = slices.Clone(d.Methods), slices.Clone(d.Streams)
	for i, m := range d.Methods {
		d.Methods[i].Handler = func(service any, ctx context.Context, decode func(any) error,
			theirs grpc.UnaryServerInterceptor) (any, error) {
			all := []grpc.UnaryServerInterceptor{theirs, g.guardUnary}
			if theirs == nil {
				all = all[1:]
			}
			return m.Handler(service, ctx, decode, chainUnary(all))
		}
	}
	for i, m := range d.Streams {
		info := &grpc.StreamServerInfo{FullMethod: "/" + d.ServiceName + "/" + m.StreamName}
		d.Streams[i].Handler = func(service any, s grpc.ServerStream) error {
			return g.guardStream(service, s, info, m.Handler)
		}
	}
	g.server.RegisterService(&d, service)
}
