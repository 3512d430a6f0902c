package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/bench/internal/servers"
)

const (
	largeStoreKeys    = 200_000
	keysPerPage       = 500
	resumedWatchCount = 2000
	// queryBenchDuration is how long a job is repeated. It spans many ticks of the kernel's CPU
	// accounting.
	queryBenchDuration = 1500 * time.Millisecond
)

// largeStore is a server with many keys and a long history.
type largeStore struct {
	serverProcess
	halfFullRevision int64 // the revision at which half of the keys existed
	filledRevision   int64 // the revision at which all of them existed
}

// largeStoreQueries have small answers, so their cost should not depend on the size of the store.
var largeStoreQueries = []struct {
	name string
	run  func(context.Context, *largeStore) error
}{
	{
		"A page of 500 among 200,000 keys",
		func(ctx context.Context, s *largeStore) error {
			return s.readFirstPage(ctx, 0)
		},
	},
	{
		"The same, at a revision 3,000 changes ago",
		func(ctx context.Context, s *largeStore) error {
			return s.readFirstPage(ctx, s.filledRevision)
		},
	},
	{
		"Resuming 2,000 watches on one stream",
		func(ctx context.Context, s *largeStore) error {
			return s.resumeWatches(ctx, 1)
		},
	},
	{
		"The same, on 200 streams",
		func(ctx context.Context, s *largeStore) error {
			return s.resumeWatches(ctx, 200)
		},
	},
}

// A queryTimes holds the server's CPU time for one job, and the time that the client waited.
type queryTimes struct{ cpu, elapsed time.Duration }

// compareLargeStores runs largeStoreQueries on both servers, and prints a table of the medians.
func (b *bench) compareLargeStores(ctx context.Context) error {
	costs := map[[2]string][]queryTimes{}
	err := b.forEachRound(ctx, func(name string, server serverProcess) error {
		s := &largeStore{serverProcess: server}
		if err := s.fill(ctx); err != nil {
			return err
		}

		for _, job := range largeStoreQueries {
			c, err := s.measureMeanQueryTimes(func() error { return job.run(ctx, s) })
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
	for _, job := range largeStoreQueries {
		fmt.Printf("| %s |", job.name)
		for _, of := range []func(queryTimes) time.Duration{
			func(c queryTimes) time.Duration { return c.cpu },
			func(c queryTimes) time.Duration { return c.elapsed },
		} {
			for _, name := range []string{"etcd", "synod"} {
				median := testenv.MedianOf(costs[[2]string{job.name, name}], of)
				fmt.Printf(" %.2f ms |", 1e3*median.Seconds())
			}
		}
		fmt.Println()
	}

	return nil
}

// measureMeanQueryTimes runs a job for queryBenchDuration, and returns its mean cost.
func (s *largeStore) measureMeanQueryTimes(job func() error) (queryTimes, error) {
	before, _, err := servers.Usage(s.pid)
	began := time.Now()
	runs := time.Duration(0)
	for ; err == nil && time.Since(began) < queryBenchDuration; runs++ {
		err = job()
	}
	if err != nil {
		return queryTimes{}, err
	}
	after, _, err := servers.Usage(s.pid)
	return queryTimes{(after - before) / runs, time.Since(began) / runs}, err
}

func podKey(i int) string {
	const scatter = 2654435761
	return fmt.Sprintf("/registry/pods/ns-%d/pod-%08x", i%100, uint32(i)*scatter)
}

func serviceKeyPrefix(i int) string { return fmt.Sprintf("/services/%05d/", i) }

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
	put := func(i int) clientv3.Op { return clientv3.OpPut(podKey(i), value) }
	s.halfFullRevision = write(0, largeStoreKeys/2, put)
	s.filledRevision = write(largeStoreKeys/2, largeStoreKeys/2, put)

	write(0, changed, put)
	write(changed, changed, func(i int) clientv3.Op { return clientv3.OpDelete(podKey(i)) })
	write(largeStoreKeys, changed, put)
	write(0, resumedWatchCount, func(i int) clientv3.Op {
		return clientv3.OpPut(serviceKeyPrefix(i), value)
	})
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

// readFirstPage reads the first page of the list of all pods.
func (s *largeStore) readFirstPage(ctx context.Context, revision int64) error {
	r, err := s.Get(ctx, "/registry/pods/", clientv3.WithPrefix(), clientv3.WithLimit(keysPerPage),
		clientv3.WithRev(revision))
	if err == nil && (len(r.Kvs) != keysPerPage || r.Count != largeStoreKeys) {
		return fmt.Errorf("the page has %d of %d keys", len(r.Kvs), r.Count)
	}
	return err
}

// resumeWatches starts a prefix watch for each service in the past, and waits for its event.
func (s *largeStore) resumeWatches(ctx context.Context, streams int) (err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	each := resumedWatchCount / streams
	done := make(chan error)
	for i := range streams {
		go func() { done <- s.resumeWatchStream(ctx, i*each, each) }()
	}
	for range streams {
		err = errors.Join(err, <-done)
	}
	return err
}

func (s *largeStore) resumeWatchStream(ctx context.Context, first, watches int) error {
	stream, err := pb.NewWatchClient(s.ActiveConnection()).Watch(ctx)
	if err != nil {
		return err
	}

	go func() {
		for i := range watches {
			prefix := serviceKeyPrefix(first + i)
			r := &pb.WatchCreateRequest{
				Key:           []byte(prefix),
				StartRevision: s.halfFullRevision + 1,
				RangeEnd:      []byte(clientv3.GetPrefixRangeEnd(prefix)),
			}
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
