package invariant

import (
	"slices"

	"github.com/synodlab/synod/core/paxos"
)

// A leader may act only on replies that have reached it. This file records those replies, and
// checks that each proposal and each confirmed read is backed by a quorum of them.

// A promisePart records that a candidate has received one disk's promise for a range of slots.
type promisePart struct {
	from diskSet
	span paxos.Span
}

// Received reports that a message from the given disk has arrived. Call it before the replica's
// next Drain.
func (c *Checker) Received(from paxos.DiskID, m *paxos.Message) {
	if m.Kind != paxos.Promise && m.Kind != paxos.ReadOK {
		return
	}
	switch d := c.disk(from); {
	case d == nil:
	case m.Kind == paxos.Promise:
		c.ballot(m.Ballot).addPromisePart(d, m.Span)
	default:
		b := c.ballot(m.Ballot)
		if b.rounds == nil {
			b.rounds = map[diskSet]uint64{}
		}
		b.rounds[d.bit] = max(b.rounds[d.bit], m.Round)
	}
}

func (b *ballot) addPromisePart(d *disk, span paxos.Span) {
	if part := (promisePart{d.bit, span}); !slices.Contains(b.parts, part) {
		b.parts = append(b.parts, part)
	}
}

// promisersOf returns the disks whose promises for slot s are durable and have reached the ballot's
// owner.
func (b *ballot) promisersOf(s paxos.Slot) (from diskSet) {
	for _, part := range b.parts {
		if part.span.Has(s) {
			from |= part.from
		}
	}
	return from & b.promised
}

// reportsNeeded returns how many voters of e must have reported a slot to the leader on disk d.
func (d *disk) reportsNeeded(e *era) int {
	if d.lostVotes { // such a leader needs only enough of them to overlap every accept quorum
		return countDisks(e.voters) - e.members.Accept() + 1
	}
	return e.members.Prepare()
}

// checkPrepared checks that a leader's proposal p for slot s respects the result of Paxos phase 1.
// First, a prepare quorum must have promised p's ballot. Second, if a member of that quorum voted
// for a different value in s at a lower ballot b, then p's value must have been proposed at a
// ballot between b and p's own.
func (c *Checker) checkPrepared(d *disk, s paxos.Slot, p *proposal) {
	e := c.eraOf(s)
	quorum := c.ballot(p.ballot).promisersOf(s) & e.voters
	// A configuration takes effect c.window slots after the slot in which it is chosen. The voters
	// of a slot further ahead than that cannot be known yet.
	if s > c.prefix()+c.window || countDisks(quorum) < d.reportsNeeded(e) {
		c.fail("prepared", s, "proposes without the promises of a quorum")
	}
	if c.isolated {
		return // the proposals of other nodes are unknown
	}
	var last paxos.Ballot
	for _, q := range c.slots[s-1] {
		if q.ballot < p.ballot && q.digest == p.digest {
			last = max(last, q.ballot)
		}
	}
	for _, q := range c.slots[s-1] {
		if last < q.ballot && q.ballot < p.ballot {
			quorum &^= q.voters
		}
	}
	if countDisks(quorum) < d.reportsNeeded(e) {
		c.fail("prepared", s, "ignores a vote that was reported")
	}
}

// checkConfirmed checks that the replica on disk d may answer a read with the state as of the slot
// given by index. The replica needs promises from a prepare quorum, and confirmations of its
// leadership from an accept quorum. It needs both in every configuration that was chosen at or
// before index and that applies to a later slot. Without a lease, the replica must have requested
// the confirmations after the read arrived.
func (c *Checker) checkConfirmed(d *disk, r *read, index paxos.Slot, leased bool) {
	b, answered := c.ballot(r.ballot), d.bit
	for from, round := range b.rounds {
		if leased || round >= r.round {
			answered |= from
		}
	}
	for i := range c.eras {
		e := &c.eras[i]
		if e.from > index+c.window || e.from <= index && e != c.eraOf(index+1) {
			continue
		}
		if countDisks(b.promisersOf(max(e.from, index+1))&e.voters) < d.reportsNeeded(e) {
			c.fail("read", 0, "confirms a read before phase 1 is complete")
		}
		if countDisks(answered&e.voters) < e.members.Accept() {
			c.fail("read", 0, "confirms a read without the answers of a quorum")
		}
	}
}
