package etcd

import (
	"bytes"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/core/kv"
)

const (
	// lagBytes is roughly how many bytes of events a lagging watcher reads at a time.
	lagBytes = 64 << 10
	// maxWatchers is the maximum number of watches on one stream.
	maxWatchers = 100_000
	// anyWatch is the watch ID in responses that concern no watch, or all watches of a stream.
	anyWatch = -1
)

// watchStream holds one client's watches and the messages waiting to be sent to it.
type watchStream struct {
	hub  *watchHub
	wake chan struct{} // signaled when the sending goroutine has work
	room chan struct{} // signaled when sent messages have freed space in the queue

	disowned chan struct{} // signaled when the caller is no longer a valid user

	// Only the receiving goroutine uses these two fields.
	confirmed time.Time // when the last successful check with the leader ended
	cutOff    bool      // the last such check found no leader

	// The hub's mu guards the rest.
	caller   kv.Caller // the user whose permissions apply to the watches
	watchers map[int64]*watcher
	lastID   int64 // the last watch ID that the server assigned
	lagging  []*watcher
	queue    []*pb.WatchResponse
	waiting  int   // bytes that are queued or being sent
	sending  int   // bytes that are being sent
	asked    int64 // minimum revision for the pending progress response; 0 if none is pending
	notify   bool  // some watcher wants progress notifications
	// known is the state of the store when the client created its latest watch. Watchers that read
	// the history wait until the hub's view of the store is at least as recent. Otherwise they
	// could overlook a write or a compaction that the client has already seen.
	known kv.Stats
}

func (h *watchHub) open() *watchStream {
	s := &watchStream{hub: h, wake: make(chan struct{}, 1), room: make(chan struct{}, 1),
		disowned: make(chan struct{}, 1), watchers: map[int64]*watcher{}, lastID: -1}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.streams[s] = struct{}{}
	return s
}

// close removes a stream from the hub, and returns the number of remaining streams.
func (h *watchHub) close(s *watchStream) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, w := range s.watchers {
		if w.group != nil {
			h.index.remove(w)
		}
	}
	h.waiting -= s.waiting
	s.watchers, s.lagging, s.queue, s.waiting = nil, nil, nil, 0
	delete(h.streams, s)
	delete(h.asking, s)
	delete(h.early, s)
	return len(h.streams)
}

func (s *watchStream) wakeUp() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// receive handles the client's requests until the client stops sending or an error occurs.
func (s *watchStream) receive(stream pb.Watch_WatchServer, server *watchServer) error {
	done := stream.Context().Done()
	for {
		r, err := stream.Recv()
		if err != nil {
			return err
		}
		// Stop handling requests from a client that does not read its responses. Queued events
		// alone never reach this limit. The margin is needed because a client may send many
		// requests before it resumes reading.
		for s.holds(2 * streamBytes) {
			select {
			case <-s.room:
			case <-done:
				return stream.Context().Err()
			}
		}
		// A negative start revision is refused regardless of the caller, as in etcd.
		if create := r.GetCreateRequest(); create != nil && create.StartRevision >= 0 {
			err = s.admit(stream.Context(), server.endpoint, create)
		}
		switch now := server.node.follower.Stats(); {
		case err == nil:
			s.handle(r, now)
		// End the stream, so that the client tries another member.
		case status.Code(err) == codes.Unavailable:
			return notCaughtUp(err)
		default:
			s.deny(err, now.Revision)
		}
	}
}

// deny tells the client that its request to create a watch was refused, and why.
func (s *watchStream) deny(why error, now int64) {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	if s.watchers != nil {
		s.refuse(why.Error(), now)
	}
}

func (s *watchStream) refuse(why string, now int64) {
	s.push(&pb.WatchResponse{WatchId: anyWatch, Created: true, Canceled: true, CancelReason: why},
		now, 0)
}

// holds reports whether at least the given number of bytes are waiting to be sent to the client.
func (s *watchStream) holds(bytes int) bool {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	return s.waiting >= bytes
}

// handle executes a client's request. now is the store's current state. As in etcd, unknown
// requests are ignored.
func (s *watchStream) handle(r *pb.WatchRequest, now kv.Stats) {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	if s.watchers == nil { // the stream has been closed in the meantime
		return
	}
	switch {
	case r.GetCreateRequest() != nil:
		s.known = now
		s.create(r.GetCreateRequest(), now.Revision)
	case r.GetCancelRequest() != nil:
		s.cancel(r.GetCancelRequest().WatchId, "", now.Revision)
	case r.GetProgressRequest() != nil:
		s.asked = now.Revision
		s.hub.asking[s] = struct{}{}
		s.answerProgress()
	}
}

func (s *watchStream) create(r *pb.WatchCreateRequest, now int64) {
	w := &watcher{Watch: watchOf(r), fragment: r.Fragment, stream: s, id: r.WatchId,
		next: kv.Position{Revision: r.StartRevision}, notify: r.ProgressNotify, quiet: true}
	if why := s.refuses(w); why != "" {
		s.refuse(why, now)
		return
	}
	if w.id == 0 {
		for s.lastID++; s.watchers[s.lastID] != nil; {
			s.lastID++
		}
		w.id = s.lastID
	}
	if w.next.Revision == 0 {
		w.next.Revision = now + 1
	}
	s.watchers[w.id] = w
	s.notify = s.notify || w.notify
	s.push(&pb.WatchResponse{WatchId: w.id, Created: true}, now, 0)
	s.hub.place(w)
	s.recheck(w, now) // the permission may have been revoked since admit checked it
}

// watchOf converts a create request to the keys and filters that it watches.
func watchOf(r *pb.WatchCreateRequest) kv.Watch {
	w := kv.Watch{Key: r.Key, End: r.RangeEnd, PrevKV: r.PrevKv}
	if len(w.Key) == 0 {
		w.Key = []byte{0} // the smallest possible key
	}
	for _, f := range r.Filters {
		w.NoPut = w.NoPut || f == pb.WatchCreateRequest_NOPUT
		w.NoDelete = w.NoDelete || f == pb.WatchCreateRequest_NODELETE
	}
	return w
}

// refuses returns the reason why w cannot be created, or "" if it can. It uses etcd's wording where
// etcd has the same check.
func (s *watchStream) refuses(w *watcher) string {
	unbounded := len(w.End) == 1 && w.End[0] == 0
	switch {
	case w.next.Revision < 0: // must come first, because the caller has not been checked
		return rpctypes.ErrorDesc(rpctypes.ErrGRPCCompacted)
	case len(w.End) > 0 && !unbounded && bytes.Compare(w.Key, w.End) >= 0:
		return "mvcc: watcher range is empty"
	case w.id != 0 && s.watchers[w.id] != nil:
		return "mvcc: duplicate watch ID provided on the WatchStream"
	case w.Check() != kv.OK:
		return longKey(max(len(w.Key), len(w.End)))
	case len(s.watchers) >= maxWatchers:
		return fmt.Sprintf("synod: at most %d watches on one stream", maxWatchers)
	}
	return ""
}

// cancel ends a watch and notifies the client. why is empty if the client requested the
// cancellation.
func (s *watchStream) cancel(id int64, why string, now int64) {
	w := s.watchers[id]
	if w == nil {
		return
	}
	s.forget(w)
	s.push(&pb.WatchResponse{WatchId: id, Canceled: true, CancelReason: why}, now, 0)
	s.answerProgress()
}

// forget removes a watch without notifying the client.
func (s *watchStream) forget(w *watcher) {
	delete(s.watchers, w.id)
	if w.group != nil {
		s.hub.index.remove(w)
	}
}

// push queues a message. eventBytes is the size of its events, which counts toward the queue
// limits.
func (s *watchStream) push(r *pb.WatchResponse, revision int64, eventBytes int) {
	r.Header = &pb.ResponseHeader{Revision: revision}
	s.queue = append(s.queue, r)
	s.waiting += eventBytes + messageBytes
	s.hub.waiting += eventBytes + messageBytes
	s.wakeUp()
}

// deliver queues events for a watcher. They must include all its remaining events up to revision.
func (s *watchStream) deliver(w *watcher, events []*mvccpb.Event, revision int64, bytes int) {
	w.quiet = false
	if w.fragment && bytes > fragmentBytes {
		for n := fragment(events); n < len(events); n = fragment(events) {
			part := &pb.WatchResponse{WatchId: w.id, Events: events[:n], Fragment: true}
			s.push(part, revision, 0)
			events = events[n:]
		}
	}
	s.push(&pb.WatchResponse{WatchId: w.id, Events: events}, revision, bytes)
}

// fragment returns how many events fit into one message, at least one.
func fragment(events []*mvccpb.Event) int {
	room := fragmentBytes - messageBytes
	for i, e := range events {
		const tagBytes = 6 // upper bound on the protobuf tag and length before each event
		if room -= e.Size() + tagBytes; room < 0 && i > 0 {
			return i
		}
	}
	return len(events)
}

// take returns the queued messages for sending. Call it only after the previous batch has been
// sent, because it stops counting that batch toward the queue limits.
func (s *watchStream) take() (messages []*pb.WatchResponse, notify bool) {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	s.hub.waiting -= s.sending
	s.waiting -= s.sending
	s.sending = s.waiting
	messages, s.queue = s.queue, nil
	select {
	case s.room <- struct{}{}:
	default:
	}
	return messages, s.notify
}

// answerProgress answers a pending progress request with the latest revision that the hub has
// distributed. It first waits until every watch of the stream has received all events up to that
// revision. The revision must be at least the store's revision at the time of the request. No watch
// may be ahead of it either, which happens if the client resumed from a more up-to-date node.
func (s *watchStream) answerProgress() {
	if s.asked == 0 || len(s.lagging) > 0 || !s.hub.started() || s.hub.told < s.asked {
		return
	}
	for _, w := range s.watchers {
		if heard := w.next.Revision - 1; heard > s.hub.told {
			s.asked = heard // check again only when the hub reaches this revision
			return
		}
	}
	s.asked = 0
	delete(s.hub.asking, s)
	if len(s.watchers) > 0 { // as in etcd, a stream without watches gets no response
		s.push(&pb.WatchResponse{WatchId: anyWatch}, s.hub.told, 0)
	}
}

// noticeProgress sends a progress notification to each up-to-date watch that wants them and has
// been idle for a whole interval.
func (s *watchStream) noticeProgress() {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	for _, w := range s.watchers {
		if w.notify && w.quiet && w.group != nil && w.next.Revision <= s.hub.told+1 {
			s.push(&pb.WatchResponse{WatchId: w.id}, s.hub.told, 0)
		}
		w.quiet = true
	}
}

// catchUp reads history for the lagging watchers until one of them has queued a message. It fails
// if the node no longer serves reads.
func (s *watchStream) catchUp() error {
	h := s.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(s.lagging) > 0 && !h.knows(&s.known) {
		h.early[s] = struct{}{}
		return nil
	}
	for len(s.lagging) > 0 && s.waiting == s.sending {
		w := s.lagging[0]
		if s.watchers[w.id] == w { // otherwise the watch has been canceled
			if err := s.read(w); err != nil {
				return err
			}
		}
		// Remove w from the list only after the read. The read releases the lock, and an empty list
		// would let answerProgress report that all watches are up to date.
		s.lagging[0] = nil
		s.lagging = s.lagging[1:]
	}
	if len(s.lagging) > 0 {
		s.wakeUp()
	}
	s.answerProgress()
	return nil
}

// read reads the next batch of events for a lagging watcher from a copy of the store. The caller
// holds the hub's mu, which read releases while it reads, so that a long history does not delay
// other streams.
func (s *watchStream) read(w *watcher) (err error) {
	h := s.hub
	if w.next.Revision > h.told {
		h.index.add(w)
		return nil
	}
	store := h.store
	h.mu.Unlock()
	if store == nil {
		if store, _, err = h.source.State(); err != nil {
			h.mu.Lock()
			return err
		}
	}
	events, next, code := store.Watch(&w.Watch, w.next, lagBytes, nil)
	told, bytes := make([]*mvccpb.Event, len(events)), 0
	for i := range events {
		told[i] = watchEvent(&events[i], w.PrevKV)
		bytes += events[i].Bytes()
	}
	h.mu.Lock()
	// The copy may be ahead of the hub, and hold events from after a revocation.
	if s.watchers[w.id] == w && accessChanged(h.auth, store.Auth()) {
		s.recheck(w, store.Stats().Revision)
	}
	if s.watchers[w.id] != w {
		return nil
	}
	if code != kv.OK {
		// The watch ID stays in use until the client also cancels the watch.
		s.push(&pb.WatchResponse{
			WatchId: w.id, Canceled: true, CompactRevision: store.Stats().CompactRevision,
		}, 0, 0)
		return nil
	}
	if len(events) > 0 {
		s.deliver(w, told, next.Revision-1, bytes)
	}
	w.next = next
	h.place(w)
	return nil
}
