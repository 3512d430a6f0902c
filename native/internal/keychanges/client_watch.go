package keychanges

import (
	"context"
	"io"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/core/kv"
)

// A watchStream is an open watch. It stays open between calls of changes, because a compaction does
// not end a watch that has kept up.
type watchStream struct {
	pb.Watch_WatchClient
	cancel   context.CancelFunc
	next     int64      // the first revision that has not been passed on
	complete int64      // all events up to this revision have been received
	events   []kv.Event // received, but not passed on
	asked    bool       // a progress request is unanswered
}

func (c *Client) closeStream() {
	if c.stream != nil {
		c.stream.cancel()
		c.stream = nil
	}
}

// changes must be given the same w in every call.
func (c *Client) changes(ctx context.Context, w kv.Watch, s span,
	visit func([]kv.Event) error) error {
	if c.stream != nil && c.stream.next != s.first {
		c.closeStream()
	}

	for s.first <= s.last {
		err := c.retry(ctx, func() (err error) {
			if c.stream == nil {
				err = c.openStream(ctx, w, s.first)
			}
			if err == nil && c.stream.complete < s.first {
				err = c.receive(ctx)
			}
			if err != nil {
				c.closeStream()
			}
			return err
		})
		if err != nil {
			return err
		}

		stream := c.stream
		until := min(stream.complete, s.last)
		for len(stream.events) > 0 && stream.events[0].KV.Mod <= until {
			n := lengthOfRevision(stream.events)
			if err := visit(stream.events[:n]); err != nil {
				c.closeStream()
				return err
			}
			clear(stream.events[:n])
			stream.events = stream.events[n:]
		}

		s.first = until + 1
		stream.next = until + 1
	}

	return nil
}

func (c *Client) openStream(ctx context.Context, w kv.Watch, from int64) (err error) {
	lifetime, cancel := context.WithCancel(context.WithoutCancel(ctx))
	if c.Serializable { // a node that has restarted would otherwise wait until it has caught up
		lifetime = metadata.AppendToOutgoingContext(lifetime, "synod-allow-stale", "true")
	}
	c.stream = &watchStream{cancel: cancel, next: from, complete: from - 1}
	defer c.stream.limitWait(ctx)()
	c.stream.Watch_WatchClient, err = pb.NewWatchClient(c.conn).Watch(lifetime, maxResponse)
	if err != nil {
		return err
	}
	// If a send fails, the next Recv returns the reason.
	_ = c.stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{
			Key:           w.Key,
			RangeEnd:      w.End,
			StartRevision: from,
			PrevKv:        w.PrevKV,
			Fragment:      true,
		},
	}})
	return nil
}

// limitWait cancels the stream if ctx ends or callTimeout passes before done is called.
func (s *watchStream) limitWait(ctx context.Context) (done func()) {
	timer := time.AfterFunc(callTimeout, s.cancel)
	stop := context.AfterFunc(ctx, s.cancel)
	return func() {
		_ = timer.Stop()
		_ = stop()
	}
}

// receive reads responses until at least one more revision is complete.
func (c *Client) receive(ctx context.Context) error {
	s := c.stream
	start := time.Now()
	for before := s.complete; s.complete == before; {
		if !s.asked { // the revisions that the caller waits for may have no events
			s.asked = true
			_ = s.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{
				ProgressRequest: &pb.WatchProgressRequest{},
			}})
		}

		done := s.limitWait(ctx)
		r, err := s.Recv()
		done()
		if err == io.EOF {
			return status.Error(codes.Unavailable, "the node ended the watch")
		} else if err != nil {
			return err
		}
		if err := c.checkCluster(r.Header); err != nil {
			return err
		}

		switch {
		case r.CompactRevision != 0:
			return compactedError(r.CompactRevision)
		case r.Canceled:
			return status.Error(codes.FailedPrecondition, r.CancelReason)
		case r.Created:
		case len(r.Events) == 0:
			s.asked = false
			if r.Header.Revision > before {
				s.complete = r.Header.Revision
			} else if time.Since(start) > callTimeout {
				return status.Error(codes.Unavailable, "the node does not catch up")
			} else {
				time.Sleep(time.Millisecond) // the answer is old, or the node is behind
			}
		default:
			for _, e := range r.Events {
				s.events = append(s.events, kv.Event{
					Delete: e.Type == mvccpb.DELETE,
					KV:     pairOf(e.Kv),
					Prev:   pairOf(e.PrevKv),
				})
			}
			if !r.Fragment {
				s.complete = r.Events[len(r.Events)-1].Kv.ModRevision
			}
		}
	}

	return nil
}
