package invariant

import (
	"bytes"
	"encoding/binary"
	"math/bits"

	"github.com/synodlab/synod/core/paxos"
)

// voteHistory records every proposal and durable vote in the cluster, and the entries that those
// votes have chosen.
type voteHistory struct {
	configActivationDelay paxos.Slot
	replicas              []*replicaState
	ballots               map[paxos.Ballot]*ballotState
	proposalsBySlot       [][]proposal // the proposals for slot s are at index s-1
	chosen                []proposal   // the chosen entries, in slot order
	memberships           []membershipEpoch
}

// A diskBitSet has one bit for each disk.
type diskBitSet uint64

// maxDisks is the number of disks that fit in a diskBitSet. A Checker stops checking if it sees
// more disks than that.
const maxDisks = 64

func countDisksInSet(s diskBitSet) int { return bits.OnesCount64(uint64(s)) }

type replicaState struct {
	diskID          paxos.DiskID
	diskSetBit      diskBitSet
	node            paxos.NodeID       // the node that uses the disk, or NoNode if it is not known yet
	promised        paxos.Ballot       // the highest ballot in a durable record
	unsyncedRecords []pendingLogRecord // records that are not durable yet
	pendingReads    []pendingRead      // reads that are not confirmed yet

	replaying             bool
	hasLostVotes          bool       // the replica was told that its disk has lost votes
	deliveredSlot         paxos.Slot // the last chosen slot returned for execution
	installedSnapshotSlot paxos.Slot // the last slot skipped by installing a snapshot
	loggedSnapshotSlot    paxos.Slot // slot of the last snapshot that the log records as installed
}

// noteNode records that the disk seems to belong to node n, unless its node is already known.
func (s *replicaState) noteNode(n paxos.NodeID) {
	if s.node == paxos.NoNode {
		s.node = n
	}
}

// A pendingLogRecord describes a log record, leaving out its entries.
type pendingLogRecord struct {
	kind   paxos.Kind
	lsn    paxos.LSN
	ballot paxos.Ballot
	span   paxos.Span
}

type pendingRead struct {
	ballot   paxos.Ballot
	round    uint64
	minIndex paxos.Slot // the highest slot that any replica had executed when the read began
}

type ballotState struct {
	promisedBy          diskBitSet // disks with a durable record at exactly this ballot
	nextCommitCheckSlot paxos.Slot // first proposed slot that checkCommitIndex has not seen, or 0

	// The replies that have reached the ballot's owner.
	promises        []receivedPromise
	ackedReadRounds map[diskBitSet]uint64 // the highest read round that each disk has confirmed
}

type proposal struct {
	ballot paxos.Ballot
	entry  paxos.Entry // Data is kept only for a configuration
	digest uint64
	voters diskBitSet // disks on which the vote is durable
}

// entryDigest returns a hash of the whole entry. Unlike Entry.Digest, it covers the payload.
func entryDigest(e *paxos.Entry) uint64 {
	const odd = 0x9e3779b97f4a7c15
	h := e.Digest()
	data := e.Data
	for ; len(data) >= 8; data = data[8:] {
		h = bits.RotateLeft64(h^binary.LittleEndian.Uint64(data), 29) * odd
	}
	for _, b := range data {
		h = (h ^ uint64(b)) * odd
	}
	return h
}

func newProposal(b paxos.Ballot, e *paxos.Entry) proposal {
	p := proposal{ballot: b, entry: *e, digest: entryDigest(e)}
	p.entry.Data = nil
	if e.Kind == paxos.Configure {
		p.entry.Data = bytes.Clone(e.Data)
	}
	return p
}

// A membershipEpoch is one cluster configuration, with the first slot to which it applies.
// Configurations are numbered from 1 by their position in voteHistory.memberships.
type membershipEpoch struct {
	firstSlot paxos.Slot
	members   paxos.Members
	voters    diskBitSet
}

func (h *voteHistory) init(g *paxos.Genesis) {
	h.configActivationDelay = paxos.Slot(g.Limits.Window)
	h.ballots = map[paxos.Ballot]*ballotState{}
	founders, _ := g.Members()
	h.addMembership(1, &founders)
}

func (h *voteHistory) chosenPrefix() paxos.Slot { return paxos.Slot(len(h.chosen)) }

func (h *voteHistory) replicaByDiskID(id paxos.DiskID) *replicaState {
	for _, d := range h.replicas {
		if d.diskID == id {
			return d
		}
	}
	d := &replicaState{diskID: id, diskSetBit: 1 << len(h.replicas), node: paxos.NoNode}
	h.replicas = append(h.replicas, d)
	return d
}

func (h *voteHistory) stateOfBallot(b paxos.Ballot) *ballotState {
	known := h.ballots[b]
	if known == nil {
		known = &ballotState{}
		h.ballots[b] = known
	}
	return known
}

// findProposal returns the proposal for slot s at ballot b, or nil if there is none.
func (h *voteHistory) findProposal(s paxos.Slot, b paxos.Ballot) *proposal {
	if s == 0 || s > paxos.Slot(len(h.proposalsBySlot)) {
		return nil
	}
	for i := range h.proposalsBySlot[s-1] {
		if p := &h.proposalsBySlot[s-1][i]; p.ballot == b {
			return p
		}
	}
	return nil
}

func (h *voteHistory) addMembership(from paxos.Slot, m *paxos.Members) {
	e := membershipEpoch{firstSlot: from, members: *m}
	for n := m.Voters().Next(0); n != paxos.NoNode; n = m.Voters().Next(n + 1) {
		d := h.replicaByDiskID(m.Disk(n))
		d.noteNode(n)
		e.voters |= d.diskSetBit
	}
	h.memberships = append(h.memberships, e)
}

// membershipAt returns the cluster configuration that applies to slot s. s must be at most
// h.configActivationDelay slots above the last chosen slot, because the configurations of later
// slots are not known yet.
func (h *voteHistory) membershipAt(s paxos.Slot) *membershipEpoch {
	i := len(h.memberships) - 1
	for i > 0 && h.memberships[i].firstSlot > s {
		i--
	}
	return &h.memberships[i]
}

// maxPendingConfigs is the protocol's limit on configurations that are chosen but not yet in
// effect.
const maxPendingConfigs = 6

// markChosen appends p to the chosen entries. If p is a membership change chosen in slot s, it
// takes effect at slot s + h.configActivationDelay. The change is ignored if it was made for an
// outdated configuration, or if maxPendingConfigs changes are already waiting to take effect.
func (h *voteHistory) markChosen(p proposal) {
	h.chosen = append(h.chosen, p)
	data := p.entry.Data
	s := h.chosenPrefix()
	n := len(h.memberships)
	if len(data) < 4 || int(binary.LittleEndian.Uint32(data)) != n ||
		(n > maxPendingConfigs && h.memberships[n-maxPendingConfigs].firstSlot > s) {
		return
	}
	if m, err := paxos.DecodeMembers(data[4:]); err == nil {
		h.addMembership(s+h.configActivationDelay, &m)
	}
}

func (h *voteHistory) hasQuorum(s paxos.Slot, p *proposal) bool {
	e := h.membershipAt(s)
	return countDisksInSet(p.voters&e.voters) >= e.members.Accept()
}

// noteProposals records that ballot b proposed entries for the slots starting at first, and checks
// that they do not conflict with earlier proposals.
func (c *Checker) noteProposals(b paxos.Ballot, first paxos.Slot, entries []paxos.Entry) {
	known := c.stateOfBallot(b)
	if known.nextCommitCheckSlot == 0 || first < known.nextCommitCheckSlot {
		known.nextCommitCheckSlot = first
	}
	for i := range entries {
		s := first + paxos.Slot(i)
		digest := entryDigest(&entries[i])
		if p := c.findProposal(s, b); p != nil {
			if p.digest != digest {
				c.fail("proposal", s, "has a second value at one ballot")
			}
			continue
		}
		if s <= c.chosenPrefix() && c.chosen[s-1].ballot < b && c.chosen[s-1].digest != digest {
			c.fail("proposal", s, "proposes another value than the chosen one")
		}
		for paxos.Slot(len(c.proposalsBySlot)) < s {
			c.proposalsBySlot = append(c.proposalsBySlot, nil)
		}
		c.proposalsBySlot[s-1] = append(c.proposalsBySlot[s-1], newProposal(b, &entries[i]))
	}
}

// noteRecordDurable records that the log record w is durable on disk d. If the votes in w complete
// a quorum, it marks their slots as chosen.
func (c *Checker) noteRecordDurable(d *replicaState, w *pendingLogRecord) {
	// A snapshot promises nothing. Native nodes keep their feature level in its ballot field.
	if w.ballot == 0 || w.kind == paxos.Snapshot {
		return
	}
	d.promised = max(d.promised, w.ballot)
	c.stateOfBallot(w.ballot).promisedBy |= d.diskSetBit
	if w.kind != paxos.Accepted {
		return
	}
	for s := w.span.Lo; s < w.span.Hi; s++ {
		if p := c.findProposal(s, w.ballot); p != nil {
			p.voters |= d.diskSetBit
			c.checkQuorums(s)
		}
	}
	last := paxos.Slot(len(c.proposalsBySlot))
	for s := c.chosenPrefix() + 1; s == c.chosenPrefix()+1 && s <= last; s++ {
		c.checkQuorums(s)
	}
}

// checkQuorums marks slot s as chosen if a proposal has an accept quorum, and fails if a second
// value has one. It skips a slot whose configuration may still be unknown.
func (c *Checker) checkQuorums(s paxos.Slot) {
	for i := range c.proposalsBySlot[s-1] {
		switch p := &c.proposalsBySlot[s-1][i]; {
		case c.singleReplica || s > c.chosenPrefix()+1 || !c.hasQuorum(s, p):
		case s > c.chosenPrefix():
			c.markChosen(*p)
		case p.digest != c.chosen[s-1].digest:
			c.fail("chosen", s, "completes a quorum for a second value")
		}
	}
}
