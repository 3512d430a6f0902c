package tests

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/.ci/testenv"
)

// commandWithoutRaceDetector returns the command under test. The race detector would take several
// times as much memory.
func commandWithoutRaceDetector(t *testing.T) string {
	if !testenv.RaceEnabled() {
		return os.Args[0]
	}
	return tools.build(t, "synod", func(ctx context.Context, program string) {
		build := exec.CommandContext(ctx, "go", "build", "-pgo=off", "-o", program, "..")
		build.Env = append(os.Environ(), "CGO_ENABLED=0")
		out, err := build.CombinedOutput()
		require.NoError(t, err, "%s", out)
	})
}

// withMemoryLimit returns a script that runs a program as a container with a memory limit would.
// A container limits resident memory, but ulimit also counts pages that were unused or have been
// returned. The script therefore allows twice as much, and checkShapes checks the resident peak.
func withMemoryLimit(t *testing.T, program string, mib int) string {
	if runtime.GOOS != "linux" {
		testenv.Missing(t, "only Linux limits the memory of a process with ulimit -d")
	}
	script := filepath.Join(t.TempDir(), "limited")
	testenv.WriteScript(t, script, fmt.Sprintf(
		"ulimit -d %d && GOMEMLIMIT=%dMiB %s=1 exec '%s' \"$@\"\n",
		2*mib<<10, mib*9/10, runAsSynodEnv, program))
	return script
}

// fullCluster is a cluster under a memory limit. It holds many small keys under k/, of which the
// first half have a lease, and a few large values under v/. Its client uses node 1.
type fullCluster struct {
	*processCluster
	*clientv3.Client
	keys, mib     int
	lease         clientv3.LeaseID
	firstRevision int64
}

const largeValues = 8

func startFullCluster(t *testing.T, program string, keys, mib int) *fullCluster {
	// A long election timeout keeps the leader in office on a busy machine.
	c := &fullCluster{processCluster: newProcessCluster(t, "--election", "3s"),
		keys: keys, mib: mib}
	limited := withMemoryLimit(t, program, mib)
	c.programs = [clusterSize]string{limited, limited, limited}
	c.startAll()
	c.Client = c.client(1)
	retry(t, func(ctx context.Context) error {
		lease, err := c.Grant(ctx, 3600)
		if err == nil {
			c.lease, c.firstRevision = lease.ID, lease.Revision
		}
		return err
	})
	for i := range largeValues {
		put(t, c.Client, fmt.Sprint("v/", i), strings.Repeat("v", 1e6))
	}
	for first := 0; first < keys; first += 125 {
		var puts []clientv3.Op
		for i := first; i < first+125; i++ {
			key, value, lease := fmt.Sprintf("k/%07d", i), fmt.Sprintf("%0100d", i*79%keys), c.lease
			if i >= keys/2 {
				lease = clientv3.NoLease
			}
			puts = append(puts, clientv3.OpPut(key, value, clientv3.WithLease(lease)))
		}
		retry(t, func(ctx context.Context) error { return c.commit(ctx, nil, puts...) })
	}
	return c
}

func (c *fullCluster) commit(ctx context.Context, when []clientv3.Cmp, ops ...clientv3.Op) error {
	_, err := c.Txn(ctx).If(when...).Then(ops...).Commit()
	return err
}

// writeAndRepeat sends a transaction that puts a key, and has n copies of an operation.
func (c *fullCluster) writeAndRepeat(ctx context.Context, n int, op clientv3.Op) error {
	return c.commit(ctx, nil,
		append(slices.Repeat([]clientv3.Op{op}, n), clientv3.OpPut("marker", ""))...)
}

// awaitEqualHashes waits until every node has executed all writes, and compares their stores.
func (c *fullCluster) awaitEqualHashes(t *testing.T) {
	put(t, c.Client, "after", "")
	var hashes []uint32
	for n := 1; n <= clusterSize; n++ {
		client := c.client(n)
		retry(t, func(ctx context.Context) error { _, err := client.Get(ctx, "after"); return err })
		hash, err := client.HashKV(t.Context(), c.addrs[n-1].client, 0)
		require.NoError(t, err)
		hashes = append(hashes, hash.Hash)
	}
	require.Len(t, slices.Compact(hashes), 1)
}

// allocatedBytes returns how much memory a node has allocated since it started, including garbage.
func (c *fullCluster) allocatedBytes(t *testing.T, number int) float64 {
	return numberAfter(t, "go_memstats_alloc_bytes_total", c.httpGet(number, "/metrics"))
}

// peakMiB returns the most resident memory that a node has used.
func (c *fullCluster) peakMiB(t *testing.T, number int) int {
	file := fmt.Sprintf("/proc/%d/status", c.nodes[number-1].cmd.Process.Pid)
	return int(numberAfter(t, "VmHWM:", string(testenv.ReadFile(t, file)))) >> 10
}

func numberAfter(t *testing.T, name, text string) float64 {
	match := regexp.MustCompile(`\n` + name + `\s+(\S+)`).FindStringSubmatch(text)
	require.NotNil(t, match, name)
	number, err := strconv.ParseFloat(match[1], 64)
	require.NoError(t, err)
	return number
}

// A costlyShape is the most expensive form of one kind of request. Package kv lists them.
type costlyShape struct {
	name        string
	mayRefuse   bool // it may exceed a limit on the cost of a write
	deletesKeys bool // it stores a deletion for half of the keys
	send        func(ctx context.Context, c *fullCluster) error
}

var (
	allSmallKeys = clientv3.OpGet("k/", clientv3.WithPrefix())
	allSorted    = clientv3.OpGet("k/", clientv3.WithPrefix(),
		clientv3.WithSort(clientv3.SortByValue, clientv3.SortDescend))
	allLargeValues = clientv3.OpGet("v/", clientv3.WithPrefix())
)

func repeatedRead(name string, n int, op clientv3.Op) costlyShape {
	return costlyShape{name: name, mayRefuse: true,
		send: func(ctx context.Context, c *fullCluster) error {
			return c.writeAndRepeat(ctx, n, op)
		}}
}

func nestedTransactions(name string, widths ...int) costlyShape {
	op := clientv3.OpGet("v/", clientv3.WithPrefix(), clientv3.WithKeysOnly())
	for _, width := range widths {
		op = clientv3.OpTxn(nil, slices.Repeat([]clientv3.Op{op}, width), nil)
	}
	return repeatedRead(name, 1, op)
}

var costlyWrites = []costlyShape{
	repeatedRead("100 lists of large values", 100, allLargeValues),
	repeatedRead("10 lists of large values", 10, allLargeValues),
	repeatedRead("127 lists of all keys", 127, allSmallKeys),
	repeatedRead("one list of all keys", 1, allSmallKeys),
	repeatedRead("127 sorted lists", 127, allSorted),
	repeatedRead("one sorted list", 1, allSorted),
	repeatedRead("127 filtered lists", 127,
		clientv3.OpGet("k/", clientv3.WithPrefix(), clientv3.WithMaxModRev(1))),
	nestedTransactions("the most nested operations", 31, 31, 31),
	nestedTransactions("too many nested operations", 41, 41, 41),
	{name: "127 counts at a past revision", mayRefuse: true,
		send: func(ctx context.Context, c *fullCluster) error {
			return c.writeAndRepeat(ctx, 127, clientv3.OpGet("k/", clientv3.WithPrefix(),
				clientv3.WithCountOnly(), clientv3.WithRev(c.firstRevision)))
		}},
	{name: "128 compares of all keys", mayRefuse: true,
		send: func(ctx context.Context, c *fullCluster) error {
			all := clientv3.Compare(clientv3.Value("k/").WithPrefix(), ">", strings.Repeat("0", 99))
			return c.commit(ctx, slices.Repeat([]clientv3.Cmp{all}, 128), clientv3.OpPut("a", ""))
		}},
	{name: "puts that keep and return large values",
		send: func(ctx context.Context, c *fullCluster) error {
			var puts []clientv3.Op
			for i := range largeValues {
				puts = append(puts, clientv3.OpPut(fmt.Sprint("v/", i), "", clientv3.WithPrevKV(),
					clientv3.WithIgnoreValue(), clientv3.WithLease(c.lease)))
			}
			return c.commit(ctx, nil, puts...)
		}},
	{name: "20 writes at once that each list all keys", mayRefuse: true,
		send: func(ctx context.Context, c *fullCluster) error {
			var writers sync.WaitGroup
			var errs [20]error
			for i := range errs {
				writers.Go(func() { errs[i] = c.writeAndRepeat(ctx, 1, allSmallKeys) })
			}
			writers.Wait()
			return cmp.Or(errs[:]...)
		}},
	{name: "a renewal", send: func(ctx context.Context, c *fullCluster) error {
		_, err := c.KeepAliveOnce(ctx, c.lease)
		return err
	}},
}

var costlyReads = []costlyShape{
	{name: "a sorted list", send: func(ctx context.Context, c *fullCluster) error {
		_, err := c.Do(ctx, allSorted)
		return err
	}},
	{name: "reading large values 100 times", mayRefuse: true,
		send: func(ctx context.Context, c *fullCluster) error {
			return c.commit(ctx, nil, slices.Repeat([]clientv3.Op{allLargeValues}, 100)...)
		}},
	{name: "reading all keys 128 times", mayRefuse: true,
		send: func(ctx context.Context, c *fullCluster) error {
			return c.commit(ctx, nil, slices.Repeat([]clientv3.Op{allSmallKeys}, 128)...)
		}},
	{name: "the keys of a lease", send: func(ctx context.Context, c *fullCluster) error {
		_, err := c.TimeToLive(ctx, c.lease, clientv3.WithAttachedKeys())
		return err
	}},
}

// costlyDeletions come last, because they empty the store.
var costlyDeletions = []costlyShape{
	{name: "a revocation", deletesKeys: true,
		send: func(ctx context.Context, c *fullCluster) error {
			_, err := c.Revoke(ctx, c.lease)
			return err
		}},
	{name: "a delete that returns its pairs", deletesKeys: true,
		send: func(ctx context.Context, c *fullCluster) error {
			r, err := c.Delete(ctx, "k/", clientv3.WithPrefix(), clientv3.WithPrevKV())
			if err == nil && len(r.PrevKvs) != c.keys/2 {
				err = fmt.Errorf("the delete returned %d pairs", len(r.PrevKvs))
			}
			return err
		}},
	{name: "a compaction", send: func(ctx context.Context, c *fullCluster) error {
		r, err := c.Get(ctx, "after")
		if err == nil {
			_, err = c.Compact(ctx, r.Header.Revision)
		}
		return err
	}},
}

// checkShapes sends each shape to node 1. It must stay within its memory limit, node 2 must need
// little memory, and all nodes must survive.
func (c *fullCluster) checkShapes(t *testing.T, shapes ...[]costlyShape) {
	c.awaitEqualHashes(t)
	for _, shape := range slices.Concat(shapes...) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*waitLimit)
		before, began := c.allocatedBytes(t, 2), time.Now()
		err := shape.send(ctx, c)
		took := time.Since(began)
		cancel()
		code := status.Code(err)
		if errors.Is(err, rpctypes.ErrTooManyRequests) {
			code = codes.ResourceExhausted // etcd's client replaces this status with its own error
		}
		if !shape.mayRefuse || (code != codes.InvalidArgument && code != codes.ResourceExhausted) {
			require.NoError(t, err, shape.name)
		}
		c.awaitEqualHashes(t)
		allocated, stored := c.allocatedBytes(t, 2)-before, 0.0
		if shape.deletesKeys {
			stored = 150 * float64(c.keys/2)
		}
		peak := max(c.peakMiB(t, 1), c.peakMiB(t, 2))
		t.Logf("%s: %v, peak of %d MiB, %.0f MiB allocated at node 2, error: %v", shape.name,
			took.Round(time.Millisecond), peak, math.Ceil(allocated/(1<<20)), err)
		require.Less(t, peak, c.mib, shape.name)
		require.Less(t, allocated, 64<<20+stored, shape.name)
	}
}

// checkShapesWithWatchers is checkShapes followed by costlyDeletions. A watcher of other keys must
// cost node 2 nothing, and watchers at node 3 must receive every deletion.
func (c *fullCluster) checkShapesWithWatchers(t *testing.T, shapes ...[]costlyShape) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*waitLimit)
	defer cancel()
	watch := func(node int, prefix string, options ...clientv3.OpOption) clientv3.WatchChan {
		events := c.client(node).Watch(ctx, prefix,
			append(options, clientv3.WithPrefix(), clientv3.WithCreatedNotify())...)
		require.True(t, (<-events).Created)
		return events
	}
	watch(2, "unrelated/")
	watches := []clientv3.WatchChan{watch(3, "k/"),
		watch(3, "k/", clientv3.WithFragment(), clientv3.WithPrevKV())}
	c.checkShapes(t, append(shapes, costlyDeletions)...)
	for _, events := range watches {
		for first := 0; first < c.keys; first += c.keys / 2 {
			r := <-events
			require.NoError(t, r.Err())
			require.Equal(t, c.keys/2, len(r.Events))
			for i, e := range r.Events {
				require.Equal(t, fmt.Sprintf("k/%07d", first+i), string(e.Kv.Key))
			}
		}
	}
	t.Logf("peak of %d MiB at the watched node", c.peakMiB(t, 3))
	require.Less(t, c.peakMiB(t, 3), c.mib)
}

func TestCostlyWritesLeaveAllNodesRunning(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := startFullCluster(t, commandWithoutRaceDetector(t), 20_000, 512)
	c.checkShapesWithWatchers(t, costlyWrites[:4])
}

func TestEveryCostlyRequestLeavesAllNodesRunning(t *testing.T) {
	testenv.Soak(t)
	for _, size := range []struct{ keys, mib int }{{100_000, 512}, {1_000_000, 1536}} {
		t.Run(fmt.Sprint(size.keys), func(t *testing.T) {
			c := startFullCluster(t, commandWithoutRaceDetector(t), size.keys, size.mib)
			c.checkShapesWithWatchers(t, costlyWrites, costlyReads)
		})
	}
}
