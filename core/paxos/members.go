package paxos

import (
	"encoding/binary"
	"errors"
)

// Members is a configuration: the set of voters and the sizes of the two quorums.
//
// The two sizes add up to more than the number of voters, so every prepare quorum overlaps every
// accept quorum. Two quorums of the same kind need not overlap (B-50). Members contains no
// pointers, and configurations can be compared with ==.
type Members struct {
	incarnations  [MaxNodes]Life   // each voter's incarnation; 0 for other nodes
	diskIDs       [MaxNodes]DiskID // each voter's disk
	voters        NodeSet
	prepareQuorum uint8
	acceptQuorum  uint8
}

var (
	errNoVoters         = errors.New("paxos: members: no voters; at least one is required")
	errNodeIDOutOfRange = errors.New("paxos: members: node IDs must be less than MaxNodes (16)")
	errBadIncarnation   = errors.New(
		"paxos: members: a voter's incarnation (Life) must be at least 1")
	errDuplicateNode     = errors.New("paxos: members: a node is listed twice")
	errInvalidQuorumSize = errors.New(
		"paxos: members: each quorum size must be between 1 and the number of voters")
	errDisjointQuorums = errors.New(
		"paxos: members: the prepare and accept quorum sizes must add up to more than the number of voters")
	errMembersEncoding = errors.New("paxos: members: invalid encoding")
)

// NewMembers returns the configuration with the given quorum sizes and voters. Every node ID must
// be unique and less than MaxNodes, every incarnation must be at least 1, and prepare + accept must
// exceed the number of voters.
func NewMembers(prepare, accept int, voters ...Member) (Members, error) {
	var m Members
	if len(voters) == 0 {
		return m, errNoVoters
	}

	for _, v := range voters {
		switch {
		case v.Node >= MaxNodes:
			return Members{}, errNodeIDOutOfRange
		case v.Life == 0:
			return Members{}, errBadIncarnation
		case m.voters.Has(v.Node):
			return Members{}, errDuplicateNode
		}
		m.voters = m.voters.With(v.Node)
		m.incarnations[v.Node] = v.Life
		m.diskIDs[v.Node] = v.Disk
	}

	n := len(voters)
	if prepare < 1 || accept < 1 || prepare > n || accept > n {
		return Members{}, errInvalidQuorumSize
	}
	// If the quorums need not overlap, a new leader could miss a chosen value and get a different
	// one chosen (B-50).
	if prepare+accept <= n {
		return Members{}, errDisjointQuorums
	}

	m.prepareQuorum = uint8(prepare)
	m.acceptQuorum = uint8(accept)
	return m, nil
}

// Majority returns the configuration in which both quorums are the smallest majority.
func Majority(voters ...Member) (Members, error) {
	q := len(voters)/2 + 1
	return NewMembers(q, q, voters...)
}

// Founders returns an initial configuration for a new cluster. It consists of the nodes 0 to n-1,
// with incarnation 1 and majority quorums.
func Founders(n int) (Members, error) {
	if n > MaxNodes {
		return Members{}, errNodeIDOutOfRange
	}
	var all [MaxNodes]Member
	for i := 0; i < n; i++ {
		all[i] = Member{Node: NodeID(i), Life: 1}
	}
	return Majority(all[:max(n, 0)]...)
}

// Voters returns the nodes that vote.
func (m *Members) Voters() NodeSet { return m.voters }

// Life returns the incarnation of voter n, or 0 if n is not a voter.
func (m *Members) Life(n NodeID) Life {
	if n >= MaxNodes {
		return 0
	}
	return m.incarnations[n]
}

// Names reports whether exactly this incarnation of node n is a voter.
func (m *Members) Names(n NodeID, life Life) bool { return life != 0 && m.Life(n) == life }

// Disk returns the disk ID of node n. It is zero if n is not a voter or has no disk ID.
func (m *Members) Disk(n NodeID) DiskID {
	if n >= MaxNodes {
		return DiskID{}
	}
	return m.diskIDs[n]
}

// Member returns voter n. The result has Life 0 if n is not a voter.
func (m *Members) Member(n NodeID) Member { return Member{n, m.Life(n), m.Disk(n)} }

// Prepare returns the size of a phase 1 quorum.
func (m *Members) Prepare() int { return int(m.prepareQuorum) }

// Accept returns the size of a phase 2 quorum.
func (m *Members) Accept() int { return int(m.acceptQuorum) }

// quorumMatchIndex returns the highest x in (floor, top] such that an accept quorum of voters has
// values[n] >= x, or floor if there is none. This is the computation by which Raft derives the
// commit index from the match indexes. lives[n] is the incarnation of node n that reported
// values[n].
func (m *Members) quorumMatchIndex(values *[MaxNodes]Slot, lives *[MaxNodes]Life,
	floor, top Slot) Slot {
	switch {
	case m.quorumMatchIndexAtLeast(values, lives, top):
		return top
	case top <= floor+1 || !m.quorumMatchIndexAtLeast(values, lives, floor+1):
		return floor
	}

	for all := m.voters; all != 0; all = all.withoutFirst() {
		v := all.first()
		at := values[v]
		if at > floor && at < top && m.quorumMatchIndexAtLeast(values, lives, at) {
			floor = at
		}
	}
	return floor
}

// quorumMatchIndexAtLeast reports whether the voters v with values[v] >= to form an accept quorum.
func (m *Members) quorumMatchIndexAtLeast(
	values *[MaxNodes]Slot, lives *[MaxNodes]Life, to Slot,
) bool {
	n := 0
	for all := m.voters; all != 0; all = all.withoutFirst() {
		v := all.first()
		// A value from another incarnation does not count, because that disk will not be part of
		// this configuration's prepare quorums (B-11).
		if values[v] >= to && lives[v] == m.incarnations[v] {
			n++
		}
	}
	return n >= int(m.acceptQuorum)
}

const (
	membersHeaderBytes = MaxNodes*2 + 2 + 2
	maxMembersBytes    = membersHeaderBytes + MaxNodes*16
)

// AppendTo appends the canonical little-endian encoding of m to dst: the sixteen incarnations, the
// set of voters, the two quorum sizes, and the disk ID of each voter.
func (m *Members) AppendTo(dst []byte) []byte {
	for _, life := range m.incarnations {
		dst = binary.LittleEndian.AppendUint16(dst, uint16(life))
	}
	dst = binary.LittleEndian.AppendUint16(dst, uint16(m.voters))
	dst = append(dst, m.prepareQuorum, m.acceptQuorum)
	for n := m.voters.Next(0); n != NoNode; n = m.voters.Next(n + 1) {
		dst = append(dst, m.diskIDs[n][:]...)
	}
	return dst
}

// DecodeMembers decodes the output of AppendTo and validates it as NewMembers does. It rejects
// trailing bytes.
func DecodeMembers(b []byte) (Members, error) {
	m, n, err := decodeMembers(b)
	if err == nil && n != len(b) {
		err = errMembersEncoding
	}
	if err != nil {
		return Members{}, err
	}
	return m, nil
}

// decodeMembers decodes the configuration at the start of b, and also returns the number of bytes
// read.
func decodeMembers(b []byte) (Members, int, error) {
	var m Members
	if len(b) < membersHeaderBytes {
		return m, 0, errMembersEncoding
	}

	for i := range m.incarnations {
		m.incarnations[i] = Life(binary.LittleEndian.Uint16(b[2*i:]))
		if m.incarnations[i] != 0 {
			m.voters = m.voters.With(NodeID(i))
		}
	}
	m.prepareQuorum = b[membersHeaderBytes-2]
	m.acceptQuorum = b[membersHeaderBytes-1]

	n := m.voters.Len()
	encodedVoters := NodeSet(binary.LittleEndian.Uint16(b[2*MaxNodes:]))
	switch {
	case encodedVoters != m.voters || n == 0:
		return m, 0, errMembersEncoding
	case m.prepareQuorum < 1 || m.acceptQuorum < 1 || int(m.prepareQuorum) > n ||
		int(m.acceptQuorum) > n:
		return m, 0, errInvalidQuorumSize
	case int(m.prepareQuorum)+int(m.acceptQuorum) <= n:
		return m, 0, errDisjointQuorums
	case len(b) < membersHeaderBytes+16*n:
		return m, 0, errMembersEncoding
	}

	at := membersHeaderBytes
	for v := m.voters.Next(0); v != NoNode; v = m.voters.Next(v + 1) {
		at += copy(m.diskIDs[v][:], b[at:])
	}
	return m, at, nil
}
