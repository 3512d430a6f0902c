package node

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// A node that has restarted or was partitioned executes old lease renewals late, and would mistake
// them for recent ones. It therefore asks its peers how long ago they happened. Peers send ages
// rather than timestamps, so network delay can only make a renewal seem more recent, which is safe.
//
// The reply, called a note, is a list of renewal numbers and their ages, oldest first. Each element
// is two uvarints: the difference from the previous renewal number, and the age in milliseconds
// plus sharedAgeOffset.

// sharedAgeOffset is added to each age that is sent to a peer. Renewal times are rounded up, so an
// age could otherwise be negative.
const sharedAgeOffset = markStep

const millisecond = paxos.Time(time.Millisecond)

// sharedMarks is an immutable copy of the recorded lease renewal times, for sending to peers.
type sharedMarks struct {
	marks    []renewalMark
	downtime paxos.Time
}

// publishMarks periodically refreshes the copy of the renewal times that is sent to peers. The
// argument downtime is the total time without a leader, from the latest base.View.
func (t *leaseClock) publishMarks(now, downtime paxos.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if now >= t.sharedAt {
		t.sharedAt = now + base.StatusPeriod
		t.shared.Store(&sharedMarks{slices.Clone(t.marks), downtime})
	}
}

// encodeAges encodes the ages of lease renewals for a peer.
func (t *leaseClock) encodeAges(now, downtime paxos.Time) []byte {
	s := t.shared.Load()
	if s == nil || s.downtime != downtime {
		return nil
	}
	b, last := []byte{}, uint64(0)
	for _, m := range s.marks {
		age := max(now+sharedAgeOffset-m.at, 0) / millisecond
		b, last = binary.AppendUvarint(binary.AppendUvarint(b, m.renewal-last), uint64(age)),
			m.renewal
	}
	return b
}

// receiveAges decodes the ages of lease renewals that a peer has sent, and ignores malformed data.
func (t *leaseClock) receiveAges(now paxos.Time, note []byte) {
	const maxAge = 1 << 42 // milliseconds, which is over a century and fits a Time
	var marks []renewalMark
	for last := uint64(0); len(note) > 0; {
		step, n := binary.Uvarint(note)
		age, m := binary.Uvarint(note[max(n, 0):])
		if n <= 0 || m <= 0 || age > maxAge || last+step < last || len(marks) > 2*maxMarks {
			return
		}
		last, note = last+step, note[n+m:]
		marks = append(marks,
			renewalMark{last, now + sharedAgeOffset - paxos.Time(age)*millisecond})
	}
	t.peerMarks.Store(&marks)
}

// mergePeerMarks merges the renewal times received from a peer with this node's. Each time is an
// upper bound for all renewals up to its number, so the earliest time for a renewal is the most
// accurate. The caller must hold mu.
func (t *leaseClock) mergePeerMarks() {
	heard := t.peerMarks.Swap(nil)
	if heard == nil {
		return
	}
	all := t.marks
	for _, m := range *heard {
		all = append(all, renewalMark{min(m.renewal, t.lastRenewal), m.at})
	}
	// Going from the highest renewal number down, keep an element only if its time is earlier than
	// that of all elements kept so far.
	slices.SortFunc(all, func(a, b renewalMark) int {
		return cmp.Or(cmp.Compare(b.renewal, a.renewal), cmp.Compare(a.at, b.at))
	})
	kept := all[:0]
	for _, m := range all {
		if len(kept) == 0 || m.at < kept[len(kept)-1].at {
			kept = append(kept, m)
		}
	}
	slices.Reverse(kept)
	t.marks, t.merged, t.sharedAt, t.expiries = kept, true, 0, expiryQueue{}
}

// expiriesMoved reports whether any lease may end sooner than at the last call.
func (t *leaseClock) expiriesMoved() (moved bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mergePeerMarks()
	moved, t.merged = t.merged, false
	return moved
}
