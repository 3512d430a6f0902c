package etcd

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/core/kv"
)

// watchClient is a stream of the Watch service.
type watchClient struct {
	t *testing.T
	pb.Watch_WatchClient
}

func openWatch(t *testing.T, client *clientv3.Client) watchClient {
	t.Helper()
	stream, err := pb.NewWatchClient(client.ActiveConnection()).Watch(t.Context())
	require.NoError(t, err)
	return watchClient{t, stream}
}

func (w watchClient) mustSend(r *pb.WatchRequest) { require.NoError(w.t, w.Send(r)) }

func (w watchClient) create(r *pb.WatchCreateRequest) {
	w.mustSend(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r}})
}

func (w watchClient) cancel(id int64) {
	w.mustSend(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{
		CancelRequest: &pb.WatchCancelRequest{WatchId: id},
	}})
}

func (w watchClient) requestProgress() {
	w.mustSend(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{
		ProgressRequest: &pb.WatchProgressRequest{},
	}})
}

// next returns the next count responses as text, sorted by watch ID, because etcd does not define
// the order of the responses that one write causes.
func (w watchClient) next(count int) string {
	w.t.Helper()
	var lines []string
	for range count {
		r, err := w.Recv()
		require.NoError(w.t, err)
		lines = append(lines, responseText(r))
	}
	slices.SortStableFunc(lines, func(a, b string) int {
		return strings.Compare(strings.Fields(a)[1], strings.Fields(b)[1])
	})
	return strings.Join(lines, "")
}

func responseText(r *pb.WatchResponse) string {
	var b strings.Builder
	fmt.Fprintf(&b, "  watch %d revision %d", r.WatchId, r.Header.Revision)
	if r.Created {
		b.WriteString(" created")
	}
	if r.Canceled {
		b.WriteString(" canceled")
	}
	if r.Fragment {
		b.WriteString(" fragment")
	}
	if r.CompactRevision != 0 {
		fmt.Fprintf(&b, " compacted %d", r.CompactRevision)
	}
	if r.CancelReason != "" {
		fmt.Fprintf(&b, ": %s", r.CancelReason)
	}
	b.WriteByte('\n')
	for _, e := range r.Events {
		b.WriteString("    " + eventText(e) + "\n")
	}
	return b.String()
}

func eventText(e *mvccpb.Event) string {
	text := e.Type.String() + " " + pairText(e.Kv)
	if e.PrevKv != nil {
		text += " was " + pairText(e.PrevKv)
	}
	return text
}

func pairText(p *mvccpb.KeyValue) string {
	value := string(p.Value)
	if len(value) > 20 {
		value = fmt.Sprint(len(value), " bytes")
	}
	return fmt.Sprintf("%s=%q create %d mod %d version %d lease %d", p.Key, value,
		p.CreateRevision, p.ModRevision, p.Version, p.Lease)
}

// write applies a put to the node.
func (n *memoryNode) write(t *testing.T, key, value string) {
	t.Helper()
	n.apply(t, &kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte(key), Value: []byte(value)}})
}

func (n *memoryNode) apply(t *testing.T, r *kv.Request) {
	t.Helper()
	answer, err := n.Do(t.Context(), kv.AppendRequest(nil, r))
	require.NoError(t, err)
	var response kv.Response
	require.NoError(t, kv.DecodeResponse(answer, &response))
	require.Equal(t, kv.OK, response.Code)
}

// watchHistory records the events that one watch of a stream has received.
type watchHistory struct {
	request          *pb.WatchCreateRequest
	firstRevision    int64 // the first revision that the watch expects
	events           []string
	progressRevision int64
}

// readUntilCaughtUp reads a stream until a progress response says that it is up to date.
func (w watchClient) readUntilCaughtUp(watches map[int64]*watchHistory) {
	for {
		r, err := w.Recv()
		if !assert.NoError(w.t, err) || r.WatchId == noWatchID {
			return
		}
		h := watches[r.WatchId]
		if r.Created && h.firstRevision == 0 {
			h.firstRevision = r.Header.Revision + 1
		}
		for _, e := range r.Events {
			assert.Greater(w.t, e.Kv.ModRevision, h.progressRevision, "it was said to be further")
			h.events = append(h.events, eventText(e))
		}
		if !r.Created && len(r.Events) == 0 {
			h.progressRevision = r.Header.Revision
		}
	}
}

func TestWatchReceivesMatchingEventsOnceAndInOrder(t *testing.T) {
	t.Parallel()
	node := newMemoryNode()
	client := serve(t, node, WatchProgress(time.Millisecond))
	const streams, watchesEach, writes, keys = 8, 30, 1600, 20
	random := rand.New(rand.NewPCG(1, 2))
	key := func(n int) []byte { return fmt.Appendf(nil, "k%02d", n) }
	write := func(count int) {
		for i := range count {
			if first := random.IntN(keys); i%5 == 4 {
				node.apply(t, &kv.Request{Op: kv.OpDelete, Delete: kv.Delete{
					Key: key(first), End: key(first + 3)}})
			} else {
				node.write(t, string(key(first)), fmt.Sprint(i))
			}
		}
	}
	var all []*watchHistory
	var open []watchClient
	var listeners sync.WaitGroup
	for range streams {
		write(writes / streams)
		w, watches := openWatch(t, client), map[int64]*watchHistory{}
		for id := int64(1); id <= watchesEach; id++ {
			r := randomWatch(random, key, keys, writes)
			r.WatchId = id
			watches[id] = &watchHistory{request: r, firstRevision: r.StartRevision}
			all = append(all, watches[id])
		}
		listeners.Go(func() { w.readUntilCaughtUp(watches) })
		for _, h := range watches {
			w.create(h.request)
		}
		open = append(open, w)
	}
	write(writes)
	for _, w := range open {
		w.requestProgress()
	}
	listeners.Wait()
	for _, h := range all {
		w := watchFromProto(h.request)
		events, _, code := node.store.Watch(&w, kv.Position{Revision: h.firstRevision}, 1<<30, nil)
		require.Equal(t, kv.OK, code)
		var want []string
		for i := range events {
			want = append(want, eventText(eventToProto(&events[i], w.PrevKV)))
		}
		require.Equal(t, want, h.events, "%+v", h.request)
	}
}

// randomWatch returns a random watch on some of the keys, with a past, current or future start
// revision.
func randomWatch(random *rand.Rand, key func(int) []byte, keys int, revisions int64,
) *pb.WatchCreateRequest {
	first := random.IntN(keys)
	r := &pb.WatchCreateRequest{
		Key: key(first), PrevKv: random.IntN(2) == 0, ProgressNotify: random.IntN(2) == 0,
	}
	if random.IntN(2) == 0 {
		r.RangeEnd = key(first + 1 + random.IntN(keys))
	}
	if random.IntN(2) == 0 {
		r.StartRevision = 1 + random.Int64N(revisions)
	}
	if random.IntN(4) == 0 {
		r.Filters = []pb.WatchCreateRequest_FilterType{
			pb.WatchCreateRequest_FilterType(random.IntN(2))}
	}
	return r
}

func TestSlowWatcherMissesNoEventsAndDelaysNoOthers(t *testing.T) {
	t.Parallel()
	node := newMemoryNode()
	client := serve(t, node)
	slow, quick := openWatch(t, client), openWatch(t, client)
	for _, w := range []watchClient{slow, quick} {
		w.create(&pb.WatchCreateRequest{Key: []byte("k"), PrevKv: true})
		w.next(1)
	}
	const writes = 12
	value := strings.Repeat("v", 1<<20)
	for i := range writes {
		node.write(t, "k", fmt.Sprint(i, value))
		r, err := quick.Recv()
		require.NoError(t, err)
		require.EqualValues(t, i+2, r.Events[0].Kv.ModRevision)
	}
	for i := 0; i < writes; {
		r, err := slow.Recv()
		require.NoError(t, err)
		for _, e := range r.Events {
			require.EqualValues(t, i+2, e.Kv.ModRevision)
			i++
		}
	}
}

func TestIdleWatchReceivesProgressNotifications(t *testing.T) {
	t.Parallel()
	node := newMemoryNode()
	client := serve(t, node, WatchProgress(20*time.Millisecond))
	node.write(t, "b", "1")
	w := openWatch(t, client)
	w.create(&pb.WatchCreateRequest{Key: []byte("a")})
	w.create(&pb.WatchCreateRequest{Key: []byte("a"), ProgressNotify: true})
	w.next(2)
	for range 2 {
		require.Equal(t, "  watch 1 revision 2\n", w.next(1))
	}
}

// stoppableNode is a Node that can be stopped.
type stoppableNode struct {
	*memoryNode
	stopped chan struct{}
}

func (n stoppableNode) FollowEvents(ctx context.Context, notify func(*kv.Store),
	_ func([]kv.Event)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-n.stopped:
			cancel()
		case <-ctx.Done():
		}
	}()
	_ = n.memoryNode.FollowEvents(ctx, notify, nil)
	return ErrStopped
}

func TestWatchFailsWithARetryableErrorWhenItsNodeStops(t *testing.T) {
	t.Parallel()
	node := stoppableNode{newMemoryNode(), make(chan struct{})}
	w := openWatch(t, serve(t, node))
	w.create(&pb.WatchCreateRequest{Key: []byte("a")})
	w.next(1)
	close(node.stopped)
	_, err := w.Recv()
	// Clients try another endpoint after this code, and give up after others.
	require.Equal(t, codes.Unavailable, status.Code(err))
}

func TestWatchContinuesAfterCloseSend(t *testing.T) {
	t.Parallel()
	node := newMemoryNode()
	w := openWatch(t, serve(t, node))
	w.create(&pb.WatchCreateRequest{Key: []byte("a")})
	require.NoError(t, w.CloseSend())
	w.next(1)
	node.write(t, "a", "1")
	require.Contains(t, w.next(1), `PUT a="1"`)
}

// TestSnapshotInstallCancelsWatchesThatWouldMissEvents makes a node install another node's state,
// which is compacted beyond this node's revision.
func TestSnapshotInstallCancelsWatchesThatWouldMissEvents(t *testing.T) {
	store := kv.New(kv.Limits{})
	apply := func(r kv.Request) { store.Apply(kv.AppendRequest(nil, &r), nil) }
	put := kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte("a"), Value: []byte("1")}}
	h := newWatchHub(memoryNodeWith(store), func() {})
	h.dispatchFromStore(store.Clone())
	s := h.openStream()
	for id, from := range map[int64]int64{1: 0, 2: 4, 3: 5, 4: 9} {
		r := &pb.WatchCreateRequest{Key: []byte("a"), WatchId: id, StartRevision: from}
		s.handleRequest(&pb.WatchRequest{
			RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r},
		}, store.Stats())
	}
	s.takeQueued()
	for range 5 { // revisions 2 to 6
		apply(put)
	}
	apply(kv.Request{Op: kv.OpCompact, Revision: 5})
	h.dispatchFromStore(store.Clone())
	heard := map[int64]string{}
	for range 4 {
		require.NoError(t, s.catchUpWatchers())
		messages, _ := s.takeQueued()
		for _, m := range messages {
			heard[m.WatchId] += responseText(m.WatchResponse)
		}
	}
	require.Equal(t, map[int64]string{
		1: "  watch 1 revision 0 canceled compacted 5\n",
		2: "  watch 2 revision 0 canceled compacted 5\n",
		3: "  watch 3 revision 6\n" +
			`    PUT a="1" create 2 mod 5 version 4 lease 0` + "\n" +
			`    PUT a="1" create 2 mod 6 version 5 lease 0` + "\n",
	}, heard)
	for range 3 {
		apply(put)
	}
	h.dispatchFromStore(store.Clone())
	messages, _ := s.takeQueued()
	events := map[int64]int{}
	for _, m := range messages {
		events[m.WatchId] += len(m.Events)
	}
	require.Equal(t, map[int64]int{3: 3, 4: 1}, events, "the others go on")
}

func TestWatchFromAJustCompactedRevisionIsCanceledWithoutEvents(t *testing.T) {
	store := kv.New(kv.Limits{})
	apply := func(r kv.Request) { store.Apply(kv.AppendRequest(nil, &r), nil) }
	for range 3 {
		apply(kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte("a")}})
	}
	h := newWatchHub(memoryNodeWith(store), func() {})
	h.dispatchFromStore(store.Clone())
	s := h.openStream()
	apply(kv.Request{Op: kv.OpCompact, Revision: 4})
	r := &pb.WatchCreateRequest{Key: []byte("a"), StartRevision: 2}
	s.handleRequest(&pb.WatchRequest{
		RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r},
	}, store.Stats())
	require.NoError(t, s.catchUpWatchers())
	messages, _ := s.takeQueued()
	require.Len(t, messages, 1, "the hub has not heard of it yet")
	h.dispatchFromStore(store.Clone())
	require.NoError(t, s.catchUpWatchers())
	messages, _ = s.takeQueued()
	require.Equal(t, "  watch 0 revision 0 canceled compacted 4\n",
		responseText(messages[0].WatchResponse))
}
