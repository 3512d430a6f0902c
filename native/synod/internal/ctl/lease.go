package ctl

import (
	"context"
	"errors"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	// renewalsPerTTL is high, so that a lease has most of its TTL left whenever an outage begins.
	renewalsPerTTL = 10
	// retryInterval is the longest wait before a request that has not succeeded is sent again.
	retryInterval = 250 * time.Millisecond
	// maxRenewalTime limits the number of unanswered renewals.
	maxRenewalTime = 10 * time.Second
)

var errLeaseEnded = errors.New("its lease has expired or was revoked")

// A lease renews itself, and knows the earliest time at which it can expire. The session of etcd's
// client does not: it counts from the arrival of a response, and notices the end a second late.
type lease struct {
	client  *clientv3.Client
	id      clientv3.LeaseID
	ttl     time.Duration
	renewed chan struct{} // receives a value after each renewal

	mu        sync.Mutex
	renewedAt time.Time // when the newest acknowledged request was sent
}

func grantLease(ctx context.Context, client *clientv3.Client, seconds int) (*lease, error) {
	sent := time.Now()
	granted, err := client.Grant(ctx, int64(seconds))
	if err != nil {
		return nil, err
	}
	return &lease{
		client:    client,
		id:        granted.ID,
		ttl:       time.Duration(granted.TTL) * time.Second,
		renewed:   make(chan struct{}, 1),
		renewedAt: sent,
	}, nil
}

// remaining returns the time for which the lease is certain not to expire.
func (l *lease) remaining() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ttl - time.Since(l.renewedAt)
}

// keepAlive renews the lease until ctx is done. It calls lose if the lease no longer exists.
func (l *lease) keepAlive(ctx context.Context, lose context.CancelCauseFunc) {
	interval := l.ttl / renewalsPerTTL
	for {
		// A renewal may be stuck at a frozen node, so the next one does not wait for it. The client
		// uses its nodes in turn.
		wait := interval - (l.ttl - l.remaining())
		if wait <= 0 {
			go l.renew(ctx, lose)
			wait = min(interval, retryInterval)
		}
		if !sleep(ctx, wait) {
			return
		}
	}
}

func (l *lease) renew(ctx context.Context, lose context.CancelCauseFunc) {
	ctx, cancel := context.WithTimeout(ctx, min(l.ttl, maxRenewalTime))
	defer cancel()
	sent := time.Now()
	_, err := l.client.KeepAliveOnce(ctx, l.id)
	if errors.Is(err, rpctypes.ErrLeaseNotFound) {
		lose(errLeaseEnded)
	}
	if err != nil {
		return
	}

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
