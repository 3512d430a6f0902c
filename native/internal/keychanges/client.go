package keychanges

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/core/kv"
)

const (
	// callTimeout bounds a call, and the silence of a watch that owes a response.
	callTimeout = 15 * time.Second
	// patience is how long a client tries again after failures. It is long, because a plan may hold
	// the only copy of the old values.
	patience = 2 * time.Minute
)

// maxResponse admits a watch event with the largest possible value and its predecessor.
var maxResponse = grpc.MaxCallRecvMsgSize(2*kv.MaxLargeBytes + 4<<20)

// ErrGaveUp marks an error that would have been worth another attempt.
var ErrGaveUp = errors.New("giving up")

// Client is a Cluster that uses one endpoint at a time, and moves to the next after a failure.
type Client struct {
	Endpoints []string
	Connect   func(endpoint string) (*grpc.ClientConn, error)
	Retrying  func(err error) // called before the first of a series of new attempts
	// Serializable makes reads accept the state of a node that may be behind, so that they need no
	// leader. A revert must not set it.
	Serializable bool

	conn      *grpc.ClientConn
	current   int    // index into Endpoints
	clusterID uint64 // of the first response; 0 until then
	stream    *watchStream
	reads     backoff
	writes    backoff // separate, because reads succeed while writes are refused
}

// backoff describes a series of failures.
type backoff struct {
	failures int
	since    time.Time
}

// Endpoint returns the endpoint that the next call will use.
func (c *Client) Endpoint() string { return c.Endpoints[c.current] }

// Close closes the connection. The next call opens a new one, and logs in again.
func (c *Client) Close() {
	c.closeStream()
	if c.conn != nil {
		_ = c.conn.Close()
		c.conn = nil
	}
}

// attempt runs call once, and wraps its error in one of those that a Cluster returns.
func (c *Client) attempt(ctx context.Context, b *backoff, call func() error) (err error) {
	endpoint := c.Endpoint()
	if c.conn == nil {
		if c.conn, err = c.Connect(endpoint); err != nil {
			return err
		}
	}

	err = call()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	s, fromNode := status.FromError(err)
	if err == nil || !fromNode {
		*b = backoff{}
		return err
	}

	class := classify(s)
	err = &nodeError{endpoint + ": " + s.Message(), class}
	if !mayRetry(err) {
		*b = backoff{}
		return err
	}

	b.failures++
	if b.failures == 1 {
		b.since = time.Now()
	}
	// If no endpoint has ever answered, a flag is probably wrong.
	if (c.clusterID == 0 && b.failures >= len(c.Endpoints)) || time.Since(b.since) > patience {
		return fmt.Errorf("%w; %w", err, ErrGaveUp)
	}

	if b.failures == 1 {
		c.Retrying(err)
	}
	if s.Code() != codes.ResourceExhausted { // an overloaded node only needs time
		c.Close()
		c.current = (c.current + 1) % len(c.Endpoints)
	}
	select {
	case <-time.After(10 * time.Millisecond << min(b.failures, 7)):
	case <-ctx.Done():
	}

	return err
}

// nodeError is a node's error message, and the error of this package that it stands for, if any.
type nodeError struct {
	text  string
	class error
}

// Error implements error.
func (e *nodeError) Error() string { return e.text }

// Unwrap returns the class.
func (e *nodeError) Unwrap() error { return e.class }

// errorClasses lists the errors that a revert handles. It matches their text, because that is all
// that a canceled watch reports.
var errorClasses = map[error]error{
	rpctypes.ErrGRPCRequestTooManyRequests: errBusy,
	rpctypes.ErrGRPCInvalidAuthToken:       errBusy, // a new connection logs in again
	rpctypes.ErrGRPCTooManyOps:             errTooLarge,
	rpctypes.ErrGRPCRequestTooLarge:        errTooLarge,
	rpctypes.ErrGRPCPermissionDenied:       ErrDenied,
	rpctypes.ErrGRPCLeaseNotFound:          errNoLease,
	rpctypes.ErrGRPCCompacted:              errReadCompacted,
	rpctypes.ErrGRPCNoSpace:                ErrNoSpace,
}

func classify(s *status.Status) error {
	for known, class := range errorClasses {
		if strings.Contains(s.Message(), rpctypes.ErrorDesc(known)) {
			return class
		}
	}
	switch s.Code() {
	case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled, codes.Internal:
		return errUnknownOutcome
	case codes.ResourceExhausted:
		return errTooLarge
	}
	if strings.Contains(s.Message(), "too costly") {
		return errTooLarge
	}
	return nil
}

func mayRetry(err error) bool {
	return (errors.Is(err, errBusy) || errors.Is(err, errUnknownOutcome)) &&
		!errors.Is(err, ErrGaveUp)
}

// retry repeats a call that writes nothing, until it succeeds or fails for good.
func (c *Client) retry(ctx context.Context, call func() error) error {
	for {
		if err := c.attempt(ctx, &c.reads, call); !mayRetry(err) {
			return err
		}
	}
}

// checkCluster returns an error if a response comes from another cluster than the first did.
func (c *Client) checkCluster(h *pb.ResponseHeader) error {
	if c.clusterID == 0 {
		c.clusterID = h.GetClusterId()
	}
	if h.GetClusterId() != c.clusterID {
		return fmt.Errorf("%s belongs to another cluster than the node that answered first",
			c.Endpoints[c.current])
	}
	return nil
}

func (c *Client) id() uint64 { return c.clusterID }

func (c *Client) space(ctx context.Context) (s Space, err error) {
	err = c.retry(ctx, func() error {
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		answer, err := pb.NewMaintenanceClient(c.conn).Status(ctx, &pb.StatusRequest{})
		if err != nil {
			return err
		}
		s = Space{Used: answer.DbSizeInUse, Quota: answer.DbSizeQuota}
		return c.checkCluster(answer.Header)
	})
	return s, err
}

func (c *Client) read(ctx context.Context, q kv.Range) (r *kv.Response, err error) {
	request := &pb.RangeRequest{
		Key:            q.Key,
		RangeEnd:       q.End,
		Limit:          q.Limit,
		Revision:       q.Revision,
		MaxModRevision: q.MaxMod,
		KeysOnly:       q.KeysOnly,
		CountOnly:      q.CountOnly,
		Serializable:   c.Serializable,
		SortOrder:      pb.RangeRequest_SortOrder(q.Order),
		SortTarget:     pb.RangeRequest_SortTarget(q.Target),
	}

	err = c.retry(ctx, func() error {
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()

		answer, err := pb.NewKVClient(c.conn).Range(ctx, request, maxResponse)
		if err != nil {
			return err
		}

		r = &kv.Response{
			Revision: answer.Header.GetRevision(),
			More:     answer.More,
			Count:    answer.Count,
		}
		for _, pair := range answer.Kvs {
			r.KVs = append(r.KVs, *pairOf(pair))
		}
		return c.checkCluster(answer.Header)
	})

	return r, err
}

func pairOf(p *mvccpb.KeyValue) *kv.KeyValue {
	if p == nil {
		return nil
	}
	return &kv.KeyValue{
		Key:     p.Key,
		Value:   p.Value,
		Create:  p.CreateRevision,
		Mod:     p.ModRevision,
		Version: p.Version,
		Lease:   p.Lease,
	}
}

func (c *Client) lease(ctx context.Context, id int64,
	withKeys bool) (exists bool, keys [][]byte, err error) {
	err = c.retry(ctx, func() error {
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		answer, err := pb.NewLeaseClient(c.conn).LeaseTimeToLive(ctx,
			&pb.LeaseTimeToLiveRequest{ID: id, Keys: withKeys}, maxResponse)
		if err != nil {
			return err
		}
		exists = answer.GrantedTTL > 0
		keys = answer.Keys
		return c.checkCluster(answer.Header)
	})
	return exists, keys, err
}

// commit relies on its caller to read after a failure, which checks the next endpoint's cluster
// before anything is written there.
func (c *Client) commit(ctx context.Context, writes []write) (revision int64, err error) {
	txn := new(pb.TxnRequest)
	for _, w := range writes {
		txn.Compare = append(txn.Compare, &pb.Compare{
			Key:         w.key,
			Target:      pb.Compare_MOD,
			TargetUnion: &pb.Compare_ModRevision{ModRevision: w.ifMod},
		})
		op := &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{
			RequestDeleteRange: &pb.DeleteRangeRequest{Key: w.key},
		}}
		if w.pair != nil {
			op.Request = &pb.RequestOp_RequestPut{
				RequestPut: &pb.PutRequest{Key: w.key, Value: w.pair.Value, Lease: w.pair.Lease},
			}
		}
		txn.Success = append(txn.Success, op)
	}

	err = c.attempt(ctx, &c.writes, func() error {
		ctx, cancel := context.WithTimeout(ctx,
			callTimeout+time.Duration(txn.Size()>>20)*time.Second)
		defer cancel()
		answer, err := pb.NewKVClient(c.conn).Txn(ctx, txn)
		if answer.GetSucceeded() {
			revision = answer.Header.GetRevision()
		}
		return err
	})

	return revision, err
}
