package etcd

import (
	"context"
	"sort"
	"sync"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/synodlab/synod/core/kv"
)

const (
	// roundBytes is about how many bytes of events are told to all watchers at a time.
	roundBytes = 1 << 20
	// streamBytes is how much may wait for one client. Then its watchers fall behind: they keep
	// their place in the history, and nothing else.
	streamBytes = 4 << 20
	// hubBytes is how much may wait for all clients together. Above it, only streams on which
	// nothing waits get more.
	hubBytes = 64 << 20
	// messageBytes is what a message counts for besides its events.
	messageBytes = 256
	// fragmentBytes is how large a message is at most, if it may be split: what etcd takes, and
	// half of what clients of gRPC read unless told.
	fragmentBytes = 2 << 20
)

// watchHub reads the history of a node once, for all watchers that are up to date, as long as there
// is one stream. Those that lag read for themselves, from copies of the same store.
//
// A watcher is in the index, and then it was told, or has in its stream's queue, all that it wants
// up to told; or it is among those of its stream that lag, and its next position says the same. It
// changes sides under mu alone, so it misses nothing and hears nothing twice.
type watchHub struct {
	cancel context.CancelFunc
	over   chan struct{} // closed when nothing more will come; err says why
	err    error
	// authority checks the permissions of running watches; nil if the node has no users.
	authority Authority

	mu      sync.Mutex
	store   *kv.Store // newest copy; nil before the first one came
	told    int64     // revision
	index   *watchIndex
	streams map[*watchStream]struct{}
	asking  map[*watchStream]struct{} // that wait for an answer to a request for progress
	early   map[*watchStream]struct{} // that wait for a newer copy
	waiting int                       // bytes in all queues
}

// watcher is one watch of a stream. The hub's mu guards it.
type watcher struct {
	kv.Watch
	fragment bool // messages may be split within a revision
	stream   *watchStream
	id       int64
	next     kv.Position // what comes before it was told, or is not wanted
	notify   bool        // of progress, if nothing else was sent
	quiet    bool        // nothing was sent since the last notice was due

	group *watchGroup // that it belongs to while it is up to date
	place int         // in the group
}

// newWatchHub returns a hub that cancel ends.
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

// run follows the node until ctx is done.
func (h *watchHub) run(ctx context.Context, node Follower) {
	h.err = node.Follow(ctx, h.advance)
	close(h.over)
}

// advance tells everybody what is new in store.
func (h *watchHub) advance(store *kv.Store) {
	reader, newest := store.Clone(), store.Stats().Revision
	h.mu.Lock()
	first, next := h.store == nil, kv.Position{Revision: h.told + 1}
	if first {
		h.told = newest
	}
	// This comes before anyone can read the new copy, so no event written after a revocation is
	// sent to a watch that has lost its permission.
	if first || accessChanged(h.store.Auth(), store.Auth()) {
		for s := range h.streams {
			for _, w := range s.watchers {
				s.recheck(w, newest)
			}
		}
	}
	h.store = store
	for s := range h.early {
		s.wakeUp()
	}
	clear(h.early)
	h.mu.Unlock()
	if first {
		return
	}
	all := kv.Watch{Key: []byte{0}, End: []byte{0}, PrevKV: true}
	var events []kv.Event
	for next.Revision <= newest {
		var code kv.Code
		events, next, code = reader.Watch(&all, next, roundBytes, events[:0])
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

// skip goes on behind a gap in the history: this node took over the state of another one, in which
// some events are compacted already. Each watcher finds out by itself whether it misses any.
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

// tell queues events, all that happened after told, for those who want them.
func (h *watchHub) tell(events []kv.Event) {
	var touched []*watchGroup
	for i := range events {
		e := &events[i]
		var plain, full *mvccpb.Event // with the pair that was there before; made once for all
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
		// From the last one on: who falls behind leaves its place to the last one.
		for i := len(g.watchers) - 1; i >= 0; i-- {
			h.queue(g.watchers[i], g.events, g.bytes)
		}
		g.events, g.bytes = nil, 0 // the messages have them now
	}
}

// queue gives a watcher new events, or lets it fall behind.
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

// fallBehind has a watcher, which is up to date with told, go on by itself.
func (h *watchHub) fallBehind(w *watcher) {
	h.index.remove(w)
	w.next.Revision = max(w.next.Revision, h.told+1)
	w.stream.lagging = append(w.stream.lagging, w)
	w.stream.wakeUp()
}

// place puts a watcher where its next position belongs, and says whether it is up to date.
func (h *watchHub) place(w *watcher) bool {
	if h.store != nil && w.next.Revision > h.told {
		h.index.add(w)
		return true
	}
	w.stream.lagging = append(w.stream.lagging, w)
	w.stream.wakeUp()
	return false
}

// knows says whether the copy of the store is as new as stats.
func (h *watchHub) knows(stats *kv.Stats) bool {
	if h.store == nil {
		return false
	}
	own := h.store.Stats()
	return own.Revision >= stats.Revision && own.CompactRevision >= stats.CompactRevision
}

// watchEvent is e for clients, in one piece of memory.
func watchEvent(e *kv.Event, withPrev bool) *mvccpb.Event {
	made := new(struct {
		event mvccpb.Event
		kv    mvccpb.KeyValue
	})
	made.event.Kv = &made.kv
	if e.Delete {
		made.event.Type = mvccpb.DELETE
		made.kv = mvccpb.KeyValue{Key: e.KV.Key, ModRevision: e.KV.Mod}
	} else {
		made.kv = pair(e.KV)
	}
	if withPrev && e.Prev != nil {
		prev := pair(e.Prev)
		made.event.PrevKv = &prev
	}
	return &made.event
}
