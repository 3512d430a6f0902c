package conform

import (
	"fmt"
	"hash/crc32"
	"math/bits"
	"strings"

	"github.com/synodlab/synod/core/paxos"
)

// This file gives the sorts and the given symbols of the model their meaning in a run. The state
// and the actions are generated, in model.gen.go.

type (
	node   uint64 // disks are numbered in the order in which they appear
	nodes  uint64 // one bit for each node
	config int    // an index in model.configs
	value  uint64 // a hash of the whole entry
	read   uint64
	round  uint64
	ballot = paxos.Ballot
	slot   = paxos.Slot
	time   = paxos.Time
)

const maxNodes = 64

func (n node) asSet() nodes { return 1 << n }

func (ns nodes) String() string { return fmt.Sprintf("%#b", uint64(ns)) }
func (v value) String() string  { return fmt.Sprintf("%#x", uint64(v)) }

// filter returns the members of ns that pass a test.
func (ns nodes) filter(test func(node) bool) (subset nodes) {
	for ; ns != 0; ns &= ns - 1 {
		if n := node(bits.TrailingZeros64(uint64(ns))); test(n) {
			subset |= n.asSet()
		}
	}
	return subset
}

func hashEntry(e *paxos.Entry) value {
	return value(e.Digest() ^ uint64(crc32.ChecksumIEEE(e.Data)))
}

type model struct {
	state
	steps [len(actionNames)]int64

	// Quantifiers range over these lists. The state is empty for all other elements.
	everyNode   []node
	everyBallot []ballot
	everySlot   []slot

	genesis        config
	window         slot
	lease, drift   time
	leaseGrantAges [maxNodes]time // for the read that is being served
	configs        []membership
	configBySlot   []config // by slot, as the first node to reach it has computed it
	ballotOwners   table2[paxos.NodeID, paxos.Life, *nodeTracker]
}

type membership struct {
	paxos.Governed
	voters nodes
}

func (m *model) owner(b ballot) node {
	if d := m.ballotOwners.get(b.Node(), b.Life()); d != nil {
		return d.modelNode
	}
	return maxNodes // no configuration lists the ballot's incarnation
}

func (m *model) member(n node, q nodes) bool  { return q&n.asSet() != 0 }
func (m *model) grantAge(_ read, n node) time { return m.leaseGrantAges[n] }
func (m *model) next(s, t slot) bool          { return t == s+1 }
func (m *model) inFirstWindow(s slot) bool    { return s <= m.window }
func (m *model) windowApart(s, t slot) bool   { return s > 0 && t == s+m.window }

func (m *model) acceptQuorum(q nodes, c config) bool {
	return bits.OnesCount64(uint64(q&m.configs[c].voters)) >= m.configs[c].Members.Accept()
}

// prepareQuorum reports whether q overlaps every accept quorum, which is all that the proof needs.
func (m *model) prepareQuorum(q nodes, c config) bool { return !m.acceptQuorum(^q, c) }

// changes reports whether a node has computed the same configuration as the first node did. The
// proof assumes only that the result is deterministic. Package invariant checks that it is right.
func (m *model) changes(_ config, s slot, _ value, after config) bool {
	return m.configBySlot[s+m.window] == after
}

func forall[T any](all []T, holds func(T) bool) bool {
	for _, x := range all {
		if !holds(x) {
			return false
		}
	}
	return true
}

// A rejection is the error of an action whose requirement does not hold.
type rejection struct {
	action, params, requirement string
	args                        []any
}

func (r *rejection) Error() string {
	args := strings.Fields(r.params)
	for i := range args {
		args[i] += fmt.Sprint("=", r.args[i])
	}
	return fmt.Sprintf("%s(%s) requires `%s`", r.action, strings.Join(args, ", "), r.requirement)
}
