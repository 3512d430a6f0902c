package etcd

import (
	"cmp"
	"context"
	"io"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// This file lets etcd's package concurrency call this server's services within the process. Each
// call passes on its context, and therefore acts as the calling user. The embedded interfaces of
// the local types are nil, and stand for methods that package concurrency never calls.

// localKV is a client of the KV service.
type localKV struct {
	pb.KVClient
	server *kvServer
}

func (c localKV) Range(ctx context.Context, r *pb.RangeRequest, _ ...grpc.CallOption) (
	*pb.RangeResponse, error) {
	return c.server.Range(ctx, r)
}

func (c localKV) Put(ctx context.Context, r *pb.PutRequest, _ ...grpc.CallOption) (
	*pb.PutResponse, error) {
	return c.server.Put(ctx, r)
}

func (c localKV) DeleteRange(ctx context.Context, r *pb.DeleteRangeRequest, _ ...grpc.CallOption) (
	*pb.DeleteRangeResponse, error) {
	return c.server.DeleteRange(ctx, r)
}

func (c localKV) Txn(ctx context.Context, r *pb.TxnRequest, _ ...grpc.CallOption) (
	*pb.TxnResponse, error) {
	return c.server.Txn(ctx, r)
}

// localLeases is a client of the Lease service.
type localLeases struct {
	clientv3.Lease
	server *leaseServer
}

// Grant serves a caller that has named no lease.
func (c localLeases) Grant(ctx context.Context, ttl int64) (*clientv3.LeaseGrantResponse, error) {
	granted, err := c.server.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: ttl})
	if err != nil {
		return nil, clientv3.ContextError(ctx, err)
	}
	return &clientv3.LeaseGrantResponse{ID: clientv3.LeaseID(granted.ID), TTL: granted.TTL}, nil
}

// KeepAlive ends at once, because callers renew their leases themselves.
func (localLeases) KeepAlive(context.Context, clientv3.LeaseID) (
	<-chan *clientv3.LeaseKeepAliveResponse, error) {
	ended := make(chan *clientv3.LeaseKeepAliveResponse)
	close(ended)
	return ended, nil
}

// localWatches is a client of the Watch service.
type localWatches struct{ server *watchServer }

func (c localWatches) Watch(ctx context.Context, _ ...grpc.CallOption) (
	pb.Watch_WatchClient, error) {
	ctx, end := context.WithCancelCause(ctx)
	requests := pipe[pb.WatchRequest]{ctx, make(chan *pb.WatchRequest)}
	responses := pipe[pb.WatchResponse]{ctx, make(chan *pb.WatchResponse)}
	go func() {
		err := c.server.Watch(watchServerEnd{requests: requests, responses: responses})
		end(cmp.Or(err, io.EOF))
	}()
	return watchClientEnd{requests: requests, responses: responses}, nil
}

// A pipe is one direction of a stream. It fails with the cause of its context's end.
type pipe[Message any] struct {
	ctx      context.Context
	messages chan *Message
}

func (p pipe[Message]) send(m *Message) error {
	select {
	case p.messages <- m:
		return nil
	case <-p.ctx.Done():
		return context.Cause(p.ctx)
	}
}

func (p pipe[Message]) receive() (*Message, error) {
	select {
	case m := <-p.messages:
		return m, nil
	case <-p.ctx.Done():
		return nil, context.Cause(p.ctx)
	}
}

type watchClientEnd struct {
	grpc.ClientStream
	requests  pipe[pb.WatchRequest]
	responses pipe[pb.WatchResponse]
}

func (e watchClientEnd) Context() context.Context         { return e.requests.ctx }
func (e watchClientEnd) Send(r *pb.WatchRequest) error    { return e.requests.send(r) }
func (e watchClientEnd) Recv() (*pb.WatchResponse, error) { return e.responses.receive() }

type watchServerEnd struct {
	grpc.ServerStream
	requests  pipe[pb.WatchRequest]
	responses pipe[pb.WatchResponse]
}

func (e watchServerEnd) Context() context.Context        { return e.requests.ctx }
func (e watchServerEnd) Send(r *pb.WatchResponse) error  { return e.responses.send(r) }
func (e watchServerEnd) Recv() (*pb.WatchRequest, error) { return e.requests.receive() }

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
