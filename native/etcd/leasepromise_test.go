package etcd

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/sim/memfs"
	"github.com/synodlab/synod/native/internal/virtualtime"
	"github.com/synodlab/synod/native/node"
)

// An unreliableLessor delays and loses renewals on their way to a real node's log, and back.
type unreliableLessor struct {
	Node

	mu       sync.Mutex
	random   *rand.Rand
	loggedAt map[int64]time.Time // the latest renewal of each lease
}

func (l *unreliableLessor) travel(ctx context.Context) error {
	l.mu.Lock()
	n := l.random.IntN(40)
	l.mu.Unlock()

	switch n {
	case 0:
		return ErrNoLeader
	case 1: // lost without a trace
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(2 * requestTimeout):
			return ErrNoLeader
		}
	case 2, 3, 4, 5, 6:
		time.Sleep(time.Duration(n) * 400 * time.Millisecond)
	default:
		time.Sleep(time.Duration(n) * time.Millisecond)
	}
	return nil
}

func (l *unreliableLessor) KeepAlive(ctx context.Context, ids []int64) ([]kv.Lease, error) {
	if err := l.travel(ctx); err != nil {
		return nil, err
	}
	leases, err := l.Node.KeepAlive(ctx, ids)
	l.mu.Lock()
	for _, lease := range leases {
		l.loggedAt[lease.ID] = time.Now()
	}
	l.mu.Unlock()
	if err := l.travel(ctx); err != nil {
		return nil, err
	}
	return leases, err
}

func (l *unreliableLessor) loggedSince(id int64, since time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.loggedAt[id].Before(since)
}

// A leaseAuditor is a client that checks every answer about its leases. It is also the server's end
// of its own stream.
type leaseAuditor struct {
	pb.Lease_LeaseKeepAliveServer
	*rand.Rand
	t      *testing.T
	ctx    context.Context
	server *leaseServer
	lessor *unreliableLessor
	checks *sync.WaitGroup

	ids        []int64
	unanswered chan sentRenewal
}

type sentRenewal struct {
	id int64
	at time.Time
}

func (a *leaseAuditor) timeToLive(id int64) int64 {
	r, err := a.server.LeaseTimeToLive(a.t.Context(), &pb.LeaseTimeToLiveRequest{ID: id})
	assert.NoError(a.t, err)
	return r.GetTTL()
}

// relyOn checks that a lease still exists at the end of a promise.
func (a *leaseAuditor) relyOn(id int64, from time.Time, seconds int64) {
	if left := time.Until(from.Add(time.Duration(seconds) * time.Second)); left > 0 {
		a.checks.Go(func() {
			time.Sleep(left)
			assert.NotEqual(a.t, int64(-1), a.timeToLive(id), "the lease ended early")
		})
	}
}

func (a *leaseAuditor) Context() context.Context { return a.ctx }

// Recv sends renewals in bursts or after a pause, whether or not the earlier ones are answered.
func (a *leaseAuditor) Recv() (*pb.LeaseKeepAliveRequest, error) {
	longest := []time.Duration{time.Millisecond, time.Second, 3 * time.Second}[a.IntN(3)]
	select {
	case <-time.After(time.Duration(a.Int64N(int64(longest)))):
	case <-a.ctx.Done():
		return nil, a.ctx.Err()
	}
	id := a.ids[a.IntN(len(a.ids))]
	a.unanswered <- sentRenewal{id, time.Now()}
	return &pb.LeaseKeepAliveRequest{ID: id}, nil
}

func (a *leaseAuditor) Send(r *pb.LeaseKeepAliveResponse) error {
	sent := <-a.unanswered
	assert.Equal(a.t, sent.id, r.ID)
	assert.True(a.t, a.lessor.loggedSince(r.ID, sent.at), "the renewal is not in the log")

	left := a.timeToLive(r.ID)
	assert.False(a.t, r.TTL <= 0 && left >= 0, "a live lease is reported as gone")
	a.relyOn(r.ID, sent.at, r.TTL)
	a.relyOn(r.ID, time.Now(), left)
	return nil
}

// run grants leases, and renews them until the stream fails or a while has passed.
func (a *leaseAuditor) run() {
	for range 1 + a.IntN(3) {
		sentAt := time.Now()
		r, err := a.server.LeaseGrant(a.t.Context(), &pb.LeaseGrantRequest{TTL: 1 << a.IntN(6)})
		assert.NoError(a.t, err)
		a.ids = append(a.ids, r.GetID())
		a.relyOn(r.GetID(), sentAt, r.GetTTL())
	}

	ctx, cancel := context.WithTimeout(a.t.Context(), 20*time.Second)
	defer cancel()
	a.ctx = ctx
	assert.Error(a.t, a.server.LeaseKeepAlive(a))
}

// newVirtualReplica returns a real node that can run in virtual time.
func newVirtualReplica(t *testing.T) Node {
	c := node.Config{
		Dir:          "unused",
		Cluster:      "test",
		Node:         1,
		Peers:        map[paxos.NodeID]string{1: "127.0.0.1:2380"}, // nobody dials it
		SegmentBytes: 1 << 20,
		FlightBytes:  -1,
		Limits: paxos.Limits{
			Window:       64,
			EntryBytes:   32 << 10,
			WindowBytes:  256 << 10,
			BatchEntries: 16,
			BatchBytes:   64 << 10,
		},
	}
	base.SetOverride(&c, func(c *base.Config) { c.Files = memfs.New(256 << 20).Mount() })
	n, err := node.Open(c)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, n.Close()) })
	time.Sleep(10 * time.Second) // it elects itself, and the grace period ends
	return FromNode(n)
}

func TestLeasesKeepTheirPromiseWhenRenewalsAreDelayedOrLost(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) { auditLeases(t, seed) })
		})
	}
}

func auditLeases(t *testing.T, seed uint64) {
	lessor := &unreliableLessor{
		Node:     newVirtualReplica(t),
		random:   rand.New(rand.NewPCG(seed, 0)),
		loggedAt: map[int64]time.Time{},
	}
	service := newServiceBase(lessor, Logins{})
	server := &leaseServer{service, &renewalBatcher{node: service.node}}

	var checks sync.WaitGroup
	for client := range uint64(30) {
		a := &leaseAuditor{
			Rand:       rand.New(rand.NewPCG(seed, 1+client)),
			t:          t,
			server:     server,
			lessor:     lessor,
			checks:     &checks,
			unanswered: make(chan sentRenewal, 1000),
		}
		checks.Go(a.run)
		time.Sleep(330 * time.Millisecond)
	}
	checks.Wait()

	time.Sleep(time.Minute)
	left, err := server.LeaseLeases(t.Context(), new(pb.LeaseLeasesRequest))
	require.NoError(t, err)
	require.Empty(t, left.Leases)
}
