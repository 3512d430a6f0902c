package etcd

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/sim/memfs"
	"github.com/synodlab/synod/native/node"
)

func putCommand(key string) []byte {
	return kv.AppendRequest(nil, &kv.Request{Op: kv.OpPut,
		Put: kv.Put{Key: []byte(key), Value: make([]byte, 256)}})
}

// bytesPerPut returns the memory that the process allocates for a put and a call of between. It
// takes a low percentile, because background work and emptied pools add to some of the samples.
func bytesPerPut(t *testing.T, n Node, between func()) uint64 {
	samples, command := make([]uint64, 100), putCommand("key")
	var stats runtime.MemStats
	for i := range samples {
		_, err := n.Do(t.Context(), command)
		require.NoError(t, err)
		between()
		before := stats.TotalAlloc
		runtime.ReadMemStats(&stats)
		samples[i] = stats.TotalAlloc - before
	}
	slices.Sort(samples)
	return samples[len(samples)/10]
}

func TestIdleWatchesAndShortReadsDoNotMakePutsCopyTheStore(t *testing.T) {
	// On a slow disk, every put would last long enough to include the allocations of a timer.
	config := node.Config{
		Dir:          t.TempDir(),
		Cluster:      "test",
		Node:         1,
		Peers:        map[paxos.NodeID]string{1: "127.0.0.1:2380"},
		SegmentBytes: 16 << 20,
		FlightBytes:  -1,
	}
	base.SetOverride(&config, func(c *base.Config) { c.Files = memfs.New(4 << 30).Mount() })
	opened, err := node.Open(config)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, opened.Close()) })
	n := FromNode(opened)
	alone := bytesPerPut(t, n, func() {})

	w := openWatch(t, serve(t, n))
	w.create(&pb.WatchCreateRequest{Key: []byte("idle")})
	w.create(&pb.WatchCreateRequest{Key: []byte("idle/"), RangeEnd: []byte("idle0"), PrevKv: true})
	w.next(2)
	watched := bytesPerPut(t, n, func() {})

	read := bytesPerPut(t, n, func() {
		_, err := newServedNode(n).query(watchAsReadRequest([]byte("a"), []byte("z")))
		require.NoError(t, err)
	})
	t.Logf("%d bytes alone, %d with idle watches, %d with a read", alone, watched, read)
	require.LessOrEqual(t, watched, alone+alone/10)
	require.Less(t, read, alone+1024, "one node of the index is larger than that")
}

func TestWatchIndexFindsExactlyTheRangesThatContainAKey(t *testing.T) {
	t.Parallel()
	keys, x := []string{"\x00", "a", "a\x00", "a\x00\x00", "ab", "b", "\xff"}, newWatchIndex()
	var all []*watcher
	for _, key := range keys {
		for _, end := range keys {
			if key < end || end == "\x00" {
				all = append(all, &watcher{Watch: kv.Watch{Key: []byte(key), End: []byte(end)}})
				x.add(all[len(all)-1])
			}
		}
	}
	for ; len(all) > 0; all = all[1:] {
		for _, key := range keys {
			found, e := map[*watchGroup]bool{}, kv.Event{KV: &kv.KeyValue{Key: []byte(key)}}
			x.visitGroupsForKey(e.KV.Key, func(g *watchGroup) { found[g] = true })
			for _, w := range all {
				require.Equal(t, w.Wants(&e), found[w.group], "%q in %q-%q", key, w.Key, w.End)
			}
		}
		x.remove(all[0])
	}
}

// BenchmarkGrowthOfWatchers creates a watch, sends it an event and cancels it, among idle watches.
func BenchmarkGrowthOfWatchers(b *testing.B) {
	for _, kind := range []string{"key", "prefix", "all"} {
		for _, n := range []int{5000, 50_000} {
			b.Run(fmt.Sprint(kind, "/", n), func(b *testing.B) { benchmarkWatchers(b, kind, n) })
		}
	}
}

func benchmarkWatchers(b *testing.B, kind string, n int) {
	h := newWatchHub(newMemoryNode(), func() {})
	h.dispatchFromStore(kv.New(kv.Limits{}))
	request := func(i int) *pb.WatchCreateRequest {
		r := &pb.WatchCreateRequest{WatchId: 1, Key: fmt.Appendf(nil, "/%06d/", i)}
		if kind != "key" {
			r.RangeEnd = fmt.Appendf(nil, "/%06d0", i)
		}
		return r
	}
	for i := range n {
		h.openStream().createWatch(request(2*i+1), h.dispatchedRev)
	}
	s, r := h.openStream(), request(n)
	events := []kv.Event{{KV: &kv.KeyValue{Key: r.Key}}}
	if kind == "all" { // this range overlaps all others
		r.Key, r.RangeEnd = []byte("/"), []byte("0")
	}
	for b.Loop() {
		s.createWatch(r, h.dispatchedRev)
		events[0].KV.Mod = h.dispatchedRev + 1
		h.dispatchNextRevisions(events)
		s.cancelWatch(r.WatchId, "", h.dispatchedRev)
		messages, _ := s.takeQueued()
		require.Len(b, messages, 3)
	}
}
