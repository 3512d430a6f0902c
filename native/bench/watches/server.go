package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

// serverProcess is a server that accepts writes.
type serverProcess struct {
	*clientv3.Client
	pid int
}

// withServer starts the named server in a new directory, calls use, and stops the server.
func (b *bench) withServer(ctx context.Context, name string, use func(serverProcess) error) error {
	dir, err := os.MkdirTemp(b.tempDir, name)
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	x := servers.Cluster{
		Contender: servers.Contender{Name: name, Program: b.serverBinaries[name]},
		Dir:       dir,
		Port:      b.basePort,
		Single:    true,
	}
	defer x.Stop()
	if err := x.Start(ctx); err != nil {
		return err
	}
	return use(serverProcess{x.Clients[0], x.Processes[0].Process.Pid})
}

// measureWatchCost opens the watches, runs the writes, and returns their cost.
func measureWatchCost(ctx context.Context, server serverProcess, l *watchLoad) (*watchCost, error) {
	client := server.Client
	pid := server.pid
	_, before, err := servers.Usage(pid)
	if err != nil {
		return nil, err
	}

	o := &latencyRecorder{writeStartTimes: map[int64]time.Time{}}
	watching, end := context.WithCancel(ctx)
	defer end()
	if err := o.openWatches(watching, client.Endpoints()[0], l); err != nil {
		return nil, err
	}

	time.Sleep(time.Second) // give the server time to collect garbage
	cpu, after, err := servers.Usage(pid)
	if err != nil {
		return nil, err
	}

	if err := o.sendWrites(ctx, client, l); err != nil {
		return nil, err
	}
	used, _, err := servers.Usage(pid)
	if err != nil {
		return nil, err
	}

	c := o.percentiles()
	c.cpuPerSecond = time.Duration(float64(used-cpu) / l.duration.Seconds())
	c.bytesPerWatcher = (after - before) / l.watchers
	c.eventsPerSecond = int(float64(len(o.latencies)) / l.duration.Seconds())
	return c, nil
}

// latencyRecorder records when writes begin and when their events arrive.
type latencyRecorder struct {
	mu              sync.Mutex
	writeStartTimes map[int64]time.Time // the start time of each write, keyed by the value written
	latencies       []time.Duration
}

func watchedKey(i int) []byte { return fmt.Appendf(nil, "watched/%06d", i) }

// openWatches opens all watches, and returns once the server has confirmed them.
func (lr *latencyRecorder) openWatches(ctx context.Context, at string, l *watchLoad) error {
	connection, err := grpc.NewClient(at,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)))
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { connection.Close() })
	const together = 100 // the number of streams opened concurrently
	failed := make(chan error, l.streams)
	room := make(chan struct{}, together)
	for s := range l.streams {
		room <- struct{}{}
		go func() {
			failed <- lr.openWatchStream(ctx, connection, s, l)
			<-room
		}()
	}
	for range l.streams {
		err = errors.Join(err, <-failed)
	}
	return err
}

// openWatchStream opens stream s with its share of the watches.
func (lr *latencyRecorder) openWatchStream(
	ctx context.Context, at *grpc.ClientConn, s int, l *watchLoad,
) error {
	stream, err := pb.NewWatchClient(at).Watch(ctx)
	if err != nil {
		return err
	}

	each := l.watchers / l.streams
	go func() {
		for i := range each {
			r := &pb.WatchCreateRequest{Key: watchedKey(s*each + i)}
			if l.sameKeyRange {
				r.Key = []byte("watched/")
				r.RangeEnd = []byte("watched0")
			}
			_ = stream.Send(&pb.WatchRequest{
				RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r},
			}) // if Send fails, Recv reports the error
		}
	}()

	for range each {
		if _, err := stream.Recv(); err != nil {
			return err
		}
	}

	go lr.receiveEvents(stream)
	return nil
}

func (lr *latencyRecorder) receiveEvents(stream pb.Watch_WatchClient) {
	for {
		r, err := stream.Recv()
		if err != nil {
			return
		}
		now := time.Now()
		lr.mu.Lock()
		for _, e := range r.Events {
			written, _ := strconv.ParseInt(string(e.Kv.Value), 10, 64)
			lr.latencies = append(lr.latencies, now.Sub(lr.writeStartTimes[written]))
		}
		lr.mu.Unlock()
	}
}

// sendWrites issues writes at the rate of l without waiting for responses, and then waits until all
// events have arrived.
func (lr *latencyRecorder) sendWrites(
	ctx context.Context, client *clientv3.Client, l *watchLoad,
) error {
	var writes sync.WaitGroup
	failed := make(chan error, 1)
	begin := time.Now()
	count := int(float64(l.writesPerSecond) * l.duration.Seconds())

	for i := range count {
		due := begin.Add(time.Duration(i) * time.Second / time.Duration(l.writesPerSecond))
		time.Sleep(time.Until(due))
		lr.mu.Lock()
		lr.writeStartTimes[int64(i)] = time.Now()
		lr.mu.Unlock()

		writes.Go(func() {
			const stride = 7919 // a prime, to spread the writes over all streams
			_, err := client.Put(ctx, string(watchedKey(i*stride%l.watchers)), strconv.Itoa(i))
			if err != nil {
				select {
				case failed <- err:
				default:
				}
			}
		})
	}
	writes.Wait()

	want := count
	if l.sameKeyRange {
		want *= l.watchers
	}

	arrived := 0
	for until := time.Now().Add(time.Minute); time.Now().Before(until); {
		lr.mu.Lock()
		arrived = len(lr.latencies)
		lr.mu.Unlock()
		if arrived == want {
			return nil
		}
		select {
		case err := <-failed:
			return err
		case <-time.After(10 * time.Millisecond):
		}
	}

	return fmt.Errorf("%d of %d events arrived", arrived, want)
}

func (lr *latencyRecorder) percentiles() *watchCost {
	slices.Sort(lr.latencies)
	return &watchCost{
		p50Latency: lr.latencies[len(lr.latencies)/2],
		p99Latency: lr.latencies[len(lr.latencies)*99/100],
	}
}
