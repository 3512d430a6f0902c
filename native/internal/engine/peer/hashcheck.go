package peer

import (
	"cmp"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/storage"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/wire"
)

// stateHashHistoryLen is the number of recent slots for which a node remembers its state hash. It
// must cover the slots that can be executed while a peer's hash is in transit.
const stateHashHistoryLen = 1 << 14

// maxHashChecksWithoutMajority is how many consecutive checks may find that no majority of the
// voters has the same state. After that, the states count as diverged. The delay gives all nodes
// time to receive each other's comparisons.
const maxHashChecksWithoutMajority = 10

// minStateReportVersion is the first handshake version whose nodes understand frame.State.
const minStateReportVersion = 3

// HashChecker compares this node's state with the states of its peers, using hashes. All nodes
// execute the same commands in the same order. A difference therefore means a faulty processor,
// disk or memory, or two versions of the program that execute a command differently. The log itself
// is still the same on all nodes.
type HashChecker struct {
	// Results finds the slot in which a difference began.
	Results Results
	// Replay compares this node's results with its own from before the restart.
	Replay Replay

	cfg       *base.Config
	replica   *recording.Replica
	peers     *Peers
	processID uint64 // the random number that identifies this process
	verdict   verdict

	replayedSlot paxos.Slot // the last slot that was executed at startup
	level        uint16     // the feature level at the last call of SaveResults

	hashes    [stateHashHistoryLen]uint64 // the state hash after each slot, as a ring buffer
	firstSlot paxos.Slot                  // the first slot from which hashes has no gap
	lastSlot  paxos.Slot                  // the last executed slot, or 0
	// peerReports holds the latest state hash that each peer has reported. pendingReports holds
	// each peer's oldest report that is still waiting to be compared, because this node has not
	// executed its slot yet.
	peerReports, pendingReports   [paxos.MaxNodes]frame.StateReport
	matchingPeers, differingPeers paxos.NodeSet              // at the last comparison
	comparedAt                    [paxos.MaxNodes]paxos.Slot // the slot of that comparison
	differsSince                  [paxos.MaxNodes]paxos.Slot // the first comparison that differed
	voters, connected             paxos.NodeSet
	checksWithoutMajority         int // consecutive checks with all voters compared
	// outvotedPeers have differed from a majority that included this node, and have not matched it
	// since. Unlike differingPeers, it does not depend on who is connected.
	outvotedPeers paxos.NodeSet
}

// NewHashChecker returns a HashChecker. The argument process is the random number that identifies
// this process.
func NewHashChecker(c base.Context, p *Peers, s *storage.Storage, process uint64) *HashChecker {
	k := &HashChecker{cfg: c.Config, replica: c.Replica, peers: p, processID: process,
		Results: *NewResults(c.Config.Node, c.Config.Logger)}
	k.verdict.load(s)
	k.Replay.load(c.Config, s)
	return k
}

// Diverged reports whether this node's state has differed from the majority's, and has not matched
// a majority's since. Any goroutine may call it.
func (k *HashChecker) Diverged() bool { return k.verdict.inForce.Load() }

// Differing returns the nodes whose states differ from this node's.
func (k *HashChecker) Differing() paxos.NodeSet { return k.differingPeers }

// Matching returns the connected nodes whose states matched this node's at the last comparison,
// unless that was for a slot before a known difference.
func (k *HashChecker) Matching() paxos.NodeSet { return k.matchingPeers }

// Executed records the state hash after a slot.
func (k *HashChecker) Executed(s paxos.Slot, hash uint64) {
	if s != k.lastSlot+1 {
		k.firstSlot = s // a snapshot skipped the slots in between
	}
	k.lastSlot = s
	k.hashes[s%stateHashHistoryLen] = hash
	k.Replay.compare(s, hash, &k.Results)
}

// SendHash sends this node's state hash to its peers, and checks the hashes that they have sent for
// slots that this node has now executed. It also tells them the last record that the summary of the
// log describes. The node notices by itself if the log loses that record, so they refuse its disk
// only if the summary has gone back too.
func (k *HashChecker) SendHash(all []wire.PeerStatus, recorded paxos.LSN) {
	p := k.peers
	if !k.replica.IsOpen() {
		return
	}
	h := frame.StateReport{Process: k.processID, Record: uint64(recorded), Slot: k.lastSlot,
		Hash: k.hashes[k.lastSlot%stateHashHistoryLen],
		Same: k.matchingPeers, Other: k.differingPeers}
	k.inheritSuspicion()
	if k.Replay.Suspect() { // a faulty deploy to most nodes must not outvote the others
		h = frame.StateReport{Process: h.Process, Record: h.Record, Hash: frame.SuspectHash}
	}
	era := k.replica.Era()
	k.voters = era.Members.Voters() &^ era.Members.Witnesses() // witnesses have no state
	there := paxos.NodeSet(0)
	for i := range all {
		id := paxos.NodeID(all[i].Node)
		if all[i].Up {
			there = there.With(id)
		}
		if all[i].Up && all[i].Hello.Version >= minStateReportVersion {
			report := h
			if k.Replay.joining && k.peerReports[id].Process == 0 { // the peer may be suspect
				report.Slot, report.Hash = 0, 0
			}
			p.Send(id, wire.Urgent, frame.AppendStateReport(p.buf[:0], p.clusterTag, &report))
		}
		k.compareWithPeer(id)
	}
	// forget the results for disconnected peers
	k.matchingPeers, k.differingPeers = k.matchingPeers&there, k.differingPeers&there
	k.connected = there
	if k.Replay.Suspect() {
		k.checkSuspectReplay()
	} else {
		k.checkDivergence()
	}
	k.SendResults()
}

// SendResults sends the digests of recent results to the peers.
func (k *HashChecker) SendResults() {
	p := k.peers
	if k.Results.digests == nil && k.Results.InitialDigest == 0 {
		return
	}
	recipients := p.Connected() & p.supportsRevision1 &^ p.excludedPeers
	k.Results.Send(recipients, func(to paxos.NodeID, note []byte) {
		p.Send(to, wire.Bulk, frame.AppendNote(p.buf[:0], p.clusterTag, note))
	})
}

// OnStateReport handles a peer's report of its state hash. It reports whether a difference with a
// connected peer has begun or ended.
func (k *HashChecker) OnStateReport(from paxos.NodeID, h *frame.StateReport) (changed bool) {
	differed := k.differingPeers.Has(from)
	if k.peerReports[from].Process != h.Process {
		// The peer has restarted and rebuilt its state, so earlier results no longer apply.
		k.pendingReports[from] = frame.StateReport{}
		k.matchingPeers = k.matchingPeers.Without(from)
		k.differingPeers = k.differingPeers.Without(from)
	}
	k.peerReports[from] = *h
	if k.pendingReports[from].Slot == 0 {
		k.pendingReports[from] = *h
	}
	k.compareWithPeer(from)
	return k.connected.Has(from) && k.differingPeers.Has(from) != differed
}

// compareWithPeer compares a peer's state hash with this node's hash after the same slot, if both
// are known.
func (k *HashChecker) compareWithPeer(id paxos.NodeID) {
	h := &k.pendingReports[id]
	if h.Slot == 0 || h.Slot > k.lastSlot {
		return
	}
	slot, hash := h.Slot, h.Hash
	h.Slot = 0
	if slot < k.firstSlot || k.lastSlot-slot >= stateHashHistoryLen {
		return
	}
	k.comparedAt[id] = slot
	switch {
	case k.hashes[slot%stateHashHistoryLen] == hash:
		k.matchingPeers, k.differingPeers = k.matchingPeers.With(id), k.differingPeers.Without(id)
		k.Results.peerComparisons[id].hashChecks++
	case !k.differingPeers.Has(id):
		k.matchingPeers, k.differingPeers = k.matchingPeers.Without(id), k.differingPeers.With(id)
		k.differsSince[id] = slot
		k.cfg.Logger.Error("the states of two nodes differ: one of them did not execute the log "+
			"correctly", "other", id, "slot", slot)
	}
	k.forgetEarlyMatches()
}

// forgetEarlyMatches drops the matches from before a known difference. A peer that lags may match
// both sides, each of which would then take itself for the majority.
func (k *HashChecker) forgetEarlyMatches() {
	var since paxos.Slot
	for id := k.differingPeers.Next(0); id != paxos.NoNode; id = k.differingPeers.Next(id + 1) {
		since = max(since, k.differsSince[id])
	}
	for id := k.matchingPeers.Next(0); id != paxos.NoNode; id = k.matchingPeers.Next(id + 1) {
		if k.comparedAt[id] < since {
			k.matchingPeers = k.matchingPeers.Without(id)
		}
	}
}

// agreeingMajority returns the nodes that share the state of a majority of voters. It returns the
// empty set if the comparisons so far show no such state.
func (k *HashChecker) agreeingMajority() paxos.NodeSet {
	own := k.matchingPeers.With(k.cfg.Node)
	if k.isMajority(own) {
		return own
	}
	for id := k.differingPeers.Next(0); id != paxos.NoNode; id = k.differingPeers.Next(id + 1) {
		// Peer id's report of the nodes that match it may be out of date. Count such a node only if
		// it is also known to differ from this node, as the peer does.
		same, _ := k.partitionByAgreementWith(id)
		if group := same & k.differingPeers; k.isMajority(group) {
			return group
		}
	}
	return 0
}

// partitionByAgreementWith returns the nodes whose state matches that of peer id, including id
// itself, and the nodes whose state differs. It combines the peers' own reports with a direct
// comparison of hashes that they sent for the same slot, because the peers may be unable to reach
// each other.
func (k *HashChecker) partitionByAgreementWith(id paxos.NodeID) (same, other paxos.NodeSet) {
	h := &k.peerReports[id]
	same, other = h.Same.With(id), h.Other
	if h.Same.Has(k.cfg.Node) && k.differingPeers.Has(id) {
		same = paxos.NodeSet(0).With(id) // the peer has not seen the difference yet
	}
	for n := range k.peerReports {
		at := &k.peerReports[n]
		if at.Other.Has(id) {
			other = other.With(paxos.NodeID(n))
		}
		switch {
		case h.Slot == 0 || at.Slot != h.Slot:
		case at.Hash == h.Hash:
			same = same.With(paxos.NodeID(n))
		default:
			other = other.With(paxos.NodeID(n))
		}
	}
	return same &^ other, other // a reported match may be older than the difference
}

// majorityMayHaveSameState reports whether a majority of voters might still turn out to have the
// same state. That is possible while some of the peers that differ from this node have not been
// compared with each other.
func (k *HashChecker) majorityMayHaveSameState() bool {
	for id := k.differingPeers.Next(0); id != paxos.NoNode; id = k.differingPeers.Next(id + 1) {
		if _, other := k.partitionByAgreementWith(id); k.isMajority(k.differingPeers &^ other) {
			return true
		}
	}
	return false
}

// isMajority reports whether group contains a majority of the voters.
func (k *HashChecker) isMajority(group paxos.NodeSet) bool {
	return 2*(group&k.voters).Len() > k.voters.Len()
}

// Wrong returns the nodes whose state is known to differ from the majority's.
func (k *HashChecker) Wrong() paxos.NodeSet {
	if k.Diverged() {
		return k.outvoted().With(k.cfg.Node)
	}
	return k.outvoted()
}

// outvoted returns the nodes whose state differs from that of a majority that is connected now.
func (k *HashChecker) outvoted() paxos.NodeSet {
	most := k.agreeingMajority()
	if k.differingPeers == 0 || most == 0 || k.Replay.Suspect() {
		return 0
	}
	if most.Has(k.cfg.Node) {
		return k.differingPeers
	}
	// This node is wrong, so a peer that differs from it may well be right.
	_, other := k.partitionByAgreementWith(most.Next(0))
	return (k.matchingPeers | k.differingPeers&other).With(k.cfg.Node) &^ most
}

// RemovalFavorsWrongState reports whether removing a voter would give the majority to nodes that
// have been outvoted. Their state would then count as the right one.
func (k *HashChecker) RemovalFavorsWrongState(id paxos.NodeID) bool {
	wrong, rest := k.outvotedPeers, k.voters.Without(id)
	if k.Diverged() {
		wrong = k.matchingPeers.With(k.cfg.Node)
	}
	return k.voters.Has(id) && !wrong.Has(id) && 2*(wrong&rest).Len() > rest.Len()
}

// MayBeWrong reports whether this node's state differs from another's, and no majority is known to
// share it.
func (k *HashChecker) MayBeWrong() bool {
	differsWithoutMajority := k.differingPeers != 0 && !k.agreeingMajority().Has(k.cfg.Node)
	return k.Diverged() || k.ReplayDisputed() || differsWithoutMajority
}

// checkDivergence acts on the comparisons. If this node's state differs from the majority's, the
// node stops serving clients and gives up leadership. If all voters have been compared and no
// majority agrees, no node's answers can be trusted. It then notifies the machine. The key-value
// store raises an alarm that stops all writes until an operator intervenes.
func (k *HashChecker) checkDivergence() {
	k.updateVerdict()
	wrong, all := k.outvoted(), (k.matchingPeers | k.differingPeers).With(k.cfg.Node)
	k.outvotedPeers &^= k.matchingPeers
	if !wrong.Has(k.cfg.Node) {
		k.outvotedPeers |= wrong
	}
	if r := k.replica; k.Diverged() && r.Role() == paxos.Leader {
		next := cmp.Or(k.agreeingMajority(), k.verdict.Majority) & k.voters & k.differingPeers
		for next != 0 && r.Transfer(next.Next(0)) != paxos.Taken {
			next = next.Without(next.Next(0))
		}
	}
	hearsAllVoters := k.voters&^all == 0
	if k.differingPeers == 0 || wrong != 0 || !hearsAllVoters || k.majorityMayHaveSameState() {
		k.checksWithoutMajority = 0
		return
	}
	k.checksWithoutMajority++
	m, ok := k.cfg.Codec.(base.DivergenceHandler)
	if ok && k.checksWithoutMajority > maxHashChecksWithoutMajority {
		m.OnDiverged(k.differingPeers.With(k.cfg.Node))
	}
}

// Conditions says which states differ and what to do.
func (k *HashChecker) Conditions() health.Set {
	set, wrong, self := k.Results.Conditions(), k.outvoted(), k.cfg.Node
	set.Add(k.Replay.condition())
	for id := wrong.Next(0); id != paxos.NoNode; id = wrong.Next(id + 1) {
		name := health.PeerDiverged
		if id == self {
			name = health.Diverged
		}
		set.Add(name.Saying("its state differs from that of nodes %s, which agree, so it serves "+
			"no clients", base.NodesText(k.agreeingMajority())).About(id))
	}
	const differed = "its state has differed from the majority's, so it serves no clients"
	switch disputed := k.peersWithoutMajority(); {
	case k.Diverged() && k.voters == paxos.NodeSet(0).With(self):
		set.Add(health.Diverged.Saying(differed+", and no other voter is left").Advising(
			"restore a backup, or run `synod restore --survivor DIR --data-dir NEW_DIR` on a "+
				"removed node's directory. If you trust this node, stop it, delete its file %s, "+
				"and start it again",
			storage.VerdictFile).About(self))
	case k.Diverged() && !wrong.Has(self):
		set.Add(health.Diverged.Saying(differed + " until it matches a majority's again").Advising(
			"start all voters, so that they can be compared").About(self))
	// Replacing a node would not help in these cases, because its peers withhold their snapshots
	// for as long as they differ from each other.
	case k.differingPeers != 0 && wrong == 0 && !k.Replay.Suspect():
		set.Add(health.StatesDiffer.Saying("the state of node %d differs from that of node %s, "+
			"and no majority shows which is right", self, base.NodesText(k.differingPeers)))
	case k.differingPeers == 0 && disputed != 0:
		set.Add(health.StatesDiffer.Saying("the states of nodes %s differ, and no majority shows "+
			"which is right, so they send this node no snapshot", base.NodesText(disputed)))
	}
	return set
}

// peersWithoutMajority returns the connected peers that report differences among each other, unless
// one of them reports a majority. A node that is too far behind to compare has no other evidence.
func (k *HashChecker) peersWithoutMajority() (disputed paxos.NodeSet) {
	for id := k.connected.Next(0); id != paxos.NoNode; id = k.connected.Next(id + 1) {
		h := &k.peerReports[id]
		if k.isMajority(h.Same.With(id)) {
			return 0
		}
		if others := h.Other.Without(k.cfg.Node); others != 0 {
			disputed |= others.With(id)
		}
	}
	return disputed
}
