package explore

import (
	"math/bits"
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// symmetryMap is a permutation of the acceptors and values. It also maps each known message, local
// state and history to the one that results from applying the permutation.
type symmetryMap struct {
	nodes                 []sim.Node
	sourceActor           []int       // the inverse of targetActor
	targetActor           []int       // by actor: the actor that it is renamed to
	values                []sim.Value // the value that each of Scene.Values is renamed to
	messages              []int32
	localStates           [][]int32 // by actor and local state: the matching state of its target
	histories             []uint32
	checkedActorEffects   []int // by actor: how many of its observations have been checked
	checkedLearnerEffects []int // by learner: how many of its observations have been checked
	checkedQuorumQueries  int
}

// effectForSymmetryCheck records the effect of one event in one local state of a node. Symmetry
// reduction uses it to check that renaming the acceptors and values in the event renames them in
// the effect too.
type effectForSymmetryCheck struct {
	localState int32
	event      nodeEvent
	effectID   uint32
}

// quorumQuery records the arguments and the result of one search for quorums
// (Soup.findMinimalQuorums). Symmetry reduction uses it to check that renamed arguments give the
// renamed result.
type quorumQuery struct {
	round                       int
	availableReplies, replyKind uint32
	quorums                     []int32
}

// newSymmetryMap returns the renaming that permutes the actors by p and the values by q.
func (f *Fold) newSymmetryMap(p, q []int) symmetryMap {
	m := symmetryMap{
		histories:             []uint32{0},
		checkedActorEffects:   make([]int, len(f.actors)),
		checkedLearnerEffects: make([]int, len(f.learners)),
	}
	for n := range f.scene.Place.Nodes {
		m.nodes = append(m.nodes, sim.Node(n))
	}
	for i := range f.actors {
		m.targetActor, m.sourceActor = append(m.targetActor, i), append(m.sourceActor, i)
		m.localStates = append(m.localStates, []int32{0})
	}
	for i, j := range p {
		m.targetActor[i] = j
		m.sourceActor[j] = i
		m.nodes[f.actors[i].node] = f.actors[j].node
	}
	m.values = slices.Clone(f.scene.Values)
	for i, j := range q {
		m.values[i] = f.scene.Values[j]
	}
	return m
}

func (m *symmetryMap) mapNode(n sim.Node) sim.Node {
	if int(n) < len(m.nodes) {
		return m.nodes[n]
	}
	return n
}

func (f *Fold) permuteValue(m *symmetryMap, v sim.Value) sim.Value {
	if i := slices.Index(f.scene.Values, v); i >= 0 {
		return m.values[i]
	}
	return v
}

// permutesValues reports whether m renames values.
func (f *Fold) permutesValues(m *symmetryMap) bool {
	return !slices.Equal(m.values, f.scene.Values)
}

// mapMessage returns the ID of the message that n is renamed to, or -1 if that is not known yet.
func (m *symmetryMap) mapMessage(n int32) int32 {
	if int(n) >= len(m.messages) {
		return -1
	}
	return m.messages[n]
}

// areMessagesSymmetric reports whether renaming the messages in a gives exactly the messages in b,
// in any order. If the renamed form of a message is not known yet, it picks a message in b whose
// visible fields match, and remembers it. Bodies are opaque and are not compared; a difference
// would show up in the receivers' behavior.
func (f *Fold) areMessagesSymmetric(m *symmetryMap, a, b []int32) bool {
	for _, n := range a {
		if y := m.mapMessage(n); y >= 0 {
			if !slices.Contains(b, y) {
				return false
			}
			continue
		}

		// Two messages must not be renamed to the same message, even if their visible fields are
		// equal.
		at := slices.IndexFunc(b, func(y int32) bool {
			return f.areMessageFieldsSymmetric(m, n, y) &&
				!slices.ContainsFunc(a, func(x int32) bool {
					return m.mapMessage(x) == y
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

// areMessageFieldsSymmetric reports whether the visible fields of message y equal those of message
// n after renaming.
func (f *Fold) areMessageFieldsSymmetric(m *symmetryMap, n, y int32) bool {
	a, b := &f.messageIDs.messages[n], &f.messageIDs.messages[y]
	// H is the ID of a list of values and is not renamed, so a message that has one can match only
	// if m leaves the values unchanged.
	return a.Kind == b.Kind && m.mapNode(a.From) == b.From && m.mapNode(a.To) == b.To &&
		a.N == b.N &&
		a.NA == b.NA && a.Seq == b.Seq && a.Max == b.Max && f.permuteValue(m, a.V) == b.V &&
		f.permuteValue(m, a.VA) == b.VA && a.H == b.H && (a.H == 0 || !f.permutesValues(m))
}

// permuteTraceRecords applies renaming m to the list of trace records with the given ID, and
// returns the ID of the resulting list.
func (f *Fold) permuteTraceRecords(m *symmetryMap, chain uint32) uint32 {
	if chain == 0 {
		return 0
	}
	c := f.histories.recordLists.cells[chain-1]
	x := f.histories.traceRecords[c.head]
	f.stopSearchUnlessSymmetric(x.State == 0 || !f.permutesValues(m))
	x.Node = m.mapNode(x.Node)
	x.From = m.mapNode(x.From)
	x.To = m.mapNode(x.To)
	x.Value = f.permuteValue(m, x.Value)
	x.VValue = f.permuteValue(m, x.VValue)
	return f.histories.recordLists.internCell(f.permuteTraceRecords(m, c.tail),
		f.histories.internRecord(&x))
}

// permuteState applies renaming m to state and writes the result to out, which must start as a copy
// of state.
func (f *Fold) permuteState(m *symmetryMap, out, state []uint64) {
	for i, j := range m.targetActor {
		f.localStates[j].put(out, uint32(m.localStates[i][f.localStates[i].get(state)]))
	}
	f.historyID.put(out, m.histories[f.historyID.get(state)])
	set := f.messageSet(out)
	clear(set)
	for w, word := range f.messageSet(state) {
		for ; word != 0; word &= word - 1 {
			n := m.mapMessage(int32(w*64 + bits.TrailingZeros64(word)))
			if n >= 0 && int(n) < 64*len(set) { // if n does not fit, this state is discarded
				set[n/64] |= 1 << (n % 64)
			}
		}
	}
}

// verifySymmetry checks that each newly computed result is symmetric under every renaming. Checking
// may compute further results, so it repeats until there are no new ones.
func (f *Fold) verifySymmetry() {
	for f.stopReason == "" {
		n := f.countSymmetryCheckInputs()
		if n == f.symmetryCheckedCount {
			return
		}
		known := len(f.messageIDs.messages)
		for i := range f.symmetries {
			f.verifyAndExtendSymmetry(&f.symmetries[i])
		}
		f.fillInboxes()
		f.indexNewMessages(min(known, f.assignedMessageCount))
		f.assignedMessageCount = len(f.messageIDs.messages)
		f.symmetryCheckedCount = n
	}
}

// countSymmetryCheckInputs returns the total number of computed results, which verifySymmetry uses
// to detect new ones.
func (f *Fold) countSymmetryCheckInputs() int {
	n := len(f.messageIDs.messages) + len(f.histories.byID) + len(f.quorumQueryLog)
	for _, a := range f.actors {
		n += len(a.effectLog)
	}
	for _, h := range f.learners {
		n += len(h.effectLog)
	}
	return n
}

func (f *Fold) verifyAndExtendSymmetry(m *symmetryMap) {
	for i, a := range f.actors {
		// This is not a range loop, because isEventEffectSymmetric may append to a.effectLog.
		for n := &m.checkedActorEffects[i]; *n < len(a.effectLog) && f.stopReason == ""; *n++ {
			f.stopSearchUnlessSymmetric(f.isEventEffectSymmetric(m, i, a.effectLog[*n]))
		}
	}

	for i, h := range f.learners {
		for m.checkedLearnerEffects[i] < len(h.effectLog) &&
			f.checkLearnerSymmetry(m, i, h.effectLog[m.checkedLearnerEffects[i]]) {
			m.checkedLearnerEffects[i]++
		}
	}
	for m.checkedQuorumQueries < len(f.quorumQueryLog) &&
		f.checkQuorumSymmetry(m, f.quorumQueryLog[m.checkedQuorumQueries]) {
		m.checkedQuorumQueries++
	}

	for g := len(m.histories); g < len(f.histories.byID); g++ {
		x := f.histories.byID[g]
		n := f.histories.extendWithRecords(m.histories[x.parent],
			f.permuteTraceRecords(m, x.addedRecordListID))
		y := &f.histories.byID[n]
		f.stopSearchUnlessSymmetric(x.failedChecksAtEnd == y.failedChecksAtEnd &&
			x.failedChecks == y.failedChecks && x.valueDecided == y.valueDecided)
		m.histories = append(m.histories, n)
	}
}

// isEventEffectSymmetric checks the symmetry of one recorded event d at node i. Under renaming m,
// the corresponding node must react to the renamed event with the renamed effect. It reports
// whether that is so, and records how m maps the resulting local state.
func (f *Fold) isEventEffectSymmetric(m *symmetryMap, i int, d effectForSymmetryCheck) bool {
	c := d.event
	if c.kind() == eventDeliver {
		n := m.mapMessage(int32(c.operand()))
		if n < 0 {
			return false
		}
		c = eventDeliver | nodeEvent(n)
	}
	target := f.actors[m.targetActor[i]]
	there := target.lookUpOrComputeEffect(f.stateExpander, m.localStates[i][d.localState], c)
	if d.effectID == 0 || there == nil {
		return d.effectID == 0 && there == nil
	}
	e := &f.actors[i].eventEffects[d.effectID]
	// Local states are numbered and checked in order of discovery, so a new one has the next index.
	if int(e.nextState) == len(m.localStates[i]) {
		m.localStates[i] = append(m.localStates[i], there.nextState)
	}
	return m.localStates[i][e.nextState] == there.nextState &&
		f.areTraceRecordsSymmetric(m, e.traceRecords, there.traceRecords) &&
		f.areMessagesSymmetric(m, e.sentMessages, there.sentMessages)
}

// permuteMessageMask applies renaming m to a subset of messages. Both the subset and the result are
// bit masks over the slice messages. known is false if a renamed message is not in that slice yet.
func (f *Fold) permuteMessageMask(m *symmetryMap, messages []int32,
	there uint32) (image uint32, known bool) {
	for ; there != 0; there &= there - 1 {
		j := slices.Index(messages, m.mapMessage(messages[bits.TrailingZeros32(there)]))
		if j < 0 {
			return 0, false
		}
		image |= 1 << j
	}
	return image, true
}

// checkLearnerSymmetry checks the symmetry of one cached result d of the i-th learner: from the
// messages renamed by m, it must learn the renamed values. It returns false if the check must wait
// because the renamed form of a message is not known yet.
func (f *Fold) checkLearnerSymmetry(m *symmetryMap, i int, d effectForSymmetryCheck) (known bool) {
	there, known := f.permuteMessageMask(m, f.learners[i].inbox, uint32(d.event))
	if known {
		f.stopSearchUnlessSymmetric(
			f.areTraceRecordsSymmetric(m, d.effectID, f.cachedLearnerTraceRecords(i, there)))
	}
	return known
}

// areTraceRecordsSymmetric reports whether renaming the trace records in list a gives exactly the
// records in list b, in any order.
func (f *Fold) areTraceRecordsSymmetric(m *symmetryMap, a, b uint32) bool {
	return f.traceRecordListToSet(f.permuteTraceRecords(m, a)) == f.traceRecordListToSet(b)
}

// traceRecordListToSet converts a list of trace records to an unordered set. Both are identified by
// their IDs.
func (f *Fold) traceRecordListToSet(chain uint32) (set uint32) {
	for c := chain; c != 0; c = f.histories.recordLists.cells[c-1].tail {
		set = f.histories.recordSets.add(set, f.histories.recordLists.cells[c-1].head, false)
	}
	return set
}

// checkQuorumSymmetry checks that the quorums in x are symmetric under m. It returns false if the
// check must wait because the renamed form of a message is not known yet.
func (f *Fold) checkQuorumSymmetry(m *symmetryMap, x quorumQuery) (known bool) {
	r := &f.rounds[x.round]
	answers := r.promises
	how := x.replyKind
	if how >= phase2ReplyKindBase {
		if how%2 == 0 {
			answers = r.votes
		}
		how = f.findSymmetricQuorum(m, r, (how-phase2ReplyKindBase)/2) + how%2
	}
	there, known := f.permuteMessageMask(m, answers, x.availableReplies)
	if !known {
		return false
	}
	list := f.findMinimalQuorums(f.stateExpander, x.round, there, how)
	sameCount := len(list) == len(x.quorums)
	f.stopSearchUnlessSymmetric(sameCount && !slices.ContainsFunc(x.quorums, func(g int32) bool {
		return !slices.ContainsFunc(list, func(h int32) bool {
			return f.areQuorumsSymmetric(m, f.quorums[g], f.quorums[h])
		})
	}))
	return true
}

// findSymmetricQuorum finds the quorum of round r that corresponds to quorum g under renaming m. It
// returns that quorum encoded as the "how" argument of findMinimalQuorums; see phase2ReplyKindBase.
func (f *Fold) findSymmetricQuorum(m *symmetryMap, r *paxosRound, g uint32) uint32 {
	for _, h := range r.promiseQuorums {
		x := &f.quorums[h]
		if x.afterRestart == f.quorums[g].afterRestart &&
			f.areMessagesSymmetric(m, f.quorums[g].triggeredMessages, x.triggeredMessages) {
			return phase2ReplyKindBase + 2*uint32(h)
		}
	}
	f.stopSearchUnlessSymmetric(false)
	return phase2ReplyKindBase + 2*g
}

func (f *Fold) areQuorumsSymmetric(m *symmetryMap, a, b replyQuorum) bool {
	return a.transitionCount == b.transitionCount &&
		f.areMessagesSymmetric(m, a.sortedReplies, b.sortedReplies) &&
		f.areMessagesSymmetric(m, a.triggeredMessages, b.triggeredMessages) &&
		f.areTraceRecordsSymmetric(m, a.traceRecords, b.traceRecords)
}
