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

// rule specifies who may call a method while authentication is enabled.
type rule uint8

const (
	// forRoot allows only root, and works without a leader. It is the default for unlisted methods.
	forRoot rule = iota
	// forRootNow allows only root, after the node has caught up with all acknowledged writes. It is
	// for changes whose permission check cannot be left to the store. Without catching up, a node
	// with a new disk would know no users and allow anyone.
	forRootNow
	forUsers   // any known user; the method may check further permissions
	forLocks   // like forUsers, but a node that has just started first catches up
	forAnybody // anyone who can reach the port
	byCommand  // the store checks the command that the method submits
	byMessage  // the method checks each message on its stream
)

// membersMethod is the gRPC method that `synod member` uses to list and change members.
const membersMethod = "/synod.Members/Ask"

// rules maps each method to its access rule, matching etcd 3.6.12 and 3.7.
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

// ruleOf returns the access rule for a call, and how long its client is willing to wait for a
// leader. Alarm and membersMethod serve both queries and changes, so their rule depends on the
// request.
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

// guard applies the method's access rule. If the call is allowed, it returns the call's context,
// with the caller attached if the rule required identifying one.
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
		// These calls are long-lived, and keep the caller's identity from this check until they
		// end. A node that has just started may have loaded outdated users and tokens from its
		// disk, so catch up first.
		if err := e.confirmAfterStart(ctx); err != nil {
			return ctx, notCaughtUp(err)
		}
		needs = nil
	case rule == forRootNow:
		if err := e.confirmWithin(ctx, wait); err != nil {
			return ctx, err
		}
	// Synod's own gRPC methods expose data that has passed through the node. Refuse them until the
	// node is ready, because it does not know before then whether authentication is enabled.
	case strings.HasPrefix(method, "/synod.") && e.node.briefStatus().NotReady && !e.isAstray():
		return ctx, nodeError(ErrNotReady)
	case e.auth() != nil || !e.caughtUp(): // users may have been added while the node was down
		e.catchUp(ctx)
	}
	c, err := e.judge(ctx, needs)
	if rule == byMessage {
		err = nil // clients expect each message to be refused, not the whole stream
	}
	return withCaller(ctx, c), err
}

// notCaughtUp converts the error of a failed attempt to catch up with the leader into one that
// makes clients retry at any member. ErrGRPCNoLeader would make etcd's client abandon its watches
// permanently.
func notCaughtUp(err error) error {
	if errors.Is(err, rpctypes.ErrGRPCNoLeader) ||
		errors.Is(err, rpctypes.ErrGRPCRequestTooManyRequests) {
		return nodeError(ErrNotReady)
	}
	return err
}

var errNoAuthority = notServed("users and roles here", "its Node does not implement etcd.Authority")

// refuseIfEnabled returns an error if the store has authentication enabled. Otherwise a client
// could bypass authentication by connecting to a server that cannot identify callers.
func (e endpoint) refuseIfEnabled(ctx context.Context) error {
	if _, err := e.run(ctx, readNothing(nobody), true); errors.Is(err, rpctypes.ErrGRPCUserEmpty) {
		return errNoAuthority
	}
	return nil
}

// isAstray reports whether this node's store has diverged from the others. Such a node follows the
// log but serves no reads.
func (e endpoint) isAstray() bool {
	s := e.node.briefStatus()
	return s.Astray>>s.MemberID&1 != 0
}

// confirmWithin waits until the node has applied all acknowledged writes, like confirm. If wait is
// not 0, it keeps retrying for that long while no leader is available.
func (e endpoint) confirmWithin(ctx context.Context, wait time.Duration) error {
	const pause = 50 * time.Millisecond
	// Allow at least a second, so that an existing leader has time to answer.
	limit := max(cmp.Or(wait, e.node.stretch(requestTimeout)), e.node.stretch(time.Second))
	bounded, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	// A diverged node cannot catch up, but must still serve the request that replaces it.
	for !e.isAstray() {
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

// catchUp tries to apply all acknowledged writes, and ignores failure. It is for calls that must
// also work without a leader.
func (e endpoint) catchUp(ctx context.Context) {
	if e.node.briefStatus().LeaderID != 0 {
		ctx, cancel := context.WithTimeout(ctx, e.node.stretch(time.Second))
		defer cancel()
		_ = e.confirm(ctx) // on failure, use the state that this node has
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

// guarded is a grpc.ServiceRegistrar that adds the access check to each method. It is for servers
// whose interceptors this package does not control.
type guarded struct {
	endpoint
	server grpc.ServiceRegistrar
}

// RegisterService implements grpc.ServiceRegistrar.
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
