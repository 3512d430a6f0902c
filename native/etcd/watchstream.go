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
	// lagBytes is about how many bytes of events a watcher that lags gets at a time.
	lagBytes = 64 << 10
	// maxWatchers bounds the watches of one stream.
	maxWatchers = 100_000
	// anyWatch is the id in what is said of no watch, or of all watches of a stream.
	anyWatch = -1
)

// watchStream is what one client watches, and what waits to be sent to it.
type watchStream struct {
	hub  *watchHub
	wake chan struct{} // holds one if there is something to do for the sender
	room chan struct{} // holds one if something was sent

	disowned chan struct{} // holds one if the caller is no longer a valid user

	// The goroutine that receives owns these two.
	confirmed time.Time // when the last successful confirmation began
	cutOff    bool      // the last confirmation found no leader

	// The hub's mu guards the rest.
	caller   kv.Caller // whose permissions the watches need
	watchers map[int64]*watcher
	lastID   int64 // that the server chose; the next free one is taken
	lagging  []*watcher
	queue    []*pb.WatchResponse
	waiting  int   // bytes in the queue and in sending
	sending  int   // bytes that the sender has taken
	asked    int64 // revision that an answer to a request for progress must have; 0: none waits
	notify   bool  // a watcher wants notices of progress
	// known is how the store was when the client asked for its last watch. The hub's copy may be
	// older, and then the client would miss what it knows of: a write, or a compaction.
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

// close forgets a stream and returns how many are left.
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

// receive does what the client asks for until it has nothing more to ask, or fails.
func (s *watchStream) receive(stream pb.Watch_WatchServer, server *watchServer) error {
	done := stream.Context().Done()
	for {
		r, err := stream.Recv()
		if err != nil {
			return err
		}
		// Who asks without listening is not asked for more. Events alone never fill so much: a
		// client may send many requests before it goes on reading.
		for s.holds(2 * streamBytes) {
			select {
			case <-s.room:
			case <-done:
				return stream.Context().Err()
			}
		}
		if create := r.GetCreateRequest(); create != nil {
			err = s.admit(stream.Context(), server.endpoint, create)
		}
		switch now := server.follower.Stats(); {
		case err == nil:
			s.handle(r, now)
		case status.Code(err) == codes.Unavailable: // the client asks another member
			return notCaughtUp(err)
		default:
			s.deny(err, now.Revision)
		}
	}
}

// deny answers the request for a watch that its client may not have.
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

// holds says whether so many bytes wait for the client.
func (s *watchStream) holds(bytes int) bool {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	return s.waiting >= bytes
}

// handle does what r asks for while the store is at now. What it does not know it ignores, as etcd
// does.
func (s *watchStream) handle(r *pb.WatchRequest, now kv.Stats) {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	if s.watchers == nil { // it has ended meanwhile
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
	s.recheck(w, now) // the hub may have passed a revocation since the watch was admitted
}

// watchOf is what r wants to hear.
func watchOf(r *pb.WatchCreateRequest) kv.Watch {
	w := kv.Watch{Key: r.Key, End: r.RangeEnd, PrevKV: r.PrevKv}
	if len(w.Key) == 0 {
		w.Key = []byte{0} // the first key that there can be
	}
	for _, f := range r.Filters {
		w.NoPut = w.NoPut || f == pb.WatchCreateRequest_NOPUT
		w.NoDelete = w.NoDelete || f == pb.WatchCreateRequest_NODELETE
	}
	return w
}

// refuses says why w cannot be had, in etcd's words where it has some; "" if it can.
func (s *watchStream) refuses(w *watcher) string {
	unbounded := len(w.End) == 1 && w.End[0] == 0
	switch {
	case len(w.End) > 0 && !unbounded && bytes.Compare(w.Key, w.End) >= 0:
		return "mvcc: watcher range is empty"
	case w.id != 0 && s.watchers[w.id] != nil:
		return "mvcc: duplicate watch ID provided on the WatchStream"
	case w.next.Revision < 0:
		return rpctypes.ErrorDesc(rpctypes.ErrGRPCCompacted)
	case w.Check() != kv.OK:
		return longKey(max(len(w.Key), len(w.End)))
	case len(s.watchers) >= maxWatchers:
		return fmt.Sprintf("synod: at most %d watches on one stream", maxWatchers)
	}
	return ""
}

// cancel ends a watch. why is empty if the client asked for that.
func (s *watchStream) cancel(id int64, why string, now int64) {
	w := s.watchers[id]
	if w == nil {
		return
	}
	s.forget(w)
	s.push(&pb.WatchResponse{WatchId: id, Canceled: true, CancelReason: why}, now, 0)
	s.answerProgress()
}

// forget stops the events of a watch.
func (s *watchStream) forget(w *watcher) {
	delete(s.watchers, w.id)
	if w.group != nil {
		s.hub.index.remove(w)
	}
}

// push queues a message; eventBytes is what its events count for.
func (s *watchStream) push(r *pb.WatchResponse, revision int64, eventBytes int) {
	r.Header = &pb.ResponseHeader{Revision: revision}
	s.queue = append(s.queue, r)
	s.waiting += eventBytes + messageBytes
	s.hub.waiting += eventBytes + messageBytes
	s.wakeUp()
}

// deliver queues events for a watcher, which then has heard all up to revision.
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
		const tagBytes = 6 // what stands before each event
		if room -= e.Size() + tagBytes; room < 0 && i > 0 {
			return i
		}
	}
	return len(events)
}

// take returns what is to be sent now. What was taken before has been sent.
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

// answerProgress says once that all watches of the stream have heard everything up to a revision,
// as soon as that is so and the revision is what it was when the client asked, or later. Nor is it
// one before those that a watch has heard elsewhere: its client may have come from a node that is
// further.
func (s *watchStream) answerProgress() {
	if s.asked == 0 || len(s.lagging) > 0 || s.hub.store == nil || s.hub.told < s.asked {
		return
	}
	for _, w := range s.watchers {
		if heard := w.next.Revision - 1; heard > s.hub.told {
			s.asked = heard // until then there is no need to look again
			return
		}
	}
	s.asked = 0
	delete(s.hub.asking, s)
	if len(s.watchers) > 0 { // as in etcd, nobody is told where nothing is
		s.push(&pb.WatchResponse{WatchId: anyWatch}, s.hub.told, 0)
	}
}

// noticeProgress tells each watch that wants to know, and has heard nothing for a while, how far it
// is.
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

// catchUp goes on with the watchers that lag, until one of them has something to be sent.
func (s *watchStream) catchUp() {
	h := s.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.knows(&s.known) {
		h.early[s] = struct{}{}
		return
	}
	for len(s.lagging) > 0 && s.waiting == s.sending {
		w := s.lagging[0]
		if s.watchers[w.id] == w { // else it was canceled
			s.read(w)
		}
		// Only now: while it reads, nobody may be told that all watches are up to date.
		s.lagging[0] = nil
		s.lagging = s.lagging[1:]
	}
	if len(s.lagging) > 0 {
		s.wakeUp()
	}
	s.answerProgress()
}

// read reads on for a watcher that lags, from a copy of the store. Meanwhile it gives up the lock,
// which the caller holds: a long history delays nobody else.
func (s *watchStream) read(w *watcher) {
	h := s.hub
	if w.next.Revision > h.told {
		h.index.add(w)
		return
	}
	store := h.store.Clone()
	h.mu.Unlock()
	events, next, code := store.Watch(&w.Watch, w.next, lagBytes, nil)
	told, bytes := make([]*mvccpb.Event, len(events)), 0
	for i := range events {
		told[i] = watchEvent(&events[i], w.PrevKV)
		bytes += events[i].Bytes()
	}
	h.mu.Lock()
	if s.watchers[w.id] != w {
		return
	}
	if code != kv.OK {
		// The id stays taken until the client cancels it, too.
		s.push(&pb.WatchResponse{
			WatchId: w.id, Canceled: true, CompactRevision: store.Stats().CompactRevision,
		}, 0, 0)
		return
	}
	if len(events) > 0 {
		s.deliver(w, told, next.Revision-1, bytes)
	}
	w.next = next
	h.place(w)
}
