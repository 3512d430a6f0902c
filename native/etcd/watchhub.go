package etcd

import (
	"context"
	"slices"
	"sort"
	"sync"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/synodlab/synod/core/kv"
)

const (
	// watchDispatchBatchBytes is roughly how many bytes of events are distributed to the watchers
	// at a time.
	watchDispatchBatchBytes = 1 << 20
	// maxStreamQueueBytes limits the bytes queued for one client. Beyond it, the client's watchers
	// start to lag: they keep only their position in the history, and read the events later.
	maxStreamQueueBytes = 4 << 20
	// maxTotalQueueBytes limits the bytes queued for all clients together. Beyond it, only streams
	// with an empty queue receive more events.
	maxTotalQueueBytes = 64 << 20
	// watchResponseOverhead is the estimated size of a message without its events.
	watchResponseOverhead = 256
	// watchFragmentBytes is the maximum size of a message for a watch that allows fragmentation. It
	// matches etcd's limit, and is half of the default receive limit of gRPC clients.
	watchFragmentBytes = 2 << 20
)

// watchHub reads a node's new events once for all watchers that are up to date. It runs as long as
// at least one stream is open. Lagging watchers read the history themselves, from copies of the
// same store.
//
// Each watcher is in one of two states. An up-to-date watcher is in the index, and all its events
// up to the revision watchHub.dispatchedRev have been sent or queued. A lagging watcher is in its
// stream's lagging list, and has received the events before the position watcher.nextRev. A watcher
// changes state only under mu, so it neither misses nor repeats events.
type watchHub struct {
	node   Node
	cancel context.CancelFunc
	done   chan struct{} // closed when the hub has stopped; err holds the reason
	err    error

	mu                sync.Mutex
	storeStats        kv.Stats      // only the revisions are current; zero before the first copy
	lastCheckedAuth   *kv.Auth      // the permissions against which all watches have been checked
	groupsWithEvents  []*watchGroup // reused by dispatch
	dispatchedRev     int64         // revision up to which events have been distributed
	index             *watchIndex
	streams           map[*watchStream]struct{}
	awaitingProgress  map[*watchStream]struct{} // streams with an unanswered progress request
	streamsAheadOfHub map[*watchStream]struct{} // streams that are waiting for the hub to advance
	queuedBytes       int                       // bytes in all queues
}

// watcher is one watch of a stream. The hub's mu guards it.
type watcher struct {
	kv.Watch
	allowsFragments bool // messages may be split within a revision
	stream          *watchStream
	id              int64
	nextRev         kv.Position // all earlier events have been delivered or are not wanted
	wantsProgress   bool        // the client wants progress notifications while the watch is idle
	idle            bool        // nothing has been sent since the last progress interval ended

	group        *watchGroup // the watcher's group in the index; nil while it lags
	indexInGroup int         // index in group.watchers
}

// newWatchHub returns a hub. cancel is the function that stops it.
func newWatchHub(node Node, cancel context.CancelFunc) *watchHub {
	return &watchHub{
		node:              node,
		cancel:            cancel,
		done:              make(chan struct{}),
		index:             newWatchIndex(),
		streams:           map[*watchStream]struct{}{},
		awaitingProgress:  map[*watchStream]struct{}{},
		streamsAheadOfHub: map[*watchStream]struct{}{},
	}
}

func (h *watchHub) isStopped() bool {
	select {
	case <-h.done:
		return true
	default:
		return false
	}
}

// run subscribes to the node's store, and distributes its events until ctx is done.
func (h *watchHub) run(ctx context.Context) {
	defer close(h.done)
	h.err = h.node.FollowEvents(ctx, h.dispatchFromStore, h.dispatchNextRevisions)
}

// knowsStoreRevision reports whether the hub has learned the state of the store.
func (h *watchHub) knowsStoreRevision() bool { return h.storeStats.Revision > 0 }

// dispatchNextRevisions distributes the events of the revisions that directly follow
// h.dispatchedRev.
func (h *watchHub) dispatchNextRevisions(events []kv.Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.dispatch(events)
	h.dispatchedRev = events[len(events)-1].KV.Mod
	h.storeStats.Revision = h.dispatchedRev
	h.wakeStreamsAheadOfHub()
	for s := range h.awaitingProgress {
		s.answerProgressRequest()
	}
}

func (h *watchHub) wakeStreamsAheadOfHub() {
	for s := range h.streamsAheadOfHub {
		s.wakeUp()
	}
	clear(h.streamsAheadOfHub)
}

// dispatchFromStore distributes the new events in store to the watchers that are up to date.
func (h *watchHub) dispatchFromStore(store *kv.Store) {
	newest := store.Stats().Revision
	h.mu.Lock()
	first := !h.knowsStoreRevision()
	next := kv.Position{Revision: h.dispatchedRev + 1}
	if first {
		h.dispatchedRev = newest
	}

	// Recheck permissions before publishing the new copy, so that no event written after a
	// revocation reaches a watch that has lost its permission.
	if first || permissionsChanged(h.lastCheckedAuth, store.Auth()) {
		for s := range h.streams {
			for _, w := range s.watchers {
				s.recheckAccess(w, newest)
			}
		}
	}

	h.storeStats = store.Stats()
	h.lastCheckedAuth = store.Auth()
	h.wakeStreamsAheadOfHub()
	h.mu.Unlock()

	if first {
		return
	}

	all := kv.Watch{Key: []byte{0}, End: []byte{0}, PrevKV: true}
	var events []kv.Event
	for next.Revision <= newest {
		var large bool
		var code kv.Code
		events, next, large, code = readWholeRevisions(store, all, next, watchDispatchBatchBytes,
			events)

		h.mu.Lock()
		switch {
		case code != kv.OK:
			h.skipCompactedRevisions()
			next.Revision = newest + 1
		case large:
			h.dispatchLargeRevision(store, next.Revision-1)
		default:
			h.dispatch(events)
		}

		h.dispatchedRev = next.Revision - 1
		for s := range h.awaitingProgress {
			s.answerProgressRequest()
		}
		h.mu.Unlock()
	}
}

// skipCompactedRevisions prepares the hub to skip a gap in the history. A gap occurs when this node
// installs another node's snapshot in which some events are already compacted. Every watcher then
// has to read the history itself, and so finds out whether it missed any events.
func (h *watchHub) skipCompactedRevisions() {
	for s := range h.streams {
		for _, w := range s.watchers {
			if w.group != nil {
				h.markLagging(w)
			}
		}
	}
}

// newestStore returns a copy of the store that has at least the revisions up to h.dispatchedRev.
// The caller must not hold mu.
func (h *watchHub) newestStore() (*kv.Store, error) {
	store, _, err := h.node.State()
	if err != nil {
		return nil, nodeErrorToGRPC(err)
	}
	return store, nil
}

// dispatch queues events for the watchers that want them. The events must directly follow
// h.dispatchedRev, the last revision that has been distributed.
func (h *watchHub) dispatch(events []kv.Event) {
	touched := h.groupsWithEvents[:0]
	for i := range events {
		e := &events[i]
		var plain, full *mvccpb.Event // shared by all watchers; full includes the previous pair
		h.index.visitGroupsForKey(e.KV.Key, func(g *watchGroup) {
			if !g.Wants(e) {
				return
			}
			if len(g.events) == 0 {
				touched = append(touched, g)
			}

			made := &plain
			if g.PrevKV && e.Prev != nil {
				made = &full
			}
			if *made == nil {
				*made = eventToProto(e, g.PrevKV)
			}

			g.events = append(g.events, *made)
			g.eventBytes += e.Bytes()
		})
	}

	for _, g := range touched {
		// Iterate backward. A watcher that falls behind is removed from the slice, and the last
		// element takes its place.
		for i := len(g.watchers) - 1; i >= 0; i-- {
			h.enqueue(g.watchers[i], g.events, g.eventBytes)
		}
		// The slice is not reused, because the queued messages refer to it.
		g.events = nil
		g.eventBytes = 0
	}

	clear(touched)
	h.groupsWithEvents = touched
}

// enqueue delivers new events to a watcher, unless it cannot keep up.
func (h *watchHub) enqueue(w *watcher, events []*mvccpb.Event, bytes int) {
	if w.nextRev.Revision > events[0].Kv.ModRevision {
		events = events[sort.Search(len(events), func(i int) bool {
			return events[i].Kv.ModRevision >= w.nextRev.Revision
		}):]
		if len(events) == 0 {
			return
		}
	}
	if h.keepsUp(w, bytes) {
		w.stream.queueEvents(w, events, events[len(events)-1].Kv.ModRevision, bytes)
	}
}

// keepsUp reports whether more bytes may be queued for a watcher. If not, it marks the watcher as
// lagging, so that it reads the events from the history later.
func (h *watchHub) keepsUp(w *watcher, bytes int) bool {
	if s := w.stream; s.queuedBytes > 0 && (s.queuedBytes+bytes > maxStreamQueueBytes ||
		h.queuedBytes+bytes > maxTotalQueueBytes) {
		h.markLagging(w)
		return false
	}
	return true
}

// markLagging moves an up-to-date watcher from the index to its stream's lagging list. From there
// it reads the events after revision h.dispatchedRev from the history.
func (h *watchHub) markLagging(w *watcher) {
	h.index.remove(w)
	w.nextRev.Revision = max(w.nextRev.Revision, h.dispatchedRev+1)
	w.stream.laggingWatchers = append(w.stream.laggingWatchers, w)
	w.stream.wakeUp()
}

// addWatcher adds w to the index of up-to-date watchers, or to its stream's list of lagging
// watchers if it still needs earlier events. It reports whether w is up to date.
func (h *watchHub) addWatcher(w *watcher) bool {
	if h.knowsStoreRevision() && w.nextRev.Revision > h.dispatchedRev {
		h.index.add(w)
		return true
	}
	w.stream.laggingWatchers = append(w.stream.laggingWatchers, w)
	w.stream.wakeUp()
	return false
}

// hasCaughtUpTo reports whether the hub's view of the store is at least as recent as stats.
func (h *watchHub) hasCaughtUpTo(stats *kv.Stats) bool {
	return h.knowsStoreRevision() && h.storeStats.Revision >= stats.Revision &&
		h.storeStats.CompactRevision >= stats.CompactRevision
}

func appendEventsAsProto(dst []*mvccpb.Event, events []kv.Event, withPrev bool) []*mvccpb.Event {
	dst = slices.Grow(dst, len(events))
	for i := range events {
		dst = append(dst, eventToProto(&events[i], withPrev))
	}
	return dst
}

// eventToProto converts e to etcd's event type. It allocates the event and its pairs together.
func eventToProto(e *kv.Event, withPrev bool) *mvccpb.Event {
	type plain struct {
		event mvccpb.Event
		kv    mvccpb.KeyValue
	}
	var made *plain
	if withPrev && e.Prev != nil {
		full := &struct {
			plain
			prev mvccpb.KeyValue
		}{prev: keyValueToProto(e.Prev)}
		made = &full.plain
		full.event.PrevKv = &full.prev
	} else {
		made = new(plain)
	}
	made.event.Kv = &made.kv
	if e.Delete {
		made.event.Type = mvccpb.DELETE
		made.kv = mvccpb.KeyValue{Key: e.KV.Key, ModRevision: e.KV.Mod}
	} else {
		made.kv = keyValueToProto(e.KV)
	}
	return &made.event
}
