package etcd

import (
	"bytes"
	"context"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"go.etcd.io/etcd/server/v3/proxy/grpcproxy/adapter"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/synodlab/synod/native/internal/engine/base"
)

// registerLockAndElection registers etcd's own implementations of the Lock and Election services.
// They need an etcd client, so they get one that calls the other services in-process. It passes on
// each call's context, and therefore acts as the calling user.
func registerLockAndElection(s grpc.ServiceRegistrar, kv pb.KVServer, leases *leaseServer,
	watches pb.WatchServer) {
	c := clientv3.NewCtxClient(context.Background(), clientv3.WithZapLogger(zap.NewNop()))
	c.KV = clientv3.NewKVFromKVClient(adapter.KvServerToKvClient(kv), c)
	c.Lease = noKeepAliveLeaseClient{
		clientv3.NewLeaseFromLeaseClient(
			adapter.LeaseServerToLeaseClient(leases), c, time.Second),
	}
	c.Watcher = authBypassWatcher{
		clientv3.NewWatchFromWatchClient(adapter.WatchServerToWatchClient(watches), c),
	}
	lessor := leases.node.lessor
	client := lockClient{c, leases.serviceBase}
	lockServer{v3lock.NewLockServer(c), client, lessor}.register(s)
	electionServer{v3election.NewElectionServer(c), client, lessor, leases.serviceBase}.register(s)
}

// lockClient is the client that the Lock and Election services use.
type lockClient struct {
	*clientv3.Client
	server serviceBase
}

// forCall returns the client for a call that may wait. The services use a client's own context only
// to delete the key of a caller that has stopped waiting. That context may therefore bypass the
// permission checks, but it names the caller for the audit log.
func (c lockClient) forCall(ctx context.Context) *clientv3.Client {
	own := base.WithSender(withCaller(context.Background(), trustedCaller),
		c.server.authorizedSender(ctx))
	client := clientv3.NewCtxClient(own, clientv3.WithZapLogger(c.GetLogger()))
	client.KV = c.KV
	client.Lease = c.Lease
	client.Watcher = c.Watcher
	return client
}

// lockServer and electionServer wrap etcd's services to cancel waiting calls when the node stops.
// Otherwise the embedded client would look for another member forever, and a graceful stop of the
// server would wait for those calls.
type (
	lockServer struct {
		v3lockpb.LockServer
		kvClient lockClient
		lessor   Lessor
	}
	electionServer struct {
		v3electionpb.ElectionServer
		kvClient lockClient
		lessor   Lessor
		serviceBase
	}
)

func (s lockServer) Lock(ctx context.Context, r *v3lockpb.LockRequest) (
	answer *v3lockpb.LockResponse, err error) {
	err = runUntilNodeStops(ctx, s.lessor, func(ctx context.Context) error {
		answer, err = v3lock.NewLockServer(s.kvClient.forCall(ctx)).Lock(ctx, r)
		return err
	})
	if err != nil {
		return nil, err
	}
	// etcd's service checks only that the key exists. It may have been deleted and created again,
	// at the end of the queue.
	if _, err := checkLockHolder(ctx, s.kvClient, r.Name, answer.Key); err != nil {
		return nil, err
	}
	return answer, nil
}

func (s electionServer) Campaign(ctx context.Context, r *v3electionpb.CampaignRequest) (
	answer *v3electionpb.CampaignResponse, err error) {
	err = runUntilNodeStops(ctx, s.lessor, func(ctx context.Context) error {
		answer, err = v3election.NewElectionServer(s.kvClient.forCall(ctx)).Campaign(ctx, r)
		return err
	})
	if err != nil {
		return nil, err
	}
	// etcd's service waits for the earlier candidates to leave, but never rechecks its own key,
	// which may have been deleted.
	created, err := checkLockHolder(ctx, s.kvClient, r.Name, answer.Leader.Key)
	if err != nil {
		return nil, err
	}
	if created != answer.Leader.Rev { // the key belongs to a later campaign with the same lease id
		return nil, concurrency.ErrSessionExpired
	}
	return answer, nil
}

// checkLockHolder checks that key is first in the queue of the lock or election called name, and
// returns the revision at which it was created. A local read is enough: the service has just
// finished a write or a linearizable read at this node.
func checkLockHolder(ctx context.Context, keys clientv3.KV,
	name, key []byte) (created int64, err error) {
	first, err := keys.Get(ctx, string(name)+"/",
		append(clientv3.WithFirstCreate(), clientv3.WithSerializable())...)
	if err != nil {
		return 0, err
	}
	if len(first.Kvs) == 0 || !bytes.Equal(first.Kvs[0].Key, key) {
		return 0, concurrency.ErrSessionExpired
	}
	return first.Kvs[0].CreateRevision, nil
}

func (s electionServer) Observe(r *v3electionpb.LeaderRequest,
	stream v3electionpb.Election_ObserveServer) error {
	prefix := string(r.Name) + "/"
	end := clientv3.GetPrefixRangeEnd(prefix)
	return runUntilNodeStops(stream.Context(), s.lessor, func(ctx context.Context) error {
		permit := func() error {
			return s.checkPermission(ctx, watchAsReadRequest([]byte(prefix), []byte(end)))
		}
		err := s.ElectionServer.Observe(r, electionObserveStream{stream, ctx, permit})
		if err != nil {
			return err
		}
		return permit() // etcd's service ends the stream without an error when a read is refused
	})
}

// electionObserveStream wraps an Observe stream with a permission check, and with a context that is
// also canceled when the node stops.
type electionObserveStream struct {
	v3electionpb.Election_ObserveServer
	ctx             context.Context
	checkPermission func() error
}

// Send checks the caller's permission for each message. The watch that feeds the stream bypasses
// permission checks, so it would keep running after the permission is revoked.
func (s electionObserveStream) Send(r *v3electionpb.LeaderResponse) error {
	if err := s.checkPermission(); err != nil {
		return err
	}
	return s.Election_ObserveServer.Send(r)
}

// Context implements grpc.ServerStream.
func (s electionObserveStream) Context() context.Context { return s.ctx }

// runUntilNodeStops calls wait with a context that is also canceled when the node stops.
func runUntilNodeStops(ctx context.Context, node Lessor, wait func(context.Context) error) error {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	go func() {
		select {
		case <-node.Done():
			end(ErrStopped)
		case <-ctx.Done():
		}
	}()
	err := wait(ctx)
	if err != nil && context.Cause(ctx) == ErrStopped {
		return nodeErrorToGRPC(ErrStopped)
	}
	return err
}

// authBypassWatcher creates watches without permission checks, because the watches of all callers
// share one stream. This is safe because the Lock and Election services only watch keys that they
// have just read with the caller's permissions.
type authBypassWatcher struct{ clientv3.Watcher }

// Watch implements clientv3.Watcher.
func (w authBypassWatcher) Watch(ctx context.Context, key string,
	opts ...clientv3.OpOption) clientv3.WatchChan {
	// Drop the metadata. Otherwise later callers' watches on the shared stream would keep renewing
	// the first caller's token.
	ctx = metadata.NewIncomingContext(withCaller(ctx, trustedCaller), nil)
	return w.Watcher.Watch(ctx, key, opts...)
}

// noKeepAliveLeaseClient is a clientv3.Lease whose KeepAlive does nothing. The Lock and Election
// services start a keep-alive and cancel it immediately, because their callers renew the leases
// themselves. The real client would leave its keep-alive goroutines running forever.
type noKeepAliveLeaseClient struct{ clientv3.Lease }

// KeepAlive implements clientv3.Lease.
func (noKeepAliveLeaseClient) KeepAlive(ctx context.Context, _ clientv3.LeaseID) (
	<-chan *clientv3.LeaseKeepAliveResponse, error) {
	ended := make(chan *clientv3.LeaseKeepAliveResponse)
	context.AfterFunc(ctx, func() { close(ended) })
	return ended, nil
}
