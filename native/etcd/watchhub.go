package etcd

import (
	"context"
	"sort"
	"sync"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/synodlab/synod/core/kv"
)

const (
	// dispatchBytes is roughly how many bytes of events are distributed to the watchers at a time.
	dispatchBytes = 1 << 20
	// maxStreamBytes limits the bytes queued for one client. Beyond it, the client's watchers start
	// to lag: they keep only their position in the history, and read the events later.
	maxStreamBytes = 4 << 20
	// maxHubBytes limits the bytes queued for all clients together. Beyond it, only streams with an
	// empty queue receive more events.
	maxHubBytes = 64 << 20
	// messageBytes is the estimated size of a message without its events.
	messageBytes = 256
	// fragmentBytes is the maximum size of a message for a watch that allows fragmentation. It
	// matches etcd's limit, and is half of the default receive limit of gRPC clients.
	fragmentBytes = 2 << 20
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
	cancel context.CancelFunc
	done   chan struct{} // closed when the hub has stopped; err holds the reason
	err    error
	// authority checks the permissions of running watches; nil if the node does not support users.
	authority Authority
	// source provides copies of the store to lagging watchers. It is nil if the node passes a copy
	// to the hub with every change.
	source stateNode

	mu               sync.Mutex
	store            *kv.Store     // newest copy of the store, if there is no source
	stats            kv.Stats      // only the revisions are current; zero before the first copy
	auth             *kv.Auth      // the permissions against which all watches have been checked
	touchedGroups    []*watchGroup // reused by dispatch
	dispatchedRev    int64         // revision up to which events have been distributed
	index            *watchIndex
	streams          map[*watchStream]struct{}
	awaitingProgress map[*watchStream]struct{} // streams with an unanswered progress request
	streamsAhead     map[*watchStream]struct{} // streams that are waiting for the hub to advance
	queuedBytes      int                       // bytes in all queues
}

// watcher is one watch of a stream. The hub's mu guards it.
type watcher struct {
	kv.Watch
	fragment      bool // messages may be split within a revision
	stream        *watchStream
	id            int64
	nextRev       kv.Position // all earlier events have been delivered or are not wanted
	wantsProgress bool        // the client wants progress notifications while the watch is idle
	idle          bool        // nothing has been sent since the last progress interval ended

	group      *watchGroup // the watcher's group in the index; nil while it lags
	groupIndex int         // index in group.watchers
}

// newWatchHub returns a hub. cancel is the function that stops it.
func newWatchHub(cancel context.CancelFunc) *watchHub {
	return &watchHub{cancel: cancel, done: make(chan struct{}), index: newWatchIndex(),
		streams: map[*watchStream]struct{}{}, awaitingProgress: map[*watchStream]struct{}{},
		streamsAhead: map[*watchStream]struct{}{}}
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
func (h *watchHub) run(ctx context.Context, node *backend) {
	defer close(h.done)
	if r := node.own; r != nil {
		h.source = r // no watcher reads this before the first call of advance
		h.err = r.FollowEvents(ctx, h.advance, h.advanceBy)
	} else {
		h.err = node.follower.Follow(ctx, h.advance)
	}
}

// started reports whether the hub has learned the state of the store.
func (h *watchHub) started() bool { return h.stats.Revision > 0 }

// advanceBy distributes the events of the revisions that directly follow h.dispatchedRev.
func (h *watchHub) advanceBy(events []kv.Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.dispatch(events)
	h.dispatchedRev = events[len(events)-1].KV.Mod
	h.stats.Revision = h.dispatchedRev
	h.wakeStreamsAhead()
	for s := range h.awaitingProgress {
		s.answerProgress()
	}
}

func (h *watchHub) wakeStreamsAhead() {
	for s := range h.streamsAhead {
		s.wakeUp()
	}
	clear(h.streamsAhead)
}

// advance distributes the new events in store to the watchers that are up to date.
func (h *watchHub) advance(store *kv.Store) {
	newest := store.Stats().Revision
	h.mu.Lock()
	first, next := !h.started(), kv.Position{Revision: h.dispatchedRev + 1}
	if first {
		h.dispatchedRev = newest
	}
	// Recheck permissions before publishing the new copy, so that no event written after a
	// revocation reaches a watch that has lost its permission.
	if first || accessChanged(h.auth, store.Auth()) {
		for s := range h.streams {
			for _, w := range s.watchers {
				s.recheckAccess(w, newest)
			}
		}
	}
	h.stats, h.auth = store.Stats(), store.Auth()
	if h.source == nil {
		h.store = store
	}
	h.wakeStreamsAhead()
	h.mu.Unlock()
	if first {
		return
	}
	all := kv.Watch{Key: []byte{0}, End: []byte{0}, PrevKV: true}
	var events []kv.Event
	for next.Revision <= newest {
		var code kv.Code
		events, next, code = store.Watch(&all, next, dispatchBytes, events[:0])
		h.mu.Lock()
		if code != kv.OK {
			h.skipGap(newest)
			next.Revision = newest + 1
		} else {
			h.dispatch(events)
			h.dispatchedRev = next.Revision - 1
		}
		for s := range h.awaitingProgress {
			s.answerProgress()
		}
		h.mu.Unlock()
	}
}

// skipGap moves the hub past a gap in the history. A gap occurs when this node installs another
// node's snapshot in which some events are already compacted. Every watcher then has to read the
// history itself, and so finds out whether it missed any events.
func (h *watchHub) skipGap(newest int64) {
	for s := range h.streams {
		for _, w := range s.watchers {
			if w.group != nil {
				h.markLagging(w)
			}
		}
	}
	h.dispatchedRev = newest
}

// dispatch queues events for the watchers that want them. The events must directly follow
// h.dispatchedRev, the last revision that has been distributed.
func (h *watchHub) dispatch(events []kv.Event) {
	touched := h.touchedGroups[:0]
	for i := range events {
		e := &events[i]
		var plain, full *mvccpb.Event // shared by all watchers; full includes the previous pair
		h.index.visit(e.KV.Key, func(g *watchGroup) {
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
				*made = watchEvent(e, g.PrevKV)
			}
			g.events = append(g.events, *made)
			g.bytes += e.Bytes()
		})
	}
	for _, g := range touched {
		// Iterate backward. A watcher that falls behind is removed from the slice, and the last
		// element takes its place.
		for i := len(g.watchers) - 1; i >= 0; i-- {
			h.enqueue(g.watchers[i], g.events, g.bytes)
		}
		g.events, g.bytes = nil, 0 // the queued messages still use the slice, so do not reuse it
	}
	clear(touched)
	h.touchedGroups = touched
}

// enqueue delivers new events to a watcher. If too many bytes are already queued, it marks the
// watcher as lagging instead, so that it reads the events from the history later.
func (h *watchHub) enqueue(w *watcher, events []*mvccpb.Event, bytes int) {
	if w.nextRev.Revision > events[0].Kv.ModRevision {
		events = events[sort.Search(len(events), func(i int) bool {
			return events[i].Kv.ModRevision >= w.nextRev.Revision
		}):]
		if len(events) == 0 {
			return
		}
	}
	s := w.stream
	if s.queuedBytes > 0 && (s.queuedBytes+bytes > maxStreamBytes ||
		h.queuedBytes+bytes > maxHubBytes) {
		h.markLagging(w)
		return
	}
	s.deliver(w, events, events[len(events)-1].Kv.ModRevision, bytes)
}

// markLagging moves an up-to-date watcher from the index to its stream's lagging list. From there
// it reads the events after revision h.dispatchedRev from the history.
func (h *watchHub) markLagging(w *watcher) {
	h.index.remove(w)
	w.nextRev.Revision = max(w.nextRev.Revision, h.dispatchedRev+1)
	w.stream.lagging = append(w.stream.lagging, w)
	w.stream.wakeUp()
}

// addWatcher adds w to the index of up-to-date watchers, or to its stream's list of lagging
// watchers if it still needs earlier events. It reports whether w is up to date.
func (h *watchHub) addWatcher(w *watcher) bool {
	if h.started() && w.nextRev.Revision > h.dispatchedRev {
		h.index.add(w)
		return true
	}
	w.stream.lagging = append(w.stream.lagging, w)
	w.stream.wakeUp()
	return false
}

// hasReached reports whether the hub's view of the store is at least as recent as stats.
func (h *watchHub) hasReached(stats *kv.Stats) bool {
	return h.started() && h.stats.Revision >= stats.Revision &&
		h.stats.CompactRevision >= stats.CompactRevision
}

// watchEvent converts e to etcd's event type. It allocates the event and its pairs together.
func watchEvent(e *kv.Event, withPrev bool) *mvccpb.Event {
	type plain struct {
		event mvccpb.Event
		kv    mvccpb.KeyValue
	}
	var made *plain
	if withPrev && e.Prev != nil {
		full := &struct {
			plain
			prev mvccpb.KeyValue
		}{prev: pairToProto(e.Prev)}
		made, full.event.PrevKv = &full.plain, &full.prev
	} else {
		made = new(plain)
	}
	made.event.Kv = &made.kv
	if e.Delete {
		made.event.Type = mvccpb.DELETE
		made.kv = mvccpb.KeyValue{Key: e.KV.Key, ModRevision: e.KV.Mod}
	} else {
		made.kv = pairToProto(e.KV)
	}
	return &made.event
}
