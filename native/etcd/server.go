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
	// ServerVersion is the version of etcd that clients see. Some choose by it what they send. It
	// is the first whose rules for users are those of this package.
	ServerVersion = "3.6.12"
	// APIVersion is what etcd reports as the version of its cluster and of its storage.
	APIVersion = "3.6.0"
	// requestTimeout bounds a request that came without a deadline, or with a later one. It is
	// longer than a node waits for a leader, whose error says more.
	requestTimeout = 7 * time.Second
	// pingInterval is how often a client may ping before it is taken for a flood, as in etcd.
	pingInterval = 5 * time.Second
	// idlePing and pingTimeout find clients that vanished without closing, as in etcd.
	idlePing    = 2 * time.Hour
	pingTimeout = 20 * time.Second
)

// NewServer returns a gRPC server that serves node, ready for Serve. opts are added to its own, for
// instance credentials for TLS. Stopping the server does not stop the node.
func NewServer(node Node, opts ...grpc.ServerOption) *grpc.Server {
	set := settingsOf(node, opts)
	answers := newAnswers()
	own := []grpc.ServerOption{
		grpc.MaxRecvMsgSize(set.endpoint.limits.messageBytes()),
		grpc.MaxSendMsgSize(math.MaxInt32),
		grpc.ForceServerCodecV2(newCodec(answers)),
		grpc.MaxConcurrentStreams(math.MaxUint32),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{
			MinTime: pingInterval, PermitWithoutStream: true,
		}),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: idlePing, Timeout: pingTimeout}),
		grpc.UnknownServiceHandler(unserved),
		grpc.ChainUnaryInterceptor(set.unary...),
		grpc.ChainStreamInterceptor(set.stream...),
	}
	s := grpc.NewServer(append(own, opts...)...)
	set.counts.watches = register(s, set.endpoint, set.progress, answers)
	return s
}

// settings are what the options of this package say, and the interceptors of every call.
type settings struct {
	endpoint endpoint
	progress time.Duration
	counts   *metrics
	unary    []grpc.UnaryServerInterceptor
	stream   []grpc.StreamServerInterceptor
}

func settingsOf(node Node, opts []grpc.ServerOption) settings {
	set := settings{progress: progressInterval, counts: newMetrics()}
	var logins Logins
	var limits Limits
	for _, o := range opts {
		switch o := o.(type) {
		case watchProgress:
			set.progress = o.interval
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
	// The counters come first, so that they see what the others refuse.
	set.unary = append(set.unary, set.counts.calls.unary, unaryWithLeader(node), e.guardUnary)
	set.stream = append(set.stream, set.counts.calls.stream, streamWithLeader(node), e.guardStream)
	return set
}

// Register registers every service of this package, over node, with s, for a server that has its
// own options. It must read messages of 2 MiB. Requests that require a leader are judged by
// NewServer's servers only. Who asks is checked for these services, and for no others of s.
func Register(s *grpc.Server, node Node) {
	e := newEndpoint(node, Logins{})
	register(guarded{e, s}, e, progressInterval, nil)
}

// register returns the server of watches, which counts them. answers are those of the codec of s;
// nil if it has another one.
func register(s grpc.ServiceRegistrar, e endpoint, progress time.Duration, answers *answers) (
	watches *watchServer) {
	node := e.node
	kvs := &kvServer{e, answers}
	kvs.register(s)
	(&maintenanceServer{e}).register(s)
	(&clusterServer{e}).register(s)
	(&authServer{e}).register(s)
	healthpb.RegisterHealthServer(s, &healthServer{endpoint: e})
	lessor, isLessor := node.(Lessor)
	leases := &leaseServer{e, lessor}
	if isLessor {
		leases.register(s)
	}
	follower, isFollower := node.(Follower)
	watches = &watchServer{endpoint: e, follower: follower, progress: progress}
	if isFollower {
		watches.register(s)
	}
	if isLessor && isFollower {
		registerLocks(s, kvs, leases, watches)
	}
	return watches
}

// endpoint is what the services share: the node, and how to ask it.
type endpoint struct {
	node   Node
	limits Limits
	logins *logins // nil unless the node is an Authority
}

// header is the header of a response that was made at revision.
func (e endpoint) header(revision int64) *pb.ResponseHeader {
	status := briefStatus(e.node)
	return statusHeader(&status, revision)
}

func statusHeader(status *Status, revision int64) *pb.ResponseHeader {
	return &pb.ResponseHeader{
		ClusterId: status.ClusterID, MemberId: status.MemberID,
		RaftTerm: status.Ballot, Revision: revision,
	}
}

// do is run in the name of who asks.
func (e endpoint) do(ctx context.Context, r *kv.Request, local bool) (response *kv.Response,
	err error) {
	err = e.asCaller(ctx, r, local, func() error {
		response, err = e.run(ctx, r, local)
		return err
	})
	return response, err
}

// run checks, encodes and executes r, and decodes the response. Its errors are gRPC's.
func (e endpoint) run(ctx context.Context, r *kv.Request, local bool) (*kv.Response, error) {
	command, err := e.encodeCommand(nil, r)
	if err != nil {
		return nil, err
	}
	answer, err := e.ask(ctx, command, r.ReadOnly(), local)
	if err != nil {
		return nil, callError(err, ctx.Err(), r.ReadOnly())
	}
	response := new(kv.Response)
	if err := decodeResponse(answer, r.Op, response); err != nil {
		return nil, err
	}
	return response, nil
}

// decodeResponse decodes the answer to an operation. A refusal is an error of gRPC.
func decodeResponse(answer []byte, op kv.Op, response *kv.Response) error {
	if err := kv.DecodeResponse(answer, response); err != nil {
		return unreadable(err.Error())
	}
	if response.Code != kv.OK {
		return refusal(response.Code)
	}
	if response.Op != op {
		return unreadable("it answers another operation")
	}
	return nil
}

// ask gives the command to the node. A wait that this server ends, not the caller, is an unknown
// outcome, or no leader for a read, which changes nothing: the caller's own deadline is reported as
// what it is.
func (e endpoint) ask(ctx context.Context, command []byte, read, local bool) ([]byte, error) {
	if local {
		return e.node.ReadLocal(command)
	}
	limit := requestTimeout
	if len(command) > kv.MaxCommandBytes { // it crosses the links in parts
		limit += time.Duration(len(command)>>20) * time.Second
	}
	bounded, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	do, late := e.node.Do, ErrUnknownOutcome
	if read {
		do, late = e.node.Read, ErrNoLeader
	}
	answer, err := do(bounded, command)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		err = fmt.Errorf("%w: no answer within %v", late, limit)
	}
	return answer, err
}
