package peer

import (
	"encoding/json"
	"sync/atomic"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

// verdictFileContent is the content of datafile.Verdict, in JSON.
type verdictFileContent struct {
	Version  int           `json:"version"`
	Slot     paxos.Slot    `json:"slot"`     // the states differed after this slot
	Majority paxos.NodeSet `json:"majority"` // the nodes that agreed with each other
	// Confirmed is false while their agreement is known only from reports that may be outdated.
	Confirmed bool `json:"confirmed"`
	// Result exists from version 2 on, if only the results differed, and not the hashes.
	Result *rejectedResult `json:"result,omitempty"`
}

// A rejectedResult is a result that the majority has contradicted. The hashes still match in this
// case, so only a change of that result can end the verdict.
type rejectedResult struct {
	Slot   paxos.Slot `json:"slot"`
	Digest uint32     `json:"digest"` // this node's
	// Chosen is the last slot that a snapshot of the wrong state can have. The node writes none
	// after the verdict, so a later one comes from a peer.
	Chosen paxos.Slot `json:"chosen"`
}

// checksToConfirmVerdict is the number of checks after which the peers' reports cannot be outdated.
// It covers the time that two peers need to notice that their link is down.
const checksToConfirmVerdict = 20

// A verdict records that a majority had another state than this node. It outlasts the connections
// to that majority and a restart, because neither makes the state any less wrong.
type verdict struct {
	verdictFileContent
	inForce atomic.Bool // any goroutine may read it
	checks  int         // the number of checks that have supported it
	files   *storage.SideFiles

	// resultReplaced is true if this process has computed another result than the rejected one, or
	// has a peer's state.
	resultReplaced bool
}

// load reads the file at startup. A file that is unreadable or damaged still counts.
func (v *verdict) load(s *storage.Storage) {
	v.files = s.SideFiles
	b, err := v.files.Load(datafile.Verdict)
	if disk.Missing(err) {
		return
	}
	if json.Unmarshal(b, &v.verdictFileContent) != nil {
		v.verdictFileContent = verdictFileContent{}
	}
	v.inForce.Store(true)
}

// onExecuted notes the digest of a slot's result.
func (v *verdict) onExecuted(slot paxos.Slot, results *Results) {
	if v.Result != nil && slot == v.Result.Slot {
		digest := results.digestAt(slot)
		v.resultReplaced = digest != 0 && digest != v.Result.Digest
	}
}

// onRestored notes that a snapshot has replaced the state.
func (v *verdict) onRestored(slot paxos.Slot) {
	if v.Result != nil && slot > v.Result.Chosen {
		v.resultReplaced = true
	}
}

// save makes the file agree with the verdict.
func (v *verdict) save() {
	var b []byte
	if v.inForce.Load() {
		b, _ = json.Marshal(v.verdictFileContent) // it cannot fail for this type
	}
	v.files.Set(datafile.Verdict, b)
}

// updateVerdict takes this node out of service if a majority differs from it, and puts it back once
// a majority matches it. The earlier majority may itself have been wrong, as after a faulty deploy
// to most nodes, so a node that is out of service still counts in the comparisons.
func (hc *HashChecker) updateVerdict() {
	v := &hc.verdict
	objecting := hc.objectingPeers()
	switch {
	case hc.outvoted().Has(hc.cfg.Node):
		hc.recordVerdict(hc.agreeingMajority())
	case objecting != 0 && hc.isMajority(objecting|hc.differingPeers):
		hc.recordVerdict(objecting | hc.differingPeers)
	case !hc.Diverged():
	case hc.matchesMajoritySince(v.Slot):
		v.inForce.Store(false)
		hc.cfg.Logger.Warn("this node's state matches the majority's again, so it serves clients")
	case !v.Confirmed && hc.differFromEachOther(v.Majority):
		// If all nodes diverge in one slot, each of them first sees two peers that still report a
		// match. Keeping those verdicts would take every node out of service for good.
		v.inForce.Store(false)
	}
	v.save()
}

// recordVerdict notes that a majority differs from this node.
func (hc *HashChecker) recordVerdict(majority paxos.NodeSet) {
	v := &hc.verdict
	first := &hc.peerReports[majority.Next(0)]
	slot := paxos.Slot(0)
	sameHashes := true
	for id := majority.Next(0); id != paxos.NoNode; id = majority.Next(id + 1) {
		slot = max(slot, hc.comparedAt[id], hc.Results.objection(id))
		h := &hc.peerReports[id]
		sameHashes = sameHashes && h.Slot == first.Slot && h.Hash == first.Hash
	}
	if !v.inForce.Swap(true) {
		v.verdictFileContent = verdictFileContent{Version: 1, Slot: slot, Majority: majority}
		v.checks = 0
		v.resultReplaced = false
	}

	// Equal hashes show no agreement if this node has that hash too.
	if peers := majority & hc.onlyResultsDiffer; peers != 0 {
		sameHashes = false
		hc.recordRejectedResult(hc.Results.peerComparisons[peers.Next(0)].firstMismatchSlot())
	}
	v.checks++
	v.Confirmed = v.Confirmed || sameHashes || v.checks >= checksToConfirmVerdict
}

func (hc *HashChecker) recordRejectedResult(slot paxos.Slot) {
	v := &hc.verdict
	if slot == 0 || (v.Result != nil && !v.resultReplaced) {
		return
	}
	v.Version = 2
	v.Result = &rejectedResult{
		Slot:   slot,
		Digest: hc.Results.digestAt(slot),
		Chosen: hc.core.Prefix(),
	}
	v.resultReplaced = false
	hc.Results.doubtFrom = 0 // any earlier doubt has been resolved
	hc.Results.doubt(slot)
}

// clearsRejectedResult reports whether a peer's match counts despite a rejected result.
func (hc *HashChecker) clearsRejectedResult(id paxos.NodeID) bool {
	v := &hc.verdict
	return v.Result == nil || hc.Results.confirms(id, v.Result.Slot) ||
		(v.resultReplaced && hc.hasMatchedForLong(id))
}

// matchesMajoritySince reports whether a majority has matched this node after the given slot or a
// later one. An earlier match proves nothing about a difference that came afterwards. The only
// voter is a majority by itself, but it needs a match too.
func (hc *HashChecker) matchesMajoritySince(slot paxos.Slot) bool {
	same := paxos.NodeSet(0).With(hc.cfg.Node)
	for id := hc.matchingPeers.Next(0); id != paxos.NoNode; id = hc.matchingPeers.Next(id + 1) {
		if hc.comparedAt[id] >= slot && hc.clearsRejectedResult(id) {
			same = same.With(id)
		}
	}
	return hc.isMajority(same) && same.Len() > 1
}

// differFromEachOther reports whether two of the given peers are known to have different states.
func (hc *HashChecker) differFromEachOther(peers paxos.NodeSet) bool {
	for id := peers.Next(0); id != paxos.NoNode; id = peers.Next(id + 1) {
		if _, other := hc.partitionByAgreementWith(id); other&peers != 0 {
			return true
		}
	}
	return false
}
