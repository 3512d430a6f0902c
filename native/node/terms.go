package node

import (
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
)

// terms measure how long leases have to live, by the clock of this node. A lease may end late, but
// never early, so all that is rounded here is rounded up.
//
// Nothing is kept of each lease. Renewals are numbered in the order of the log, so a few marks tell
// when each of them was executed here.
type terms struct {
	mu      sync.Mutex // clients ask while the apply job writes
	marks   []mark     // in the order of their numbers, and of their times
	renewed uint64     // the highest number that was seen
	// resumedAt is when the last outage ended. No lease ends within grace from then on.
	resumedAt paxos.Time

	// Marks are exchanged with peers by the loop, which must not wait for mu.
	shared   atomic.Pointer[sharedMarks]
	sharedAt paxos.Time // when the copy is refreshed next
	heard    atomic.Pointer[[]mark]
	adopted  bool // some of those have moved marks back, so leases may end sooner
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
		t.mark(mark{t.renewed, roundUp(now)})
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

// excuse extends all leases by an outage that has just ended, because no client could renew them
// meanwhile.
func (t *terms) excuse(now, outage paxos.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.resumedAt, t.sharedAt = now, 0
	for i := range t.marks {
		t.marks[i].at = min(t.marks[i].at+outage, roundUp(now))
	}
}

func roundUp(at paxos.Time) paxos.Time { return at - at%markStep + markStep }

// end tells when a lease ends.
func (t *terms) end(now paxos.Time, l *kv.Lease) paxos.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.adopt()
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
	return max(renewed+term(l), t.resumedAt+min(term(l), grace))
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
