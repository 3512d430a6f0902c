package explore

// emitAccepts emits the transitions in which the proposer of round i sends its accept messages.
// There is one transition for each minimal quorum of promises and each promise in it that reports
// the highest accepted number. This matches how the TLC model checker counts transitions in
// Lamport's Paxos.tla.
//
// A round sends accepts only once, unless its proposer restarts and forgets its number. If
// Bounds.Attempts is set, a round can send them only until its proposer starts the next round.
func (k *stateExpander) emitAccepts(
	m *Soup, i int, set, state []uint64, emit func(Action, []uint64),
) {
	restarted := m.hasRoundSentAccepts(i, set)
	if restarted && m.rounds[i].skipsSomeAcceptors && k.scene.Attempts == 0 {
		k.emitLateAccepts(m, i, set, state, emit)
	}
	if (restarted && (k.scene.Attempts > 0 || !k.mayRestart(state))) ||
		(k.scene.Attempts > 0 && !m.isProposersCurrentAttempt(i, set)) {
		return
	}
	for _, g := range m.phase1QuorumIDs(k, i, set, restarted) {
		x := &m.quorums[g]
		copyState(k.successor, state)
		k.addMessages(x.triggeredMessages)
		k.extendSuccessorTraceHistory(x.traceRecords)
		// A proposer sends accepts again only after a restart, which is part of this transition.
		if restarted {
			k.spendFaultBudget(restartBudget)
			k.spendFaultBudget(crashBudget)
		}
		for range x.transitionCount {
			emit(packAction(MoveGather, 0, int(g)), k.successor)
		}
	}
}

// emitLateAccepts emits the transitions in which round i sends an accept to an acceptor that
// promised after the first accepts were sent. It applies only if the proposer sends accepts solely
// to acceptors that have promised.
func (k *stateExpander) emitLateAccepts(
	m *Soup, i int, set, state []uint64, emit func(Action, []uint64),
) {
	r := &m.rounds[i]
	there := m.maskOfMessagesInSet(r.promises, set)
	for _, g := range r.promiseQuorums {
		if !m.hasAllMessages(set, m.quorums[g].triggeredMessages) {
			continue
		}
		for _, late := range m.findMinimalQuorums(k, i, there, phase2ReplyKindBase+2*uint32(g)+1) {
			x := &m.quorums[late]
			// Skip an accept that is already in the message set, because sending it changes
			// nothing.
			if m.hasAllMessages(set, x.triggeredMessages) {
				continue
			}
			copyState(k.successor, state)
			k.addMessages(x.triggeredMessages)
			k.extendSuccessorTraceHistory(x.traceRecords)
			emit(packAction(MoveGather, 0, int(late)), k.successor)
		}
	}
}

// emitDecisions emits the transitions in which the proposer of round i announces or executes a
// value that a quorum has accepted. This may happen at any time, and repeatedly. An executed value
// is recorded in the state as a message without a recipient.
func (k *stateExpander) emitDecisions(
	m *Soup, i int, set, state []uint64, emit func(Action, []uint64),
) {
	// A proposer that has restarted ignores votes for its earlier attempts.
	if m.scene.Attempts > 0 && m.hasProposerRestarted(i, set) {
		return
	}
	for _, g := range m.phase2QuorumIDs(k, i, set) {
		copyState(k.successor, state)
		k.addMessages(m.quorums[g].triggeredMessages)
		k.extendSuccessorTraceHistory(m.quorums[g].traceRecords)
		k.learnChosen()
		emit(packAction(MoveGather, 0, int(g)), k.successor)
	}
}

// phase1QuorumIDs returns the IDs of the minimal quorums that round i can form from the promises
// in set. If restarted is true, the proposer reads the promises after a restart.
func (m *Soup) phase1QuorumIDs(k *stateExpander, i int, set []uint64, restarted bool) []int32 {
	r := &m.rounds[i]
	there, again := m.maskOfMessagesInSet(r.promises, set), uint32(0)
	if there == 0 {
		return nil
	}
	if restarted {
		again = 1
	}
	return m.findMinimalQuorums(k, i, there, again)
}

// phase2QuorumIDs returns the IDs of the minimal quorums that round i can form from the accepted
// messages in set.
func (m *Soup) phase2QuorumIDs(k *stateExpander, i int, set []uint64) []int32 {
	r := &m.rounds[i]
	there := m.maskOfMessagesInSet(r.votes, set)
	if there == 0 {
		return nil
	}
	for _, g := range r.promiseQuorums {
		x := &m.quorums[g]
		if !x.afterRestart && m.hasAllMessages(set, x.triggeredMessages) {
			return m.findMinimalQuorums(k, i, there, phase2ReplyKindBase+2*uint32(g))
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
func (m *Soup) findMinimalQuorums(k *stateExpander, i int, there, how uint32) (list []int32) {
	r := &m.rounds[i]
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
		list = m.findMinimalPhase1Quorums(i, there, how == 1)
	case how%2 == 0:
		list = m.findMinimalPhase2Quorums(i, there,
			m.quorums[(how-phase2ReplyKindBase)/2].proposerState)
	default:
		list = m.findPromisesAfterQuorum(i, there,
			m.quorums[(how-phase2ReplyKindBase)/2].proposerState)
	}
	r.quorumCache.put(there, how, uint32(len(r.cachedQuorumLists)))
	r.cachedQuorumLists = append(r.cachedQuorumLists, list)
	if m.logsQuorumQueries {
		m.quorumQueryLog = append(m.quorumQueryLog, quorumQuery{i, there, how, list})
	}
	return list
}
