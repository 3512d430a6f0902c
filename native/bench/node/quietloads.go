package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/bench/internal/servers"
)

const (
	connectionTTL = 60 // in seconds
	// These describe the scrubber of a Synod node that has peers.
	scrubBytesPerSecond, scrubRest = 4 << 20, 6 * time.Hour
)

// measureFiles fills the data directories, and then leaves the cluster alone.
func (r *quietRun) measureFiles(ctx context.Context) (metricSample, error) {
	x := r.cluster
	wanted := int64(r.bench.memoryDataMiB) << 20
	value := make([]byte, 500_000)
	_, _ = rand.Read(value) // it never fails

	// The second look at the size comes after any snapshot in progress has replaced older files.
	for key := 0; directoryBytes(x.DataDir(0)) < wanted; time.Sleep(restTime) {
		for ; directoryBytes(x.DataDir(0)) < wanted; key++ {
			if err := x.Write(ctx, 0, numberedKey(key), string(value), time.Minute); err != nil {
				return metricSample{}, err
			}
		}
	}

	// The warm-up covers the checks of the new snapshots, and the window a whole pass.
	pass := time.Duration(wanted/scrubBytesPerSecond) * time.Second
	s, err := r.observe(ctx, quietWarmUp+pass, pass+time.Minute, 0)
	files := directoryBytes(x.DataDir(0))
	fmt.Fprintf(os.Stderr, "%s has %d MiB of files, and read %.2f GB a day\n", x.Program, files>>20,
		s[metricRead])

	// If the window fell into the scrubber's rest, add the passes that a whole day would show.
	// The files grow in large steps, so count the size that the row names.
	if passes := gigabytesADay(wanted, scrubRest); x.Name == "synod" && s[metricRead] < 10*passes {
		s[metricRead] += passes
	}
	return s, err
}

// directoryBytes returns the size of all files in a directory. It skips those that vanish.
func directoryBytes(dir string) (sum int64) {
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			sum += info.Size()
		}
		return nil
	})
	return sum
}

// repeat calls f periodically until ctx is done. An error ends the round.
func (r *quietRun) repeat(ctx context.Context, period time.Duration, f func() error) {
	for next := time.Now(); sleep(ctx, time.Until(next)) == nil; next = next.Add(period) {
		if err := f(); err != nil {
			r.fail(err)
		}
	}
}

func (r *quietRun) measureTrickle(ctx context.Context) (metricSample, error) {
	go r.repeat(ctx, time.Second, func() error {
		return r.cluster.Write(ctx, r.leader, "trickle", smallValue, time.Minute)
	})
	return r.measureAllNodes(ctx)
}

// sessionsWithTTL returns a measurement of sessions whose TTL is given in seconds.
func sessionsWithTTL(ttl int64) func(*quietRun, context.Context) (metricSample, error) {
	return func(r *quietRun, ctx context.Context) (metricSample, error) {
		err := r.startClients(ctx, ttl, func(i int) (*grpc.ClientConn, error) {
			return r.connect(ctx, i%servers.Nodes)
		})
		if err != nil {
			return metricSample{}, err
		}
		return r.measureAllNodes(ctx)
	}
}

func (r *quietRun) measureConnections(ctx context.Context) (metricSample, error) {
	err := r.startClients(ctx, connectionTTL, func(i int) (*grpc.ClientConn, error) {
		conn, err := r.connect(ctx, r.leader)
		if err != nil {
			return nil, err
		}
		return conn, openWatch(ctx, conn, numberedKey(i))
	})
	if err != nil {
		return metricSample{}, err
	}
	return r.observe(ctx, quietWarmUp, r.window(), r.leader)
}

// connect returns a connection to one node, which lasts until ctx is done. The timers and buffers
// of thousands of etcd's own clients would keep the machine busier than the servers do.
func (r *quietRun) connect(ctx context.Context, node int) (*grpc.ClientConn, error) {
	conn, err := grpc.NewClient("passthrough:///"+r.cluster.Endpoint(node),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithReadBufferSize(1<<10), grpc.WithWriteBufferSize(1<<10))
	if err == nil {
		context.AfterFunc(ctx, func() { _ = conn.Close() })
	}
	return conn, err
}

// startClients starts the load's clients, each of which renews one lease after a third of its TTL.
func (r *quietRun) startClients(ctx context.Context, ttl int64,
	connect func(client int) (*grpc.ClientConn, error)) error {
	const dialers = 4 // more would starve the clients that are already renewing
	began := time.Now()
	period := time.Duration(ttl) * time.Second / 3
	return runParallel(ctx, dialers, func(_ context.Context, first int) error {
		for i := first; i < r.clients; i += dialers {
			conn, err := connect(i)
			if err != nil {
				return err
			}
			renew, err := openLease(ctx, conn, ttl)
			if err != nil {
				return err
			}
			// Clients that renewed together would share writes by themselves, so spread them out.
			phase := period * time.Duration(i) / time.Duration(r.clients)
			wait := (period + phase - time.Since(began)%period) % period
			time.AfterFunc(wait, func() { r.repeat(ctx, period, renew) })
		}
		return nil
	})
}

func openWatch(ctx context.Context, conn *grpc.ClientConn, key string) error {
	stream, err := pb.NewWatchClient(conn).Watch(clientv3.WithRequireLeader(ctx))
	if err != nil {
		return err
	}
	err = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte(key)},
	}})
	if err == nil {
		_, err = stream.Recv()
	}
	return err
}

// openLease grants a lease, and returns a function that renews it. Like that of etcd's client, its
// stream requires a leader.
func openLease(ctx context.Context, conn *grpc.ClientConn, ttl int64) (func() error, error) {
	client := pb.NewLeaseClient(conn)
	lease, err := client.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: ttl})
	if err != nil {
		return nil, err
	}
	stream, err := client.LeaseKeepAlive(clientv3.WithRequireLeader(ctx))
	return func() error {
		if err := stream.Send(&pb.LeaseKeepAliveRequest{ID: lease.ID}); err != nil {
			return err
		}
		sentAt := time.Now()
		renewed, err := stream.Recv()
		if err == nil && renewed.TTL <= 0 {
			return fmt.Errorf("a lease has expired, and its last renewal took %v; the machine may be overloaded",
				time.Since(sentAt))
		}
		return err
	}, err
}

// measureLoneRenewal alternates between a put and a renewal on a new stream.
func (r *quietRun) measureLoneRenewal(ctx context.Context) (s metricSample, err error) {
	client := r.cluster.Clients[r.leader]
	lease, err := client.Grant(ctx, connectionTTL)
	if err != nil {
		return s, err
	}
	calls := [...]func() error{
		func() error { _, err := client.KeepAliveOnce(ctx, lease.ID); return err },
		func() error { _, err := client.Put(ctx, "lone", smallValue); return err },
	}
	var millis [len(calls)][]float64
	for range 200 {
		for i, call := range calls {
			time.Sleep(50 * time.Millisecond) // so that the contenders' calls rarely overlap
			began := time.Now()
			if err := call(); err != nil {
				return s, err
			}
			millis[i] = append(millis[i], 1000*time.Since(began).Seconds())
		}
	}
	renewal := testenv.Median(millis[0])
	put := testenv.Median(millis[1])
	return metricSample{metricP50: renewal, metricToPut: renewal / put}, nil
}
