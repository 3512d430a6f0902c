package etcd

import (
	"cmp"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
)

// resumeTracker is a watch stream that knows at which revisions etcd's Go client would resume its
// watches on another stream. Like that client, it goes only by the messages. The server's own
// position in the history says nothing, because an idle watch is never told of it.
type resumeTracker struct {
	grpc.ServerStream

	mu        sync.Mutex
	requested []int64         // the start revisions of unanswered requests, oldest first
	revisions map[int64]int64 // by watch ID
}

func newResumeTracker(s grpc.ServerStream) *resumeTracker {
	return &resumeTracker{ServerStream: s, revisions: map[int64]int64{}}
}

// RecvMsg implements grpc.ServerStream.
func (t *resumeTracker) RecvMsg(m any) error {
	if err := t.ServerStream.RecvMsg(m); err != nil {
		return err
	}
	if r, ok := m.(*pb.WatchRequest); ok && r.GetCreateRequest() != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.requested = append(t.requested, r.GetCreateRequest().StartRevision)
	}
	return nil
}

// SendMsg implements grpc.ServerStream.
func (t *resumeTracker) SendMsg(m any) error {
	if err := t.ServerStream.SendMsg(m); err != nil {
		return err
	}
	if r, ok := m.(*pb.WatchResponse); ok {
		t.noteSent(r)
	}
	return nil
}

func (t *resumeTracker) noteSent(r *pb.WatchResponse) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var start int64
	if r.Created { // the server answers each request to create a watch, in order
		start = t.requested[0]
		t.requested = t.requested[1:]
	}
	switch {
	case r.Canceled:
		delete(t.revisions, r.WatchId)
	case r.Created:
		t.revisions[r.WatchId] = cmp.Or(start, r.Header.Revision)
	case r.Fragment: // the client discards the fragments of an incomplete message
	case len(r.Events) > 0:
		t.revisions[r.WatchId] = r.Events[len(r.Events)-1].Kv.ModRevision + 1
	// After a progress notification, older clients resume at its revision, and not at the next.
	case r.WatchId != noWatchID:
		t.revisions[r.WatchId] = r.Header.Revision
	default:
		for id := range t.revisions {
			t.revisions[id] = r.Header.Revision
		}
	}
}

// resumesBelow reports whether a compaction at the given revision keeps any watch from resuming.
func (t *resumeTracker) resumesBelow(compacted int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, revision := range t.revisions {
		if revision < compacted {
			return true
		}
	}
	return false
}
