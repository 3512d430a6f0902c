package etcd

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/synodlab/synod/core/kv"
)

// Follower is what a Node must be besides for Watch to be served; a node of package node is one.
type Follower interface {
	// Follow calls tell with copies of the replica's state, a first one and then a newer one
	// whenever more was applied, until ctx is done or the replica stops. tell owns them. Events
	// that were applied here are in one of the copies, whatever is compacted meanwhile. Errors are
	// those of Node.ReadLocal, or that of ctx.
	Follow(ctx context.Context, tell func(*kv.Store)) error
	// Stats tells of the replica's state, no older than any answer that it has given.
	Stats() kv.Stats
}

// progressInterval is how often a watch that asks for it hears how far it is, while nothing
// happens. Kubernetes expects that every 5 seconds at least.
const progressInterval = 5 * time.Second

// WatchProgress is an option for NewServer: how often a watch with progress notices gets one while
// there are no events. It is 5 s unless told.
func WatchProgress(interval time.Duration) grpc.ServerOption {
	return watchProgress{interval: interval}
}

type watchProgress struct {
	grpc.EmptyServerOption
	interval time.Duration
}

// watchServer serves the Watch service. All its streams share a hub, while there are any.
type watchServer struct {
	endpoint
	follower Follower
	progress time.Duration

	mu  sync.Mutex
	hub *watchHub // nil while nobody watches
}

// join opens a stream at the hub.
func (s *watchServer) join() *watchStream {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.hub
	if h == nil || h.isOver() {
		ctx, cancel := context.WithCancel(context.Background())
		h = newWatchHub(cancel)
		if s.logins != nil {
			h.authority = s.logins.node
		}
		s.hub = h
		go h.run(ctx, s.follower)
	}
	return h.open()
}

// leave ends a stream, and the hub with the last one.
func (s *watchServer) leave(w *watchStream) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if h := w.hub; h.close(w) == 0 {
		h.cancel()
		if s.hub == h {
			s.hub = nil
		}
	}
}

// Watch serves one stream: one goroutine does what the client asks for, this one sends.
func (s *watchServer) Watch(stream pb.Watch_WatchServer) error {
	w := s.join()
	defer s.leave(w)
	failed := make(chan error, 1)
	go func() {
		if err := w.receive(stream, s); !errors.Is(err, io.EOF) {
			failed <- err
		}
		// A client that has nothing more to ask may listen on.
	}()
	err := s.send(stream, w, failed)
	if errors.Is(err, context.Canceled) {
		return rpctypes.ErrGRPCWatchCanceled
	}
	return err
}

// send sends what the queue brings until the stream or the node ends.
func (s *watchServer) send(stream pb.Watch_WatchServer, w *watchStream, failed <-chan error) error {
	ctx := stream.Context()
	var due <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case err := <-failed:
			return err
		case <-w.disowned:
			return errCallerGone
		case <-w.hub.over:
			return nodeError(w.hub.err)
		case <-due:
			w.noticeProgress()
		case <-w.wake:
		}
		w.catchUp()
		messages, notify := w.take()
		if notify && due == nil {
			// By chance up to a tenth later, so that not all streams are served at once.
			ticker := time.NewTicker(s.progress + rand.N(s.progress/10+1))
			defer ticker.Stop()
			due = ticker.C
		}
		if len(messages) == 0 {
			continue
		}
		header := s.header(0)
		for _, m := range messages {
			m.Header.ClusterId, m.Header.MemberId = header.ClusterId, header.MemberId
			m.Header.RaftTerm = header.RaftTerm
			if err := stream.Send(m); err != nil {
				return err
			}
		}
	}
}
