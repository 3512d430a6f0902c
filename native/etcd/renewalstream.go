package etcd

import (
	"context"
	"io"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/synodlab/synod/core/kv"
)

// maxQueuedKeepAlives is how many renewal requests a stream reads ahead of its responses. It is
// large because a client library uses one stream for all its leases.
const maxQueuedKeepAlives = kv.MaxLeaseBatch

// A renewalStream is the state of one call of LeaseKeepAlive.
type renewalStream struct {
	server *leaseServer
	stream pb.Lease_LeaseKeepAliveServer
	pace   renewalPace

	queue      chan int64 // the requested IDs; closed after receiveErr is set
	receiveErr error
	unanswered []int64 // the IDs that were taken from the queue
}

// LeaseKeepAlive renews leases in batches, each made of the requests that arrived during the
// previous renewal, and responds in request order. A client that closes its side of the stream
// still receives all responses.
func (s *leaseServer) LeaseKeepAlive(stream pb.Lease_LeaseKeepAliveServer) error {
	ctx := stream.Context()
	r := &renewalStream{
		server: s,
		stream: stream,
		queue:  make(chan int64, maxQueuedKeepAlives),
		pace: renewalPace{
			margin:    s.node.scaleByElectionTimeout(minMargin),
			safeUntil: make(map[int64]time.Time),
		},
	}
	go func() {
		r.receiveErr = r.receive(ctx)
		close(r.queue)
	}()

	for {
		select {
		case id, open := <-r.queue:
			if !open {
				return r.receiveErr
			}
			r.unanswered = append(r.unanswered, id)
		case <-ctx.Done():
			return ctx.Err()
		case <-s.node.Done(): // let the client move to another member, and this server stop
			return nodeErrorToGRPC(ErrStopped)
		}

		for len(r.unanswered) > 0 {
			if err := r.renewAndRespond(ctx); err != nil {
				return err
			}
		}
	}
}

// receive queues requests until the client has finished sending.
func (r *renewalStream) receive(ctx context.Context) error {
	for {
		request, err := r.stream.Recv()
		if err == io.EOF {
			return nil
		}
		if err == nil {
			err = r.server.authorizeKeepAlive(ctx, request.ID)
		}
		if err != nil {
			return err
		}
		select {
		case r.queue <- request.ID:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// renewAndRespond answers the requests that have arrived so far.
func (r *renewalStream) renewAndRespond(ctx context.Context) error {
	for len(r.queue) > 0 && len(r.unanswered) < maxQueuedKeepAlives {
		r.unanswered = append(r.unanswered, <-r.queue)
	}

	askedAt := time.Now()
	ids := r.unanswered
	r.unanswered = nil

	renew := r.server.node.renewLeases
	if periodic := r.pace.noteRequest(askedAt); periodic && r.pace.haveTime(askedAt, ids...) {
		renew = r.renewWithOthers
	}
	revision, leases, err := renew(ctx, ids)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		return nodeErrorToGRPC(err)
	}
	r.pace.noteResponses(askedAt, time.Now(), leases, len(r.unanswered)+len(r.queue) > 0)

	header := r.server.responseHeader(revision)
	for _, l := range leases {
		response := &pb.LeaseKeepAliveResponse{Header: header, ID: l.ID, TTL: l.TTL}
		if err := r.stream.Send(response); err != nil {
			return err
		}
	}

	return nil
}

// renewWithOthers is like renewLeases, but waits for the server's next batch. Requests that arrive
// meanwhile join that batch if they can, and their leases follow those of ids in the result.
func (r *renewalStream) renewWithOthers(ctx context.Context, ids []int64) (
	revision int64, leases []kv.Lease, err error) {
	batcher := r.server.renewals
	batch := batcher.join(ids)
	queue := r.queue

	for {
		select {
		case id, open := <-queue:
			joined := open && batcher.extend(batch, id)
			if joined {
				ids = append(ids, id)
			} else if open {
				r.unanswered = append(r.unanswered, id)
			}

			// Responses are sent in order, so an urgent request ends the wait of those before it.
			if !joined || !r.pace.haveTime(time.Now(), id) {
				batch.hurry()
				queue = nil
			}
		case <-batch.done:
			for _, id := range ids {
				leases = append(leases, batch.leases[id])
			}
			return batch.revision, leases, batch.err
		case <-ctx.Done():
			return 0, nil, ctx.Err()
		}
	}
}
