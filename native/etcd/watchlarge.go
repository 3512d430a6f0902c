package etcd

import (
	"slices"
	"sort"
	"sync"
	"time"
	"weak"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/core/kv"
)

// This file delivers large revisions. One small command can delete any number of keys, so the
// events of such a revision are never queued. The queue holds a placeholder instead, and the stream
// builds the events when it is ready to send them, within the memory budget for responses. The
// watcher stays up to date in the meantime, so a compaction does not cancel it.

const (
	// maxQueuedRevisionEvents is roughly the number of events above which a revision is large.
	maxQueuedRevisionEvents = 1 << 14
	// largeRevisionBatchBytes is how many bytes of a large revision's events are read at a time. A
	// batch is also a fragment, so its encoding must fit into watchFragmentBytes.
	largeRevisionBatchBytes = watchFragmentBytes / 4
	// largeRevisionIdleTime is how long a large revision keeps its copy of the store while no
	// stream reads it. The copy retains memory that a compaction would otherwise free.
	largeRevisionIdleTime = time.Minute
)

// errLargeRevisionCompacted ends a stream whose client stopped reading before a large revision. Its
// status code makes etcd's client resume its watches, and so find out which of them lost events.
var errLargeRevisionCompacted = status.Error(codes.Unavailable,
	"synod: events were compacted while the client was not reading the stream: watch again")

// readWholeRevisions is like kv.Store.Watch, but never builds a large revision. If w's next events
// belong to one, it returns no events, reports true, and returns the position after that revision.
// It reuses the memory of buffer.
func readWholeRevisions(store *kv.Store, w kv.Watch, from kv.Position, bytes int,
	buffer []kv.Event) (events []kv.Event, next kv.Position, large bool, code kv.Code) {
	w.Fragment = true
	for events, next = buffer[:0], from; ; {
		events, next, code = store.Watch(&w, next, bytes, events)
		switch {
		case code != kv.OK || next.Sub == 0:
			return events, next, false, code
		case len(events) == 0 || events[0].KV.Mod < next.Revision:
			// The unfinished revision will begin the next batch.
			next.Sub = 0
			return eventsBefore(events, next.Revision), next, false, code
		case len(events) > maxQueuedRevisionEvents:
			return events[:0], kv.Position{Revision: next.Revision + 1}, true, code
		}
	}
}

func eventsBefore(events []kv.Event, revision int64) []kv.Event {
	return events[:sort.Search(len(events), func(i int) bool {
		return events[i].KV.Mod >= revision
	})]
}

// largeRevision keeps a revision readable for the streams that have yet to send it.
type largeRevision struct {
	revision int64
	idle     *time.Timer // calls dropStore

	mu    sync.Mutex
	store *kv.Store // a copy that has the revision; nil once it has been idle for too long
}

func newLargeRevision(store *kv.Store, revision int64) *largeRevision {
	r := &largeRevision{revision: revision, store: store}
	ref := weak.Make(r) // the timer must not retain the copy after the last stream has sent it
	r.idle = time.AfterFunc(largeRevisionIdleTime, func() {
		if r := ref.Value(); r != nil {
			r.dropStore()
		}
	})
	return r
}

func (r *largeRevision) dropStore() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.store = nil
}

// useStore returns the copy of the store, or nil if it has been dropped.
func (r *largeRevision) useStore() *kv.Store {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.idle.Reset(largeRevisionIdleTime)
	return r.store
}

// dispatchLargeRevision queues a placeholder for each watcher that wants an event of a large
// revision. It searches the store once for each group, instead of the index once for each event.
func (h *watchHub) dispatchLargeRevision(store *kv.Store, revision int64) {
	r := newLargeRevision(store, revision)
	var first []kv.Event
	for _, g := range h.index.allGroups() {
		w := g.Watch
		w.Fragment = true // stop after one event
		first, _, _ = store.Watch(&w, kv.Position{Revision: r.revision}, 0, first[:0])
		if len(first) == 0 || first[0].KV.Mod != r.revision {
			continue
		}
		for _, w := range slices.Backward(g.watchers) { // as in dispatch
			if w.nextRev.Revision <= r.revision && h.keepsUp(w, 0) {
				w.stream.queueLargeRevision(w, r)
			}
		}
	}
}

// queueLargeRevision queues a placeholder for a watcher's events in r. There must be at least one.
func (s *watchStream) queueLargeRevision(w *watcher, r *largeRevision) {
	w.idle = false
	s.queueResponse(&pb.WatchResponse{WatchId: w.id}, r.revision, 0)
	s.queue[len(s.queue)-1].placeholder = &largeRevisionReader{r, w, s.caller.User}
}

// largeRevisionReader reads one watcher's events in a large revision. Only the stream's sending
// goroutine uses it.
type largeRevisionReader struct {
	*largeRevision
	watcher *watcher
	user    string
}

// sendEvents passes the events to send, in fragments if the watcher allows that.
func (r *largeRevisionReader) sendEvents(send func(events []*mvccpb.Event, more bool) error) error {
	pacer := r.watcher.stream.pacer
	if r.watcher.allowsFragments {
		return r.eachBatch(pacer.readHistory, func(batch []kv.Event, more bool) error {
			return send(appendEventsAsProto(nil, batch, r.watcher.PrevKV), more)
		})
	}

	// Measure the message first, so that a stream that waits for memory holds none.
	var size responseSize
	count := 0
	err := r.eachBatch(pacer.readInTurn, func(batch []kv.Event, _ bool) error {
		size.addEvents(batch)
		count += len(batch)
		return nil
	})
	if err == nil {
		err = pacer.reserve(size.memory())
	}
	if err != nil {
		return err
	}

	events := make([]*mvccpb.Event, 0, count)
	return r.eachBatch(pacer.readInTurn, func(batch []kv.Event, more bool) error {
		events = appendEventsAsProto(events, batch, r.watcher.PrevKV)
		if more {
			return nil
		}
		return send(events, false)
	})
}

// eachBatch reads the events in batches, each under the control of pace, and passes them to visit.
func (r *largeRevisionReader) eachBatch(pace func(string, eventReader) ([]kv.Event, error),
	visit func(batch []kv.Event, more bool) error) error {
	for from := (kv.Position{Revision: r.revision}); from.Revision == r.revision; {
		var next kv.Position
		batch, err := pace(r.user, func() (batch []kv.Event, err error) {
			batch, next, err = r.readBatch(from)
			return batch, err
		})
		if err == nil {
			err = visit(batch, next.Revision == r.revision)
		}
		if err != nil {
			return err
		}
		from = next
	}
	return nil
}

func (r *largeRevisionReader) readBatch(from kv.Position) (_ []kv.Event, _ kv.Position, err error) {
	store := r.useStore()
	if store == nil {
		if store, err = r.watcher.stream.hub.newestStore(); err != nil {
			return nil, from, err
		}
	}
	w := r.watcher.Watch
	w.Fragment = true
	events, next, code := store.Watch(&w, from, largeRevisionBatchBytes, nil)
	if code != kv.OK {
		return nil, from, errLargeRevisionCompacted
	}
	return eventsBefore(events, r.revision+1), next, nil
}
