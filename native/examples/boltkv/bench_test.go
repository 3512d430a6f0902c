//go:build unix

package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var stateMiB = flag.Int("state", 4096, "size of the values in BenchmarkLargeState, in `MiB`")

// BenchmarkLargeState fills one node, restarts it, backs it up, and adds a second node. It reports
// the peak Go heap of each step, and the time from the start of a killed node to its first answer.
// The heap is runtime.MemStats.HeapSys, which includes garbage. A run needs about 25 GiB of disk.
//
// In one run, the heap peaked at 227 MiB while filling, at 91 MiB through the restart and the
// backup, and at 187 and 107 MiB in the sender and the receiver of the state.
func BenchmarkLargeState(b *testing.B) {
	const valueBytes, writers, restarts = 64 << 10, 32, 5
	keys, value := int64(*stateMiB)<<20/valueBytes, strings.Repeat("x", valueBytes)
	key := func(i int64) string { return fmt.Sprintf("%08d", i) }
	for b.Loop() {
		c := newCluster(b, 2)
		both := c.peers
		c.peers, c.timeout = both[:1], 20*time.Minute
		c.start(2, 1)
		c.retryRequest(1, "POST", "ready", "")
		var next atomic.Int64
		var filling sync.WaitGroup
		for range writers {
			filling.Go(func() {
				for i := next.Add(1); i <= keys && !b.Failed(); i = next.Add(1) {
					if _, err := request(c.http[0], "POST", key(i), value); err != nil {
						b.Error(err)
					}
				}
			})
		}
		filling.Wait()
		b.ReportMetric(c.peakHeap(1), "fill-heap-MiB")

		var slowest, cpu time.Duration
		c.kill(1)
		for range restarts {
			began := time.Now()
			c.start(2, 1)
			require.Equal(b, value, c.retryRequest(1, "GET", key(keys), ""))
			slowest = max(slowest, time.Since(began))
			p := c.running[1]
			c.kill(1)
			cpu = max(cpu, p.ProcessState.UserTime()+p.ProcessState.SystemTime())
		}
		b.ReportMetric(slowest.Seconds(), "restart-s")
		b.ReportMetric(cpu.Seconds(), "restart-cpu-s")

		c.start(2, 1)
		c.retryRequest(1, "GET", "ready", "")
		file := filepath.Join(c.dir, "backup")
		c.synod("backup", file, "--endpoint", c.peers[0])
		b.ReportMetric(c.peakHeap(1), "backup-heap-MiB")
		info, err := os.Stat(file)
		require.NoError(b, err)
		require.Greater(b, info.Size(), keys*valueBytes)
		require.NoError(b, os.Remove(file))

		c.peers = both
		c.start(2, 2)
		require.Equal(b, value, c.retryRequest(2, "GET", key(1), ""))
		b.ReportMetric(c.peakHeap(1), "sender-heap-MiB")
		b.ReportMetric(c.peakHeap(2), "receiver-heap-MiB")

		// This node has received a whole snapshot, which it must not read again.
		c.promote("add", 2)
		c.kill(2)
		began := time.Now()
		c.start(2, 2)
		require.Equal(b, value, c.retryRequest(2, "GET", key(keys), ""))
		b.ReportMetric(time.Since(began).Seconds(), "receiver-restart-s")
		c.destroy(1, 2)
	}
}

// peakHeap returns the largest size that the heap of a node's process has had, in MiB. That is
// runtime.MemStats.HeapSys, so no peak can hide between two samples.
func (c *cluster) peakHeap(node int) float64 {
	metrics, err := request(c.peers[node-1], "GET", "metrics", "")
	require.NoError(c.t, err)
	line := regexp.MustCompile(`(?m)^go_memstats_heap_sys_bytes (.*)`).FindStringSubmatch(metrics)
	require.NotNil(c.t, line)
	size, err := strconv.ParseFloat(line[1], 64)
	require.NoError(c.t, err)
	c.t.Logf("the heap of node %d has reached %.0f MiB", node, size/(1<<20))
	return size / (1 << 20)
}
