package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

const (
	minObjectBytes, maxObjectBytes = 2 << 10, 4 << 10
	objectWriters, objectsPerTxn   = 8, 16
	// The load has updateSteps steps. Each replaces a tenth of the objects, and then compacts.
	updateSteps, stepsPerStore = 10, 10

	memorySampleInterval = 20 * time.Millisecond
	// restTime is how long a cluster is left alone before its memory counts as that at rest.
	restTime = 10 * time.Second
)

// memoryResult holds the memory of the largest node at the stages of the load.
type memoryResult struct{ peak, afterUpdates, atRest servers.Memory }

// compareMemory measures the memory that each contender needs for a store of medium-sized values.
func (b *bench) compareMemory(ctx context.Context) error {
	rows := [][]string{
		{"Memory"},
		{"Peak"},
		{"Right after the last compaction"},
		{"Ten seconds later"},
	}

	dataBytes := b.memoryDataMiB << 20
	all := make([]memoryResult, len(b.programsToCompare()))
	for which := range all {
		fmt.Fprintf(os.Stderr, "%d MiB in %s\n", b.memoryDataMiB, contenderNames[which])
		x := b.newCluster(which)
		r := &all[which]
		// etcd's file grows to about twice the data, which the default quota would not allow.
		x.Flags = append(x.Flags, "--quota-backend-bytes", fmt.Sprint(max(4*dataBytes, 2<<30)))
		measure := func() error { return r.measureCluster(ctx, x, dataBytes, &b.profiler) }
		if err := b.withClusters(ctx, networkConfig{}, []*servers.Cluster{x}, measure); err != nil {
			return err
		}

		fmt.Fprintf(os.Stderr, "peak: %s; at rest: %s\n", formatMemory(r.peak),
			formatMemory(r.atRest))
		for i, cell := range []string{
			contenderNames[which],
			formatMemory(r.peak),
			formatMemory(r.afterUpdates),
			formatMemory(r.atRest),
		} {
			rows[i] = append(rows[i], cell)
		}
	}

	printTable(fmt.Sprintf("memory: %d MiB in values of 2 to 4 KiB", b.memoryDataMiB), rows)
	if dataBytes >= 1<<30 { // beside less data, a node's fixed buffers weigh too much
		metricGoal{max: 1.4}.reportIfMissed("unreclaimable memory at rest, relative to the data",
			float64(all[contenderSynod].atRest.Anonymous)/float64(dataBytes))
	}
	return nil
}

func formatMemory(m servers.Memory) string {
	return fmt.Sprintf("%d + %d MiB mapped", m.Anonymous>>20, m.Mapped>>20)
}

func (r *memoryResult) measureCluster(
	ctx context.Context, x *servers.Cluster, dataBytes int, p *profiler,
) error {
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()

	leader, err := x.Leader(ctx)
	if err != nil {
		return err
	}

	var finished atomic.Bool
	return runParallel(ctx, 2, func(ctx context.Context, i int) (err error) {
		if i == 0 {
			for ; err == nil && !finished.Load(); time.Sleep(memorySampleInterval) {
				var now servers.Memory
				now, err = x.Memory()
				r.peak = r.peak.Max(now)
			}
			return err
		}

		defer finished.Store(true)
		objects := dataBytes / ((minObjectBytes + maxObjectBytes) / 2)
		if err := fillAndUpdate(ctx, x.Clients[leader], objects); err != nil {
			return err
		}

		r.afterUpdates, err = x.Memory()
		if err := errors.Join(err, p.recordAllocs(ctx, x)); err != nil {
			return err
		}

		time.Sleep(restTime)
		r.atRest, err = x.Memory()
		return err
	})
}

// fillAndUpdate creates the objects, and then replaces random ones. It compacts the whole history
// after each step. Every contender gets the same keys and sizes.
func fillAndUpdate(ctx context.Context, c *clientv3.Client, objects int) error {
	random := rand.New(rand.NewPCG(1, 1))
	if err := putObjects(ctx, c, random.Perm(objects), random.Uint64()); err != nil {
		return err
	}
	for range updateSteps {
		chosen := random.Perm(objects)[:objects/stepsPerStore]
		if err := putObjects(ctx, c, chosen, random.Uint64()); err != nil {
			return err
		}
		now, err := c.Get(ctx, keyForReads)
		if err != nil {
			return err
		}
		_, err = c.Compact(ctx, now.Header.Revision, clientv3.WithCompactPhysical())
		if err != nil {
			return err
		}
	}
	return nil
}

// putObjects writes the objects with the given numbers, with random sizes and contents.
func putObjects(ctx context.Context, c *clientv3.Client, numbers []int, seed uint64) error {
	return runParallel(ctx, objectWriters, func(ctx context.Context, writer int) error {
		random := rand.New(rand.NewPCG(seed, uint64(writer)))
		noise := make([]byte, maxObjectBytes)
		for i := range noise {
			noise[i] = byte(random.Uint32())
		}
		const stride = objectWriters * objectsPerTxn
		for first := writer * objectsPerTxn; first < len(numbers); first += stride {
			var puts []clientv3.Op
			for _, n := range numbers[first:min(first+objectsPerTxn, len(numbers))] {
				size := minObjectBytes + random.IntN(maxObjectBytes-minObjectBytes+1)
				puts = append(puts, clientv3.OpPut(numberedKey(n), string(noise[:size])))
			}
			if _, err := c.Txn(ctx).Then(puts...).Commit(); err != nil {
				return err
			}
		}
		return nil
	})
}
