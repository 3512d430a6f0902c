package node

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// A leaseModel drives the lease expirers of several nodes through slow batches, outages, restarts
// and late notes. It compares them with the exact time of each renewal.
type leaseModel struct {
	*rand.Rand
	t         *testing.T
	now       paxos.Time
	store     *kv.Store
	renewedAt map[int64]paxos.Time
	nodes     [3]*leaseModelNode
	leader    int
	expiries  int
}

type leaseModelNode struct {
	leaseExpirer
	startedAt paxos.Time // its clock counts from here
	downtime  paxos.Time
}

func (m *leaseModel) restart(i int) {
	m.nodes[i] = &leaseModelNode{startedAt: m.now}
	m.nodes[i].clock = new(leaseClock)
}

// pass lets time go by: mostly a little, and sometimes about as much as an outage needs.
func (m *leaseModel) pass() {
	longest := second / 10
	if m.IntN(30) == 0 {
		longest = 3 * minOutageDuration / 2
	}
	m.now += paxos.Time(m.Int64N(int64(longest)))
}

func (m *leaseModel) executeCommand() {
	id := 1 + m.Int64N(40)
	switch _, exists := m.store.Lease(id); {
	case !exists:
		m.store.Apply(grant(id, 2<<m.IntN(4)), nil)
	case m.IntN(5) == 0:
		m.store.Apply(encode(kv.Request{Op: kv.OpLeaseRevoke, Lease: kv.Lease{ID: id}}), nil)
	default:
		m.store.Apply(renew(id), nil)
	}
	m.renewedAt[id] = m.now
}

// tick ends a batch that began at the given time.
func (m *leaseModel) tick(i int, began paxos.Time) {
	n := m.nodes[i]
	local := m.now - n.startedAt
	view := base.View{Now: began - n.startedAt, Downtime: n.downtime, Leads: i == m.leader, Idle: true}
	commands, _ := n.tick(&view, m.store, func() paxos.Time { return local })

	for l := range m.store.LeasesRenewedAfter(0) {
		end := n.startedAt + n.clock.expiry(local, &l)
		if early := m.renewedAt[l.ID] + leaseDuration(&l) - end; early > 0 {
			m.t.Fatalf("node %d would end lease %d early by %d ns", i, l.ID, early)
		}
	}
	for _, command := range commands {
		require.True(m.t, view.Leads)
		for _, l := range decodeOK(m.t, m.store.Apply(command, nil)).Leases {
			require.GreaterOrEqual(m.t, m.now, m.renewedAt[l.ID]+leaseDuration(&l)+leaseTTLMargin)
			m.expiries++
		}
	}
}

func (m *leaseModel) disturb() {
	i := m.IntN(len(m.nodes))
	n := m.nodes[i]
	switch m.IntN(100) {
	case 0:
		m.restart(i)
	case 1:
		n.downtime += paxos.Time(m.Int64N(int64(3 * second)))
	case 2, 3:
		m.leader = i
	case 4, 5, 6, 7, 8:
		peer := m.nodes[(i+1)%len(m.nodes)]
		note := peer.clock.encodeRenewalAges(m.now-peer.startedAt, peer.downtime)
		m.pass()
		m.executeCommand()
		n.clock.receivePeerRenewalAges(m.now-n.startedAt, note)
	}
}

func TestLeaseClocksNeverRunAheadInAnyOrderOfSteps(t *testing.T) {
	testenv.Smoke(t)
	t.Parallel()
	m := &leaseModel{
		Rand:      rand.New(rand.NewPCG(3, 3)),
		t:         t,
		store:     kv.New(kv.Limits{}),
		renewedAt: map[int64]paxos.Time{},
	}
	for i := range m.nodes {
		m.restart(i)
	}

	for range 10_000 {
		m.disturb()
		began := m.now
		m.pass()
		m.executeCommand()
		m.pass()
		for i := range m.nodes {
			m.tick(i, began)
		}
	}
	require.Greater(t, m.expiries, 100)
}
