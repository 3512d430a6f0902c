package storage

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// peerRetentionPeriod is how long files are kept for a peer after it has last made progress, so
// that a transfer can resume after an interruption.
const peerRetentionPeriod = paxos.Time(time.Minute)

// A peerRetention keeps the snapshot and the log that a peer is fetching from being removed.
// Without it, heavy writes could replace those files before the peer has received them, and the
// peer would start over forever.
type peerRetention struct {
	snapshotSlot paxos.Slot // the snapshot that the peer is fetching, or 0
	keepLogAfter paxos.Slot // the peer needs the log after this slot
	expiresAt    paxos.Time
}

type peerRetentions [paxos.MaxNodes]peerRetention

func (rs *peerRetentions) noteSnapshotFetch(now paxos.Time, from paxos.NodeID, slot paxos.Slot) {
	rs[from] = peerRetention{
		snapshotSlot: slot,
		keepLogAfter: slot,
		expiresAt:    now + peerRetentionPeriod,
	}
}

func (rs *peerRetentions) noteEntryFetch(now paxos.Time, want *paxos.Supply) {
	// Renew the pin only if the peer is making progress. Ignore requests for entries that the
	// pinned snapshot covers, which the peer keeps sending until it has installed that snapshot.
	// Also ignore a repeated request, because the peer may be unable to store the entries.
	p := &rs[want.To]
	progresses := want.Span.Lo-1 != p.keepLogAfter || p.expiresAt == 0
	if !want.Snapshot && want.Span.Lo > p.snapshotSlot && progresses {
		*p = peerRetention{keepLogAfter: want.Span.Lo - 1, expiresAt: now + peerRetentionPeriod}
	}
}

// slotsToKeep returns the snapshots that must be kept, and the slot after which the log must be
// kept. It keeps nothing for a peer that lacks disk space, because such a peer may be able to catch
// up only from a newer, smaller snapshot.
func (rs *peerRetentions) slotsToKeep(now paxos.Time,
	lacking paxos.NodeSet) (snapshots [paxos.MaxNodes]paxos.Slot, after paxos.Slot) {
	after = paxos.Forever
	for i := range rs {
		p := &rs[i]
		if now >= p.expiresAt || lacking.Has(paxos.NodeID(i)) {
			p.snapshotSlot = 0
		} else {
			snapshots[i] = p.snapshotSlot
			after = min(after, p.keepLogAfter)
		}
	}
	return snapshots, after
}

// restoringPeers keeps the log for connected peers whose state machines are restoring a snapshot.
// Such a peer stops fetching once its queue is full, so its peerRetention expires. It would then
// need another snapshot, and another Restore, for as long as the load lasts.
type restoringPeers [paxos.MaxNodes]struct {
	neededSnapshot bool       // and its machine has executed nothing since
	applied        paxos.Slot // in the peer's last report
	keepLogAfter   paxos.Slot
	expiresAt      paxos.Time
}

// noteReport takes the last slot that a peer has executed, and the last one that its log holds.
// This node's log begins after the slot gone.
func (ps *restoringPeers) noteReport(now paxos.Time, from paxos.NodeID, applied, chosen,
	gone paxos.Slot) {
	p := &ps[from]
	// Only a snapshot takes a peer past the start of this log. A peer that is stuck for another
	// reason, such as a stalled disk, must not make the healthy nodes fill their disks.
	switch {
	case chosen < gone:
		p.neededSnapshot = true
		p.expiresAt = 0
	case p.neededSnapshot && applied == p.applied && applied < chosen:
		p.expiresAt = now + peerRetentionPeriod
	default:
		p.neededSnapshot = false
	}

	p.applied = applied
	p.keepLogAfter = chosen
}

// logToKeep returns the slot after which these peers need the log.
func (ps *restoringPeers) logToKeep(now paxos.Time, lacking paxos.NodeSet) paxos.Slot {
	after := paxos.Forever
	for i := range ps {
		if now < ps[i].expiresAt && !lacking.Has(paxos.NodeID(i)) {
			after = min(after, ps[i].keepLogAfter)
		}
	}
	return after
}

// salvagingPeers keeps the whole log for peers that restore a snapshot during a salvage. They
// report no progress until that has ended, and may be too busy to send anything.
type salvagingPeers struct {
	nodes     paxos.NodeSet
	expiresAt paxos.Time
}
