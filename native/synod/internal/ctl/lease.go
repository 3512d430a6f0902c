package ctl

import (
	"context"
	"errors"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	// renewalsPerTTL is high, so that a lease has most of its TTL left whenever an outage begins.
	renewalsPerTTL = 10
	// retryInterval is the longest wait before a request that has not succeeded is sent again.
	retryInterval = 250 * time.Millisecond
	// maxPatience is the longest wait for a renewal before another stream is tried. A healthy node
	// may hold a renewal briefly, to batch it with others.
	maxPatience = time.Second
	// maxRenewalTime limits the number of streams that wait for an answer.
	maxRenewalTime = 10 * time.Second
)

var errLeaseEnded = errors.New("its lease has expired or was revoked")

// A lease renews itself, and knows the earliest time at which it can expire. The session of etcd's
// client does not: it counts from the arrival of a response, and notices the end a second late.
type lease struct {
	client  *clientv3.Client
	login   *lastLogin // of the client
	id      clientv3.LeaseID
	ttl     time.Duration
	renewed chan struct{} // receives a value after each renewal

	mu        sync.Mutex
	renewedAt time.Time // when the newest acknowledged request was sent
}

func grantLease(ctx context.Context, client *clientv3.Client, login *lastLogin,
	seconds int) (*lease, error) {
	sent := time.Now()
	granted, err := client.Grant(ctx, int64(seconds))
	if err != nil {
		return nil, err
	}
	return &lease{
		client:    client,
		login:     login,
		id:        granted.ID,
		ttl:       time.Duration(granted.TTL) * time.Second,
		renewed:   make(chan struct{}, 1),
		renewedAt: sent,
	}, nil
}

// safeUntil returns the earliest time at which the lease can expire.
func (l *lease) safeUntil() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.renewedAt.Add(l.ttl)
}

// remaining returns the time for which the lease is certain not to expire.
func (l *lease) remaining() time.Duration { return time.Until(l.safeUntil()) }

// keepAlive renews the lease until ctx is done. It calls lose if the lease no longer exists.
func (l *lease) keepAlive(ctx context.Context, lose context.CancelCauseFunc) {
	interval := l.ttl / renewalsPerTTL
	overdueAfter := interval + min(interval, maxPatience)
	for {
		go l.renewOnNewStream(ctx, lose)
		if !sleep(ctx, min(interval, retryInterval)) {
			return
		}

		// A stream may be stuck at a frozen node, so the next one does not wait for its end. The
		// client uses its nodes in turn.
		for l.ttl-l.remaining() < overdueAfter {
			if !sleep(ctx, overdueAfter-(l.ttl-l.remaining())) {
				return
			}
		}
	}
}

// renewOnNewStream renews the lease until its stream fails, or another stream has taken over.
func (l *lease) renewOnNewStream(ctx context.Context, lose context.CancelCauseFunc) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	limit := min(l.ttl, maxRenewalTime)
	timeout := time.AfterFunc(limit, cancel)
	defer timeout.Stop()

	stream, err := pb.NewLeaseClient(l.client.ActiveConnection()).LeaseKeepAlive(withLastLogin(ctx))
	if err != nil {
		return
	}

	for {
		sent := time.Now()
		_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(l.id)}) // Recv returns the cause
		response, err := stream.Recv()
		if err != nil {
			l.login.forgetIfRefused(err)
			return
		}
		if response.TTL <= 0 {
			lose(errLeaseEnded)
			return
		}
		l.confirm(sent)

		timeout.Stop()
		if !sleep(ctx, l.ttl/renewalsPerTTL-time.Since(sent)) || l.isRenewedAfter(sent) {
			return
		}
		timeout.Reset(limit)
	}
}

func (l *lease) isRenewedAfter(t time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.renewedAt.After(t)
}

// confirm records that the cluster has acknowledged the renewal that was sent at a time.
func (l *lease) confirm(sent time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if sent.After(l.renewedAt) {
		l.renewedAt = sent
	}
	select {
	case l.renewed <- struct{}{}:
	default:
	}
}

// revoke ends the lease, and keeps trying until ctx is done.
func (l *lease) revoke(ctx context.Context) error {
	for {
		_, err := l.client.Revoke(ctx, l.id)
		if err == nil || errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return nil
		}
		if !sleep(ctx, retryInterval) {
			return err
		}
	}
}

// sleep waits for a duration, and returns false if ctx is done first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
