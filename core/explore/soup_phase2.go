package explore

// emitAccepts emits the transitions in which the proposer of round i sends its accept messages.
// There is one transition for each minimal quorum of promises and each promise in it that reports
// the highest accepted number. This matches how the TLC model checker counts transitions in
// Lamport's Paxos.tla.
//
// A round sends accepts only once, unless its proposer restarts and forgets its number. If
// Bounds.Attempts is set, a round can send them only until its proposer starts the next round.
func (se *stateExpander) emitAccepts(
	m *Soup, i int, set, state []uint64, emit func(Action, []uint64),
) {
	restarted := m.hasRoundSentAccepts(i, set)
	if restarted && m.rounds[i].skipsSomeAcceptors && se.scene.Attempts == 0 {
		se.emitLateAccepts(m, i, set, state, emit)
	}
	if (restarted && (se.scene.Attempts > 0 || !se.mayRestart(state))) ||
		(se.scene.Attempts > 0 && !m.isProposersCurrentAttempt(i, set)) {
		return
	}
	for _, g := range m.phase1QuorumIDs(se, i, set, restarted) {
		x := &m.quorums[g]
		copyState(se.successor, state)
		se.addMessages(x.triggeredMessages)
		se.extendSuccessorTraceHistory(x.traceRecords)
		// A proposer sends accepts again only after a restart, which is part of this transition.
		if restarted {
			se.spendFaultBudget(restartBudget)
			se.spendFaultBudget(crashBudget)
		}
		for range x.transitionCount {
			emit(packAction(MoveGather, 0, int(g)), se.successor)
		}
	}
}

// emitLateAccepts emits the transitions in which round i sends an accept to an acceptor that
// promised after the first accepts were sent. It applies only if the proposer sends accepts solely
// to acceptors that have promised.
func (se *stateExpander) emitLateAccepts(
	m *Soup, i int, set, state []uint64, emit func(Action, []uint64),
) {
	r := &m.rounds[i]
	there := m.maskOfMessagesInSet(r.promises, set)
	for _, g := range r.promiseQuorums {
		if !m.hasAllMessages(set, m.quorums[g].triggeredMessages) {
			continue
		}
		for _, late := range m.findMinimalQuorums(se, i, there, phase2ReplyKindBase+2*uint32(g)+1) {
			x := &m.quorums[late]
			// Skip an accept that is already in the message set, because sending it changes
			// nothing.
			if m.hasAllMessages(set, x.triggeredMessages) {
				continue
			}
			copyState(se.successor, state)
			se.addMessages(x.triggeredMessages)
			se.extendSuccessorTraceHistory(x.traceRecords)
			emit(packAction(MoveGather, 0, int(late)), se.successor)
		}
	}
}

// emitDecisions emits the transitions in which the proposer of round i announces or executes a
// value that a quorum has accepted. This may happen at any time, and repeatedly. An executed value
// is recorded in the state as a message without a recipient.
func (se *stateExpander) emitDecisions(
	m *Soup, i int, set, state []uint64, emit func(Action, []uint64),
) {
	// A proposer that has restarted ignores votes for its earlier attempts.
	if m.scene.Attempts > 0 && m.hasProposerRestarted(i, set) {
		return
	}
	for _, g := range m.phase2QuorumIDs(se, i, set) {
		copyState(se.successor, state)
		se.addMessages(m.quorums[g].triggeredMessages)
		se.extendSuccessorTraceHistory(m.quorums[g].traceRecords)
		se.learnChosen()
		emit(packAction(MoveGather, 0, int(g)), se.successor)
	}
}

// phase1QuorumIDs returns the IDs of the minimal quorums that round i can form from the promises
// in set. If restarted is true, the proposer reads the promises after a restart.
func (sp *Soup) phase1QuorumIDs(k *stateExpander, i int, set []uint64, restarted bool) []int32 {
	r := &sp.rounds[i]
	there := sp.maskOfMessagesInSet(r.promises, set)
	again := uint32(0)
	if there == 0 {
		return nil
	}
	if restarted {
		again = 1
	}
	return sp.findMinimalQuorums(k, i, there, again)
}

// phase2QuorumIDs returns the IDs of the minimal quorums that round i can form from the accepted
// messages in set.
func (sp *Soup) phase2QuorumIDs(k *stateExpander, i int, set []uint64) []int32 {
	r := &sp.rounds[i]
	there := sp.maskOfMessagesInSet(r.votes, set)
	if there == 0 {
		return nil
	}
	for _, g := range r.promiseQuorums {
		x := &sp.quorums[g]
		if !x.afterRestart && sp.hasAllMessages(set, x.triggeredMessages) {
			return sp.findMinimalQuorums(k, i, there, phase2ReplyKindBase+2*uint32(g))
		}
	}
	return nil
}

// phase2ReplyKindBase is the base for two kinds of values of the "how" argument of
// findMinimalQuorums. Both apply to a round that has already received quorum g of promises and sent
// its accepts. The value phase2ReplyKindBase+2g asks for quorums of votes, and
// phase2ReplyKindBase+2g+1 asks for promises that arrive late.
const phase2ReplyKindBase = 2

// findMinimalQuorums returns the minimal quorums that round i can form from a subset of its
// replies, and caches the result. The argument "there" is a bit mask that selects the replies. The
// argument "how" says what they are: 0 means promises, and 1 means promises that the proposer reads
// after a restart. See phase2ReplyKindBase for higher values.
func (sp *Soup) findMinimalQuorums(k *stateExpander, i int, there, how uint32) (list []int32) {
	r := &sp.rounds[i]
	at, known := r.quorumCache.get(there, how)
	if known {
		return r.cachedQuorumLists[at]
	}
	if !k.fillsCaches {
		k.cacheMiss = true
		return nil
	}

	switch {
	case how < phase2ReplyKindBase:
		list = sp.findMinimalPhase1Quorums(i, there, how == 1)
	case how%2 == 0:
		list = sp.findMinimalPhase2Quorums(i, there,
			sp.quorums[(how-phase2ReplyKindBase)/2].proposerState)
	default:
		list = sp.findPromisesAfterQuorum(i, there,
			sp.quorums[(how-phase2ReplyKindBase)/2].proposerState)
	}

	r.quorumCache.put(there, how, uint32(len(r.cachedQuorumLists)))
	r.cachedQuorumLists = append(r.cachedQuorumLists, list)
	if sp.logsQuorumQueries {
		sp.quorumQueryLog = append(sp.quorumQueryLog, quorumQuery{i, there, how, list})
	}
	return list
}
