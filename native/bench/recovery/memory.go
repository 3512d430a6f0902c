package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

const (
	memoryBenchDataBytes = 2 << 30
	// compactionsPerRewrite is how often the history is compacted while all keys are rewritten
	// once.
	compactionsPerRewrite = 32
)

// peakMemoryBenchmark measures the nodes' peak memory while the store is filled and then rewritten
// three times. One follower misses the last two rewrites, and has to install a snapshot in place of
// its own full store.
func peakMemoryBenchmark() benchmark {
	quota := []string{"--quota-backend-bytes", strconv.Itoa(4 * memoryBenchDataBytes)}
	return benchmark{
		name:        "memory",
		title:       "Peak resident memory with 2 GiB of values",
		serverFlags: map[string][]string{"etcd": quota, "synod": quota},
		measure:     measureMemory,
	}
}

func measureMemory(ctx context.Context, x *cluster) ([]metric, error) {
	leader, err := x.Leader(ctx)
	if err != nil {
		return nil, err
	}
	follower := followers(leader)[0]

	if err := cmp.Or(rewriteAllKeys(ctx, x, leader), rewriteAllKeys(ctx, x, leader)); err != nil {
		return nil, err
	}
	rewriting := max(x.peakRSS(0), x.peakRSS(1), x.peakRSS(2))

	if err := x.terminateNode(follower); err != nil {
		return nil, err
	}
	if err := cmp.Or(rewriteAllKeys(ctx, x, leader), rewriteAllKeys(ctx, x, leader)); err != nil {
		return nil, err
	}
	rewriting = max(rewriting, x.peakRSS(leader))

	target, err := x.nodeRevision(ctx, leader)
	if err = cmp.Or(err, x.StartNode(ctx, follower)); err != nil {
		return nil, err
	}
	for until := time.Now().Add(10 * time.Minute); ; time.Sleep(time.Second) {
		if revision, _ := x.nodeRevision(ctx, follower); revision >= target {
			break
		}
		if ctx.Err() != nil || time.Now().After(until) {
			return nil, fmt.Errorf("node %d does not catch up", follower+1)
		}
	}

	if !x.receivedSnapshot(ctx, follower) {
		return nil, fmt.Errorf("node %d has caught up without a snapshot", follower+1)
	}

	return []metric{
		{name: "GiB while it is rewritten", value: rewriting, decimals: 2},
		{name: "GiB while it is installed", value: x.peakRSS(follower), decimals: 2},
	}, nil
}

// rewriteAllKeys writes every key once, and compacts the history as it goes.
func rewriteAllKeys(ctx context.Context, x *cluster, node int) error {
	const keys = memoryBenchDataBytes / valueBytes
	const part = keys / compactionsPerRewrite
	client := pb.NewKVClient(x.conns[node])
	value := make([]byte, valueBytes)

	for first := 0; first < keys; first += part {
		var errs [128]error // one for each writer
		var writers sync.WaitGroup
		for w := range errs {
			writers.Go(func() {
				for n := first + w; n < first+part && errs[w] == nil; n += len(errs) {
					_, errs[w] = client.Put(ctx, &pb.PutRequest{
						Key:   fmt.Appendf(nil, "%08d", n),
						Value: value,
					})
				}
			})
		}
		writers.Wait()

		revision, err := x.nodeRevision(ctx, node)
		if err = cmp.Or(err, cmp.Or(errs[:]...)); err != nil {
			return err
		}
		if _, err := client.Compact(ctx, &pb.CompactionRequest{Revision: revision}); err != nil {
			return err
		}
	}

	return nil
}

// peakRSS returns the peak resident memory of node i, in GiB.
func (cl *cluster) peakRSS(i int) float64 {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", cl.Processes[i].Process.Pid))
	_, line, _ := strings.Cut(string(status), "VmHWM:")
	var kib float64
	_, _ = fmt.Sscan(line, &kib) // without the line, the figure is 0
	return kib / (1 << 20)
}
