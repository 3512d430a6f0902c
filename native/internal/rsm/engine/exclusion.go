package engine

import (
	"cmp"
	"encoding/json"
	"slices"
	"sync/atomic"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/apply"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/member"
	"github.com/synodlab/synod/native/internal/rsm/peer"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/internal/rsm/storage"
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

// removalsFile holds the removals that are not in the replicated state yet, as a savedRemovals in
// JSON.
const removalsFile = "REMOVALS"

// followerDelay is how long a follower waits for the leader to record a removal before it tries to
// record the removal itself.
const followerDelay = 4 * base.StatusPeriod

// removals tracks the removed disks, gets their removals recorded, and withholds data from them.
type removals struct {
	cfg     *base.Config
	turn    *base.Turn
	replica *recording.Replica
	machine *apply.Queue
	storage *storage.Storage
	peers   *peer.Peers
	roster  *peer.Roster
	level   *peer.FeatureLevel

	// record proposes a removal on another goroutine, and then has the loop call endRecording.
	record   func(member.Removal)
	onChange func() // is called when the set of excluded disks has changed

	savedRemovals
	memo    string // the replicated string from which listed and plans were parsed
	listed  []member.Removal
	plans   member.Plans
	members paxos.Members // of the newest configuration

	recording bool
	recordAt  paxos.Time // a follower does not call record before this time
	retryAt   paxos.Time

	selfExcluded atomic.Bool // this node has been removed; safe for any goroutine
}

type savedRemovals struct {
	Version int              `json:"version"`
	Pending []member.Removal `json:"pending,omitempty"` // not in the log yet
	// OutAt is the slot after which this disk is excluded from the cluster, according to a peer, or
	// 0. This node trusts the peer until it has executed that slot and can check its own state.
	OutAt paxos.Slot `json:"out_at,omitempty"`
	Sum   uint32     `json:"sum"` // checksum of the other fields
}

// selfRemoved reports whether this node has been removed. Any goroutine may call it.
func (k *removals) selfRemoved() bool { return k.selfExcluded.Load() }

// endRecording notes that an attempt to record a removal has ended, whether or not it succeeded.
func (k *removals) endRecording() { k.recording = false }

// load reads removalsFile at startup. It ignores a damaged file.
func (k *removals) load() {
	b, err := k.storage.Log.ReadFile(removalsFile)
	if err != nil {
		return
	}
	k.storage.SideFiles.SetInitial(removalsFile, b)
	var kept savedRemovals
	err = json.Unmarshal(b, &kept)
	sum := kept.Sum
	if kept.Sum = 0; err == nil && kept.Version == 1 && sum == storage.Checksum(kept) {
		k.savedRemovals = kept
	}
}

func (k *removals) save() {
	var b []byte
	if kept := k.savedRemovals; len(kept.Pending) > 0 || kept.OutAt != 0 {
		kept.Version = 1
		kept.Sum = storage.Checksum(kept)
		b, _ = json.Marshal(kept) // numbers and strings can always be encoded
	}
	k.storage.SideFiles.Set(removalsFile, b)
}

// noteMembers handles a new configuration, and remembers the voters that it removed.
func (k *removals) noteMembers(next paxos.Members, caughtUp bool) {
	gone := k.members.Voters() &^ k.members.Witnesses() &^ next.Voters()
	// Ignore removals seen during catch-up. They are old, and may have been made by an earlier
	// version that did not exclude disks.
	for id := gone.Next(0); id != paxos.NoNode && caughtUp; id = gone.Next(id + 1) {
		address := cmp.Or(k.peers.Info(id).Address, k.cfg.Peers[id])
		k.addPending(member.NewRemoval(id, k.members.Disk(id), address), followerDelay)
	}
	k.members = next
	k.updateExclusion()
}

func (k *removals) addPending(r member.Removal, delay paxos.Time) {
	if !r.In(k.Pending) && !r.In(k.listed) {
		k.Pending, k.recordAt = append(k.Pending, r), k.turn.Now+delay
		if k.replica.Role() == paxos.Leader {
			k.recordAt = 0
		}
		k.save()
	}
}

// parseMemo parses the pending membership changes and the removed disks from the replicated state
// (Summary.Memo), if that has changed.
func (k *removals) parseMemo() {
	if memo := k.machine.Summary.Memo; memo != k.memo {
		k.memo, k.listed, k.plans = memo, member.ParseRemovals(memo), member.ParsePlans(memo)
		k.roster.NotePlans(&k.plans)
		k.updateExclusion()
	}
}

// updateExclusion works out which peers have been removed from the cluster and must get no more
// data. It also checks whether this node has been removed.
func (k *removals) updateExclusion() {
	excluded := func(id paxos.NodeID, disk paxos.DiskID) bool {
		return k.members.Disk(id) != disk &&
			slices.ContainsFunc(k.listed, func(r member.Removal) bool { return r.Is(id, disk) })
	}
	var set paxos.NodeSet
	for id := range paxos.NodeID(paxos.MaxNodes) {
		if excluded(id, k.peers.Info(id).Disk) {
			set = set.With(id)
		}
	}
	out := excluded(k.cfg.Node, k.peers.DiskOf(k.cfg.Node)) || k.machine.Applied < k.OutAt
	if was := k.selfExcluded.Swap(out); out != was || set != k.peers.Excluded() {
		k.peers.SetExcluded(set, out)
		k.onChange()
		if out && !was {
			k.cfg.Logger.Warn(base.ErrRemoved.Error())
		}
	}
}

// advance drops the pending removals that have been recorded or are obsolete, and starts
// recording the next one in the log.
func (k *removals) advance() {
	k.parseMemo()
	if k.OutAt != 0 && k.machine.Applied >= k.OutAt {
		k.OutAt = 0
		k.save()
		k.updateExclusion()
	}
	if len(k.Pending) == 0 {
		return
	}
	before := len(k.Pending)
	k.Pending = slices.DeleteFunc(k.Pending, func(r member.Removal) bool {
		return r.In(k.listed) || k.members.Voters().Has(r.Node) ||
			k.plans.Admits(r.Node) && k.turn.Now >= k.recordAt+followerDelay
	})
	if len(k.Pending) != before {
		k.save()
	}
	// Do not exclude a disk until the configuration without it has taken effect.
	if len(k.Pending) == 0 || k.recording || k.turn.Now < k.retryAt ||
		k.turn.Now < k.recordAt && k.replica.Role() != paxos.Leader ||
		k.machine.Applied+1 < k.replica.Era().From {
		return
	}
	if k.retryAt = k.turn.Now + base.StatusPeriod/2; k.mayExclude(k.Pending[0].Node) {
		k.recording = true
		k.record(k.Pending[0])
	}
}

// mayExclude reports whether a node's removal is still waiting to be recorded in the replicated
// state, and nothing prevents recording it now.
func (k *removals) mayExclude(id paxos.NodeID) bool {
	return slices.ContainsFunc(k.Pending, func(r member.Removal) bool { return r.Node == id }) &&
		!k.selfExcluded.Load() && k.level.CheckUsable(k.cfg.Codec.Format().RemovalLevel) == nil
}

// notifyExcluded notifies the excluded nodes that they have been removed.
func (k *removals) notifyExcluded() {
	all := k.peers.Excluded() & k.peers.Current()
	for id := all.Next(0); id != paxos.NoNode; id = all.Next(id + 1) {
		k.peers.Send(id, wire.Urgent, frame.AppendRemoved(k.peers.Buffer(), k.peers.Tag(),
			k.machine.Applied, k.peers.Info(id).Disk))
	}
}

// onRemoved handles a peer's report that a disk is excluded after the given slot.
func (k *removals) onRemoved(slot paxos.Slot, disk paxos.DiskID) {
	if disk == k.peers.DiskOf(k.cfg.Node) && slot > k.machine.Applied && !k.selfExcluded.Load() {
		k.OutAt = slot
		k.save()
		k.updateExclusion()
	}
}

// visibleEntries returns the leading entries that a peer may see, of the chosen entries from slot
// first on. It withholds entries from a peer that has been or may have been removed from the
// cluster.
func (k *removals) visibleEntries(to paxos.NodeID, first paxos.Slot,
	entries []paxos.Entry) []paxos.Entry {
	if k.parseMemo(); k.peers.Excluded().Has(to) {
		return nil
	}
	// An entry that has not been executed yet may exclude the recipient from the cluster. Send a
	// learner nothing after the first entry that could do so.
	last := k.machine.FirstHeld()
	if last >= first+paxos.Slot(len(entries)) || k.members.Voters().Has(to) {
		return entries
	}
	return entries[:max(last+1, first)-first]
}
