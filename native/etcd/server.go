package etcd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"

	"github.com/synodlab/synod/core/kv"
)

const (
	// ServerVersion is the etcd version that the server reports. Some clients choose their requests
	// based on it. It is the first etcd version whose access rules match this package's.
	ServerVersion = "3.6.12"
	// APIVersion is the cluster version and storage version that the server reports.
	APIVersion = "3.6.0"
	// requestTimeout limits a request that has no deadline or a later one. It is longer than a
	// node's own wait for a leader, so that clients get the node's more informative error.
	requestTimeout = 7 * time.Second
	// pingInterval is the shortest interval at which a client may send pings, as in etcd.
	pingInterval = 5 * time.Second
	// idlePing and pingTimeout detect clients that vanished without closing, as in etcd.
	idlePing    = 2 * time.Hour
	pingTimeout = 20 * time.Second
)

// NewServer returns a gRPC server for node that is ready for Serve. opts, such as TLS credentials,
// are added to the server's own options. Stopping the server does not stop the node.
func NewServer(node Node, opts ...grpc.ServerOption) *grpc.Server {
	set := settingsOf(node, opts)
	budget := newResponseBudget()
	own := []grpc.ServerOption{
		grpc.MaxRecvMsgSize(set.endpoint.limits.messageBytes()),
		grpc.MaxSendMsgSize(math.MaxInt32),
		grpc.ForceServerCodecV2(newCodec(budget)),
		grpc.MaxConcurrentStreams(math.MaxUint32),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{
			MinTime: pingInterval, PermitWithoutStream: true,
		}),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: idlePing, Timeout: pingTimeout}),
		grpc.UnknownServiceHandler(handleUnknownService),
		grpc.ChainUnaryInterceptor(set.unary...),
		grpc.ChainStreamInterceptor(set.stream...),
	}
	s := grpc.NewServer(append(own, opts...)...)
	set.counts.watches = register(s, set.endpoint, set.progressInterval, budget)
	return s
}

// settings holds the values of this package's options, and the interceptors for every call.
type settings struct {
	endpoint         endpoint
	progressInterval time.Duration
	counts           *metrics
	unary            []grpc.UnaryServerInterceptor
	stream           []grpc.StreamServerInterceptor
}

func settingsOf(node Node, opts []grpc.ServerOption) settings {
	set := settings{progressInterval: progressInterval, counts: newMetrics()}
	var logins Logins
	var limits Limits
	for _, o := range opts {
		switch o := o.(type) {
		case watchProgress:
			set.progressInterval = o.interval
		case Logins:
			logins = o
		case Limits:
			limits = o
		case *metrics:
			set.counts = o
		}
	}
	e := newEndpoint(node, logins)
	e.limits = limits
	set.endpoint = e
	// The metrics interceptor comes first, so that it also counts calls that the others refuse.
	set.unary = append(set.unary, set.counts.calls.unary, unaryWithLeader(e.node), e.guardUnary)
	set.stream = append(set.stream, set.counts.calls.stream, streamWithLeader(e.node),
		e.guardStream)
	return set
}

// Register registers all of this package's services for node with s, for callers that configure
// their own server. s must accept messages of 2 MiB. Authentication is checked for these services,
// but not for other services on s. Unlike NewServer, Register does not honor
// clientv3.WithRequireLeader.
func Register(s *grpc.Server, node Node) {
	e := newEndpoint(node, Logins{})
	register(guardedRegistrar{e, s}, e, progressInterval, nil)
}

// register registers all services with s, and returns the watch server for use in metrics. budget
// is the memory budget of the server's codec, or nil if the server uses another codec.
func register(s grpc.ServiceRegistrar, e endpoint, progress time.Duration,
	budget *responseBudget) (
	watches *watchServer) {
	kvs := &kvServer{e, budget}
	kvs.register(s)
	(&maintenanceServer{e}).register(s)
	(&clusterServer{e}).register(s)
	(&authServer{e}).register(s)
	healthpb.RegisterHealthServer(s, &healthServer{endpoint: e})
	leases := &leaseServer{e}
	if e.node.lessor != nil {
		leases.register(s)
	}
	watches = &watchServer{endpoint: e, progressInterval: progress}
	if e.node.follower != nil {
		watches.register(s)
	}
	if e.node.lessor != nil && e.node.follower != nil {
		registerLocks(s, kvs, leases, watches)
	}
	return watches
}

// endpoint holds the state that all services share: the node, the limits and the logins.
type endpoint struct {
	node   *backend
	limits Limits
	logins *logins // nil if the node does not support users
}

// header returns the header for a response at the given revision.
func (e endpoint) header(revision int64) *pb.ResponseHeader {
	status := e.node.briefStatus()
	return statusHeader(&status, revision)
}

func statusHeader(status *Status, revision int64) *pb.ResponseHeader {
	return &pb.ResponseHeader{
		ClusterId: status.ClusterID, MemberId: status.MemberID,
		RaftTerm: status.Ballot, Revision: revision,
	}
}

// do is like run, but executes r as the authenticated caller.
func (e endpoint) do(ctx context.Context, r *kv.Request, local bool) (response *kv.Response,
	err error) {
	err = e.runAsCaller(ctx, r, local, func() error {
		response, err = e.run(ctx, r, local)
		return err
	})
	return response, err
}

// run checks, encodes and executes r, and decodes the response. It returns gRPC errors.
func (e endpoint) run(ctx context.Context, r *kv.Request, local bool) (*kv.Response, error) {
	command, err := e.encodeCommand(nil, r)
	if err != nil {
		return nil, err
	}
	answer, err := e.submit(ctx, command, r.ReadOnly(), local)
	if err != nil {
		return nil, callError(err, ctx.Err(), r.ReadOnly())
	}
	response := new(kv.Response)
	if err := decodeResponse(answer, r.Op, response); err != nil {
		return nil, err
	}
	return response, nil
}

// decodeResponse decodes the response to an operation, and converts a refusal to a gRPC error.
func decodeResponse(answer []byte, op kv.Op, response *kv.Response) error {
	if err := kv.DecodeResponse(answer, response); err != nil {
		return badResponseError(err.Error())
	}
	if response.Code != kv.OK {
		return refusalError(response.Code)
	}
	if response.Op != op {
		return badResponseError("it belongs to another operation")
	}
	return nil
}

// submit passes a command to the node, and waits for the result with a timeout. If that timeout
// expires, the error is ErrUnknownOutcome for a write and ErrNoLeader or ErrBehind for a read. If
// the caller's own deadline expires first, it is reported unchanged.
func (e endpoint) submit(ctx context.Context, command []byte, read, local bool) ([]byte, error) {
	if local {
		return e.node.ReadLocal(command)
	}
	limit := requestTimeout
	// A large command is replicated in parts, which takes longer.
	if len(command) > kv.MaxCommandBytes {
		limit += time.Duration(len(command)>>20) * time.Second
	}
	limit = e.node.scaleTimeout(limit)
	bounded, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	do, late := e.node.Do, ErrUnknownOutcome
	if read {
		do, late = e.node.Read, ErrNoLeader
	}
	answer, err := do(bounded, command)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		// A node of this module waits this long only if it has a leader, but cannot keep up.
		if e.node.own != nil && read && e.node.briefStatus().LeaderID != 0 {
			late = ErrBehind
		}
		err = fmt.Errorf("%w: no answer within %v", late, limit)
	}
	return answer, err
}
