package storage

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// pinTime is how long files are kept for a peer after its last request, so that a transfer can
// resume after an interruption.
const pinTime = paxos.Time(time.Minute)

// A pin is what a peer is fetching. Under many writes, its snapshot and the log after it would
// otherwise be gone before the peer has got them, and it would start over without end.
type pin struct {
	snapshot paxos.Slot // 0 if it fetches none
	has      paxos.Slot // it needs the log after this slot
	until    paxos.Time // 0 if it fetches nothing
}

type pins [paxos.MaxNodes]pin

func (all *pins) noteSnapshot(now paxos.Time, from paxos.NodeID, slot paxos.Slot) {
	all[from] = pin{snapshot: slot, has: slot, until: now + pinTime}
}

func (all *pins) noteEntries(now paxos.Time, want *paxos.Supply) {
	// Until a peer has installed a snapshot, it also keeps asking for the entries before it.
	if p := &all[want.To]; !want.Snapshot && want.Span.Lo > p.snapshot {
		*p = pin{has: want.Span.Lo - 1, until: now + pinTime}
	}
}

// held returns the snapshots that must stay, and the slot after which the log must.
func (all *pins) held(now paxos.Time) (snapshots [paxos.MaxNodes]paxos.Slot, after paxos.Slot) {
	after = paxos.Forever
	for i := range all {
		if p := &all[i]; now >= p.until {
			*p = pin{}
		} else {
			snapshots[i], after = p.snapshot, min(after, p.has)
		}
	}
	return snapshots, after
}
