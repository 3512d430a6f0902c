package etcd

import (
	"context"
	"sort"
	"sync"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/synodlab/synod/core/kv"
)

const (
	// roundBytes is roughly how many bytes of events are distributed to the watchers at a time.
	roundBytes = 1 << 20
	// streamBytes limits the bytes queued for one client. Beyond it, the client's watchers start to
	// lag: they keep only their position in the history, and read the events later.
	streamBytes = 4 << 20
	// hubBytes limits the bytes queued for all clients together. Beyond it, only streams with an
	// empty queue receive more events.
	hubBytes = 64 << 20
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
// up to the revision watchHub.told have been sent or queued. A lagging watcher is in its stream's
// lagging list, and has received the events before the position watcher.next. A watcher changes
// state only under mu, so it neither misses nor repeats events.
type watchHub struct {
	cancel context.CancelFunc
	over   chan struct{} // closed when the hub has stopped; err holds the reason
	err    error
	// authority checks the permissions of running watches; nil if the node does not support users.
	authority Authority
	// source provides copies of the store to lagging watchers. It is nil if the node passes a copy
	// to the hub with every change.
	source stateNode

	mu      sync.Mutex
	store   *kv.Store     // newest copy of the store, if there is no source
	stats   kv.Stats      // only the revisions are current; zero until the first copy arrives
	auth    *kv.Auth      // the permissions against which all watches have been checked
	touched []*watchGroup // reused by tell
	told    int64         // revision up to which events have been distributed
	index   *watchIndex
	streams map[*watchStream]struct{}
	asking  map[*watchStream]struct{} // streams with an unanswered progress request
	early   map[*watchStream]struct{} // streams that are waiting for the hub to advance
	waiting int                       // bytes in all queues
}

// watcher is one watch of a stream. The hub's mu guards it.
type watcher struct {
	kv.Watch
	fragment bool // messages may be split within a revision
	stream   *watchStream
	id       int64
	next     kv.Position // all earlier events have been delivered or are not wanted
	notify   bool        // the client wants progress notifications while the watch is idle
	quiet    bool        // nothing has been sent since the last progress interval ended

	group *watchGroup // the watcher's group in the index; nil while it lags
	place int         // index in group.watchers
}

// newWatchHub returns a hub. cancel is the function that stops it.
func newWatchHub(cancel context.CancelFunc) *watchHub {
	return &watchHub{cancel: cancel, over: make(chan struct{}), index: newWatchIndex(),
		streams: map[*watchStream]struct{}{}, asking: map[*watchStream]struct{}{},
		early: map[*watchStream]struct{}{}}
}

func (h *watchHub) isOver() bool {
	select {
	case <-h.over:
		return true
	default:
		return false
	}
}

// run subscribes to the node's store, and distributes its events until ctx is done.
func (h *watchHub) run(ctx context.Context, node *backend) {
	defer close(h.over)
	if r := node.own; r != nil {
		h.source = r // no watcher reads this before the first call of advance
		h.err = r.FollowEvents(ctx, h.advance, h.advanceBy)
	} else {
		h.err = node.follower.Follow(ctx, h.advance)
	}
}

// started reports whether the hub has learned the state of the store.
func (h *watchHub) started() bool { return h.stats.Revision > 0 }

// advanceBy distributes the events of the revisions that directly follow h.told.
func (h *watchHub) advanceBy(events []kv.Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tell(events)
	h.told = events[len(events)-1].KV.Mod
	h.stats.Revision = h.told
	h.wakeEarly()
	for s := range h.asking {
		s.answerProgress()
	}
}

func (h *watchHub) wakeEarly() {
	for s := range h.early {
		s.wakeUp()
	}
	clear(h.early)
}

// advance distributes the new events in store to the watchers that are up to date.
func (h *watchHub) advance(store *kv.Store) {
	newest := store.Stats().Revision
	h.mu.Lock()
	first, next := !h.started(), kv.Position{Revision: h.told + 1}
	if first {
		h.told = newest
	}
	// Recheck permissions before publishing the new copy, so that no event written after a
	// revocation reaches a watch that has lost its permission.
	if first || accessChanged(h.auth, store.Auth()) {
		for s := range h.streams {
			for _, w := range s.watchers {
				s.recheck(w, newest)
			}
		}
	}
	h.stats, h.auth = store.Stats(), store.Auth()
	if h.source == nil {
		h.store = store
	}
	h.wakeEarly()
	h.mu.Unlock()
	if first {
		return
	}
	all := kv.Watch{Key: []byte{0}, End: []byte{0}, PrevKV: true}
	var events []kv.Event
	for next.Revision <= newest {
		var code kv.Code
		events, next, code = store.Watch(&all, next, roundBytes, events[:0])
		h.mu.Lock()
		if code != kv.OK {
			h.skip(newest)
			next.Revision = newest + 1
		} else {
			h.tell(events)
			h.told = next.Revision - 1
		}
		for s := range h.asking {
			s.answerProgress()
		}
		h.mu.Unlock()
	}
}

// skip moves the hub past a gap in the history. A gap occurs when this node installs another node's
// snapshot in which some events are already compacted. Every watcher then has to read the history
// itself, and so finds out whether it missed any events.
func (h *watchHub) skip(newest int64) {
	for s := range h.streams {
		for _, w := range s.watchers {
			if w.group != nil {
				h.fallBehind(w)
			}
		}
	}
	h.told = newest
}

// tell queues events for the watchers that want them. The events must directly follow h.told, the
// last revision that has been distributed.
func (h *watchHub) tell(events []kv.Event) {
	touched := h.touched[:0]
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
			h.queue(g.watchers[i], g.events, g.bytes)
		}
		g.events, g.bytes = nil, 0 // the queued messages still use the slice, so do not reuse it
	}
	clear(touched)
	h.touched = touched
}

// queue delivers new events to a watcher. If too many bytes are already queued, it marks the
// watcher as lagging instead, so that it reads the events from the history later.
func (h *watchHub) queue(w *watcher, events []*mvccpb.Event, bytes int) {
	if w.next.Revision > events[0].Kv.ModRevision {
		events = events[sort.Search(len(events), func(i int) bool {
			return events[i].Kv.ModRevision >= w.next.Revision
		}):]
		if len(events) == 0 {
			return
		}
	}
	s := w.stream
	if s.waiting > 0 && (s.waiting+bytes > streamBytes || h.waiting+bytes > hubBytes) {
		h.fallBehind(w)
		return
	}
	s.deliver(w, events, events[len(events)-1].Kv.ModRevision, bytes)
}

// fallBehind moves an up-to-date watcher from the index to its stream's lagging list. From there it
// reads the events after revision h.told from the history.
func (h *watchHub) fallBehind(w *watcher) {
	h.index.remove(w)
	w.next.Revision = max(w.next.Revision, h.told+1)
	w.stream.lagging = append(w.stream.lagging, w)
	w.stream.wakeUp()
}

// place adds w to the index of up-to-date watchers, or to its stream's list of lagging watchers if
// it still needs earlier events. It reports whether w is up to date.
func (h *watchHub) place(w *watcher) bool {
	if h.started() && w.next.Revision > h.told {
		h.index.add(w)
		return true
	}
	w.stream.lagging = append(w.stream.lagging, w)
	w.stream.wakeUp()
	return false
}

// knows reports whether the hub's view of the store is at least as recent as stats.
func (h *watchHub) knows(stats *kv.Stats) bool {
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
		}{prev: pair(e.Prev)}
		made, full.event.PrevKv = &full.plain, &full.prev
	} else {
		made = new(plain)
	}
	made.event.Kv = &made.kv
	if e.Delete {
		made.event.Type = mvccpb.DELETE
		made.kv = mvccpb.KeyValue{Key: e.KV.Key, ModRevision: e.KV.Mod}
	} else {
		made.kv = pair(e.KV)
	}
	return &made.event
}
