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
//
// A difference is only a suspicion, because unchanged code may encode a result in another way. The
// node therefore keeps serving, unless a majority contradicts it too.
type Replay struct {
	storage *storage.Storage
	saved   savedResults

	hashMatches, differs bool // the outcome of the replay so far
	finished             bool
	trusted              bool
	joining              bool // the node began without a state, and has met no agreeing majority

	// The remaining fields are only used while the replay is suspect.
	undisputed paxos.NodeSet // the peers that had no other state when they were last connected
	refuses    atomic.Bool   // any goroutine may read it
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
func (r *Replay) NoteJoining() { r.joining = !r.differs }

// Unconfirmed reports whether the results are suspect, or may yet inherit a peer's suspicion.
func (r *Replay) Unconfirmed() bool { return r.Suspect() || r.joining }

func (r *Replay) inherited() bool { return r.differs && r.saved.Slot == 0 }

// Matches reports whether the replay has reproduced saved results.
func (r *Replay) Matches() bool { return r.hashMatches && !r.differs }

// Suspect reports whether the replay has changed results that the state hash covers. The node then
// keeps its hash to itself, so that a faulty deploy to most nodes cannot outvote the others.
func (r *Replay) Suspect() bool { return r.differs && r.saved.Level > 0 }

// Refuses reports whether a connected majority contradicts a suspect replay, so that the node must
// serve no clients. Any goroutine may call it.
func (r *Replay) Refuses() bool { return r.refuses.Load() }

func (r *Replay) condition() health.Condition {
	switch {
	case r.Refuses():
		return health.ReplayRefused.New()
	case r.inherited():
		return health.ReplayDiffers.Saying(
			"this node's data may be wrong, because it joined peers whose results differ after a restart")
	case r.differs:
		return health.ReplayDiffers.New()
	}
	return health.Condition{}
}

func (r *Replay) compare(slot paxos.Slot, hash uint64, results *Results) {
	if r.finished || slot != r.saved.Slot {
		return
	}
	digest, known := results.digestOf(r.saved.First, slot)
	r.hashMatches = hash == r.saved.Hash
	r.differs = !r.hashMatches || (known && digest != r.saved.Digest)
}

// FinishReplay reaches the verdict, once the log has been replayed.
func (hc *HashChecker) FinishReplay() {
	r := &hc.Replay
	// A repair may have stored the changed state in a snapshot, which leaves nothing to compare.
	if r.saved.Changed && !r.hashMatches {
		r.differs = true
	}
	r.finished = true
	hc.replayedSlot = hc.lastSlot
	if r.differs {
		hc.cfg.Logger.Warn(r.condition().String(), "slot", r.saved.Slot)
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
		r.differs = true
		r.saved = savedResults{Level: 1, Changed: true} // the peer's version is at least 1
		hc.cfg.Logger.Warn(r.condition().String())
	case hc.agreeingMajority() != 0:
		r.joining = false
	}
}

// checkSuspectReplay takes the place of checkDivergence while the replay is suspect. It stores no
// verdict, because that would outlast the rollback.
func (hc *HashChecker) checkSuspectReplay() {
	r := &hc.Replay
	r.undisputed &^= hc.connected
	for id := hc.connected.Next(0); id != paxos.NoNode; id = hc.connected.Next(id + 1) {
		// A peer sends no hash if its own replay is suspect, or if it has no state yet.
		abstains := hc.peerReports[id].Process != 0 && hc.peerReports[id].Slot == 0
		confirms := hc.matchingPeers.Has(id) && hc.comparedAt[id] >= hc.replayedSlot
		if abstains || confirms {
			r.undisputed = r.undisputed.With(id)
		}
	}
	majority := hc.agreeingMajority()
	r.refuses.Store(majority != 0 && !majority.Has(hc.cfg.Node))
}

// ReplayDisputed reports whether the replay is suspect, and a peer may still have the earlier
// state. That includes a voter that has not been compared yet, because it may be the only one that
// a faulty deploy has not reached.
func (hc *HashChecker) ReplayDisputed() bool {
	if !hc.Replay.Suspect() || !hc.replica.IsOpen() {
		return false
	}
	members := hc.replica.Era().Members
	others := members.Voters().Without(hc.cfg.Node) &^ members.Witnesses()
	return hc.differingPeers != 0 || others&^hc.Replay.undisputed != 0
}

// ReplayContradicted reports whether the replay is suspect, and a connected peer has another state.
func (hc *HashChecker) ReplayContradicted() bool {
	return hc.Replay.Suspect() && hc.differingPeers != 0
}

// RollbackNeedsLog reports whether removing the older snapshots and the log could keep a rollback
// from restoring the earlier results.
func (hc *HashChecker) RollbackNeedsLog() bool {
	r := &hc.Replay
	if !r.Suspect() {
		return false
	}
	canReplay := r.storage.Files.Inventory().Covered() <= r.saved.Slot
	return canReplay || r.inherited() || hc.ReplayDisputed()
}

// SaveResults saves the digest for the next start, which must be certain to replay the given slot.
func (hc *HashChecker) SaveResults(slot paxos.Slot, level uint16) {
	hc.level = level
	r := &hc.Replay
	s := hc.Replay.storage
	if s == nil || !r.finished {
		return
	}

	// The earlier results were the wrong ones, and this code corrects them. A suspect node
	// sends no hash, so the nodes of a faulty deploy cannot vouch for each other.
	if r.Suspect() && hc.matchingPeers != 0 && hc.isMajority(hc.agreeingPeers().With(hc.cfg.Node)) {
		r.differs = false
		r.refuses.Store(false)
		hc.cfg.Logger.Warn("this node's new results match the majority's, so it keeps them")
	}

	newest := s.Files.Inventory().Newest
	slot = min(slot, hc.lastSlot)
	switch hash := hc.hashes[slot%stateHashHistoryLen]; {
	case r.Suspect():
		// Otherwise the next replay finds the difference again. A needless mark would outlast a
		// rollback to release 0.5, which ignores this file and writes later snapshots.
		if s.Log.HasExternalState() || s.Repair.Found.Load() > 0 || newest >= r.saved.Slot {
			r.saved.Changed = true
		}
	// Keep the earlier results for as long as a rollback can bring them back.
	case r.differs && level == 0 && newest < r.saved.First:
		return
	case !r.trusted || slot < max(hc.firstSlot, 1) || hc.lastSlot-slot >= stateHashHistoryLen:
		return
	case slot != r.saved.Slot || hash != r.saved.Hash || r.saved.Changed:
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

// agreeingPeers returns the peers whose results are known to equal those of this node's replay.
func (hc *HashChecker) agreeingPeers() (out paxos.NodeSet) {
	for id := hc.matchingPeers.Next(0); id != paxos.NoNode; id = hc.matchingPeers.Next(id + 1) {
		c := &hc.Results.peerComparisons[id]
		// A peer that has started from a snapshot has no digests for those slots. Its hash has to
		// do, which says nothing about results at version 0.
		hashSuffices := hc.level > 0 && c.hashChecks >= checksToTrustHashes
		digestsCoverReplay := c.anyMatched && c.comparedUpTo >= hc.replayedSlot
		if c.firstMismatchSlot() == 0 && hc.comparedAt[id] >= hc.replayedSlot &&
			(digestsCoverReplay || hashSuffices) {
			out = out.With(id)
		}
	}
	return out
}

// QuorumAgrees reports whether a majority, including every connected voter, has this node's
// results. Two nodes of a faulty deploy agree with each other, but not with the third.
func (hc *HashChecker) QuorumAgrees() bool {
	members := hc.replica.Era().Members
	same := hc.agreeingPeers().With(hc.cfg.Node)
	voters := members.Voters() &^ members.Witnesses()
	return !hc.Replay.differs && !hc.Diverged() && 2*(same&voters).Len() > voters.Len() &&
		hc.connected&voters&^same == 0
}

// CheckRise returns an error if the version of a base.UserMachine must not rise, because its state
// may be wrong. A rise would rule out the rollback that can still correct that state.
func (hc *HashChecker) CheckRise() error {
	switch {
	case hc.Replay.storage == nil: // the key-value store may need a rise for its alarm CORRUPT
	case hc.Replay.differs:
		return base.VersionError(
			"the version cannot rise, because this node's results differ after a restart: roll the code back, and put the change behind a new version. " +
				`If the code is unchanged, see "When a restart changes results" in the manual`)
	case hc.MayBeWrong():
		return base.VersionError(
			"the version cannot rise, because the states of the nodes differ: run `synod status` to see how to repair them")
	}
	return nil
}
