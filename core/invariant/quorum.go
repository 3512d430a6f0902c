package invariant

import (
	"slices"

	"github.com/synodlab/synod/core/paxos"
)

// A leader may act only on replies that have reached it. This file records those replies, and
// checks that each proposal and each confirmed read is backed by a quorum of them.

// A receivedPromise records that a candidate has received one disk's promise for a range of slots.
type receivedPromise struct {
	from diskBitSet
	span paxos.Span
	// The slots lie beyond the sender's window, so they are empty although it has not said so. Only
	// a candidate with lost votes may rely on that.
	implied bool
}

// Received reports that a message from the given disk has arrived. Call it before the replica's
// next Drain.
func (c *Checker) Received(from paxos.DiskID, m *paxos.Message) {
	if m.Kind != paxos.Promise && m.Kind != paxos.ReadOK {
		return
	}
	switch d := c.replicaUnlessStopped(from, m.From); {
	case d == nil:
	case m.Kind == paxos.Promise:
		b := c.stateOfBallot(m.Ballot)
		b.addPromise(d, m.Span)
		beyond := paxos.Span{Lo: m.Chosen + c.configActivationDelay + 1, Hi: paxos.Forever}
		b.addPromisePart(receivedPromise{d.diskSetBit, beyond, true})
	default:
		b := c.stateOfBallot(m.Ballot)
		if b.ackedReadRounds == nil {
			b.ackedReadRounds = map[diskBitSet]uint64{}
		}
		b.ackedReadRounds[d.diskSetBit] = max(b.ackedReadRounds[d.diskSetBit], m.Round)
	}
}

func (b *ballotState) addPromise(d *replicaState, span paxos.Span) {
	b.addPromisePart(receivedPromise{from: d.diskSetBit, span: span})
}

func (b *ballotState) addPromisePart(part receivedPromise) {
	if !slices.Contains(b.promises, part) {
		b.promises = append(b.promises, part)
	}
}

// promisersOf returns the disks whose promises for slot s are durable and have reached the ballot's
// owner, which runs on disk d.
func (b *ballotState) promisersOf(d *replicaState, s paxos.Slot) (from diskBitSet) {
	for _, part := range b.promises {
		if part.span.Has(s) && (!part.implied || d.hasLostVotes) {
			from |= part.from
		}
	}
	return from & b.promisedBy
}

// prepareQuorumSize returns how many voters of e must have reported a slot to the leader on disk s.
func (s *replicaState) prepareQuorumSize(e *membershipEpoch) int {
	if s.hasLostVotes { // such a leader needs only enough of them to overlap every accept quorum
		return countDisksInSet(e.voters) - e.members.Accept() + 1
	}
	return e.members.Prepare()
}

// checkSafeProposal checks that a leader's proposal p for slot s respects the result of Paxos phase
// 1. First, a prepare quorum must have promised p's ballot. Second, if a member of that quorum
// voted for a different value in s at a lower ballot b, then p's value must have been proposed at a
// ballot between b and p's own.
func (c *Checker) checkSafeProposal(d *replicaState, s paxos.Slot, p *proposal) {
	e := c.membershipAt(s)
	quorum := c.stateOfBallot(p.ballot).promisersOf(d, s) & e.voters
	// A configuration takes effect c.configActivationDelay slots after the slot in which it is
	// chosen. The voters of a slot further ahead than that cannot be known yet.
	if s > c.chosenPrefix()+c.configActivationDelay ||
		countDisksInSet(quorum) < d.prepareQuorumSize(e) {
		c.fail("prepared", s, "proposes without the promises of a quorum")
	}

	if c.singleReplica {
		return // the proposals of other nodes are unknown
	}

	var last paxos.Ballot
	for _, q := range c.proposalsBySlot[s-1] {
		if q.ballot < p.ballot && q.digest == p.digest {
			last = max(last, q.ballot)
		}
	}
	for _, q := range c.proposalsBySlot[s-1] {
		if last < q.ballot && q.ballot < p.ballot {
			quorum &^= q.voters
		}
	}
	if countDisksInSet(quorum) < d.prepareQuorumSize(e) {
		c.fail("prepared", s, "ignores a vote that was reported")
	}
}

// checkReadQuorums checks that the replica on disk d may answer a read with the state as of the
// slot given by index. The replica needs promises from a prepare quorum, and confirmations of its
// leadership from an accept quorum. It needs both in every configuration that was chosen at or
// before index and that applies to a later slot. Without a lease, the replica must have requested
// the confirmations after the read arrived.
func (c *Checker) checkReadQuorums(d *replicaState, r *pendingRead, index paxos.Slot, leased bool) {
	b := c.stateOfBallot(r.ballot)
	answered := d.diskSetBit
	for from, round := range b.ackedReadRounds {
		if leased || round >= r.round {
			answered |= from
		}
	}
	for i := range c.memberships {
		e := &c.memberships[i]
		if e.firstSlot > index+c.configActivationDelay ||
			(e.firstSlot <= index && e != c.membershipAt(index+1)) {
			continue
		}
		if countDisksInSet(b.promisersOf(d, max(e.firstSlot, index+1))&e.voters) <
			d.prepareQuorumSize(e) {
			c.fail("read", 0, "confirms a read before phase 1 is complete")
		}
		if countDisksInSet(answered&e.voters) < e.members.Accept() {
			c.fail("read", 0, "confirms a read without the answers of a quorum")
		}
	}
}
