package storage

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// pinTime is how long files are kept for a peer after it has last made progress, so that a transfer
// can resume after an interruption.
const pinTime = paxos.Time(time.Minute)

// A pin keeps the snapshot and the log that a peer is fetching from being removed. Without it,
// heavy writes could replace those files before the peer has received them, and the peer would
// start over forever.
type pin struct {
	snapshot paxos.Slot // the snapshot that the peer is fetching, or 0
	logAfter paxos.Slot // the peer needs the log after this slot
	until    paxos.Time
}

type pins [paxos.MaxNodes]pin

func (all *pins) noteSnapshot(now paxos.Time, from paxos.NodeID, slot paxos.Slot) {
	all[from] = pin{snapshot: slot, logAfter: slot, until: now + pinTime}
}

func (all *pins) noteEntries(now paxos.Time, want *paxos.Supply) {
	// Renew the pin only if the peer is making progress. Ignore requests for entries that the
	// pinned snapshot covers, which the peer keeps sending until it has installed that snapshot.
	// Also ignore a repeated request, because the peer may be unable to store the entries.
	if p := &all[want.To]; !want.Snapshot && want.Span.Lo > p.snapshot &&
		(want.Span.Lo-1 != p.logAfter || p.until == 0) {
		*p = pin{logAfter: want.Span.Lo - 1, until: now + pinTime}
	}
}

// held returns the snapshots that must be kept, and the slot after which the log must be kept. It
// keeps nothing for a peer that lacks disk space, because such a peer may be able to catch up only
// from a newer, smaller snapshot.
func (all *pins) held(now paxos.Time, lacking paxos.NodeSet) (snapshots [paxos.MaxNodes]paxos.Slot,
	after paxos.Slot) {
	after = paxos.Forever
	for i := range all {
		if p := &all[i]; now >= p.until || lacking.Has(paxos.NodeID(i)) {
			p.snapshot = 0
		} else {
			snapshots[i], after = p.snapshot, min(after, p.logAfter)
		}
	}
	return snapshots, after
}
