package etcd

import (
	"bytes"
	"cmp"
	"context"
	"errors"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"

	"github.com/synodlab/synod/native/internal/engine/base"
)

// observerLease is the lease of a session that only reads. A session with lease 0 would grant one.
const observerLease = -1

// errNoLeaderKey has the same text as etcd's error.
var errNoLeaderKey = errors.New(`"leader" field must be provided`)

// lockServer serves the Lock and Election services. It runs etcd's package concurrency on behalf of
// its callers, so they share their queues with programs that use that package themselves.
type lockServer struct {
	serviceBase
	client *clientv3.Client // see lockclient.go
}

func newLockServer(keys *kvServer, leases *leaseServer, watches *watchServer) lockServer {
	c := clientv3.NewCtxClient(context.Background(), clientv3.WithZapLogger(zap.NewNop()))
	c.KV = clientv3.NewKVFromKVClient(localKV{server: keys}, c)
	c.Lease = localLeases{server: leases}
	c.Watcher = authBypassWatcher{clientv3.NewWatchFromWatchClient(localWatches{watches}, c)}
	return lockServer{keys.serviceBase, c}
}

// sessionOf returns a session for a caller's lease. It renews nothing, and need not be closed.
func (s lockServer) sessionOf(ctx context.Context, lease int64) (*concurrency.Session, error) {
	// A client's own context serves only to delete the key of a caller that has stopped waiting. It
	// may therefore bypass the permission checks, but it names the caller for the audit log.
	own := base.WithSender(withCaller(context.Background(), trustedCaller), s.authorizedSender(ctx))
	client := clientv3.NewCtxClient(own, clientv3.WithZapLogger(s.client.GetLogger()))
	client.KV = s.client.KV
	client.Lease = s.client.Lease
	client.Watcher = s.client.Watcher

	return concurrency.NewSession(client, concurrency.WithContext(ctx),
		concurrency.WithLease(clientv3.LeaseID(lease)))
}

func (s lockServer) lock(ctx context.Context, r *lockRequest) (*lockResponse, error) {
	session, err := s.sessionOf(ctx, r.Lease)
	if err != nil {
		return nil, err
	}
	mutex := concurrency.NewMutex(session, string(r.Name))
	if err := runUntilNodeStops(ctx, s.node, mutex.Lock); err != nil {
		return nil, err
	}

	// The mutex checks only that its key exists. It may have been deleted and created again, at the
	// end of the queue.
	key := []byte(mutex.Key())
	if _, err := checkLockHolder(ctx, s.client, r.Name, key); err != nil {
		return nil, err
	}
	return &lockResponse{mutex.Header(), key}, nil
}

func (s lockServer) unlock(ctx context.Context, r *unlockRequest) (*headerResponse, error) {
	deleted, err := s.client.Delete(ctx, string(r.Key))
	if err != nil {
		return nil, err
	}
	return &headerResponse{deleted.Header}, nil
}

func (s lockServer) campaign(ctx context.Context, r *campaignRequest) (*campaignResponse, error) {
	session, err := s.sessionOf(ctx, r.Lease)
	if err != nil {
		return nil, err
	}
	election := concurrency.NewElection(session, string(r.Name))
	err = runUntilNodeStops(ctx, s.node, func(ctx context.Context) error {
		return election.Campaign(ctx, string(r.Value))
	})
	if err != nil {
		return nil, err
	}

	// The election waits for the earlier candidates to leave, but never rechecks its own key, which
	// may have been deleted.
	key := []byte(election.Key())
	created, err := checkLockHolder(ctx, s.client, r.Name, key)
	if err != nil {
		return nil, err
	}
	if created != election.Rev() { // the key belongs to a later campaign with the same lease id
		return nil, concurrency.ErrSessionExpired
	}
	winner := &leaderKey{Name: r.Name, Key: key, Rev: created, Lease: int64(session.Lease())}
	return &campaignResponse{election.Header(), winner}, nil
}

// checkLockHolder checks that key is first in the queue of the lock or election called name, and
// returns the revision at which it was created. A local read is enough: the service has just
// finished a write or a linearizable read at this node.
func checkLockHolder(ctx context.Context, keys clientv3.KV,
	name, key []byte) (created int64, err error) {
	first, err := keys.Get(ctx, string(name)+"/",
		append(clientv3.WithFirstCreate(), clientv3.WithSerializable())...)
	if err != nil {
		return 0, err
	}
	if len(first.Kvs) == 0 || !bytes.Equal(first.Kvs[0].Key, key) {
		return 0, concurrency.ErrSessionExpired
	}
	return first.Kvs[0].CreateRevision, nil
}

func (s lockServer) proclaim(ctx context.Context, r *proclaimRequest) (*headerResponse, error) {
	return s.asLeader(ctx, r.Leader, func(e *concurrency.Election) error {
		return e.Proclaim(ctx, string(r.Value))
	})
}

func (s lockServer) resign(ctx context.Context, r *resignRequest) (*headerResponse, error) {
	return s.asLeader(ctx, r.Leader, func(e *concurrency.Election) error { return e.Resign(ctx) })
}

// asLeader calls act with the election that a caller claims to have won.
func (s lockServer) asLeader(ctx context.Context, claim *leaderKey,
	act func(*concurrency.Election) error) (*headerResponse, error) {
	if claim == nil {
		return nil, errNoLeaderKey
	}
	session, err := s.sessionOf(ctx, claim.Lease)
	if err != nil {
		return nil, err
	}
	election := concurrency.ResumeElection(session, string(claim.Name), string(claim.Key), claim.Rev)
	if err := act(election); err != nil {
		return nil, err
	}
	return &headerResponse{election.Header()}, nil
}

func (s lockServer) leader(ctx context.Context, r *leaderRequest) (*leaderResponse, error) {
	first, err := s.client.Get(ctx, string(r.Name)+"/", clientv3.WithFirstCreate()...)
	if err != nil {
		return nil, err
	}
	if len(first.Kvs) == 0 {
		return nil, concurrency.ErrElectionNoLeader
	}
	return &leaderResponse{first.Header, first.Kvs[0]}, nil
}

func (s lockServer) observe(ctx context.Context, r *leaderRequest,
	send func(*leaderResponse) error) error {
	session, err := s.sessionOf(ctx, observerLease)
	if err != nil {
		return err
	}
	prefix := string(r.Name) + "/"
	read := watchAsReadRequest([]byte(prefix), []byte(clientv3.GetPrefixRangeEnd(prefix)))

	return runUntilNodeStops(ctx, s.node, func(ctx context.Context) error {
		for change := range concurrency.NewElection(session, string(r.Name)).Observe(ctx) {
			// The watch bypasses the permission checks, so it would outlast a revocation.
			if err := s.checkPermission(ctx, read); err != nil {
				return err
			}
			if err := send(&leaderResponse{change.Header, change.Kvs[0]}); err != nil {
				return err
			}
		}
		// The channel is closed without a reason, which may be that a read was refused.
		return cmp.Or(ctx.Err(), s.checkPermission(ctx, read))
	})
}

// runUntilNodeStops calls wait with a context that is also canceled when the node stops.
// Otherwise the client would look for another member forever, and hold up a graceful stop.
func runUntilNodeStops(ctx context.Context, node Node, wait func(context.Context) error) error {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	go func() {
		select {
		case <-node.Done():
			end(ErrStopped)
		case <-ctx.Done():
		}
	}()
	err := wait(ctx)
	if err != nil && context.Cause(ctx) == ErrStopped {
		return nodeErrorToGRPC(ErrStopped)
	}
	return err
}
