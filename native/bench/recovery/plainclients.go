package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	plainInterval = 50 * time.Millisecond // between requests, which are puts and gets in turn
	// requestsPerWatch makes the watches take turns at the nodes too.
	requestsPerWatch = 10
	// plainReconnectDelay replaces gRPC's backoff, whose jitter would hide the servers' differences.
	plainReconnectDelay = 100 * time.Millisecond
)

// A plainClient is a gRPC client that uses its endpoints in turn, as jetcd does. It has no retries
// beyond gRPC's own, and lacks the metadata by which Synod recognizes etcd's Go client.
type plainClient struct {
	name  string
	conn  *grpc.ClientConn
	tally *plainTally

	mu       sync.Mutex
	requests []request
}

// A plainTally sums up the rounds of one plainClient.
type plainTally struct{ requests, failed, watches, endedWatches atomic.Int64 }

func (t *plainTally) metrics(name string) []metric {
	if t.requests.Load() == 0 {
		return nil
	}
	return []metric{
		{name: name + ": requests", value: float64(t.requests.Load())},
		{name: "  that failed", value: float64(t.failed.Load())},
		{name: "  watches", value: float64(t.watches.Load())},
		{name: `  that ended with "no leader"`, value: float64(t.endedWatches.Load())},
	}
}

// connect connects the client to some nodes, until ctx is done.
func (c *plainClient) connect(ctx context.Context, x *cluster, nodes []int) (err error) {
	var state resolver.State
	for _, i := range nodes {
		state.Addresses = append(state.Addresses, resolver.Address{Addr: x.Endpoint(i)})
	}
	addresses := manual.NewBuilderWithScheme("nodes")
	addresses.InitialState(state)

	c.conn, err = grpc.NewClient("nodes:///cluster",
		grpc.WithResolvers(addresses),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultServiceConfig(`{"loadBalancingPolicy": "round_robin"}`),
		grpc.WithDefaultCallOptions(grpc.WaitForReady(true)),
		grpc.WithConnectParams(grpc.ConnectParams{
			MinConnectTimeout: nodeWaitTimeout,
			Backoff: backoff.Config{
				BaseDelay:  plainReconnectDelay,
				Multiplier: 1,
				MaxDelay:   plainReconnectDelay,
			},
		}))
	if err == nil {
		context.AfterFunc(ctx, func() { c.conn.Close() })
	}
	return err
}

// send sends request number n and records it.
func (c *plainClient) send(ctx context.Context, n int) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r := request{
		write: n%2 == 0,
		key:   fmt.Sprintf("key/%s/%d", c.name, n/(2*writesPerKey)),
		start: time.Now(),
		node:  noNode,
	}

	keys := pb.NewKVClient(c.conn)
	if r.write {
		r.value = fmt.Sprint(c.name, n)
		var response *pb.PutResponse
		response, r.err = keys.Put(ctx, &pb.PutRequest{Key: []byte(r.key), Value: []byte(r.value)})
		r.revision = response.GetHeader().GetRevision()
	} else {
		var response *pb.RangeResponse
		response, r.err = keys.Range(ctx, &pb.RangeRequest{Key: []byte(r.key)})
		if len(response.GetKvs()) > 0 {
			r.value = string(response.Kvs[0].Value)
		}
	}
	r.end = time.Now()

	c.tally.requests.Add(1)
	if r.err != nil {
		c.tally.failed.Add(1)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requests = append(c.requests, r)
}

// watch keeps a watch that requires a leader open, until ctx is done or the watch fails. Client
// libraries resume a watch after any error but "no leader", so only that one counts.
func (c *plainClient) watch(ctx context.Context, n int) {
	c.tally.watches.Add(1)
	stream, err := pb.NewWatchClient(c.conn).Watch(clientv3.WithRequireLeader(ctx))
	if err == nil {
		create := &pb.WatchCreateRequest{Key: fmt.Append(nil, c.name, n)}
		// Recv reports the reason for a failure.
		_ = stream.Send(&pb.WatchRequest{
			RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create},
		})
	}
	for err == nil {
		_, err = stream.Recv()
	}
	if errors.Is(err, rpctypes.ErrGRPCNoLeader) {
		c.tally.endedWatches.Add(1)
	}
}

// startPlainClients adds two plain clients to the load: one with all nodes, and one with only the
// first victim. The function that it returns stops them, and returns their requests.
func (r *round) startPlainClients(ctx context.Context) (stop func() []request, err error) {
	all := &plainClient{name: "all", tally: &r.tally.allEndpoints}
	one := &plainClient{name: "one", tally: &r.tally.oneEndpoint}
	err = errors.Join(all.connect(ctx, r.cluster, r.nodes()),
		one.connect(ctx, r.cluster, r.victims[:1]))
	if err != nil {
		return nil, err
	}

	clients := []*plainClient{all}
	// Writes that pile up at the victim can make it report an overload for 10 s after the fault.
	if !r.checksReports {
		clients = append(clients, one)
	}

	var calls sync.WaitGroup
	load, cancel := context.WithCancel(ctx)
	for _, c := range clients {
		calls.Go(func() {
			sendOpenLoop(load, &calls, plainInterval, func(n int) {
				if n%requestsPerWatch == 0 {
					calls.Go(func() { c.watch(load, n) })
				}
				c.send(ctx, n)
			})
		})
	}
	sleep(ctx, warmUpTime)

	return func() []request {
		cancel()
		calls.Wait()
		return append(all.requests, one.requests...)
	}, nil
}
