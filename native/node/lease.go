package node

import (
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

const (
	// endingLeases is how many leases are brought to their end at a time: enough to have many end
	// soon, few enough to leave most of the window to clients.
	endingLeases = 128
	// endPause is the least time between two searches for leases that end. It makes them end that
	// much later at most, and keeps many that end one by one from costing much.
	endPause = 250 * paxos.Time(time.Millisecond)
	// clientPause is how much longer a lease lives than was promised. A client counts from the
	// answer, which it gets later, and may look at its clock each half second only, as etcd's does:
	// it must not hold a lock that another one gets.
	clientPause = 500 * paxos.Time(time.Millisecond)
	// grace is how long every lease lives at least after an outage, so that its client can
	// reconnect.
	grace = 3 * paxos.Time(time.Second)
	// standstill is a time between two calls of tend that means that the process was frozen, or the
	// store was busy with one batch for long.
	standstill = 2 * base.StatusPeriod
)

// MinLeaseTTL returns the seconds that a lease should have to live at least: clients must be able
// to renew it in time when the leader changes. It is etcd's rule.
func (n *Node) MinLeaseTTL() int64 {
	seconds := (3*n.cfg.Election/2 + time.Second - 1) / time.Second
	return max(kv.MinLeaseTTL, int64(seconds))
}

// LeaseTimeLeft returns how long a lease has to live unless it is renewed, as this node measures
// it. l is as a response or a copy of the store has it. 0 means that it may end at any moment, or
// has ended.
func (n *Node) LeaseTimeLeft(l kv.Lease) time.Duration {
	now := n.cfg.Now()
	left := n.machine.terms.end(now, &l) - now
	// The times of renewals are rounded up, so a little more than a term may be left.
	return time.Duration(min(max(left, 0), term(&l)))
}

func term(l *kv.Lease) paxos.Time { return paxos.Time(l.TTL) * paxos.Time(time.Second) }

// leases has the leases end whose time is over, while this node leads. Every node measures, so that
// a new leader goes on where the last one was, and each can tell the time that is left.
//
// What it proposes names the renewal that it measured from, and the log decides whether that was
// the last one. It is proposed at the ballot of this leader or not at all: a node that was frozen
// and wakes up as a follower ends nothing. When clients may have been unable to renew their leases,
// because nobody led or this node was frozen, all leases are extended by that time.
type leases struct {
	terms    *terms
	unserved paxos.Time // of the last view
	tended   paxos.Time // when tend was called last
	lookAt   paxos.Time // no lease ends before this time
}

// tend returns the commands that end leases, and when to call it again. clock is read for the times
// of renewals, which may have been executed after the view was made.
func (k *leases) tend(v *base.View, store *kv.Store,
	clock func() paxos.Time) (commands [][]byte, next paxos.Time) {
	now, stats := clock(), store.Stats()
	if outage := k.outage(v); outage > 0 {
		k.terms.excuse(now, outage)
	}
	if stats.Leases > 0 {
		k.lookAt = min(k.lookAt, k.terms.learn(now, store))
	}
	if k.terms.endsMoved() {
		k.lookAt = 0
	}
	if k.terms.share(now, v.Unserved); stats.Leases == 0 {
		return nil, paxos.Never
	}
	// While the alarm CORRUPT is on, the end of a lease would be refused, again and again.
	if !v.Leads || !v.Idle || stats.Alarms.Corrupt != 0 {
		return nil, paxos.Never
	}
	// The view's time decides, because the process may have been frozen since it was made.
	if v.Now >= k.lookAt {
		commands = k.end(v.Now, store)
	}
	return commands, k.lookAt
}

// outage returns for how long clients may have been unable to renew since it was called last. A
// frozen process shows in both measures, and must count only once.
func (k *leases) outage(v *base.View) paxos.Time {
	outage := v.Unserved - k.unserved
	if pause := v.Now - k.tended; pause >= standstill {
		outage = max(outage, pause)
	}
	k.unserved, k.tended = v.Unserved, v.Now
	return outage
}

// end returns the commands that end leases. Each lease has a command of its own, so that its keys
// are deleted in a revision of their own, as in etcd, and other commands can come in between.
func (k *leases) end(now paxos.Time, store *kv.Store) (commands [][]byte) {
	var due []kv.Lease
	due, k.lookAt = k.terms.due(now, store, endingLeases)
	for i := range due {
		r := kv.Request{Op: kv.OpLeaseExpire, Leases: due[i : i+1]}
		commands = append(commands, kv.AppendRequest(nil, &r))
	}
	return commands
}
