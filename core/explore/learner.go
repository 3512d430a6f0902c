package explore

import "slices"

// learner is a Paxos learner in the [Soup] model. It has no local state in the search: as soon as
// the sent messages would let it learn a value, the search records that it has learned it. A real
// learner keeps only the first value that it learns, so if there are several learners, each value
// is assigned to one of them.
type learner struct {
	actor             *nodeActor
	inbox             []int32                  // the known messages addressed to it
	learnedValueCache uint32PairMap            // by message subset: the learned values' records
	effectLog         []effectForSymmetryCheck // the cache's entries, for the symmetry check
}

// learnChosen adds to the next state's history a trace record for each value that a learner can
// learn in that state.
func (se *stateExpander) learnChosen() {
	for i, h := range se.learners {
		there := se.maskOfMessagesInSet(h.inbox, se.messageSet(se.successor))
		if there == 0 {
			continue
		}
		if _, known := h.learnedValueCache.get(there, 0); !known && !se.fillsCaches {
			se.cacheMiss = true
			return
		}
		// Record the value as learned right away. Messages are never removed, so it could also be
		// learned in every later state.
		se.extendSuccessorTraceHistory(se.cachedLearnerTraceRecords(i, there))
	}
}

// cachedLearnerTraceRecords is like computeLearnerTraceRecords, but caches the result.
func (se *stateExpander) cachedLearnerTraceRecords(i int, there uint32) (chain uint32) {
	h := se.learners[i]
	chain, known := h.learnedValueCache.get(there, 0)
	if !known {
		chain = se.computeLearnerTraceRecords(i, there)
		h.learnedValueCache.put(there, 0, chain)
		h.effectLog = append(h.effectLog, effectForSymmetryCheck{0, nodeEvent(there), chain})
	}
	return chain
}

// computeLearnerTraceRecords returns the ID of a list of trace records, one for each value that the
// i-th learner learns from a subset of its messages. The bit mask "there" selects that subset.
func (se *stateExpander) computeLearnerTraceRecords(i int, there uint32) (chain uint32) {
	for _, l := range se.learnerQuorums(i, there) {
		if se.isValueAssignedToLearner(i, l) {
			chain = se.histories.recordLists.internCell(chain, l.traceRecordID)
		}
	}
	return chain
}

// isValueAssignedToLearner reports whether the i-th learner is the one that learns the value of l.
// Values are assigned to the learners round-robin.
func (se *stateExpander) isValueAssignedToLearner(i int, l learnerQuorum) bool {
	// A value that is not in Scene.Values is assigned to the first learner.
	v := max(slices.Index(se.scene.Values, se.histories.traceRecords[l.traceRecordID].Value), 0)
	return v%len(se.learners) == i
}

// learnerQuorum describes how a learner learns one value: the ID of the trace record that reports
// it, and the messages that the learner must receive.
type learnerQuorum struct {
	traceRecordID    uint32
	requiredMessages []int32
}

// learnerQuorums returns each value that the i-th learner can learn, with the messages from which
// it learns it. The result is sorted by trace record ID. The bit mask "there" selects which of the
// learner's messages are available. It tries all delivery sequences that are no longer than a
// quorum.
func (se *stateExpander) learnerQuorums(i int, there uint32) (all []learnerQuorum) {
	h := se.learners[i]
	heard := []int32(nil)
	for j, m := range h.inbox {
		if there>>j&1 == 1 {
			heard = append(heard, m)
		}
	}

	var path []int32
	var study func(l int32)
	study = func(l int32) {
		for _, m := range heard {
			e := h.actor.lookUpOrComputeEffect(se, l, eventDeliver|nodeEvent(m))
			if e == nil || e.nextState == l {
				continue
			}

			path = append(path, m)
			if e.traceRecords != 0 {
				record := se.histories.recordLists.cells[e.traceRecords-1].head
				all = addLearnerQuorum(all, record, path)
			} else if len(path) < se.scene.Judge.Quorum {
				study(e.nextState)
			}
			path = path[:len(path)-1]
		}
	}

	study(0)
	return all
}

// addLearnerQuorum adds a learned value to the sorted list, unless it is already there. fact is the
// ID of the trace record that reports the value, and path holds the messages from which it is
// learned.
func addLearnerQuorum(all []learnerQuorum, fact uint32, path []int32) []learnerQuorum {
	at := 0
	for at < len(all) && all[at].traceRecordID < fact {
		at++
	}
	if at < len(all) && all[at].traceRecordID == fact {
		return all
	}
	all = append(all, learnerQuorum{})
	copy(all[at+1:], all[at:])
	all[at] = learnerQuorum{fact, append([]int32(nil), path...)}
	return all
}
