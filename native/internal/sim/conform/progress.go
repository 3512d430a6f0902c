package conform

import (
	"hash/maphash"
	"math/bits"

	"github.com/synodlab/synod/core/paxos"
)

// This file states when a set of running, connected nodes must make progress. It is the statement
// in core/docs/testing.md, evaluated on the state of the model rather than by a replica.
//
// To decide whether a replica can recover a slot, take the running nodes that have not lost
// their vote in that slot. If the replica has lost its own vote, add it anyway, provided that a
// voter among those nodes has a vote at the lost vote's ballot or a higher one. The replica can
// recover the slot if the resulting nodes overlap every accept quorum.
//
// Only the disks that a configuration lists count as its voters. A replica does not count while it
// is fetching chosen entries that its disk has lost.
//
// A witness may know that a slot is chosen although no running replica does. It then counts only
// if the replicas can catch up from it. For each such slot, the witness must still store its vote,
// and some replica must meet two conditions:
//
//   - The replica has not lost a vote in that slot with a higher ballot than the witness's vote.
//   - Every accept quorum includes that replica or the witness.

// An Outlook says how much the cluster's state lets a set of nodes achieve.
type Outlook uint8

// The outlooks, each of which includes the earlier ones.
const (
	NoQuorum    Outlook = iota
	Quorum              // the nodes form the quorums, but too many of them have lost votes
	Recoverable         // they hold enough votes, and must make progress
)

// Outlook returns the outlook of the given nodes, each with the disk that it used last.
func (m *Monitor) Outlook(running paxos.NodeSet) Outlook {
	var replicas, witnesses nodes
	var prefix slot
	for id := running.Next(0); id != paxos.NoNode && !m.stopped; id = running.Next(id + 1) {
		switch d := m.diskInUse[id]; {
		case d == nil, d.replaying: // a replica does not count while it lacks chosen entries
		case d.replica == nil:
			witnesses |= d.modelNode.asSet()
		default:
			replicas = replicas | d.modelNode.asSet()
			prefix = max(prefix, d.chosenPrefix)
		}
	}

	// Any replica can fetch the slots up to prefix, so only the following window matters.
	open := paxos.Span{Lo: prefix + 1, Hi: prefix + 1 + m.window}
	all := replicas | witnesses.filter(func(w node) bool {
		return m.witnessCanBeCaughtUpWith(w, replicas, prefix)
	})
	all = all.filter(func(n node) bool { // a candidate asks only voters
		return !everySlotIn(open, func(s slot) bool { return !m.member(n, m.votersOf(s)) })
	})

	candidates := all & replicas
	switch {
	case candidates == 0 || !everySlotIn(open, func(s slot) bool {
		return m.hasPrepareQuorumSize(all, s) && m.acceptQuorum(all, m.configAt(s))
	}):
		return NoQuorum
	case candidates.filter(func(c node) bool {
		return everySlotIn(open, func(s slot) bool { return m.canRecoverSlot(c, all, s) })
	}) != 0:
		return Recoverable
	}
	return Quorum
}

func everySlotIn(span paxos.Span, holds func(slot) bool) bool {
	for s := span.Lo; s < span.Hi; s++ {
		if !holds(s) {
			return false
		}
	}
	return true
}

func (m *Monitor) votersOf(s slot) nodes { return m.configs[m.configAt(s)].voters }

func (m *Monitor) hasPrepareQuorumSize(q nodes, s slot) bool {
	return bits.OnesCount64(uint64(q&m.votersOf(s))) >= m.configs[m.configAt(s)].Members.Prepare()
}

// canRecoverSlot reports whether candidate c can find out from the nodes in all which value may
// have been chosen in slot s. The nodes that have not lost their vote there must overlap every
// accept quorum. The candidate counts among them if one has a vote as high as its own lost one.
func (m *Monitor) canRecoverSlot(c node, all nodes, s slot) bool {
	informed := all.filter(func(n node) bool { return m.lost.get(n, s) == 0 })
	if informed.filter(func(n node) bool { return m.vote.get(n, s) >= m.lost.get(c, s) }) != 0 {
		informed |= c.asSet()
	}
	return m.prepareQuorum(informed, m.configAt(s))
}

// witnessCanBeCaughtUpWith reports whether one of the replicas, which know the slots up to prefix,
// can learn the further slots that witness w knows to be chosen. Until then, w does not count.
func (m *Monitor) witnessCanBeCaughtUpWith(w node, replicas nodes, prefix slot) bool {
	d := m.trackers[w]
	return everySlotIn(paxos.Span{Lo: prefix + 1, Hi: d.chosenPrefix + 1}, func(s slot) bool {
		return s >= d.firstKeptSlot && replicas.filter(func(n node) bool {
			return m.lost.get(n, s) <= m.vote.get(w, s) &&
				m.prepareQuorum(n.asSet()|w.asSet(), m.configAt(s))
		}) != 0
	})
}

// noteWitnessReply records how far witness d knows the log to be chosen, and which votes it keeps.
func (m *Monitor) noteWitnessReply(d *nodeTracker, msg *paxos.Message) {
	m.diskInUse[msg.From] = d
	d.chosenPrefix = max(d.chosenPrefix, msg.Chosen)
	if msg.Kind == paxos.Beat {
		d.firstKeptSlot = msg.Span.Lo
		d.chosenPrefix = max(d.chosenPrefix, d.firstKeptSlot-1)
	}
}

// Hash adds the promises, votes and chosen prefixes of all nodes to h.
func (m *Monitor) Hash(h *maphash.Hash) {
	for _, d := range m.trackers {
		n := d.modelNode
		maphash.WriteComparable(h, [...]uint64{
			uint64(m.promised.get(n)),
			uint64(m.leading.get(n)),
			uint64(d.chosenPrefix),
		})
		maphash.WriteComparable(h, d.replaying)
		for s := d.chosenPrefix + 1; s <= d.chosenPrefix+m.window; s++ {
			b := m.vote.get(n, s)
			maphash.WriteComparable(h,
				[...]uint64{uint64(b), uint64(m.lost.get(n, s)), uint64(m.proposal.get(b, s))})
		}
	}
}
