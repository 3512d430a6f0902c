package peer

import (
	"slices"
	"sync/atomic"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/internal/engine/storage"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/wire"
)

// savedResults describes the results that a node had computed up to a slot.
type savedResults struct {
	Slot  paxos.Slot `json:"slot"`
	Level uint16     `json:"level"` // the version in effect
	Hash  uint64     `json:"hash"`  // the state hash, which covers the results from version 1 on
	// Digest covers the results of the slots from First to Slot, at any version. First is 0 if
	// there is no such digest.
	First  paxos.Slot `json:"first"`
	Digest uint64     `json:"digest"`
	// Changed is true if a replay has contradicted these results, and its state may have been
	// stored, so that the next replay may begin after Slot. If Slot is 0, the node has no earlier
	// results, and has inherited the suspicion from a peer.
	Changed bool `json:"changed"`
}

// Replay compares the results that a base.UserMachine computes from the log at startup with those
// that it had computed before the restart. It needs no peer, and has its verdict before the first
// client is served. The zero value does nothing.
type Replay struct {
	storage *storage.Storage
	saved   savedResults

	differs      atomic.Bool // any goroutine may read it
	contradicted bool        // the current state comes from a replay that computed other results
	reproduced   bool        // the replay has computed the saved results again
	rebuilt      bool        // see base.Summary
	finished     bool
	trusted      bool
	joining      bool // the node began without a state, and has met no agreeing majority

	// unhashedFrom is the first of the differing results, if the state hash does not cover them.
	// Only a peer's digests can then confirm them.
	unhashedFrom paxos.Slot
}

func (r *Replay) load(cfg *base.Config, s *storage.Storage) {
	if _, ok := cfg.Codec.(base.UserMachine); !ok {
		return
	}
	r.storage = s
	r.saved, _ = storage.LoadFacts[savedResults](s.SideFiles, datafile.Results)
}

// Trust lets the node save its results. A directory of an earlier release must wait until the peers
// have confirmed them, or the results of a faulty deploy would be held against its rollback.
func (r *Replay) Trust() { r.trusted = true }

// NoteJoining records that this node gets its state from its peers.
func (r *Replay) NoteJoining() { r.joining = !r.differs.Load() }

// Matches reports whether the replay has reproduced saved results.
func (r *Replay) Matches() bool { return r.reproduced && !r.differs.Load() }

func (r *Replay) condition() health.Condition {
	if r.saved.Slot == 0 {
		return health.ReplayDiffers.Saying(
			"this node serves no clients, because it joined peers whose results differ after a restart")
	}
	return health.ReplayDiffers.Saying(
		"the results of old commands differ after a restart, so this node serves no clients")
}

func (r *Replay) compare(slot paxos.Slot, hash uint64, results *Results) {
	if r.finished || slot != r.saved.Slot {
		return
	}
	digest, known := results.digestOf(r.saved.First, slot)
	differs := hash != r.saved.Hash || (known && digest != r.saved.Digest)
	r.differs.Store(differs)
	// At version 0, the hash would also match a snapshot of the changed state.
	r.reproduced = !differs && (known || r.saved.Level > 0 || !r.saved.Changed)
}

// forgetUpTo drops the saved results, if they precede a state that all nodes have accepted.
func (r *Replay) forgetUpTo(slot paxos.Slot) {
	if r.saved.Slot >= slot {
		return
	}
	r.saved = savedResults{}
	r.differs.Store(false)
	r.contradicted = false
	r.unhashedFrom = 0
	r.trusted = true
	r.storage.SideFiles.Set(datafile.Results, nil)
}

// FinishReplay reaches the verdict, once the log has been replayed.
func (hc *HashChecker) FinishReplay() {
	r := &hc.Replay
	r.contradicted = r.differs.Load()
	// A machine on disk keeps the changed state, which leaves nothing to compare.
	if r.saved.Changed && !r.reproduced {
		r.differs.Store(true)
	}
	r.finished = true
	hc.replayedSlot = hc.lastSlot
	if !r.differs.Load() {
		return
	}

	hc.cfg.Logger.Error(r.condition().String(), "slot", r.saved.Slot)
	keepsChangedData := r.storage.Log.HasExternalState() && !r.rebuilt
	if r.saved.Level == 0 && (r.contradicted || keepsChangedData) {
		r.unhashedFrom = max(r.saved.First, 1)
		hc.Results.doubt(r.unhashedFrom)
	}
}

// inheritSuspicion makes a joining node suspect if one of its peers is. It probably runs the same
// code, and has no earlier results that could reveal a fault, so it must not vouch for that peer.
func (hc *HashChecker) inheritSuspicion() {
	r := &hc.Replay
	switch {
	case !r.joining:
	case slices.ContainsFunc(hc.peerReports[:], frame.StateReport.Suspect):
		r.joining = false
		r.differs.Store(true)
		r.saved = savedResults{Level: 1, Changed: true}
		hc.cfg.Logger.Error(r.condition().String())
	case hc.agreeingMajority() != 0:
		r.joining = false
	}
}

// endSuspicionIfConfirmed keeps the new results if a majority shares them. The earlier results were
// the wrong ones then, and this code corrects them. A suspect node sends no hash, so the nodes of a
// faulty deploy cannot vouch for each other.
func (hc *HashChecker) endSuspicionIfConfirmed() {
	r := &hc.Replay
	if !r.differs.Load() || hc.restoreLostData() {
		return
	}

	confirming := hc.peersConfirmingReplay()
	if confirming != 0 && !hc.earlierResultsStand() {
		confirming = confirming.With(hc.cfg.Node)
	}
	if hc.isMajority(confirming) {
		r.differs.Store(false)
		hc.cfg.Logger.Warn("this node's new results match the majority's, so it keeps them")
	}
}

// earlierResultsStand reports whether this node had results before the restart that no majority has
// rejected. Clients may have received those, so it has no vote for the new ones.
func (hc *HashChecker) earlierResultsStand() bool {
	return hc.Replay.saved.Slot != 0 && !hc.Diverged()
}

func (hc *HashChecker) peersConfirmingReplay() (out paxos.NodeSet) {
	for id := hc.matchingPeers.Next(0); id != paxos.NoNode; id = hc.matchingPeers.Next(id + 1) {
		if hc.comparedAt[id] >= hc.replayedSlot && hc.confirmsReplay(id) {
			out = out.With(id)
		}
	}
	return out
}

// peersAgainstEarlierResults returns the peers that contradict this node's earlier results, as its
// own replay does. They probably run the same faulty code, and were deployed before it mattered.
func (hc *HashChecker) peersAgainstEarlierResults() paxos.NodeSet {
	r := &hc.Replay
	if !r.differs.Load() || !r.contradicted || !hc.earlierResultsStand() {
		return 0
	}
	return hc.peersConfirmingReplay()
}

// sendObjections tells each peer whether it contradicts this node's earlier results. Without them,
// a node that has not been outvoted yet would find no majority against it, and keep serving.
func (hc *HashChecker) sendObjections() {
	if !hc.Replay.differs.Load() {
		return
	}
	p := hc.peers
	against := hc.peersAgainstEarlierResults()
	peers := hc.connected &^ p.excludedPeers
	for id := peers.Next(0); id != paxos.NoNode; id = peers.Next(id + 1) {
		var upTo paxos.Slot
		if against.Has(id) {
			upTo = hc.Replay.saved.Slot
		}
		p.Send(id, wire.Bulk, frame.AppendNote(p.buf[:0], p.clusterTag, objectionNote(upTo)))
	}
}

// objectingPeers returns the suspect peers whose earlier results this node contradicts.
func (hc *HashChecker) objectingPeers() (out paxos.NodeSet) {
	for id := hc.connected.Next(0); id != paxos.NoNode; id = hc.connected.Next(id + 1) {
		if hc.peerReports[id].Suspect() && hc.Results.objection(id) != 0 {
			out = out.With(id)
		}
	}
	return out
}

// confirmsReplay reports whether a peer whose hash matches has the results of this node's replay.
func (hc *HashChecker) confirmsReplay(id paxos.NodeID) bool {
	if hc.Replay.unhashedFrom == 0 {
		return hc.digestsCoverReplay(id) || hc.hasMatchedForLong(id)
	}
	// Later results prove nothing about these, unless the majority has rejected the earlier ones.
	return hc.Results.confirms(id, hc.Replay.saved.Slot) ||
		(hc.verdict.resultReplaced && hc.hasMatchedForLong(id))
}

// SaveResults saves the digest for the next start, which must be certain to replay the given slot.
func (hc *HashChecker) SaveResults(slot paxos.Slot, level uint16) {
	hc.level = level
	r := &hc.Replay
	s := hc.Replay.storage
	if s == nil || !r.finished {
		return
	}

	newest := s.Files.Inventory().Newest
	slot = min(slot, hc.lastSlot)
	// The next replay would begin after the first saved result, and could not compute the digest.
	snapshotCoversFirst := r.saved.First != 0 && newest >= r.saved.First
	switch hash := hc.hashes[slot%stateHashHistoryLen]; {
	case r.differs.Load():
		// Otherwise the next replay finds the difference again.
		if s.Log.HasExternalState() || s.Repair.Found.Load() > 0 || newest >= r.saved.Slot {
			r.saved.Changed = true
		}
	case hc.restoreLostData(): // a rollback must find the results that the right state gave
		return
	case !r.trusted || slot < max(hc.firstSlot, 1) || hc.lastSlot-slot >= stateHashHistoryLen:
		return
	case slot != r.saved.Slot || hash != r.saved.Hash || r.saved.Changed || snapshotCoversFirst:
		r.saved = savedResults{Slot: slot, Level: level, Hash: hash}
		first := hc.Results.firstResultAfter(newest)
		if digest, known := hc.Results.digestOf(first, slot); known {
			r.saved.First = first
			r.saved.Digest = digest
		}
	}

	s.SideFiles.Set(datafile.Results, storage.EncodeFacts(s.Log.ID(), r.saved))
}

// checksToTrustHashes is the number of checks in which a peer can send all the digests that it has.
const checksToTrustHashes = digestHistorySlots/(2*digestsPerMessage) + 2

// hasMatchedForLong reports whether a peer has had the time to contradict any of its matches.
func (hc *HashChecker) hasMatchedForLong(id paxos.NodeID) bool {
	return hc.Results.peerComparisons[id].hashChecks >= checksToTrustHashes
}

func (hc *HashChecker) digestsCoverReplay(id paxos.NodeID) bool {
	c := &hc.Results.peerComparisons[id]
	return c.anyMatched && c.comparedUpTo >= hc.replayedSlot
}

// agreeingPeers returns the peers whose results are known to equal those of this node's replay.
func (hc *HashChecker) agreeingPeers() (out paxos.NodeSet) {
	for id := hc.matchingPeers.Next(0); id != paxos.NoNode; id = hc.matchingPeers.Next(id + 1) {
		c := &hc.Results.peerComparisons[id]
		// A peer that has started from a snapshot has no digests for those slots. Its hash has to
		// do, which says nothing about results at version 0.
		hashSuffices := hc.level > 0 && hc.hasMatchedForLong(id)
		if c.firstMismatchSlot() == 0 && hc.comparedAt[id] >= hc.replayedSlot &&
			(hc.digestsCoverReplay(id) || hashSuffices) {
			out = out.With(id)
		}
	}
	return out
}

// QuorumAgrees reports whether a majority, including every connected voter, has this node's
// results. Two nodes of a faulty deploy agree with each other, but not with the third.
func (hc *HashChecker) QuorumAgrees() bool {
	members := hc.core.Era().Members
	same := hc.agreeingPeers().With(hc.cfg.Node)
	voters := members.Voters() &^ members.Witnesses()
	return hc.CheckState() == nil && 2*(same&voters).Len() > voters.Len() &&
		hc.connected&voters&^same == 0
}

// CheckRise returns an error if the version of a base.UserMachine must not rise, because its state
// may be wrong. A rise would rule out the rollback that can still correct that state.
func (hc *HashChecker) CheckRise() error {
	// The key-value store may need a rise for its alarm CORRUPT.
	if hc.userMachine != nil && hc.MayBeWrong() {
		return base.VersionError(
			"the version cannot rise, because the states of the nodes differ: run `synod status` to see how to repair them")
	}
	return nil
}
