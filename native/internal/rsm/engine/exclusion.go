package engine

import (
	"cmp"
	"encoding/json"
	"slices"
	"sync/atomic"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/member"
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

// removalsFile holds the removals that are not in the replicated state yet, as a keptRemovals in
// JSON.
const removalsFile = "REMOVALS"

// followerDelay is how long a follower waits for the leader to record a removal before it tries to
// record the removal itself.
const followerDelay = 4 * base.StatusPeriod

// removals is the event loop's state about removed disks.
type removals struct {
	keptRemovals
	memo    string // the replicated string from which listed and plans were parsed
	listed  []member.Removal
	plans   member.Plans
	members paxos.Members // of the newest configuration

	record    func(member.Removal) // proposes the removal on another goroutine
	recording bool
	recordAt  paxos.Time // a follower does not call record before this time
	retryAt   paxos.Time

	out atomic.Bool // this node has been removed; safe for any goroutine
}

type keptRemovals struct {
	Version int              `json:"version"`
	Pending []member.Removal `json:"pending,omitempty"` // not in the log yet
	// OutAt is the slot after which this disk is excluded from the cluster, according to a peer, or
	// 0. This node trusts the peer until it has executed that slot and can check its own state.
	OutAt paxos.Slot `json:"out_at,omitempty"`
	Sum   uint32     `json:"sum"` // checksum of the other fields
}

func (l *loop) recallRemovals() {
	b, err := l.storage.Log.ReadFile(removalsFile)
	if err != nil {
		return
	}
	l.storage.SideFiles.Found(removalsFile, b)
	var k keptRemovals
	err = json.Unmarshal(b, &k)
	sum := k.Sum
	if k.Sum = 0; err == nil && k.Version == 1 && sum == storage.SumOf(k) {
		l.removals.keptRemovals = k
	}
}

func (l *loop) keepRemovals() {
	var b []byte
	if k := l.removals.keptRemovals; len(k.Pending) > 0 || k.OutAt != 0 {
		k.Version = 1
		k.Sum = storage.SumOf(k)
		b, _ = json.Marshal(k) // numbers and strings can always be encoded
	}
	l.storage.SideFiles.Keep(removalsFile, b)
}

// noteMembers handles a new configuration, and remembers the voters that it removed.
func (l *loop) noteMembers(next paxos.Members) {
	k := &l.removals
	gone := k.members.Voters() &^ k.members.Witnesses() &^ next.Voters()
	// Ignore removals seen during catch-up. They are old, and may have been made by an earlier
	// version that did not exclude disks.
	for id := gone.Next(0); id != paxos.NoNode && l.readiness.CaughtUp(); id = gone.Next(id + 1) {
		address := cmp.Or(l.peers.Info(id).Address, l.cfg.Peers[id])
		l.addPendingRemoval(member.NewRemoval(id, k.members.Disk(id), address), followerDelay)
	}
	k.members = next
	l.updateExclusion()
}

func (l *loop) addPendingRemoval(r member.Removal, delay paxos.Time) {
	if k := &l.removals; !r.In(k.Pending) && !r.In(k.listed) {
		k.Pending, k.recordAt = append(k.Pending, r), l.turn.Now+delay
		if l.replica.Role() == paxos.Leader {
			k.recordAt = 0
		}
		l.keepRemovals()
	}
}

// followMemo parses the pending membership changes and the removed disks from the replicated state
// (Summary.Memo), if that has changed.
func (l *loop) followMemo() {
	if k, memo := &l.removals, l.machine.Summary.Memo; memo != k.memo {
		k.memo, k.listed, k.plans = memo, member.ParseRemovals(memo), member.ParsePlans(memo)
		l.roster.NotePlans(&k.plans)
		l.updateExclusion()
	}
}

// updateExclusion works out which peers have been removed from the cluster and must get no more
// data. It also checks whether this node has been removed.
func (l *loop) updateExclusion() {
	k := &l.removals
	excluded := func(id paxos.NodeID, disk paxos.DiskID) bool {
		return k.members.Disk(id) != disk &&
			slices.ContainsFunc(k.listed, func(r member.Removal) bool { return r.Is(id, disk) })
	}
	var set paxos.NodeSet
	for id := range paxos.NodeID(paxos.MaxNodes) {
		if excluded(id, l.peers.Info(id).Disk) {
			set = set.With(id)
		}
	}
	out := excluded(l.cfg.Node, l.peers.DiskOf(l.cfg.Node)) || l.machine.Applied < k.OutAt
	if was := k.out.Swap(out); out != was || set != l.peers.Excluded() {
		l.peers.SetExcluded(set, out)
		l.statusAt = 0
		if out && !was {
			l.cfg.Logger.Warn(base.ErrRemoved.Error())
		}
	}
}

// tendRemovals drops the pending removals that have been recorded or are obsolete, and starts
// recording the next one in the log.
func (l *loop) tendRemovals() {
	l.followMemo()
	k := &l.removals
	if k.OutAt != 0 && l.machine.Applied >= k.OutAt {
		k.OutAt = 0
		l.keepRemovals()
		l.updateExclusion()
	}
	if len(k.Pending) == 0 {
		return
	}
	before := len(k.Pending)
	k.Pending = slices.DeleteFunc(k.Pending, func(r member.Removal) bool {
		return r.In(k.listed) || k.members.Voters().Has(r.Node) ||
			k.plans.Admits(r.Node) && l.turn.Now >= k.recordAt+followerDelay
	})
	if len(k.Pending) != before {
		l.keepRemovals()
	}
	// Do not exclude a disk until the configuration without it has taken effect.
	if len(k.Pending) == 0 || k.recording || l.turn.Now < k.retryAt ||
		l.turn.Now < k.recordAt && l.replica.Role() != paxos.Leader ||
		l.machine.Applied+1 < l.replica.Era().From {
		return
	}
	if k.retryAt = l.turn.Now + base.StatusPeriod/2; l.mayExclude(k.Pending[0].Node) {
		k.recording = true
		k.record(k.Pending[0])
	}
}

// mayExclude reports whether a node's removal is still waiting to be recorded in the replicated
// state, and nothing prevents recording it now.
func (l *loop) mayExclude(id paxos.NodeID) bool {
	k := &l.removals
	return slices.ContainsFunc(k.Pending, func(r member.Removal) bool { return r.Node == id }) &&
		!k.out.Load() && l.level.Obstacle(l.cfg.Codec.Format().RemovalLevel) == nil
}

// tellExcluded notifies the excluded nodes that they have been removed.
func (l *loop) tellExcluded() {
	all := l.peers.Excluded() & l.peers.Current()
	for id := all.Next(0); id != paxos.NoNode; id = all.Next(id + 1) {
		l.peers.Send(id, wire.Urgent, frame.AppendRemoved(l.peers.Buffer(), l.peers.Tag(),
			l.machine.Applied, l.peers.Info(id).Disk))
	}
}

// onRemoved handles a peer's report that a disk is excluded after the given slot.
func (l *loop) onRemoved(slot paxos.Slot, disk paxos.DiskID) {
	if k := &l.removals; disk == l.peers.DiskOf(l.cfg.Node) && slot > l.machine.Applied && !k.out.Load() {
		k.OutAt = slot
		l.keepRemovals()
		l.updateExclusion()
	}
}

// permitted returns the leading entries that a peer may see, of the chosen entries from slot first
// on. It withholds entries from a peer that has been or may have been removed from the cluster.
func (l *loop) permitted(to paxos.NodeID, first paxos.Slot, entries []paxos.Entry) []paxos.Entry {
	if l.followMemo(); l.peers.Excluded().Has(to) {
		return nil
	}
	// An entry that has not been executed yet may exclude the recipient from the cluster. Send a
	// learner nothing after the first entry that could do so.
	last := l.machine.FirstHeld()
	if last >= first+paxos.Slot(len(entries)) || l.removals.members.Voters().Has(to) {
		return entries
	}
	return entries[:max(last+1, first)-first]
}
