package node

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
)

func expireAll(store *kv.Store, due []kv.Lease) {
	store.Apply(encode(kv.Request{Op: kv.OpLeaseExpire, Leases: due}), nil)
}

func TestExpiryQueueFindsTheSameExpiredLeasesAsAFullScan(t *testing.T) {
	testenv.Smoke(t)
	t.Parallel()
	draw := rand.New(rand.NewPCG(2, 2))
	store, all, now := kv.New(kv.Limits{}), new(leaseClock), paxos.Time(0)
	for range 2000 {
		now += paxos.Time(draw.Int64N(int64(second)))
		for range draw.IntN(20) {
			store.Apply(grant(1+draw.Int64N(300), 2<<draw.IntN(6)), nil)
			store.Apply(renew(1+draw.Int64N(300)), nil)
		}
		all.recordRenewals(now, store)
		switch draw.IntN(100) {
		case 0:
			all.extendForOutage(now, second)
		case 1: // a peer reports that the renewals happened earlier
			all.renewalTimesFromPeer.Store(
				&[]leaseRenewalTimestamp{{all.lastRenewalSeq, now - 5*second}})
			all.takeEarlierExpiryFlag()
		}
		due, next := all.expiredLeases(now, store, 1000)
		for l := range store.LeasesRenewedAfter(0) {
			end := all.revocationTime(now, &l)
			if slices.Contains(due, l) != (end <= now) ||
				next > max(end, now+minExpiryCheckInterval) {
				t.Fatalf("at %d, %v ends at %d, but got %v and %d", now, l, end, due, next)
			}
		}
		expireAll(store, due[:draw.IntN(len(due)+1)]) // the others are refused
	}
}

func TestExpiringOneLeaseDoesNotScanAllLeases(t *testing.T) {
	testenv.Smoke(t)
	t.Parallel()
	store := storeWithLeases(append(slices.Repeat([]int64{3600}, 5000), 10)...)
	examined, x := 0, new(leaseExpiryQueue)
	end := func(l kv.Lease) paxos.Time { examined++; return leaseDuration(&l) }
	_, next := x.expiredLeases(0, store, maxLeaseExpiryBatch, end)
	examined = 0
	due, _ := x.expiredLeases(next, store, maxLeaseExpiryBatch, end)
	require.Len(t, due, 1)
	require.LessOrEqual(t, examined, maxLeasesPerExpiryGroup)
}

func TestLeaseRenewalsDoNotGrowTheExpiryQueue(t *testing.T) {
	testenv.Smoke(t)
	t.Parallel()
	store, x := storeWithLeases(3600), new(leaseExpiryQueue)
	for range 100 {
		store.Apply(renew(1), nil)
		x.expiredLeases(0, store, maxLeaseExpiryBatch, func(l kv.Lease) paxos.Time {
			return leaseDuration(&l)
		})
	}
	require.LessOrEqual(t, x.groups.Len(), 2)
}

func TestLeaseExpiryMarginGrowsWithTheElectionTimeout(t *testing.T) {
	testenv.Smoke(t)
	t.Parallel()
	store, all := storeWithLeases(60), &leaseClock{electionTimeout: 10 * time.Second}
	all.recordRenewals(0, store)
	_, next := all.expiredLeases(0, store, 1)
	require.Equal(t, renewalTimeResolution+60*second+10*leaseTTLMargin, next)
}

// BenchmarkGrowthOfLeases grants, renews and expires one lease among many that stay.
func BenchmarkGrowthOfLeases(b *testing.B) {
	for _, n := range []int{6000, 60_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			store, all := storeWithLeases(slices.Repeat([]int64{1 << 30}, n)...), new(leaseClock)
			now := paxos.Time(0)
			all.recordRenewals(now, store)
			for b.Loop() {
				store.Apply(grant(-1, 2), nil)
				store.Apply(renew(-1), nil)
				all.recordRenewals(now, store)
				now += 5 * second
				due, _ := all.expiredLeases(now, store, maxLeaseExpiryBatch)
				require.Len(b, due, 1)
				expireAll(store, due)
			}
		})
	}
}
