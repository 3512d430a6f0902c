package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

const (
	storedKeys     = 200_000
	pageKeys       = 500
	resumedWatches = 2000
	// jobTime is how long a job is repeated. It spans many ticks of the kernel's CPU accounting.
	jobTime = 1500 * time.Millisecond
)

// largeStore is a server with many keys and a long history.
type largeStore struct {
	process
	halfway int64 // the revision at which half of the keys existed
	filled  int64 // the revision at which all of them existed
}

// storeJobs have small answers, so their cost should not depend on the size of the store.
var storeJobs = []struct {
	name string
	run  func(context.Context, *largeStore) error
}{
	{"A page of 500 among 200,000 keys", func(ctx context.Context, s *largeStore) error {
		return s.page(ctx, 0)
	}},
	{"The same, at a revision 3,000 changes ago", func(ctx context.Context, s *largeStore) error {
		return s.page(ctx, s.filled)
	}},
	{"Resuming 2,000 watches on one stream", func(ctx context.Context, s *largeStore) error {
		return s.resume(ctx, 1)
	}},
	{"The same, on 200 streams", func(ctx context.Context, s *largeStore) error {
		return s.resume(ctx, 200)
	}},
}

// A jobCost holds the server's CPU time for one job, and the time that the client waited.
type jobCost struct{ cpu, elapsed time.Duration }

// compareStores runs storeJobs on both servers, and prints a table of the medians.
func (b *bench) compareStores(ctx context.Context) error {
	costs := map[[2]string][]jobCost{}
	err := b.eachRound(ctx, func(name string, server process) error {
		s := &largeStore{process: server}
		if err := s.fill(ctx); err != nil {
			return err
		}
		for _, job := range storeJobs {
			c, err := s.repeat(func() error { return job.run(ctx, s) })
			if err != nil {
				return fmt.Errorf("%s: %w", job.name, err)
			}
			cell := [2]string{job.name, name}
			costs[cell] = append(costs[cell], c)
		}
		return nil
	})
	if err != nil {
		return err
	}
	fmt.Println("| Job | CPU time, etcd | Synod | Elapsed time, etcd | Synod |")
	fmt.Println("|---|---|---|---|---|")
	for _, job := range storeJobs {
		fmt.Printf("| %s |", job.name)
		for _, of := range []func(*jobCost) time.Duration{
			func(c *jobCost) time.Duration { return c.cpu },
			func(c *jobCost) time.Duration { return c.elapsed },
		} {
			for _, name := range []string{"etcd", "synod"} {
				fmt.Printf(" %.2f ms |", 1e3*median(costs[[2]string{job.name, name}], of).Seconds())
			}
		}
		fmt.Println()
	}
	return nil
}

// repeat runs a job for jobTime, and returns its mean cost.
func (s *largeStore) repeat(job func() error) (jobCost, error) {
	before, _, err := servers.Usage(s.pid)
	began, runs := time.Now(), time.Duration(0)
	for ; err == nil && time.Since(began) < jobTime; runs++ {
		err = job()
	}
	if err != nil {
		return jobCost{}, err
	}
	after, _, err := servers.Usage(s.pid)
	return jobCost{(after - before) / runs, time.Since(began) / runs}, err
}

func pod(i int) string {
	const scatter = 2654435761
	return fmt.Sprintf("/registry/pods/ns-%d/pod-%08x", i%100, uint32(i)*scatter)
}

func service(i int) string { return fmt.Sprintf("/services/%05d/", i) }

// fill writes the keys, then updates, deletes and creates 1,000 each, and finally writes one key
// for each watch.
func (s *largeStore) fill(ctx context.Context) (err error) {
	const changed, perTxn = 1000, 100
	write := func(from, n int, op func(int) clientv3.Op) (revision int64) {
		for i := from; i < from+n && err == nil; i += perTxn {
			ops := make([]clientv3.Op, perTxn)
			for j := range ops {
				ops[j] = op(i + j)
			}
			var r *clientv3.TxnResponse
			if r, err = s.Txn(ctx).Then(ops...).Commit(); err == nil {
				revision = r.Header.Revision
			}
		}
		return revision
	}
	value := strings.Repeat("v", 256)
	put := func(i int) clientv3.Op { return clientv3.OpPut(pod(i), value) }
	s.halfway = write(0, storedKeys/2, put)
	s.filled = write(storedKeys/2, storedKeys/2, put)
	write(0, changed, put)
	write(changed, changed, func(i int) clientv3.Op { return clientv3.OpDelete(pod(i)) })
	write(storedKeys, changed, put)
	write(0, resumedWatches, func(i int) clientv3.Op { return clientv3.OpPut(service(i), value) })
	if err != nil {
		return err
	}
	return s.awaitIdle()
}

// awaitIdle waits until the server has finished its background work, such as writing a snapshot.
func (s *largeStore) awaitIdle() error {
	var before time.Duration
	for range 60 {
		now, _, err := servers.Usage(s.pid)
		if err != nil || now-before <= 10*time.Millisecond {
			return err
		}
		before = now
		time.Sleep(time.Second)
	}
	return errors.New("the server is still busy a minute after the last write")
}

// page reads the first page of the list of all pods.
func (s *largeStore) page(ctx context.Context, revision int64) error {
	r, err := s.Get(ctx, "/registry/pods/", clientv3.WithPrefix(), clientv3.WithLimit(pageKeys),
		clientv3.WithRev(revision))
	if err == nil && (len(r.Kvs) != pageKeys || r.Count != storedKeys) {
		return fmt.Errorf("the page has %d of %d keys", len(r.Kvs), r.Count)
	}
	return err
}

// resume starts a prefix watch for each service in the past, and waits for its event.
func (s *largeStore) resume(ctx context.Context, streams int) (err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	each, done := resumedWatches/streams, make(chan error)
	for i := range streams {
		go func() { done <- s.resumeStream(ctx, i*each, each) }()
	}
	for range streams {
		err = errors.Join(err, <-done)
	}
	return err
}

func (s *largeStore) resumeStream(ctx context.Context, first, watches int) error {
	stream, err := pb.NewWatchClient(s.ActiveConnection()).Watch(ctx)
	if err != nil {
		return err
	}
	go func() {
		for i := range watches {
			prefix := service(first + i)
			r := &pb.WatchCreateRequest{Key: []byte(prefix), StartRevision: s.halfway + 1,
				RangeEnd: []byte(clientv3.GetPrefixRangeEnd(prefix))}
			_ = stream.Send(&pb.WatchRequest{
				RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r},
			}) // if Send fails, Recv reports the error
		}
	}()
	for events := 0; events < watches; {
		r, err := stream.Recv()
		if err != nil {
			return err
		}
		events += len(r.Events)
	}
	return nil
}
