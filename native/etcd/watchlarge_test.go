package etcd

import (
	"fmt"
	"runtime"
	"testing"
	"time"
	"weak"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/pbwire"
	"github.com/synodlab/synod/native/internal/virtualtime"
)

// largeRevisionKeys is the number of keys in a largeRevisionFixture.
const largeRevisionKeys = 4 * maxQueuedRevisionEvents

// largeRevisionFixture is a hub with one stream, whose messages are sent only by drain.
type largeRevisionFixture struct {
	pb.Watch_WatchServer
	t      *testing.T
	store  *kv.Store
	stream *watchStream
	sent   map[int64][]*pb.WatchResponse // by watch ID
}

func numberedKey(i int) []byte { return fmt.Appendf(nil, "k%06d", i) }

func newLargeRevisionFixture(t *testing.T) *largeRevisionFixture {
	node := newMemoryNode()
	f := &largeRevisionFixture{t: t, store: node.store,
		stream: newWatchHub(node, func() {}).openStream(), sent: map[int64][]*pb.WatchResponse{}}
	f.stream.pacer = &watchPacer{ctx: t.Context(),
		limits: newResponseLimits(node, nil)}
	for i := range largeRevisionKeys {
		f.put(numberedKey(i))
	}
	f.dispatch()
	return f
}

// apply executes a command, and returns the store's revision.
func (f *largeRevisionFixture) apply(r kv.Request) int64 {
	f.store.Apply(kv.AppendRequest(nil, &r), nil)
	return f.store.Stats().Revision
}

func (f *largeRevisionFixture) put(key []byte) int64 {
	return f.apply(kv.Request{Op: kv.OpPut, Put: kv.Put{Key: key, Value: []byte("v")}})
}

func (f *largeRevisionFixture) deleteAll() int64 {
	return f.apply(kv.Request{Op: kv.OpDelete,
		Delete: kv.Delete{Key: []byte("k"), End: []byte("l")}})
}

func (f *largeRevisionFixture) dispatch() { f.stream.hub.dispatchFromStore(f.store.Clone()) }

// compact compacts everything so far, including the latest revision.
func (f *largeRevisionFixture) compact() {
	f.dispatch()
	f.apply(kv.Request{Op: kv.OpCompact, Revision: f.put([]byte("other"))})
	f.dispatch()
}

func (f *largeRevisionFixture) watch(r *pb.WatchCreateRequest) {
	if r.Key == nil {
		r.Key, r.RangeEnd = []byte("k"), []byte("l")
	}
	f.stream.handleRequest(&pb.WatchRequest{
		RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r}}, f.store.Stats())
}

// Send implements pb.Watch_WatchServer. It checks that the budget counts the message.
func (f *largeRevisionFixture) Send(m *pb.WatchResponse) error {
	if len(m.Events) > 100 {
		require.GreaterOrEqual(f.t, f.stream.pacer.memory.Bytes(), len(m.Events)*pairMemoryBytes)
	}
	if !m.Created {
		f.sent[m.WatchId] = append(f.sent[m.WatchId], m)
	}
	return nil
}

func (f *largeRevisionFixture) drain() error {
	for s := f.stream; len(s.queue) > 0 || len(s.laggingWatchers) > 0; {
		require.NoError(f.t, s.catchUpWatchers())
		messages, _ := s.takeQueued()
		for _, m := range messages {
			if err := s.send(f, m); err != nil {
				return err
			}
		}
	}
	return nil
}

// requireEvents checks that a watch has received exactly the events that history has for it, and
// that only fragments split a revision.
func (f *largeRevisionFixture) requireEvents(history *kv.Store, from int64,
	r *pb.WatchCreateRequest) {
	w := watchFromProto(r)
	var want []kv.Event
	for next := (kv.Position{Revision: from}); next.Revision <= history.Stats().Revision; {
		want, next, _ = history.Watch(&w, next, 1<<30, want)
	}
	for _, m := range f.sent[r.WatchId] {
		n := len(m.Events)
		require.True(f.t, n > 0 && n <= len(want), "watch %d: %d events", r.WatchId, n)
		for i, e := range m.Events {
			if got, want := eventText(e), eventText(eventToProto(&want[i], w.PrevKV)); got != want {
				require.Equal(f.t, want, got, "watch %d", r.WatchId)
			}
		}
		last := want[n-1].KV.Mod
		want = want[n:]
		require.GreaterOrEqual(f.t, m.Header.Revision, last)
		require.Equal(f.t, len(want) > 0 && want[0].KV.Mod == last, m.Fragment)
		require.True(f.t, r.Fragment || !m.Fragment)
		require.True(f.t, !r.Fragment || pbwire.Size(m) <= watchFragmentBytes)
	}
	require.Zero(f.t, len(want), "watch %d missed events", r.WatchId)
}

func TestLargeRevisionReachesEveryWatcherOnceAndInOrder(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, lagging := range []bool{false, true} {
		f := newLargeRevisionFixture(t)
		from := f.store.Stats().Revision + 1
		requests := []*pb.WatchCreateRequest{
			{}, {}, {PrevKv: true}, {Fragment: true}, {Fragment: true, PrevKv: true},
			{Key: numberedKey(7)}, {Key: numberedKey(largeRevisionKeys - 1), Fragment: true},
			{Key: numberedKey(30_000), RangeEnd: numberedKey(30_500)}, {Key: []byte("unrelated")},
			{Filters: []pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NODELETE}},
			{StartRevision: from + 1}, {StartRevision: from + 2},
		}
		f.put(numberedKey(7))
		f.deleteAll()
		f.put(numberedKey(7))
		history := f.store.Clone()
		if lagging {
			f.dispatch()
		}
		for i, r := range requests {
			r.WatchId, r.StartRevision = int64(i+1), max(r.StartRevision, from)
			f.watch(r)
		}
		f.dispatch()
		if !lagging {
			f.compact()
		}
		require.NoError(t, f.drain())
		for _, r := range requests {
			f.requireEvents(history, r.StartRevision, r)
		}
	}
}

func TestLargeRevisionTakesLittleMemoryUntilItIsSent(t *testing.T) {
	f := newLargeRevisionFixture(t)
	f.watch(&pb.WatchCreateRequest{Key: []byte("a"), RangeEnd: []byte("b")})
	f.watch(&pb.WatchCreateRequest{PrevKv: true})
	from := f.deleteAll()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f.dispatch()
	f.watch(&pb.WatchCreateRequest{PrevKv: true, StartRevision: from})
	f.stream.takeQueued()
	require.NoError(t, f.stream.catchUpWatchers())
	runtime.ReadMemStats(&after)
	require.Len(t, f.stream.queue, 1)
	// The hub and the lagging watcher each read only enough events to see that there are many.
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(2*400*maxQueuedRevisionEvents))
}

func TestSentLargeRevisionRetainsNoCopyOfTheStore(t *testing.T) {
	t.Parallel()
	f := newLargeRevisionFixture(t)
	f.watch(&pb.WatchCreateRequest{Key: numberedKey(1)})
	f.deleteAll()
	store := f.store.Clone()
	copied := weak.Make(store)
	f.stream.hub.dispatchFromStore(store)
	f.compact()
	require.NoError(t, f.drain())
	runtime.GC()
	require.True(t, copied.Value() == nil)
	runtime.KeepAlive(f)
}

func TestPausedClientDelaysTheCompactionOfALargeRevisionOnlyBriefly(t *testing.T) {
	for _, compacted := range []bool{false, true} {
		virtualtime.Test(t, func(t *testing.T) {
			f, r := newLargeRevisionFixture(t), &pb.WatchCreateRequest{Key: numberedKey(1)}
			f.watch(r)
			from := f.deleteAll()
			f.dispatch()
			time.Sleep(largeRevisionIdleTime + time.Second)
			if compacted {
				f.compact()
				require.ErrorIs(t, f.drain(), errLargeRevisionCompacted)
			} else {
				require.NoError(t, f.drain())
				f.requireEvents(f.store, from, r)
			}
		})
	}
}
