package etcd

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/synodlab/synod/core/kv"
)

// A hubModel drives a hub as node.FollowEvents does, but in one thread and in an order that a seed
// chooses. The store runs ahead of the hub, and some clients read seldom, so that their watches lag.
type hubModel struct {
	*rand.Rand
	Node    // the hub reads the store from the model
	t       *testing.T
	hub     *watchHub
	store   *kv.Store
	history []kv.Event // never compacted
	passed  kv.Stats   // the state that was last passed to the hub
	clients []*modelClient

	largeValues bool // some values are large enough to fill the queues
	settling    bool // nothing new happens any more
}

type modelClient struct {
	stream    *watchStream
	readOneIn int                   // how seldom it reads
	requested []*modelWatch         // by ID, less one
	active    map[int64]*modelWatch // as far as the client knows
}

type modelWatch struct {
	*pb.WatchCreateRequest
	next      int64 // the client has received all events before this revision
	fragments []*mvccpb.Event
	canceled  bool // by the client
}

const modelKeys = 4

func modelKey(n int) []byte { return []byte{byte('a' + n)} }

// wants shares no code with the server's filters.
func (w *modelWatch) wants(e *kv.Event) bool {
	filter := pb.WatchCreateRequest_NOPUT
	if e.Delete {
		filter = pb.WatchCreateRequest_NODELETE
	}
	key, from, end := string(e.KV.Key), string(w.Key), string(w.RangeEnd)
	inRange := key == from || (key > from && (key < end || end == "\x00"))
	return inRange && !slices.Contains(w.Filters, filter)
}

// State implements Node. The hub is unlocked during this call, so anything can happen before
// and after the copy is made.
func (m *hubModel) State() (*kv.Store, <-chan struct{}, error) {
	interleave := func() {
		for !m.settling && m.IntN(2) == 0 {
			m.step()
		}
	}
	interleave()
	store := m.store.Clone()
	interleave()
	return store, nil, nil
}

func (m *hubModel) apply(r kv.Request) {
	from := kv.Position{Revision: m.store.Stats().Revision + 1}
	m.store.Apply(kv.AppendRequest(nil, &r), nil)
	all := kv.Watch{Key: []byte{0}, End: []byte{0}, PrevKV: true}
	m.history, _, _ = m.store.Watch(&all, from, math.MaxInt, m.history)
}

func (m *hubModel) newPut(key int) kv.Request {
	size := 1 + m.IntN(100)
	if m.largeValues && m.IntN(3) == 0 {
		size += 600 << 10
	}
	return kv.Request{Op: kv.OpPut, Put: kv.Put{Key: modelKey(key), Value: make([]byte, size)}}
}

func (m *hubModel) advanceHub() {
	before := m.passed
	m.passed = m.store.Stats()
	if before.Revision == 0 || before.CompactRevision != m.passed.CompactRevision || m.IntN(4) == 0 {
		m.hub.dispatchFromStore(m.store.Clone())
		return
	}

	var events []kv.Event
	for _, e := range m.history {
		if e.KV.Mod > before.Revision {
			e.KV = new(*e.KV)
			events = append(events, e)
		}
	}
	if len(events) > 0 {
		m.hub.dispatchNextRevisions(events)
	}
	for _, e := range events {
		*e.KV = kv.KeyValue{} // a node reuses this memory
	}
}

func (m *hubModel) send(c *modelClient, r *pb.WatchRequest) {
	c.stream.handleRequest(r, m.store.Stats())
}

func (m *hubModel) createWatch(c *modelClient) {
	r := randomWatch(m.Rand, modelKey, modelKeys, 12)
	r.WatchId = int64(len(c.requested) + 1)
	r.Fragment = m.IntN(2) == 0
	if m.IntN(6) == 0 {
		r.RangeEnd = []byte{0}
	}

	w := &modelWatch{WatchCreateRequest: r, next: m.store.Stats().Revision + 1}
	if r.StartRevision > 0 {
		r.StartRevision = max(w.next-8+r.StartRevision, 1) // in the past or in the future
		w.next = r.StartRevision
	}
	c.requested = append(c.requested, w)
	m.send(c, &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r}})
}

func (m *hubModel) cancelWatch(c *modelClient) {
	w := c.requested[m.IntN(len(c.requested))]
	w.canceled = true
	m.send(c, &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{
		CancelRequest: &pb.WatchCancelRequest{WatchId: w.WatchId},
	}})
}

func (m *hubModel) requestProgress(c *modelClient) {
	m.send(c, &pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{
		ProgressRequest: new(pb.WatchProgressRequest),
	}})
}

// step lets the store, the hub or the receiving goroutine of a stream do one thing.
func (m *hubModel) step() {
	c := m.clients[m.IntN(len(m.clients))]
	switch n := m.IntN(100); {
	case n < 30:
		m.apply(m.newPut(m.IntN(modelKeys)))
	case n < 36:
		puts := []kv.Request{m.newPut(2), m.newPut(0)}
		m.apply(kv.Request{Op: kv.OpTxn, Txn: &kv.Txn{Success: puts}})
	case n < 41:
		keys := kv.Delete{Key: modelKey(m.IntN(2)), End: modelKey(modelKeys)}
		m.apply(kv.Request{Op: kv.OpDelete, Delete: keys})
	case n < 43: // the hub may miss events, as when a snapshot is installed
		m.apply(kv.Request{Op: kv.OpCompact, Revision: m.store.Stats().Revision - m.Int64N(3)})
	case n < 63:
		m.advanceHub()
	case n < 80 || len(c.requested) == 0:
		m.createWatch(c)
	case n < 90:
		m.cancelWatch(c)
	default:
		m.requestProgress(c)
	}
}

// read does one round of a stream's sending goroutine if it has been woken, and reports whether it
// has.
func (m *hubModel) read(c *modelClient) bool {
	select {
	case <-c.stream.wake:
	default:
		return false
	}

	require.NoError(m.t, c.stream.catchUpWatchers())
	messages, _ := c.stream.takeQueued()
	for _, r := range messages {
		m.receive(c, r.WatchResponse)
	}
	return true
}

func (m *hubModel) receive(c *modelClient, r *pb.WatchResponse) {
	switch {
	case r.Canceled:
		w := c.requested[r.WatchId-1]
		require.True(m.t, w.canceled || r.CompactRevision > w.next, "canceled without a reason")
		delete(c.active, r.WatchId)
	case r.Created:
		w := c.requested[r.WatchId-1]
		c.active[r.WatchId] = w
		if w.StartRevision == 0 {
			require.Equal(m.t, w.next-1, r.Header.Revision, "a client resumes from this revision")
		}
	case r.WatchId == noWatchID:
		for _, w := range c.active {
			m.checkEvents(w, r)
		}
	default:
		require.NotNil(m.t, c.active[r.WatchId], "the watch has ended, or has not begun")
		m.checkEvents(c.active[r.WatchId], r)
	}
}

// checkEvents checks that a message has exactly the events that a watch lacks up to its revision.
func (m *hubModel) checkEvents(w *modelWatch, r *pb.WatchResponse) {
	w.fragments = append(w.fragments, r.Events...)
	if r.Fragment {
		require.True(m.t, w.Fragment)
		return
	}

	var want []kv.Event
	for _, e := range m.history {
		if e.KV.Mod >= w.next && e.KV.Mod <= r.Header.Revision && w.wants(&e) {
			want = append(want, e)
		}
	}
	require.GreaterOrEqual(m.t, r.Header.Revision, w.next-1, "the revision goes backwards")
	require.Equal(m.t, len(want), len(w.fragments), "events from revision %d", w.next)

	for i, got := range w.fragments {
		e := want[i]
		same := string(got.Kv.Key) == string(e.KV.Key) && got.Kv.ModRevision == e.KV.Mod &&
			len(got.Kv.Value) == len(e.KV.Value) && (got.Type == mvccpb.DELETE) == e.Delete
		require.True(m.t, same, "a wrong event at revision %d", e.KV.Mod)
		// A compaction removes the previous pairs of its own revision.
		if e.KV.Mod > m.store.Stats().CompactRevision {
			require.Equal(m.t, w.PrevKv && e.Prev != nil, got.PrevKv != nil)
		}
	}
	w.fragments = nil
	w.next = r.Header.Revision + 1
}

func (m *hubModel) newClient() *modelClient {
	return &modelClient{
		stream:    m.hub.openStream(),
		readOneIn: 1 << m.IntN(6),
		active:    map[int64]*modelWatch{},
	}
}

func (m *hubModel) run() {
	for range 200 {
		m.step()
		for i, c := range m.clients {
			switch {
			case m.IntN(300) == 0:
				m.hub.closeStream(c.stream)
				m.clients[i] = m.newClient()
			case m.IntN(10) == 0:
				c.stream.notifyProgress()
			case m.IntN(c.readOneIn) == 0:
				m.read(c)
			}
		}
	}
}

// settle checks that every watch reaches the newest revision.
func (m *hubModel) settle() {
	m.settling = true
	for range 5 { // pass every start revision
		m.apply(m.newPut(0))
	}
	m.advanceHub()

	for _, c := range m.clients {
		m.requestProgress(c)
		for rounds := 0; m.read(c); rounds++ {
			require.Less(m.t, rounds, 100_000)
		}
		for _, w := range c.active {
			require.Equal(m.t, m.store.Stats().Revision+1, w.next)
		}
	}
}

func TestWatchesAreExactInAnyOrderOfSteps(t *testing.T) {
	t.Parallel()
	for seed := range uint64(60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := &hubModel{
				Rand:        rand.New(rand.NewPCG(seed, 1)),
				t:           t,
				Node:        newMemoryNode(),
				store:       kv.New(kv.Limits{}),
				largeValues: seed%4 == 0,
			}
			m.hub = newWatchHub(m, func() {})
			m.clients = []*modelClient{m.newClient(), m.newClient()}
			m.run()
			m.settle()
		})
	}
}
