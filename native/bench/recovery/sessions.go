package main

import (
	"context"
	"fmt"
	"time"

	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	sessionsPerTTL = 10
	// minSafeTTL is the shortest TTL that must survive an election, even on a busy machine.
	minSafeTTL = 6
	// sessionSettleTime lets every session renew once more.
	sessionSettleTime = 4 * sec
)

var sessionTTLs = []int{2, 3, 4, 5, 6, 8, 10}

// withSessions returns a fault of the leader that also counts the lost sessions of the followers.
func withSessions(begin beginFunc) beginFunc {
	return func(r *round, ctx context.Context) (func() error, error) {
		sessions, err := r.openSessions(ctx)
		if err != nil {
			return nil, fmt.Errorf("opening a session: %w", err)
		}
		sleep(ctx, sessionSettleTime)
		r.checkSessions = func() error { return r.countLostSessions(ctx, sessions) }
		return begin(r, ctx)
	}
}

// openSessions returns sessions by their TTL. Each has its own client, and lasts until ctx is done.
func (r *round) openSessions(ctx context.Context) (map[int][]*concurrency.Session, error) {
	all := map[int][]*concurrency.Session{}
	for n := range sessionsPerTTL {
		for _, ttl := range sessionTTLs {
			c := new(idleClient)
			if err := c.connect(ctx, r.cluster, followers(r.leader)[n%2]); err != nil {
				return nil, err
			}
			session, err := concurrency.NewSession(c.Client, concurrency.WithTTL(ttl))
			if err != nil {
				return nil, err
			}
			all[ttl] = append(all[ttl], session)
			sleep(ctx, 45*time.Millisecond) // so that the fault finds them in different phases
		}
	}
	return all, nil
}

func (r *round) countLostSessions(ctx context.Context, all map[int][]*concurrency.Session) (
	err error) {
	sleep(ctx, sessionSettleTime)
	var counts []int
	for _, ttl := range sessionTTLs {
		lost := 0
		for _, session := range all[ttl] {
			if (&lock{session: session}).expired() {
				lost++
			}
		}
		counts = append(counts, lost)
		if lost > 0 && ttl >= minSafeTTL && r.Name == "synod" {
			err = fmt.Errorf("%d sessions with a TTL of %d s were lost", lost, ttl)
		}
	}
	r.details += fmt.Sprintf("  of %d sessions with each TTL of %v s, %v were lost\n",
		sessionsPerTTL, sessionTTLs, counts)
	return err
}
