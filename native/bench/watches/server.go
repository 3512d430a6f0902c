package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

func arguments(name, dir string, port int) []string {
	at := func(i int) string { return "127.0.0.1:" + strconv.Itoa(port+i) }
	if name == "synod" {
		return []string{"serve", "--data-dir", dir, "--client-listen", at(0),
			"--peer-listen", at(1), "--http-listen", at(2)}
	}
	return []string{"--data-dir", dir, "--listen-client-urls", "http://" + at(0),
		"--advertise-client-urls", "http://" + at(0), "--listen-peer-urls", "http://" + at(1),
		"--initial-advertise-peer-urls", "http://" + at(1),
		"--initial-cluster", "default=http://" + at(1), "--log-level", "error"}
}

// process is a server that accepts writes.
type process struct {
	*clientv3.Client
	pid int
}

// withServer starts the named server in a new directory, calls use, and stops the server.
func (b *bench) withServer(ctx context.Context, name string, use func(process) error) error {
	dir, err := os.MkdirTemp(b.dir, name)
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	server := exec.CommandContext(ctx, b.programs[name], arguments(name, dir, b.port)...)
	if err := server.Start(); err != nil {
		return err
	}
	defer server.Wait()
	defer server.Process.Kill()
	client, err := clientv3.New(clientv3.Config{Logger: zap.NewNop(),
		Endpoints: []string{servers.Address(b.port)}})
	if err != nil {
		return err
	}
	defer client.Close()
	if err := ready(ctx, client); err != nil {
		return err
	}
	return use(process{client, server.Process.Pid})
}

// measure opens the watches, runs the writes, and returns their cost.
func measure(ctx context.Context, server process, l *load) (*cost, error) {
	client, pid := server.Client, server.pid
	_, before, err := servers.Usage(pid)
	if err != nil {
		return nil, err
	}
	o := &observer{sent: map[int64]time.Time{}}
	watching, end := context.WithCancel(ctx)
	defer end()
	if err := o.watch(watching, client.Endpoints()[0], l); err != nil {
		return nil, err
	}
	time.Sleep(time.Second) // give the server time to collect garbage
	cpu, after, err := servers.Usage(pid)
	if err != nil {
		return nil, err
	}
	if err := o.write(ctx, client, l); err != nil {
		return nil, err
	}
	used, _, err := servers.Usage(pid)
	if err != nil {
		return nil, err
	}
	c := o.cost()
	c.cpu = time.Duration(float64(used-cpu) / l.span.Seconds())
	c.bytesPerWatcher = (after - before) / l.watchers
	c.events = int(float64(len(o.latencies)) / l.span.Seconds())
	return c, nil
}

func ready(ctx context.Context, client *clientv3.Client) error {
	for range 100 {
		within, cancel := context.WithTimeout(ctx, time.Second)
		_, err := client.Put(within, "ready", "")
		cancel()
		if err == nil {
			return nil
		}
		time.Sleep(100 * time.Millisecond)
	}
	return errors.New("the server accepts no writes")
}

// observer records when writes begin and when their events arrive.
type observer struct {
	mu        sync.Mutex
	sent      map[int64]time.Time // the start time of each write, keyed by the value written
	latencies []time.Duration
}

func key(i int) []byte { return fmt.Appendf(nil, "watched/%06d", i) }

// watch opens all watches, and returns once the server has confirmed them.
func (o *observer) watch(ctx context.Context, at string, l *load) error {
	connection, err := grpc.NewClient(at,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)))
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { connection.Close() })
	const together = 100 // the number of streams opened concurrently
	failed, room := make(chan error, l.streams), make(chan struct{}, together)
	for s := range l.streams {
		room <- struct{}{}
		go func() {
			failed <- o.open(ctx, connection, s, l)
			<-room
		}()
	}
	for range l.streams {
		err = errors.Join(err, <-failed)
	}
	return err
}

// open opens stream s with its share of the watches.
func (o *observer) open(ctx context.Context, at *grpc.ClientConn, s int, l *load) error {
	stream, err := pb.NewWatchClient(at).Watch(ctx)
	if err != nil {
		return err
	}
	each := l.watchers / l.streams
	go func() {
		for i := range each {
			r := &pb.WatchCreateRequest{Key: key(s*each + i)}
			if l.shared {
				r.Key, r.RangeEnd = []byte("watched/"), []byte("watched0")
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
	go o.listen(stream)
	return nil
}

func (o *observer) listen(stream pb.Watch_WatchClient) {
	for {
		r, err := stream.Recv()
		if err != nil {
			return
		}
		now := time.Now()
		o.mu.Lock()
		for _, e := range r.Events {
			written, _ := strconv.ParseInt(string(e.Kv.Value), 10, 64)
			o.latencies = append(o.latencies, now.Sub(o.sent[written]))
		}
		o.mu.Unlock()
	}
}

// write issues writes at the rate of l without waiting for responses, and then waits until all
// events have arrived.
func (o *observer) write(ctx context.Context, client *clientv3.Client, l *load) error {
	var writes sync.WaitGroup
	failed := make(chan error, 1)
	begin, count := time.Now(), int(float64(l.rate)*l.span.Seconds())
	for i := range count {
		time.Sleep(time.Until(begin.Add(time.Duration(i) * time.Second / time.Duration(l.rate))))
		o.mu.Lock()
		o.sent[int64(i)] = time.Now()
		o.mu.Unlock()
		writes.Go(func() {
			const stride = 7919 // a prime, to spread the writes over all streams
			_, err := client.Put(ctx, string(key(i*stride%l.watchers)), strconv.Itoa(i))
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
	if l.shared {
		want *= l.watchers
	}
	for until := time.Now().Add(time.Minute); time.Now().Before(until); {
		o.mu.Lock()
		arrived := len(o.latencies)
		o.mu.Unlock()
		if arrived == want {
			return nil
		}
		select {
		case err := <-failed:
			return err
		case <-time.After(10 * time.Millisecond):
		}
	}
	return fmt.Errorf("%d of %d events arrived", len(o.latencies), want)
}

func (o *observer) cost() *cost {
	slices.Sort(o.latencies)
	return &cost{p50: o.latencies[len(o.latencies)/2], p99: o.latencies[len(o.latencies)*99/100]}
}
