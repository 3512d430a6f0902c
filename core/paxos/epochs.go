package paxos

import "errors"

// An Era is the sequence number of a cluster configuration, and grows with each membership change.
// The first configuration has era 1, and zero means none.
type Era uint32

// Governed is a configuration together with the first slot that it governs. It governs every slot
// from there until the next configuration takes effect.
type Governed struct {
	From    Slot
	Era     Era
	Members Members
}

// membershipHistory holds the cluster configurations of the slots that have not been executed yet,
// oldest first.
//
// A configuration is chosen like any other command. If it is chosen in slot i, it governs the slots
// from i + α on, where α is the maximum number of undecided slots. A node uses only slots within α
// of its chosen prefix, so it always knows their voters. A configuration has no effect before it is
// chosen (B-44, B-45).
type membershipHistory struct {
	list            [maxRetainedConfigs]membershipEpoch
	count           int
	activationDelay Slot
}

// A membershipEpoch is a configuration, plus the latest incarnation and disk of every node that has
// ever been a member.
type membershipEpoch struct {
	Governed
	incarnations [MaxNodes]Life   // each node's highest incarnation up to this configuration
	diskIDs      [MaxNodes]DiskID // the disks of those incarnations
}

const (
	// maxPendingConfigs is the maximum number of configurations that are chosen but not yet in
	// effect. The limit depends only on the log, so all nodes reject the same configurations.
	maxPendingConfigs = 6
	// maxRetainedConfigs is the maximum number of configurations that a replica holds: that of the
	// last executed slot, and all later ones. The later ones were chosen within 2 × Limits.Window
	// slots, and any Limits.Window consecutive slots add at most maxPendingConfigs of them.
	maxRetainedConfigs = 2*maxPendingConfigs + 2

	maxConfigBytes        = 4 + maxMembersBytes
	maxConfigHistoryBytes = 1 + maxRetainedConfigs*(8+4+maxMembersBytes+incarnationTableBytes)
	incarnationTableBytes = MaxNodes * (2 + 16)
)

var errBadSnapshotConfigs = errors.New(
	"paxos: snapshot: the configurations are truncated, or inconsistent with each other or with the snapshot's slot")

// newMembershipHistory returns the configuration list of a new cluster, which holds only m. alpha
// is the number of slots after which a later configuration takes effect.
func newMembershipHistory(m *Members, alpha Slot) membershipHistory {
	e := membershipHistory{count: 1, activationDelay: alpha}
	e.list[0] = membershipEpoch{Governed{From: 1, Era: 1, Members: *m}, m.incarnations, m.diskIDs}
	return e
}

// indexForSlot returns the position of the configuration that governs slot s.
func (h *membershipHistory) indexForSlot(s Slot) int {
	i := h.count - 1
	for i > 0 && h.list[i].From > s {
		i--
	}
	return i
}

// forSlot returns the configuration that governs slot s.
func (h *membershipHistory) forSlot(s Slot) *membershipEpoch { return &h.list[h.indexForSlot(s)] }

// fromSlot returns the configurations that govern slot s or a later one.
func (h *membershipHistory) fromSlot(s Slot) []membershipEpoch {
	return h.list[h.indexForSlot(s):h.count]
}

// newest returns the most recently chosen configuration, which may not be in effect yet.
func (h *membershipHistory) newest() *membershipEpoch { return &h.list[h.count-1] }

// firstSlotAfterConfig returns the first slot after those that the configuration at position i
// governs.
func (h *membershipHistory) firstSlotAfterConfig(i int) Slot {
	if i+1 < h.count {
		return h.list[i+1].From
	}
	return Forever
}

// configStartsAt reports whether a new configuration takes effect at slot s.
func (h *membershipHistory) configStartsAt(s Slot) bool {
	return h.count > 1 && h.forSlot(s).From == s
}

// hasVoter reports whether the given incarnation of node n is a voter in the configuration of slot
// s or in a later one.
func (h *membershipHistory) hasVoter(n NodeID, life Life, s Slot) bool {
	for i := h.count - 1; ; i-- {
		g := &h.list[i]
		if g.Members.Names(n, life) {
			return true
		}
		if i == 0 || g.From <= s {
			return false
		}
	}
}

// incarnationOf returns the incarnation of node n in the newest configuration that includes it, or
// 0.
func (h *membershipHistory) incarnationOf(n NodeID) Life {
	for i := h.count - 1; i >= 0; i-- {
		if life := h.list[i].Members.Life(n); life != 0 {
			return life
		}
	}
	return 0
}

// firstVotingSlot returns the first slot at or after s in which the given incarnation of node n is
// a voter, or Forever if there is none.
func (h *membershipHistory) firstVotingSlot(n NodeID, life Life, s Slot) Slot {
	list := h.fromSlot(s)
	for i := range list {
		if list[i].Members.Names(n, life) {
			return max(list[i].From, s)
		}
	}
	return Forever
}

// voters returns all nodes that are voters in slot s or a later slot.
func (h *membershipHistory) voters(s Slot) (all NodeSet) {
	list := h.fromSlot(s)
	for i := range list {
		all |= list[i].Members.voters
	}
	return all
}

// validSuccessor reports whether m is a valid successor of the newest configuration. Each voter
// must either keep both its previous disk and incarnation, or have a different disk and a higher
// incarnation. An incarnation thus belongs to one disk forever, and a wiped disk can never be
// mistaken for the disk that cast the earlier votes (B-11, B-47).
func (h *membershipHistory) validSuccessor(m *Members) bool {
	base := h.newest()
	for n := m.voters.Next(0); n != NoNode; n = m.voters.Next(n + 1) {
		same := m.diskIDs[n] == base.diskIDs[n]
		switch {
		case m.diskIDs[n] == (DiskID{}), same && m.incarnations[n] != base.incarnations[n],
			!same && m.incarnations[n] <= base.incarnations[n]:
			return false
		}
	}
	return true
}

// tooManyPendingConfigs reports whether a configuration chosen in slot s would exceed
// maxPendingConfigs.
func (h *membershipHistory) tooManyPendingConfigs(s Slot) bool {
	pending := 0
	for i := h.count - 1; i >= 0 && h.list[i].From > s; i-- {
		pending++
	}
	return pending >= maxPendingConfigs
}

// applyChange processes the membership change chosen in slot s, and reports whether it takes
// effect. It works like compare-and-set: the entry names the configuration that it replaces, and is
// a no-op unless that is still the newest one. The result is the same on every node.
func (h *membershipHistory) applyChange(s Slot, data []byte) bool {
	if len(data) < 4 {
		return false
	}

	base := Era(byteOrder.Uint32(data))
	m, err := DecodeMembers(data[4:])
	// A change based on an outdated configuration would silently undo the change that came in
	// between (B-44).
	if err != nil || base != h.newest().Era || h.tooManyPendingConfigs(s) || !h.validSuccessor(&m) {
		return false
	}

	// The configuration takes effect only h.activationDelay slots later. A leader may already have
	// proposed in the slots before that, and counted their votes under the old configuration
	// (B-45).
	next := membershipEpoch{
		Governed{s + h.activationDelay, base + 1, m},
		h.newest().incarnations,
		h.newest().diskIDs,
	}
	for n := m.voters.Next(0); n != NoNode; n = m.voters.Next(n + 1) {
		next.incarnations[n] = m.incarnations[n]
		next.diskIDs[n] = m.diskIDs[n]
	}

	h.list[h.count] = next
	h.count++
	return true
}

// discardThrough discards the configurations that govern only slots up to s.
func (h *membershipHistory) discardThrough(s Slot) {
	drop := h.indexForSlot(s + 1)
	if drop == 0 {
		return
	}
	copy(h.list[:], h.list[drop:h.count])
	h.count -= drop
}

// appendTo encodes the configurations for a snapshot of slot s: those that were chosen by slot s
// and govern a later slot. It writes a one-byte count, and for each configuration From (8 bytes),
// Era (4), the members, and the latest incarnations (16 × 2) and disks (16 × 16).
func (h *membershipHistory) appendTo(dst []byte, s Slot) []byte {
	// Include the pending configurations, or a node that starts from the snapshot would use the
	// wrong voters once they take effect (B-44).
	first := h.indexForSlot(s + 1)
	last := h.indexForSlot(s + h.activationDelay)
	dst = append(dst, byte(last-first+1))

	for i := first; i <= last; i++ {
		g := &h.list[i]
		dst = byteOrder.AppendUint64(dst, uint64(g.From))
		dst = byteOrder.AppendUint32(dst, uint32(g.Era))
		dst = g.Members.AppendTo(dst)
		for _, life := range g.incarnations {
			dst = byteOrder.AppendUint16(dst, uint16(life))
		}
		for i := range g.diskIDs {
			dst = append(dst, g.diskIDs[i][:]...)
		}
	}
	return dst
}

// decode parses the output of appendTo for slot s into h. It rejects trailing bytes.
func (h *membershipHistory) decode(b []byte, s Slot) error {
	if len(b) == 0 || b[0] == 0 || int(b[0]) > maxRetainedConfigs {
		return errBadSnapshotConfigs
	}

	h.count = int(b[0])
	b = b[1:]

	for i := range h.count {
		g := &h.list[i]
		if len(b) < 12 {
			return errBadSnapshotConfigs
		}
		g.From = Slot(byteOrder.Uint64(b))
		g.Era = Era(byteOrder.Uint32(b[8:]))

		m, n, err := decodeMembers(b[12:])
		b = b[min(12+n, len(b)):]
		if err != nil || len(b) < incarnationTableBytes {
			return errBadSnapshotConfigs
		}
		g.Members = m

		for n := range g.incarnations {
			g.incarnations[n] = Life(byteOrder.Uint16(b[2*n:]))
			copy(g.diskIDs[n][:], b[2*MaxNodes+16*n:])
			named := m.incarnations[n] != 0
			if named && (g.incarnations[n] != m.incarnations[n] || g.diskIDs[n] != m.diskIDs[n]) {
				return errBadSnapshotConfigs
			}
		}

		b = b[incarnationTableBytes:]
	}

	if len(b) != 0 || !h.valid(s) {
		return errBadSnapshotConfigs
	}
	return nil
}

// valid reports whether h is consistent with a snapshot of slot s. The first configuration must
// govern slot s+1, and the others must have been chosen at or before s.
func (h *membershipHistory) valid(s Slot) bool {
	if g := &h.list[0]; g.From > s+1 || g.From == 0 || g.Era == 0 {
		return false
	}

	for i := 1; i < h.count; i++ {
		prev := &h.list[i-1]
		cur := &h.list[i]
		pending := cur.From > s+1 && cur.From <= s+h.activationDelay
		followsPrev := cur.From > prev.From && cur.Era == prev.Era+1
		if !pending || !followsPrev {
			return false
		}

		for n := range cur.incarnations {
			if cur.incarnations[n] < prev.incarnations[n] {
				return false
			}
		}
	}
	return true
}
