package node

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

func grant(id, ttl int64) []byte {
	return encode(kv.Request{Op: kv.OpLeaseGrant, Lease: kv.Lease{ID: id, TTL: ttl}})
}

func putWithLease(key string, lease int64) []byte {
	return encode(kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte(key), Lease: lease}})
}

func renew(ids ...int64) []byte {
	r := kv.Request{Op: kv.OpLeaseKeepAlive}
	for _, id := range ids {
		r.Leases = append(r.Leases, kv.Lease{ID: id})
	}
	return encode(r)
}

// TestLeaseMayExpireLateButNeverEarly renews leases at random times for hours, and compares each
// expiry time with one computed from a full list of the renewals.
func TestLeaseMayExpireLateButNeverEarly(t *testing.T) { // B-36, B-43
	testenv.Smoke(t)
	t.Parallel()
	draw := rand.New(rand.NewPCG(1, 1))
	store, all := kv.New(kv.Limits{}), new(leaseClock)
	renewed := map[int64]paxos.Time{}
	for id := int64(1); id <= 40; id++ {
		store.Apply(grant(id, 1<<min(id, 14)), nil)
		renewed[id] = 0
	}
	now := paxos.Time(0)
	all.recordRenewals(now, store)
	for range 100_000 {
		now += paxos.Time(draw.Int64N(int64(second)))
		id := 1 + draw.Int64N(int64(len(renewed)))
		if id%7 != 0 || draw.IntN(1000) == 0 { // every seventh lease is rarely renewed
			store.Apply(renew(id), nil)
			renewed[id] = now
		}
		all.recordRenewals(now, store)
		l, _ := store.Lease(id)
		end, exact := all.expiry(now, &l), renewed[id]+leaseDuration(&l)
		require.GreaterOrEqual(t, end, exact)
		require.LessOrEqual(t, end-exact,
			renewalTimeResolution+(now-renewed[id])/renewalAgeErrorDivisor)
	}
	require.LessOrEqual(t, len(all.renewalTimes), maxRenewalTimes)

	due, next := all.expiredLeases(now, store, 1000)
	for _, l := range due {
		require.LessOrEqual(t, renewed[l.ID]+leaseDuration(&l)+leaseTTLMargin, now)
		delete(renewed, l.ID)
	}
	require.NotEmpty(t, due)
	for id := range renewed {
		l, _ := store.Lease(id)
		end := all.expiry(now, &l) + leaseTTLMargin
		require.Greater(t, end, now)
		require.LessOrEqual(t, next, max(end, now+minExpiryCheckInterval))
	}
	some, next := all.expiredLeases(now, store, 1)
	require.Equal(t, due[:1], some)
	require.Equal(t, now, next, "there are more")
}

const second = paxos.Time(time.Second)

// storeWithLeases returns a store with leases of these TTLs, whose IDs start at 1.
func storeWithLeases(ttls ...int64) *kv.Store {
	store := kv.New(kv.Limits{})
	for i, ttl := range ttls {
		store.Apply(grant(int64(i+1), ttl), nil)
	}
	return store
}

func expirySeconds(all *leaseClock, store *kv.Store, id int64) paxos.Time {
	l, _ := store.Lease(id)
	return all.expiry(0, &l) / second
}

func TestOutageExtendsLeasesAndLeavesAGracePeriod(t *testing.T) {
	testenv.Smoke(t)
	store, all := storeWithLeases(2, 81, 100, kv.MaxLeaseTTL), new(leaseClock)
	all.recordRenewals(0, store)
	all.extendForOutage(90*second, 10*second)
	for id, want := range map[int64]struct{ reported, revoked paxos.Time }{
		1: {12, 92}, // the grace is no longer than the TTL
		2: {91, 93},
		3: {110, 110},
		4: {kv.MaxLeaseTTL + 10, kv.MaxLeaseTTL + 10},
	} {
		l, _ := store.Lease(id)
		require.Equal(t, want.reported, expirySeconds(all, store, id))
		require.Equal(t, want.revoked, all.revocationTime(0, &l)/second)
	}
}

func TestProcessPauseExtendsLeasesOnlyOnce(t *testing.T) {
	testenv.Smoke(t)
	k := &leaseExpirer{}
	require.Zero(t, k.clientDowntimeSinceLastTick(&base.View{Now: second / 2}))
	require.Equal(t, 5*second,
		k.clientDowntimeSinceLastTick(&base.View{Now: 5*second + second/2, Downtime: 5 * second}))
	require.Equal(t, 2*second,
		k.clientDowntimeSinceLastTick(&base.View{Now: 6 * second, Downtime: 7 * second}))
	require.Equal(t, 3*second,
		k.clientDowntimeSinceLastTick(&base.View{Now: 9 * second, Downtime: 7 * second}))
}

func TestRestartedNodeLearnsFromAPeerWhenLeasesWereRenewed(t *testing.T) {
	testenv.Smoke(t)
	store, peer, restarted := storeWithLeases(300, 300), new(leaseClock), new(leaseClock)
	peer.recordRenewals(1000*second, store)
	store.Apply(renew(2), nil)
	peer.recordRenewals(1100*second, store)
	peer.publishRenewalTimes(1200*second, 0)
	require.Nil(t, peer.encodeRenewalAges(1200*second, second),
		"it has not taken the last outage in")

	store.Apply(grant(3, 300), nil) // the peer has not seen this lease yet
	restarted.recordRenewals(5*second, store)
	restarted.receivePeerRenewalAges(6*second, peer.encodeRenewalAges(1200*second, 0))
	require.EqualValues(t, 106, expirySeconds(restarted, store, 1))
	require.EqualValues(t, 206, expirySeconds(restarted, store, 2))
	require.EqualValues(t, 305, expirySeconds(restarted, store, 3))
}

func FuzzReceivedRenewalAgesKeepRenewalsInOrder(f *testing.F) {
	testenv.Smoke(f)
	f.Add([]byte{1, 200, 1, 1, 5})
	f.Fuzz(func(t *testing.T, note []byte) {
		store, all := storeWithLeases(10, 10, 10), new(leaseClock)
		all.recordRenewals(second, store)
		all.receivePeerRenewalAges(second, note)
		all.takeEarlierExpiryFlag()
		require.Equal(t, all.lastRenewalSeq, all.renewalTimes[len(all.renewalTimes)-1].sequence)
		for i, m := range all.renewalTimes[1:] {
			require.Greater(t, m.sequence, all.renewalTimes[i].sequence)
			require.Greater(t, m.appliedAt, all.renewalTimes[i].appliedAt)
		}
	})
}

func TestRestartedNodeKnowsHowLongALeaseHasLeft(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	leader := c.leader()
	follower := leader%3 + 1
	do(t, c.nodes[follower], grant(1, 300))
	l := do(t, c.nodes[leader], renew(1)).Leases[0]
	c.stop(follower)
	time.Sleep(3 * time.Second)
	c.start(follower)
	c.eventually("the nodes to agree", func() bool {
		return c.nodes[follower].LeaseTimeLeft(l)-c.nodes[leader].LeaseTimeLeft(l) < time.Second
	})
}

// TestLeasesSurviveLossOfLeaderAndQuorum has a cluster of three lose its leader, and then its
// majority.
func TestLeasesSurviveLossOfLeaderAndQuorum(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	leader := c.leader()
	n := c.nodes[1+leader%3]

	// Many leases expire at once, while one is kept alive through a follower.
	const kept, first, many = 7, 100, 3 * maxLeaseExpiryBatch
	do(t, n, grant(kept, 2))
	keepAliveCtx, stop := context.WithCancel(t.Context())
	defer stop()
	alive := make(chan error, 1)
	go func() { alive <- keepAlive(keepAliveCtx, n, kept) }()
	do(t, n, putWithLease("kept", kept))
	var lastRequested time.Time
	for id := int64(first); id < first+many; id++ {
		lastRequested = time.Now()
		do(t, n, grant(id, 2))
	}
	do(t, n, putWithLease("gone", first+many-1))
	leases := func() int { return n.Status().Store.Leases }
	c.eventually("the leases to end that nobody renews", func() bool { return leases() <= 1 })
	require.GreaterOrEqual(t, time.Since(lastRequested), 2*time.Second)
	require.Empty(t, decodeOK(t, must(n.ReadLocal(get("gone")))).KVs)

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

	// The leader is without a quorum for a while, so the lease cannot be renewed. It must still
	// exist afterwards.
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
	require.Empty(t, decodeOK(t, must(n.ReadLocal(get("kept")))).KVs)
}

func TestLeaseSurvivesAPauseOfTheLeader(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.startAll()
	n := c.nodes[1]
	do(t, n, grant(1, 2))
	n.machine.mu.Lock() // block the store, so that it executes nothing
	time.Sleep(2500 * time.Millisecond)
	n.machine.mu.Unlock()
	results := make(chan commandResult, base.PendingCommands)
	for started := 0; started < cap(results) &&
		n.Start(put("k", "v"), &testWaiter{results: results}); {
		started++ // fill the queue, so that the renewal meets an overloaded node
	}
	time.AfterFunc(5*renewalBatchDelay, n.Work)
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

// keepAlive renews a lease until ctx is done. It returns an error if the lease has expired.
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

func TestRenewalOfMoreLeasesThanFitACommandRenewsThemAll(t *testing.T) {
	testenv.Smoke(t)
	withQuietNode(t, func(t *testing.T, n *quietNode) {
		ids := make([]int64, 2*kv.MaxLeaseBatch+1)
		for i := range ids {
			ids[i] = int64(1 + i%3)
		}
		do(t, n.Node, grant(1, 10))
		do(t, n.Node, grant(2, 20))
		last := do(t, n.Node, grant(3, 30)).Leases[0].Renewal

		renewed, err := n.KeepAlive(t.Context(), ids)
		require.NoError(t, err)
		for i, id := range ids {
			require.Equal(t, kv.Lease{ID: id, TTL: 10 * id, Renewal: last + uint64(1+i)}, renewed[i])
		}
	})
}
