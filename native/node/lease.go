package node

import (
	"sort"
	"sync"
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
	// newChance bounds what a lease gets when clients may have been unable to renew it for a while.
	newChance = paxos.Time(time.Minute)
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

// terms measure how long leases have to live, by the clock of this node. A lease may end late, but
// never early, so all that is rounded here is rounded up.
//
// Nothing is kept of each lease. Renewals are numbered in the order of the log, so a few marks tell
// when each of them was executed here.
type terms struct {
	mu      sync.Mutex // clients ask while the apply job writes
	marks   []mark     // in the order of their numbers, and of their times
	renewed uint64     // the highest number that was seen
	// chance is when all leases got a new chance to be renewed: none ends within newChance or its
	// own term from then on.
	chance paxos.Time
}

// mark says that the renewals up to a number were executed here at that time or before.
type mark struct {
	renewal uint64
	at      paxos.Time
}

const (
	markStep = 100 * paxos.Time(time.Millisecond)
	// exactness says what part of the time since a renewal a mark may be late by.
	exactness = 100
	// maxMarks is more than are left of the marks of some years.
	maxMarks = 4096
)

// learn notes when the leases were renewed that the store has new, and returns when the first of
// them ends.
func (t *terms) learn(now paxos.Time, store *kv.Store) (first paxos.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	first, before := paxos.Never, t.renewed
	for l := range store.LeasesRenewedAfter(t.renewed) {
		first, t.renewed = min(first, now+term(&l)), l.Renewal
	}
	if t.renewed != before {
		t.mark(mark{t.renewed, now - now%markStep + markStep})
	}
	return first
}

func (t *terms) mark(m mark) {
	n := len(t.marks)
	if n > 0 && t.marks[n-1].at == m.at {
		t.marks[n-1].renewal = m.renewal
		return
	}
	if n >= maxMarks {
		// The one behind a mark can stand for both, if that is not much later: the longer ago a
		// renewal was, the less exact its time needs to be.
		kept := t.marks[:1]
		for i := 1; i < n-1; i++ {
			gap := t.marks[i+1].at - kept[len(kept)-1].at
			if gap > (m.at-t.marks[i].at)/exactness {
				kept = append(kept, t.marks[i])
			}
		}
		t.marks = append(kept, t.marks[n-1])
	}
	t.marks = append(t.marks, m)
}

// renewChance has all leases live on for a while.
func (t *terms) renewChance(now paxos.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.chance = now
}

// end tells when a lease ends.
func (t *terms) end(now paxos.Time, l *kv.Lease) paxos.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := sort.Search(len(t.marks), func(i int) bool { return t.marks[i].renewal >= l.Renewal })
	return t.endFrom(now, l, i)
}

// endFrom is end for a lease whose renewal belongs to mark i. A lease without a mark
// was renewed just now.
func (t *terms) endFrom(now paxos.Time, l *kv.Lease, i int) paxos.Time {
	renewed := now
	if i < len(t.marks) {
		renewed = t.marks[i].at
	}
	return max(renewed+term(l), t.chance+min(term(l), newChance))
}

// due lists leases whose time is over, at most that many, and tells when to look for more.
func (t *terms) due(now paxos.Time, store *kv.Store, most int) (due []kv.Lease, next paxos.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := 0
	next = paxos.Never
	for l := range store.LeasesRenewedAfter(0) {
		for i < len(t.marks) && t.marks[i].renewal < l.Renewal {
			i++
		}
		end := t.endFrom(now, &l, i) + clientPause
		if end > now {
			next = min(next, end)
			continue
		}
		if due = append(due, l); len(due) == most {
			return due, now
		}
	}
	if len(due) > 0 {
		next = now // an end may be refused, by an alarm that comes before it
	}
	return due, max(next, now+endPause)
}

// leases has the leases end whose time is over, while this node leads. Every node measures, so that
// a new leader goes on where the last one was, and each can tell the time that is left.
//
// What it proposes names the renewal that it measured from, and the log decides whether that was
// the last one. It is proposed at the ballot of this leader or not at all: a node that was frozen
// and wakes up as a follower ends nothing. When clients may have been unable to renew their leases,
// since nobody led or the leader was frozen, all leases get a new chance. A leader that does not
// reach the others resigns, so that is as if nobody led.
type leases struct {
	terms  *terms
	ballot paxos.Ballot // of the leader that was followed last
	tended paxos.Time   // when tend was called last
	lookAt paxos.Time   // no lease ends before this time
}

// tend returns the commands that end leases, and when to call it again. clock is read for the times
// of renewals, which may have been executed after the view was made.
func (k *leases) tend(v *base.View, store *kv.Store,
	clock func() paxos.Time) (commands [][]byte, next paxos.Time) {
	frozen := v.Now-k.tended >= standstill
	k.tended = v.Now
	stats := store.Stats()
	if stats.Leases == 0 {
		return nil, paxos.Never
	}
	now := clock()
	k.lookAt = min(k.lookAt, k.terms.learn(now, store))
	if k.mayHaveMissed(v.Leader, v.Ballot, frozen) {
		k.terms.renewChance(now)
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

// mayHaveMissed reports whether clients may have been unable to renew since it was called last:
// this node was frozen, or somebody leads who did not before. The ballot of a node that only tries
// to lead does not count: nobody can renew before it leads.
func (k *leases) mayHaveMissed(leader paxos.NodeID, ballot paxos.Ballot, frozen bool) bool {
	if leader == paxos.NoNode || ballot == k.ballot {
		return frozen
	}
	k.ballot = ballot
	return true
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
