package engine

import (
	"cmp"
	"encoding/json"
	"slices"
	"sync/atomic"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/apply"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/internal/engine/member"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/storage"
	"github.com/synodlab/synod/native/wire"
)

// A removed disk is excluded from the cluster by an entry in the replicated state (see
// member.Removal). That entry requires a higher feature level, which the cluster cannot reach while
// a voter is down or runs an older version. In the meantime, every node that saw the removal saves
// it in a file. Any of those nodes proposes the entry as soon as that is possible.
//
// An excluded disk stays connected but receives no data. The connection is kept because the
// exclusion may be lifted later. A node that has missed that event may then need this disk to catch
// up.

// followerRemovalDelay is how long a follower waits for the leader to record a removal before it
// tries to record the removal itself.
const followerRemovalDelay = 4 * base.StatusPeriod

// memberRemovalTracker tracks the removed disks, gets their removals recorded, and withholds data
// from them.
type memberRemovalTracker struct {
	cfg          *base.Config
	loopTurn     *base.Turn
	replica      *recording.Replica
	applyQueue   *apply.Queue
	storage      *storage.Storage
	peers        *peer.Peers
	roster       *peer.Roster
	featureLevel *peer.FeatureLevel

	// propose proposes a removal on another goroutine, and then has the loop call onProposalDone.
	propose  func(member.Removal)
	onChange func() // is called when the set of excluded disks has changed

	removalsFileContent
	encodedPlans   string // the source of committed and plannedChanges
	committed      []member.Removal
	plannedChanges member.Plans
	members        paxos.Members // of the newest configuration

	proposing bool
	proposeAt paxos.Time // a follower does not call propose before this time
	retryAt   paxos.Time

	selfExcluded atomic.Bool // this node has been removed; safe for any goroutine
}

// removalsFileContent is the content of storage.RemovalsFile, in JSON.
type removalsFileContent struct {
	Version int              `json:"version"`
	Pending []member.Removal `json:"pending,omitempty"` // not in the log yet
	// OutAt is the slot after which this disk is excluded from the cluster, according to a peer, or
	// 0. This node trusts the peer until it has executed that slot and can check its own state.
	OutAt paxos.Slot `json:"out_at,omitempty"`
	Sum   uint32     `json:"sum"` // checksum of the other fields
}

// selfRemoved reports whether this node has been removed. Any goroutine may call it.
func (k *memberRemovalTracker) selfRemoved() bool { return k.selfExcluded.Load() }

// removedNodes returns the numbers of removed nodes that no other disk has taken since.
func (k *memberRemovalTracker) removedNodes() (set paxos.NodeSet) {
	for _, r := range slices.Concat(k.committed, k.Pending) {
		if disk := k.peers.DiskOf(r.Node); disk == (paxos.DiskID{}) || r.Is(r.Node, disk) {
			set = set.With(r.Node)
		}
	}
	return set &^ k.members.Voters()
}

// onProposalDone notes that an attempt to record a removal has ended, whether or not it succeeded.
func (k *memberRemovalTracker) onProposalDone() { k.proposing = false }

// load reads storage.RemovalsFile at startup. It ignores a damaged file.
func (k *memberRemovalTracker) load() {
	b, err := k.storage.SideFiles.Load(storage.RemovalsFile)
	if err != nil {
		return
	}
	var kept removalsFileContent
	err = json.Unmarshal(b, &kept)
	sum := kept.Sum
	kept.Sum = 0
	if err == nil && kept.Version == 1 && sum == storage.Checksum(kept) {
		k.removalsFileContent = kept
	}
}

func (k *memberRemovalTracker) save() {
	var b []byte
	if kept := k.removalsFileContent; len(kept.Pending) > 0 || kept.OutAt != 0 {
		kept.Version = 1
		kept.Sum = storage.Checksum(kept)
		b, _ = json.Marshal(kept) // numbers and strings can always be encoded
	}
	k.storage.SideFiles.Set(storage.RemovalsFile, b)
}

// onNewConfiguration handles a new configuration, and remembers the voters that it removed.
func (k *memberRemovalTracker) onNewConfiguration(next paxos.Members, caughtUp bool) {
	gone := k.members.Voters() &^ k.members.Witnesses() &^ next.Voters()
	// Ignore removals seen during catch-up. They are old, and may have been made by an earlier
	// version that did not exclude disks.
	for id := gone.Next(0); id != paxos.NoNode && caughtUp; id = gone.Next(id + 1) {
		address := cmp.Or(k.peers.Info(id).Address, k.cfg.Peers[id])
		k.addPending(member.NewRemoval(id, k.members.Disk(id), address), followerRemovalDelay)
	}
	k.members = next
	k.updateClusterExclusions()
}

func (k *memberRemovalTracker) addPending(r member.Removal, delay paxos.Time) {
	if !r.In(k.Pending) && !r.In(k.committed) {
		k.Pending, k.proposeAt = append(k.Pending, r), k.loopTurn.Now+delay
		if k.replica.Role() == paxos.Leader {
			k.proposeAt = 0
		}
		k.save()
	}
}

// refreshMemberPlans parses the pending membership changes and the removed disks from the
// replicated state (Summary.Memo), if that has changed.
func (k *memberRemovalTracker) refreshMemberPlans() {
	if memo := k.applyQueue.Summary.Memo; memo != k.encodedPlans {
		k.encodedPlans = memo
		k.committed = member.ParseRemovals(memo)
		k.plannedChanges = member.ParsePlans(memo)
		k.roster.NotePlans(&k.plannedChanges)
		k.updateClusterExclusions()
	}
}

// updateClusterExclusions works out which peers have been removed from the cluster and must get no
// more data. It also checks whether this node has been removed.
func (k *memberRemovalTracker) updateClusterExclusions() {
	excluded := func(id paxos.NodeID, disk paxos.DiskID) bool {
		return k.members.Disk(id) != disk &&
			slices.ContainsFunc(k.committed, func(r member.Removal) bool { return r.Is(id, disk) })
	}
	var set paxos.NodeSet
	for id := range paxos.NodeID(paxos.MaxNodes) {
		if excluded(id, k.peers.Info(id).Disk) {
			set = set.With(id)
		}
	}
	out := excluded(k.cfg.Node, k.peers.DiskOf(k.cfg.Node)) || k.applyQueue.Applied < k.OutAt
	if was := k.selfExcluded.Swap(out); out != was || set != k.peers.Excluded() {
		k.peers.SetExcluded(set, out)
		k.onChange()
		if out && !was {
			k.cfg.Logger.Warn(base.ErrRemoved.Error())
		}
	}
}

// proposeNextRemoval drops the pending removals that have been recorded or are obsolete, and starts
// recording the next one in the log.
func (k *memberRemovalTracker) proposeNextRemoval() {
	k.refreshMemberPlans()
	if k.OutAt != 0 && k.applyQueue.Applied >= k.OutAt {
		k.OutAt = 0
		k.save()
		k.updateClusterExclusions()
	}
	if len(k.Pending) == 0 {
		return
	}
	before := len(k.Pending)
	k.Pending = slices.DeleteFunc(k.Pending, func(r member.Removal) bool {
		readmitted := k.plannedChanges.Admits(r.Node) &&
			k.loopTurn.Now >= k.proposeAt+followerRemovalDelay
		return r.In(k.committed) || k.members.Voters().Has(r.Node) || readmitted
	})
	if len(k.Pending) != before {
		k.save()
	}
	awaitsLeader := k.loopTurn.Now < k.proposeAt && k.replica.Role() != paxos.Leader
	awaitsAttempt := k.proposing || k.loopTurn.Now < k.retryAt
	if len(k.Pending) == 0 || awaitsAttempt || awaitsLeader {
		return
	}
	// Do not exclude a disk until the configuration without it has taken effect.
	if k.applyQueue.Applied+1 < k.replica.Era().From {
		return
	}
	k.retryAt = k.loopTurn.Now + base.StatusPeriod/2
	if k.canCommitRemoval(k.Pending[0].Node) {
		k.proposing = true
		k.propose(k.Pending[0])
	}
}

// canCommitRemoval reports whether a node's removal is still waiting to be recorded in the
// replicated state, and nothing prevents recording it now.
func (k *memberRemovalTracker) canCommitRemoval(id paxos.NodeID) bool {
	return slices.ContainsFunc(k.Pending, func(r member.Removal) bool { return r.Node == id }) &&
		!k.selfExcluded.Load() &&
		k.featureLevel.CheckUsable(k.cfg.Codec.Format().RemovalLevel) == nil
}

// sendRemovalNotices notifies the excluded nodes that they have been removed.
func (k *memberRemovalTracker) sendRemovalNotices() {
	all := k.peers.Excluded() & k.peers.Current()
	for id := all.Next(0); id != paxos.NoNode; id = all.Next(id + 1) {
		k.peers.Send(id, wire.Urgent, frame.AppendRemoved(k.peers.Buffer(), k.peers.Tag(),
			k.applyQueue.Applied, k.peers.Info(id).Disk))
	}
}

// onRemovalNotice handles a peer's report that a disk is excluded after the given slot.
func (k *memberRemovalTracker) onRemovalNotice(slot paxos.Slot, disk paxos.DiskID) {
	if disk == k.peers.DiskOf(k.cfg.Node) && slot > k.applyQueue.Applied && !k.selfExcluded.Load() {
		k.OutAt = slot
		k.save()
		k.updateClusterExclusions()
	}
}

// chosenEntriesAllowedFor returns the leading entries that a peer may see, of the chosen entries
// from slot first on. It withholds entries from a peer that has been or may have been removed from
// the cluster.
func (k *memberRemovalTracker) chosenEntriesAllowedFor(to paxos.NodeID, first paxos.Slot,
	entries []paxos.Entry) []paxos.Entry {
	k.refreshMemberPlans()
	if k.peers.Excluded().Has(to) {
		return nil
	}
	// An entry that has not been executed yet may exclude the recipient from the cluster. Send a
	// learner nothing after the first entry that could do so.
	last := k.applyQueue.FirstHeld()
	if last >= first+paxos.Slot(len(entries)) || k.members.Voters().Has(to) {
		return entries
	}
	return entries[:max(last+1, first)-first]
}
