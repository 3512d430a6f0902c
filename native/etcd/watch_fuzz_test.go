package etcd

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/pbwire"
)

// FuzzWatchRequests sends two arbitrary requests on a stream, and writes to the store after each.
// Every remaining watch must then have received the history of its keys.
func FuzzWatchRequests(f *testing.F) {
	create := func(r *pb.WatchCreateRequest) []byte {
		b, err := pbwire.Marshal(&pb.WatchRequest{
			RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r},
		})
		require.NoError(f, err)
		return b
	}
	a := []byte("a")
	f.Add(create(&pb.WatchCreateRequest{Key: a}), create(&pb.WatchCreateRequest{Key: a}))
	f.Add(create(&pb.WatchCreateRequest{Key: a, RangeEnd: []byte{0}, StartRevision: 2, WatchId: 5}),
		create(&pb.WatchCreateRequest{Key: []byte("b"), RangeEnd: a, WatchId: 5}))
	f.Add(create(&pb.WatchCreateRequest{StartRevision: 9, PrevKv: true}), []byte("\x12\x00"))
	f.Add([]byte("\x12\x02\x08\x01"), []byte("\x1a\x00"))
	f.Fuzz(checkWatchRequests)
}

func checkWatchRequests(t *testing.T, first, second []byte) {
	store := kv.New(kv.Limits{})
	put := func(key string) {
		r := kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte(key), Value: []byte("v")}}
		store.Apply(kv.AppendRequest(nil, &r), nil)
	}
	h := newWatchHub(memoryNodeWith(store), func() {})
	s := h.openStream()
	put("a")
	h.dispatchFromStore(store.Clone())
	heard := map[*watcher][]int64{} // revisions that each watcher has received
	from := map[*watcher]int64{}
	for _, ask := range [][]byte{first, second} {
		r := new(pb.WatchRequest)
		if pbwire.Unmarshal(r, ask) != nil {
			return // gRPC would reject such a message
		}
		before := maps.Clone(s.watchers)
		s.handleRequest(r, store.Stats())
		for id, w := range s.watchers {
			if before[id] != w {
				from[w] = w.nextRev.Revision
			}
		}
		put("a")
		put("b")
		h.dispatchFromStore(store.Clone())
		for range 4 {
			require.NoError(t, s.catchUpWatchers())
			messages, _ := s.takeQueued()
			for _, m := range messages {
				w := s.watchers[m.WatchId]
				for _, e := range m.Events {
					heard[w] = append(heard[w], e.Kv.ModRevision)
				}
			}
		}
	}
	for _, w := range s.watchers {
		events, _, _ := store.Watch(&w.Watch, kv.Position{Revision: from[w]}, 1<<20, nil)
		var want []int64
		for i := range events {
			want = append(want, events[i].KV.Mod)
		}
		require.Equal(t, want, heard[w])
	}
	require.Zero(t, h.closeStream(s))
	require.Zero(t, h.queuedBytes)
	require.Empty(t, h.index.groupsByKey)
	require.Zero(t, h.index.rangeTree.Len())
}
