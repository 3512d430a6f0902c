package node

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
)

// A fakeHeap stands in for the measurements of the heap, which all tests in the process share.
type fakeHeap struct {
	live, gaps   atomic.Int64
	measurements atomic.Int64
	afterFirst   func() // it runs before each later measurement
}

// withRepackableNode gives a test a node with values for several batches, and with large gaps.
func withRepackableNode(t *testing.T, test func(*testing.T, *quietNode, *fakeHeap)) {
	withQuietNode(t, func(t *testing.T, n *quietNode) {
		// The keys that are deleted leave the others scattered.
		for i := range 600 {
			do(t, n.Node, put(fmt.Sprint([]string{"keep", "fill/"}[i%2], i), strings.Repeat("v", 20<<10)))
		}
		do(t, n.Node, deleteFillKeys())
		do(t, n.Node, compactCommand(do(t, n.Node, put("a", "")).Revision))

		heap := &fakeHeap{afterFirst: func() {}}
		heap.gaps.Store(100 << 20)
		n.repacker.measure = func() heapUsage {
			if heap.measurements.Add(1) > 1 {
				heap.afterFirst()
			}
			return heapUsage{live: heap.live.Load(), gaps: heap.gaps.Load()}
		}
		test(t, n, heap)
	})
}

// countMovedValues returns a function that counts the values that have moved since this call.
func countMovedValues(n *Node) func() int {
	addresses := func() (all []*byte) {
		keys := kv.Request{Op: kv.OpRange, Range: kv.Range{Key: []byte("keep"), End: []byte("keeq")}}
		for _, pair := range n.machine.cloneStore().Query(&keys).KVs {
			all = append(all, unsafe.SliceData(pair.Value))
		}
		return all
	}
	before := addresses()
	return func() (moved int) {
		for i, now := range addresses() {
			if now != before[i] {
				moved++
			}
		}
		return moved
	}
}

func TestDefragmentMovesValuesOnlyIfThatFreesMuch(t *testing.T) {
	withRepackableNode(t, func(t *testing.T, n *quietNode, heap *fakeHeap) {
		for _, c := range []struct {
			why              string
			liveMiB, gapsMiB int64
			moves            bool
		}{
			{"small gaps", 10, 15, false},
			{"a small share of the heap", 1000, 100, false},
			{"large gaps", 100, 100, true},
			{"gaps that the last repack left", 100, 110, false},
		} {
			heap.live.Store(c.liveMiB << 20)
			heap.gaps.Store(c.gapsMiB << 20)
			moved := countMovedValues(n.Node)
			require.NoError(t, n.Defragment(t.Context()))
			require.Equal(t, c.moves, moved() > 0, c.why)
		}
	})
}

func TestConcurrentDefragsLoseNoWrite(t *testing.T) {
	withRepackableNode(t, func(t *testing.T, n *quietNode, _ *fakeHeap) {
		moved := countMovedValues(n.Node)
		var defrags sync.WaitGroup
		for range 3 {
			defrags.Go(func() { assert.NoError(t, n.Defragment(t.Context())) })
		}
		const overwritten = 100
		for i := range overwritten {
			do(t, n.Node, put(fmt.Sprint("keep", 2*i), "new"))
		}
		defrags.Wait()

		require.Greater(t, moved(), overwritten)
		for i := range 300 {
			want := strings.Repeat("v", 20<<10)
			if i < overwritten {
				want = "new"
			}
			require.Equal(t, want, string(do(t, n.Node, get(fmt.Sprint("keep", 2*i))).KVs[0].Value))
		}
	})
}

func TestRepackWaitsWhileTheOriginalsAreInUse(t *testing.T) {
	withRepackableNode(t, func(t *testing.T, n *quietNode, heap *fakeHeap) {
		began := time.Now()
		heap.afterFirst = func() {
			heap.live.Store(0)
			if time.Since(began) < 10*time.Second {
				heap.live.Store(1 << 30)
			}
		}
		moved := countMovedValues(n.Node)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		require.NoError(t, n.Defragment(ctx), "the client does not wait beyond its deadline")
		early := moved()
		require.LessOrEqual(t, early, minRepackBatchBytes/(20<<10)+1)

		time.Sleep(10 * time.Second)
		require.Greater(t, moved(), early)
	})
}

func TestRepackThatGivesUpIsTriedAgain(t *testing.T) {
	withRepackableNode(t, func(t *testing.T, n *quietNode, heap *fakeHeap) {
		heap.afterFirst = func() { heap.live.Store(200 << 20) }
		require.NoError(t, n.Defragment(t.Context()))
		require.Contains(t, n.log.String(), errStoreInUse.Error())

		moved := countMovedValues(n.Node)
		require.NoError(t, n.Defragment(t.Context()))
		require.Positive(t, moved())
	})
}

func TestRetriedRepackCopiesNothingWhileTheOriginalsAreInUse(t *testing.T) {
	for name, unblock := range map[string]func(*fakeHeap){
		"they are freed":     func(heap *fakeHeap) { heap.live.Store(0) },
		"the heap has grown": func(*fakeHeap) { time.Sleep(time.Duration(gapPatience)) },
	} {
		t.Run(name, func(t *testing.T) {
			withRepackableNode(t, func(t *testing.T, n *quietNode, heap *fakeHeap) {
				heap.afterFirst = func() { heap.live.Store(200 << 20) }
				require.False(t, n.runMemoryChore(repackChore))
				heap.afterFirst = func() {}

				moved := countMovedValues(n.Node)
				require.False(t, n.runMemoryChore(repackChore))
				require.Zero(t, moved())

				unblock(heap)
				require.True(t, n.runMemoryChore(repackChore))
				require.Positive(t, moved())
			})
		})
	}
}

func TestRepackEndsWhenASnapshotReplacesTheStore(t *testing.T) {
	withRepackableNode(t, func(t *testing.T, n *quietNode, heap *fakeHeap) {
		require.NoError(t, n.AwaitCompaction(t.Context()))
		heap.measurements.Store(1)
		heap.afterFirst = n.machine.dropStore
		require.ErrorIs(t, n.repack(t.Context(), 0), errStoreReplaced)
		require.EqualValues(t, 2, heap.measurements.Load())
	})
}
