package node

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// A node that has restarted or was partitioned executes old lease renewals late, and would mistake
// them for recent ones. It therefore asks its peers how long ago they happened. Peers send ages
// rather than timestamps, so network delay can only make a renewal seem more recent, which is safe.
//
// The reply, called a note, is a list of renewal numbers and their ages, oldest first. Each element
// is two uvarints: the difference from the previous renewal number, and the age in milliseconds
// plus encodedRenewalAgeOffset.

// encodedRenewalAgeOffset is added to each age that is sent to a peer. Renewal times are rounded
// up, so an age could otherwise be negative.
const encodedRenewalAgeOffset = renewalTimeResolution

const millisecond = paxos.Time(time.Millisecond)

// publishedRenewalTimes is an immutable copy of the recorded lease renewal times, for sending to
// peers.
type publishedRenewalTimes struct {
	times          []leaseRenewalTimestamp
	leaderlessTime paxos.Time
}

// publishRenewalTimes periodically refreshes the copy of the renewal times that is sent to peers.
// The argument downtime is the total time without a leader, from the latest base.View.
func (c *leaseClock) publishRenewalTimes(now, downtime paxos.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now >= c.publishRenewalsAt {
		c.publishRenewalsAt = now + base.StatusPeriod
		c.renewalTimesForPeers.Store(&publishedRenewalTimes{slices.Clone(c.renewalTimes), downtime})
	}
}

// encodeRenewalAges encodes the ages of lease renewals for a peer.
func (c *leaseClock) encodeRenewalAges(now, downtime paxos.Time) []byte {
	s := c.renewalTimesForPeers.Load()
	if s == nil || s.leaderlessTime != downtime {
		return nil
	}
	b := []byte{}
	last := uint64(0)
	for _, m := range s.times {
		age := max(now+encodedRenewalAgeOffset-m.appliedAt, 0) / millisecond
		b = binary.AppendUvarint(binary.AppendUvarint(b, m.sequence-last), uint64(age))
		last = m.sequence
	}
	return b
}

// receivePeerRenewalAges decodes the ages of lease renewals that a peer has sent, and ignores
// malformed data.
func (c *leaseClock) receivePeerRenewalAges(now paxos.Time, note []byte) {
	const maxAge = 1 << 42 // milliseconds, which is over a century and fits a Time
	var marks []leaseRenewalTimestamp
	for last := uint64(0); len(note) > 0; {
		step, n := binary.Uvarint(note)
		age, m := binary.Uvarint(note[max(n, 0):])
		if n <= 0 || m <= 0 || age > maxAge || last+step < last || len(marks) > 2*maxRenewalTimes {
			return
		}
		last += step
		note = note[n+m:]
		marks = append(marks, leaseRenewalTimestamp{
			last,
			now + encodedRenewalAgeOffset - paxos.Time(age)*millisecond,
		})
	}
	c.renewalTimesFromPeer.Store(&marks)
}

// mergePeerRenewalTimes merges the renewal times received from a peer with this node's. Each time
// is an upper bound for all renewals up to its number, so the earliest time for a renewal is the
// most accurate. The caller must hold mu.
func (c *leaseClock) mergePeerRenewalTimes() {
	heard := c.renewalTimesFromPeer.Swap(nil)
	if heard == nil {
		return
	}

	all := c.renewalTimes
	for _, m := range *heard {
		all = append(all, leaseRenewalTimestamp{min(m.sequence, c.lastRenewalSeq), m.appliedAt})
	}

	// Going from the highest renewal number down, keep an element only if its time is earlier than
	// that of all elements kept so far.
	slices.SortFunc(all, func(a, b leaseRenewalTimestamp) int {
		return cmp.Or(cmp.Compare(b.sequence, a.sequence), cmp.Compare(a.appliedAt, b.appliedAt))
	})
	kept := all[:0]
	for _, m := range all {
		if len(kept) == 0 || m.appliedAt < kept[len(kept)-1].appliedAt {
			kept = append(kept, m)
		}
	}
	slices.Reverse(kept)

	c.renewalTimes = kept
	c.hasMergedPeerRenewals = true
	c.publishRenewalsAt = 0
	c.expiries = leaseExpiryQueue{}
}

// takeEarlierExpiryFlag reports whether any lease may end sooner than at the last call.
func (c *leaseClock) takeEarlierExpiryFlag() (moved bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mergePeerRenewalTimes()
	moved = c.hasMergedPeerRenewals
	c.hasMergedPeerRenewals = false
	return moved
}
