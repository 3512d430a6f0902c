package node

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

func grant(id, ttl int64) []byte {
	return encode(kv.Request{Op: kv.OpLeaseGrant, Lease: kv.Lease{ID: id, TTL: ttl}})
}

func putUnder(key string, lease int64) []byte {
	return encode(kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte(key), Lease: lease}})
}

func renew(ids ...int64) []byte {
	r := kv.Request{Op: kv.OpLeaseKeepAlive}
	for _, id := range ids {
		r.Leases = append(r.Leases, kv.Lease{ID: id})
	}
	return encode(r)
}

// TestALeaseEndsLateButNeverEarly renews leases at random times for hours, and compares each end
// with what a list of all renewals says.
func TestALeaseEndsLateButNeverEarly(t *testing.T) { // B-36, B-43
	t.Parallel()
	const second = paxos.Time(time.Second)
	draw := rand.New(rand.NewPCG(1, 1))
	store, all := kv.New(kv.Limits{}), new(terms)
	renewed := map[int64]paxos.Time{}
	for id := int64(1); id <= 40; id++ {
		store.Apply(grant(id, 1<<min(id, 14)), nil)
		renewed[id] = 0
	}
	now := paxos.Time(0)
	all.learn(now, store)
	for range 100_000 {
		now += paxos.Time(draw.Int64N(int64(second)))
		id := 1 + draw.Int64N(int64(len(renewed)))
		if id%7 != 0 || draw.IntN(1000) == 0 { // some are renewed seldom
			store.Apply(renew(id), nil)
			renewed[id] = now
		}
		all.learn(now, store)
		l, _ := store.Lease(id)
		end, exact := all.end(now, &l), renewed[id]+term(&l)
		require.GreaterOrEqual(t, end, exact)
		require.LessOrEqual(t, end-exact, markStep+(now-renewed[id])/exactness)
	}
	require.LessOrEqual(t, len(all.marks), maxMarks)

	due, next := all.due(now, store, 1000)
	for _, l := range due {
		require.LessOrEqual(t, renewed[l.ID]+term(&l)+clientPause, now)
		delete(renewed, l.ID)
	}
	require.NotEmpty(t, due)
	for id := range renewed {
		l, _ := store.Lease(id)
		end := all.end(now, &l) + clientPause
		require.Greater(t, end, now)
		require.LessOrEqual(t, next, max(end, now+endPause))
	}
	some, next := all.due(now, store, 1)
	require.Equal(t, due[:1], some)
	require.Equal(t, now, next, "there are more")
}

func TestAfterATimeWithoutALeaderLeasesGetANewChance(t *testing.T) {
	t.Parallel()
	const second = paxos.Time(time.Second)
	store, all := kv.New(kv.Limits{}), new(terms)
	for id, ttl := range []int64{1: 2, 2: 100, 3: 7200, 4: kv.MaxLeaseTTL} {
		store.Apply(grant(int64(id), ttl), nil)
	}
	all.learn(0, store)
	end := func(id int64) paxos.Time {
		l, _ := store.Lease(id)
		return (all.end(0, &l) - markStep) / second
	}
	require.EqualValues(t, 2, end(1))
	require.EqualValues(t, kv.MaxLeaseTTL, end(4))
	all.renewChance(90*second + markStep)
	require.EqualValues(t, 92, end(1), "a short one has its whole term again")
	require.EqualValues(t, 150, end(2), "a longer one has a minute")
	require.EqualValues(t, 7200, end(3), "one that lives on for long is as it was")
}

func TestANodeThatWasFrozenBeforeItLeadsGivesLeasesASecondChance(t *testing.T) {
	k := &leases{}
	require.True(t, k.mayHaveMissed(1, 7, false))
	require.False(t, k.mayHaveMissed(1, 7, false))
	require.True(t, k.mayHaveMissed(paxos.NoNode, 8, true), "it tries to lead")
	require.True(t, k.mayHaveMissed(2, 8, false), "only now can anybody renew")
	require.False(t, k.mayHaveMissed(2, 8, false))
}

// TestLeasesAcrossFaults has a cluster of three lose its leader, and then its majority.
func TestLeasesAcrossFaults(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	leader := c.leader()
	n := c.nodes[1+leader%3]

	// Many that end at once, and one that is kept alive through a node that does not lead.
	const kept, first, many = 7, 100, 3 * endingLeases
	do(t, n, grant(kept, 2))
	keeping, stop := context.WithCancel(t.Context())
	defer stop()
	alive := make(chan error, 1)
	go func() { alive <- keepAlive(keeping, n, kept) }()
	do(t, n, putUnder("kept", kept))
	for id := int64(first); id < first+many; id++ {
		do(t, n, grant(id, 2))
	}
	granted := time.Now()
	do(t, n, putUnder("gone", first+many-1))
	leases := func() int { return n.Status().Store.Leases }
	c.eventually("the leases to end that nobody renews", func() bool { return leases() <= 1 })
	require.GreaterOrEqual(t, time.Since(granted), 2*time.Second)
	require.Empty(t, response(t, must(n.ReadLocal(get("gone")))).KVs)

	c.stop(leader)
	second := c.leader()
	stop()
	require.NoError(t, <-alive)
	l := do(t, n, encode(kv.Request{
		Op: kv.OpLeaseTimeToLive, Lease: kv.Lease{ID: kept},
	})).Leases[0]
	require.EqualValues(t, 2, l.TTL, "it outlived its leader")
	left := n.LeaseTimeLeft(l)
	require.Greater(t, left, time.Duration(0))
	require.LessOrEqual(t, left, 2*time.Second)

	// The leader is alone for a while, and nobody can renew the lease. It must be there after that.
	n = c.nodes[second]
	third := 6 - leader - second
	c.stop(third)
	time.Sleep(2500 * time.Millisecond)
	c.start(third)
	renewed, err := n.KeepAlive(t.Context(), []int64{kept, 9999})
	require.NoError(t, err)
	require.EqualValues(t, 2, renewed[0].TTL)
	require.Equal(t, kv.Lease{ID: 9999}, renewed[1])
	c.eventually("the last lease to end", func() bool { return leases() == 0 })
	require.Empty(t, response(t, must(n.ReadLocal(get("kept")))).KVs)
}

func TestALeaseOutlivesAFrozenLeader(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.startAll()
	n := c.nodes[1]
	do(t, n, grant(1, 2))
	n.machine.mu.Lock() // nothing can be executed without it
	time.Sleep(2500 * time.Millisecond)
	n.machine.mu.Unlock()
	results := make(chan commandResult, base.PendingCommands)
	for started := 0; started < cap(results) && n.Start(put("k", "v"), &heard{to: results}); {
		started++ // so that the node is busy at first
	}
	time.AfterFunc(5*renewalPause, n.Work)
	renewed, err := n.KeepAlive(t.Context(), []int64{1})
	require.NoError(t, err)
	require.EqualValues(t, 2, renewed[0].TTL)
}

func must(b []byte, err error) []byte {
	if err != nil {
		panic(err)
	}
	return b
}

// keepAlive renews a lease until ctx is done. The error says that it had ended.
func keepAlive(ctx context.Context, n *Node, id int64) error {
	for ctx.Err() == nil {
		renewed, err := n.KeepAlive(ctx, []int64{id})
		if err == nil && renewed[0].TTL == 0 {
			return fmt.Errorf("lease %d has ended", id)
		}
		time.Sleep(300 * time.Millisecond)
	}
	return nil
}
