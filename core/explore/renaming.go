package explore

import (
	"math/bits"
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// renaming is a permutation of the acceptors and values. It also maps each known message, local
// state and history to the one that results from applying the permutation.
type renaming struct {
	nodes        []sim.Node
	from, to     []int       // to[i] is the actor that actor i is renamed to; from is the inverse
	values       []sim.Value // the value that each of Scene.Values is renamed to
	messages     []int32
	locals       [][]int32 // locals[i][l] is the state of actor to[i] that matches state l of i
	histories    []uint32
	observations []int // by actor: how many of its observations have been checked
	learnt       []int // by learner: how many of its observations have been checked
	outcomes     int
}

// observation records the effect of one event in one local state of a node. Symmetry reduction uses
// it to check that renaming the acceptors and values in the event renames them in the effect too.
type observation struct {
	local  int32
	cause  cause
	effect uint32
}

// quorumResult records the arguments and the result of one search for quorums (Soup.findQuorums).
// Symmetry reduction uses it to check that renamed arguments give the renamed result.
type quorumResult struct {
	round          int
	available, how uint32
	quorums        []int32
}

// renaming returns the renaming that permutes the actors by p and the values by q.
func (f *Fold) renaming(p, q []int) renaming {
	m := renaming{histories: []uint32{0}, observations: make([]int, len(f.actors)),
		learnt: make([]int, len(f.learners))}
	for n := range f.scene.Place.Nodes {
		m.nodes = append(m.nodes, sim.Node(n))
	}
	for i := range f.actors {
		m.to, m.from = append(m.to, i), append(m.from, i)
		m.locals = append(m.locals, []int32{0})
	}
	for i, j := range p {
		m.to[i], m.from[j] = j, i
		m.nodes[f.actors[i].node] = f.actors[j].node
	}
	m.values = slices.Clone(f.scene.Values)
	for i, j := range q {
		m.values[i] = f.scene.Values[j]
	}
	return m
}

func (m *renaming) node(n sim.Node) sim.Node {
	if int(n) < len(m.nodes) {
		return m.nodes[n]
	}
	return n
}

func (f *Fold) renameValue(m *renaming, v sim.Value) sim.Value {
	if i := slices.Index(f.scene.Values, v); i >= 0 {
		return m.values[i]
	}
	return v
}

// renamesValues reports whether m renames values.
func (f *Fold) renamesValues(m *renaming) bool { return !slices.Equal(m.values, f.scene.Values) }

// message returns the ID of the message that n is renamed to, or -1 if that is not known yet.
func (m *renaming) message(n int32) int32 {
	if int(n) >= len(m.messages) {
		return -1
	}
	return m.messages[n]
}

// sameMessages reports whether renaming the messages in a gives exactly the messages in b, in any
// order. If the renamed form of a message is not known yet, alike picks a message in b whose
// visible fields match, and remembers it. Bodies are opaque and are not compared; a difference
// would show up in the receivers' behavior.
func (f *Fold) sameMessages(m *renaming, a, b []int32) bool {
	for _, n := range a {
		if y := m.message(n); y >= 0 {
			if !slices.Contains(b, y) {
				return false
			}
			continue
		}
		// Two messages must not be renamed to the same message, even if their visible fields are
		// equal.
		at := slices.IndexFunc(b, func(y int32) bool {
			return f.sameFields(m, n, y) && !slices.ContainsFunc(a, func(x int32) bool {
				return m.message(x) == y
			})
		})
		if at < 0 {
			return false
		}
		for len(m.messages) <= int(n) {
			m.messages = append(m.messages, -1)
		}
		m.messages[n] = b[at]
	}
	return len(a) == len(b)
}

// sameFields reports whether the visible fields of message y equal those of message n after
// renaming.
func (f *Fold) sameFields(m *renaming, n, y int32) bool {
	a, b := &f.messageIDs.messages[n], &f.messageIDs.messages[y]
	// H is the ID of a list of values and is not renamed, so a message that has one can match only
	// if m leaves the values unchanged.
	return a.Kind == b.Kind && m.node(a.From) == b.From && m.node(a.To) == b.To && a.N == b.N &&
		a.NA == b.NA && a.Seq == b.Seq && a.Max == b.Max && f.renameValue(m, a.V) == b.V &&
		f.renameValue(m, a.VA) == b.VA && a.H == b.H && (a.H == 0 || !f.renamesValues(m))
}

// renameRecords applies renaming m to the list of trace records with the given ID, and returns the
// ID of the resulting list.
func (f *Fold) renameRecords(m *renaming, chain uint32) uint32 {
	if chain == 0 {
		return 0
	}
	c := f.histories.recordLists.list[chain-1]
	x := f.histories.records[c.top]
	f.require(x.State == 0 || !f.renamesValues(m))
	x.Node, x.From, x.To = m.node(x.Node), m.node(x.From), m.node(x.To)
	x.Value, x.VValue = f.renameValue(m, x.Value), f.renameValue(m, x.VValue)
	return f.histories.recordLists.cons(f.renameRecords(m, c.rest), f.histories.internRecord(&x))
}

// renameState applies renaming m to state and writes the result to out, which must start as a copy
// of state.
func (f *Fold) renameState(m *renaming, out, state []uint64) {
	for i, j := range m.to {
		f.locals[j].put(out, uint32(m.locals[i][f.locals[i].get(state)]))
	}
	f.history.put(out, m.histories[f.history.get(state)])
	set := f.messages(out)
	clear(set)
	for w, word := range f.messages(state) {
		for ; word != 0; word &= word - 1 {
			n := m.message(int32(w*64 + bits.TrailingZeros64(word)))
			if n >= 0 && int(n) < 64*len(set) { // if n does not fit, this state is discarded
				set[n/64] |= 1 << (n % 64)
			}
		}
	}
}

// verifySymmetry checks that each newly computed result is symmetric under every renaming. Checking
// may compute further results, so it repeats until there are no new ones.
func (f *Fold) verifySymmetry() {
	for n := f.countResults(); n != f.verifiedCount && f.limitReached == ""; n = f.countResults() {
		known := len(f.messageIDs.messages)
		for i := range f.renamings {
			f.renameAll(&f.renamings[i])
		}
		f.fillInboxes()
		f.assignMessages(min(known, f.assigned))
		f.assigned = len(f.messageIDs.messages)
		f.verifiedCount = n
	}
}

// countResults returns the total number of computed results, which verifySymmetry uses to detect
// new ones.
func (f *Fold) countResults() int {
	n := len(f.messageIDs.messages) + len(f.histories.list) + len(f.quorumResults)
	for _, a := range f.actors {
		n += len(a.observations)
	}
	for _, h := range f.learners {
		n += len(h.observations)
	}
	return n
}

func (f *Fold) renameAll(m *renaming) {
	for i, a := range f.actors {
		// This is not a range loop, because sameObservation may append to a.observations.
		for ; m.observations[i] < len(a.observations) && f.limitReached == ""; m.observations[i]++ {
			f.require(f.sameObservation(m, i, a.observations[m.observations[i]]))
		}
	}
	for i, h := range f.learners {
		for m.learnt[i] < len(h.observations) &&
			f.sameLearnt(m, i, h.observations[m.learnt[i]]) {
			m.learnt[i]++
		}
	}
	for ; m.outcomes < len(f.quorumResults) &&
		f.sameQuorumResult(m, f.quorumResults[m.outcomes]); m.outcomes++ {
	}
	for g := len(m.histories); g < len(f.histories.list); g++ {
		x := f.histories.list[g]
		n := f.histories.extend(m.histories[x.parent], f.renameRecords(m, x.recordList))
		y := &f.histories.list[n]
		f.require(x.failedAtEnd == y.failedAtEnd && x.failed == y.failed && x.decided == y.decided)
		m.histories = append(m.histories, n)
	}
}

// sameObservation checks the symmetry of one recorded event d at node i. Under renaming m, the
// corresponding node must react to the renamed event with the renamed effect. It reports whether
// that is so, and records how m maps the resulting local state.
func (f *Fold) sameObservation(m *renaming, i int, d observation) bool {
	c := d.cause
	if c.kind() == causeDeliver {
		n := m.message(int32(c.arg()))
		if n < 0 {
			return false
		}
		c = causeDeliver | cause(n)
	}
	there := f.actors[m.to[i]].effect(f.view, m.locals[i][d.local], c)
	if d.effect == 0 || there == nil {
		return d.effect == 0 && there == nil
	}
	e := &f.actors[i].effects[d.effect]
	// Local states are numbered and checked in order of discovery, so a new one has the next index.
	if int(e.next) == len(m.locals[i]) {
		m.locals[i] = append(m.locals[i], there.next)
	}
	return m.locals[i][e.next] == there.next && f.sameRecords(m, e.recordList, there.recordList) &&
		f.sameMessages(m, e.sends, there.sends)
}

// renameSubset applies renaming m to a subset of messages. Both the subset and the result are bit
// masks over the slice messages. known is false if a renamed message is not in that slice yet.
func (f *Fold) renameSubset(m *renaming, messages []int32,
	there uint32) (image uint32, known bool) {
	for ; there != 0; there &= there - 1 {
		j := slices.Index(messages, m.message(messages[bits.TrailingZeros32(there)]))
		if j < 0 {
			return 0, false
		}
		image |= 1 << j
	}
	return image, true
}

// sameLearnt checks the symmetry of one cached result d of the i-th learner: from the messages
// renamed by m, it must learn the renamed values. It returns false if the check must wait because
// the renamed form of a message is not known yet.
func (f *Fold) sameLearnt(m *renaming, i int, d observation) (known bool) {
	there, known := f.renameSubset(m, f.learners[i].messages, uint32(d.cause))
	if known {
		f.require(f.sameRecords(m, d.effect, f.learntFrom(i, there)))
	}
	return known
}

// sameRecords reports whether renaming the trace records in list a gives exactly the records in
// list b, in any order.
func (f *Fold) sameRecords(m *renaming, a, b uint32) bool {
	return f.recordSet(f.renameRecords(m, a)) == f.recordSet(b)
}

// recordSet converts a list of trace records to an unordered set. Both are identified by their IDs.
func (f *Fold) recordSet(chain uint32) (set uint32) {
	for c := chain; c != 0; c = f.histories.recordLists.list[c-1].rest {
		set = f.histories.sets.add(set, f.histories.recordLists.list[c-1].top, false)
	}
	return set
}

// sameQuorumResult checks that the quorums in x are symmetric under m. It returns false if the
// check must wait because the renamed form of a message is not known yet.
func (f *Fold) sameQuorumResult(m *renaming, x quorumResult) (known bool) {
	r := &f.rounds[x.round]
	answers, how := r.promises, x.how
	if how >= afterAccepts {
		if how%2 == 0 {
			answers = r.votes
		}
		how = f.matchQuorum(m, r, (how-afterAccepts)/2) + how%2
	}
	there, known := f.renameSubset(m, answers, x.available)
	if !known {
		return false
	}
	list := f.findQuorums(f.view, x.round, there, how)
	f.require(len(list) == len(x.quorums) && !slices.ContainsFunc(x.quorums, func(g int32) bool {
		return !slices.ContainsFunc(list, func(h int32) bool {
			return f.sameQuorum(m, f.quorums[g], f.quorums[h])
		})
	}))
	return true
}

// matchQuorum finds the quorum of round r that corresponds to quorum g under renaming m. It returns
// that quorum encoded as the "how" argument of findQuorums; see afterAccepts.
func (f *Fold) matchQuorum(m *renaming, r *round, g uint32) uint32 {
	for _, h := range r.quorums {
		x := &f.quorums[h]
		if x.afterRestart == f.quorums[g].afterRestart &&
			f.sameMessages(m, f.quorums[g].sends, x.sends) {
			return afterAccepts + 2*uint32(h)
		}
	}
	f.require(false)
	return afterAccepts + 2*g
}

func (f *Fold) sameQuorum(m *renaming, a, b quorum) bool {
	return a.multiplicity == b.multiplicity && f.sameMessages(m, a.set, b.set) &&
		f.sameMessages(m, a.sends, b.sends) && f.sameRecords(m, a.recordList, b.recordList)
}
