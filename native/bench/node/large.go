package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

// largeStoreResult holds the measurements for a store with many keys.
type largeStoreResult struct {
	afterFill, atRest       servers.Memory
	restartTime, slowestPut time.Duration
}

func (b *bench) compareLargeStores(ctx context.Context) error {
	rows := [][]string{
		{"Measurement"},
		{"Memory right after filling"},
		{"The same, ten seconds later"},
		{"Time from a restart after SIGKILL to the first read"},
		{"Slowest put while snapshots are being written"},
	}

	all := make([]largeStoreResult, len(b.programsToCompare()))
	for which := range all {
		fmt.Fprintf(os.Stderr, "%d keys in %s\n", b.largeStoreKeys, contenderNames[which])
		x := b.newCluster(which)
		l := &all[which]
		measure := func() error { return l.measureCluster(ctx, x, b.largeStoreKeys) }
		if err := b.withClusters(ctx, networkConfig{}, []*servers.Cluster{x}, measure); err != nil {
			return err
		}

		for i, cell := range []string{
			contenderNames[which],
			formatMemory(l.afterFill), formatMemory(l.atRest),
			fmt.Sprintf("%.1f s", l.restartTime.Seconds()),
			fmt.Sprint(l.slowestPut.Milliseconds(), " ms"),
		} {
			rows[i] = append(rows[i], cell)
		}
	}

	printTable(fmt.Sprintf("large: %d keys of 100 bytes", b.largeStoreKeys), rows)
	ours := &all[contenderSynod]
	// The goals allow a quarter more than 450 and 350 MiB for a million keys.
	scale := max(float64(b.largeStoreKeys)/1e6, 1)
	metricGoal{max: 560 * scale}.reportIfMissed("unreclaimable memory after filling (MiB)",
		float64(ours.afterFill.Anonymous>>20))
	metricGoal{max: 440 * scale}.reportIfMissed("unreclaimable memory at rest (MiB)",
		float64(ours.atRest.Anonymous>>20))
	metricGoal{max: 3}.reportIfMissed("restart (s)", ours.restartTime.Seconds())
	metricGoal{max: 50}.reportIfMissed("slowest put (ms)", 1000*ours.slowestPut.Seconds())
	return nil
}

func (l *largeStoreResult) measureCluster(ctx context.Context, x *servers.Cluster, keys int) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()

	leader, err := x.Leader(ctx)
	if err != nil {
		return err
	}
	if err := fillStore(ctx, x.Clients[leader], keys); err != nil {
		return err
	}

	if l.afterFill, err = x.Memory(); err != nil {
		return err
	}
	time.Sleep(restTime)
	if l.atRest, err = x.Memory(); err != nil {
		return err
	}

	l.restartTime, err = measureRestartTime(ctx, x, (leader+1)%servers.Nodes, numberedKey(keys-1))
	if err != nil {
		return err
	}

	// Take the median of three snapshots, because one stall of a shared disk decides a maximum.
	var slowest [3]time.Duration
	for i := range slowest {
		if slowest[i], err = slowestPutDuringSnapshots(ctx, x, leader, keys); err != nil {
			return err
		}
	}
	slices.Sort(slowest[:])
	l.slowestPut = slowest[len(slowest)/2]
	return nil
}

func numberedKey(i int) string { return fmt.Sprintf("key/%08d", i) }

func fillStore(ctx context.Context, c *clientv3.Client, keys int) error {
	const writers, together = 8, 100
	var all sync.WaitGroup
	var errs [writers]error
	value := strings.Repeat("v", 100)
	for w := range writers {
		all.Go(func() {
			for first := w * together; first < keys && errs[w] == nil; first += writers * together {
				var puts []clientv3.Op
				for i := first; i < min(first+together, keys); i++ {
					puts = append(puts, clientv3.OpPut(numberedKey(i), value))
				}
				_, errs[w] = c.Txn(ctx).Then(puts...).Commit()
			}
		})
	}
	all.Wait()
	return errors.Join(errs[:]...)
}

// measureRestartTime kills and restarts node i, and returns the time until it answers a
// linearizable read.
func measureRestartTime(
	ctx context.Context, x *servers.Cluster, i int, key string,
) (time.Duration, error) {
	x.Kill(i)
	began := time.Now()
	conn := x.Clients[i].ActiveConnection()
	if err := x.StartNode(ctx, i); err != nil {
		return 0, err
	}
	for ctx.Err() == nil {
		conn.ResetConnectBackoff() // do not count the client's reconnect backoff against the server
		try, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
		r, err := pb.NewKVClient(conn).Range(try, &pb.RangeRequest{Key: []byte(key)})
		cancel()
		if err == nil && r.Count == 1 {
			return time.Since(began), nil
		}
		time.Sleep(5 * time.Millisecond)
	}
	return 0, ctx.Err()
}

// slowestPutDuringSnapshots writes values one at a time until every node has taken a new snapshot,
// and returns the highest latency. etcd takes a snapshot after 10,000 entries. Synod takes one
// after 64 MiB of log or half the size of its last snapshot.
func slowestPutDuringSnapshots(
	ctx context.Context, x *servers.Cluster, leader, keys int,
) (time.Duration, error) {
	value := strings.Repeat("v", 4<<10)
	longest := time.Duration(0)
	before := newestSnapshots(x)
	isOld := func(name string) bool { return slices.Contains(before, name) }
	for i, more := 0, true; more; {
		// Write another thousand values after the last snapshot, to include the deletion of the old
		// files in the measurement.
		more = slices.ContainsFunc(newestSnapshots(x), isOld)
		for end := i + 1000; i < end; i++ {
			began := time.Now()
			if _, err := x.Clients[leader].Put(ctx, numberedKey(i*7919%keys), value); err != nil {
				return 0, err
			}
			longest = max(longest, time.Since(began))
		}
	}
	return longest, nil
}

// newestSnapshots returns the path of each node's newest snapshot file, or "" for a node that has
// none.
func newestSnapshots(x *servers.Cluster) (newest []string) {
	pattern := map[string]string{"etcd": "member/snap/*.snap", "synod": "snap-*"}[x.Name]
	for i := range servers.Nodes {
		names, _ := filepath.Glob(filepath.Join(x.Dir, fmt.Sprint(i+1), pattern))
		newest = append(newest, slices.Max(append(names, "")))
	}
	return newest
}
