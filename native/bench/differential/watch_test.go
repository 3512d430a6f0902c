package differential

import (
	"context"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// A watchResponses holds the responses to each watch after its creation, by watch ID. Consecutive
// events are merged and headers are dropped, because both depend on timing.
type watchResponses map[int64][]*pb.WatchResponse

func (t watchResponses) String() string { return fmt.Sprint(map[int64][]*pb.WatchResponse(t)) }

// watchStream records the responses on one stream.
type watchStream struct {
	pb.Watch_WatchClient
	close       context.CancelFunc
	running     map[int64]bool
	received    watchResponses
	gotProgress bool // the server has answered a progress request
}

// WatchCreate adds a watch to the open stream, or to a new one.
func (s *server) WatchCreate(ctx context.Context, r *pb.WatchCreateRequest) (message, error) {
	if s.watches == nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*timeout)
		stream, err := pb.NewWatchClient(s.conn).Watch(ctx)
		if err != nil {
			cancel()
			return nil, err
		}
		s.watches = &watchStream{Watch_WatchClient: stream, close: cancel,
			running: map[int64]bool{}, received: watchResponses{}}
	}
	return s.watches.create(r)
}

// WatchFinish waits for all events so far, cancels the watches, and returns their transcript.
func (s *server) WatchFinish(_ context.Context, r *pb.WatchProgressRequest) (message, error) {
	w := s.watches
	s.watches = nil
	defer w.close()
	// etcd ignores a progress request while a watch lags, so repeat the request.
	for ; len(w.running) > 0 && !w.gotProgress; time.Sleep(5 * time.Millisecond) {
		w.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: r}})
		if err := w.flush(); err != nil {
			return nil, err
		}
	}
	for id := range w.running {
		w.cancel(id)
	}
	return w.received, w.flush()
}

// send ignores an error, because the next Recv reports it.
func (w *watchStream) send(r *pb.WatchRequest) { _ = w.Send(r) }

func (w *watchStream) cancel(id int64) {
	w.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{
		CancelRequest: &pb.WatchCancelRequest{WatchId: id}}})
}

// flush waits until the server has handled all requests, by sending one that it must refuse.
func (w *watchStream) flush() error {
	_, err := w.create(&pb.WatchCreateRequest{StartRevision: -1})
	return err
}

func (w *watchStream) create(r *pb.WatchCreateRequest) (*pb.WatchResponse, error) {
	w.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r}})
	for {
		response, err := w.Recv()
		switch {
		case err != nil:
			return nil, err
		case response.Created:
			if !response.Canceled {
				w.running[response.WatchId] = true
			}
			return response, nil
		case response.WatchId == -1:
			w.gotProgress = true
		default:
			w.record(response)
		}
	}
}

func (w *watchStream) record(r *pb.WatchResponse) {
	if r.Canceled {
		delete(w.running, r.WatchId)
	}
	// etcd answers no progress request until the client has canceled a compacted watch.
	if r.CompactRevision != 0 {
		w.cancel(r.WatchId)
	}
	r.Header = nil
	earlier := w.received[r.WatchId]
	if n := len(earlier); n > 0 && len(earlier[n-1].Events) > 0 && len(r.Events) > 0 {
		earlier[n-1].Events = append(earlier[n-1].Events, r.Events...)
		return
	}
	w.received[r.WatchId] = append(earlier, r)
}
