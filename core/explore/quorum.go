package explore

import (
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// replyQuorum is a minimal set of replies that lets a proposer proceed, together with the
// proposer's reaction.
type replyQuorum struct {
	round             int
	afterRestart      bool
	transitionCount   int   // how many transitions it counts as, to match the TLC model checker
	isAcceptPhase     int   // 1 for a quorum of votes, 0 for a quorum of promises
	proposerState     int32 // the proposer's local state after these replies
	proposedValue     sim.Value
	replies           []int32 // the replies in delivery order
	sortedReplies     []int32 // the replies sorted by ID
	traceRecords      uint32
	triggeredMessages []int32
}

// maxRepliesPerPaxosRound limits the number of distinct replies to one round, so that a set of them
// fits in a uint32.
const maxRepliesPerPaxosRound = 32

// findMinimalPhase1Quorums returns the minimal sets of promises that let round i send its accepts.
// The bit mask "there" selects which of the round's promises are available.
func (sp *Soup) findMinimalPhase1Quorums(i int, there uint32, restarted bool) []int32 {
	r := &sp.rounds[i]
	t := quorumSearch{
		Soup:              sp,
		round:             i,
		afterRestart:      restarted,
		wantedMessageKind: sp.scene.Kinds.Accept,
	}
	for j, p := range r.promises {
		if there>>j&1 == 1 {
			t.availableReplies = append(t.availableReplies, p)
		}
	}
	from := r.statesAfterStart
	if restarted {
		from = sp.proposerStatesOnBallotReuse(r)
	}
	for v, l := range from {
		t.proposedValue = sp.roundStarts[r.startIndexByValue[v]].value
		t.tryDeliveryOrders(l)
	}
	return t.storeMinimalQuorums()
}

// proposerStatesOnBallotReuse returns, for each value, the local state of the proposer after it has
// restarted and started round r again with the same number. It returns none if the proposer does
// not reuse the number.
func (sp *Soup) proposerStatesOnBallotReuse(r *paxosRound) (again []int32) {
	if r.statesAfterRestart != nil {
		return r.statesAfterRestart
	}

	// Store an empty slice, so that a negative result is cached too.
	r.statesAfterRestart = []int32{}
	e := r.proposer.lookUpOrComputeEffect(sp.stateExpander, r.statesAfterStart[0], eventRestart)
	if e == nil {
		return nil
	}

	restarted := e.nextState
	for _, c := range r.startIndexByValue {
		e := r.proposer.lookUpOrComputeEffect(sp.stateExpander, restarted,
			eventStartRound|nodeEvent(c))
		if e == nil {
			return nil
		}
		next, sends := sp.syncProposerWrites(r.proposer, e)
		// A proposer that stored its number on disk picks a higher one, which is a different round.
		if len(sends) == 0 || sp.messageIDs.messages[sends[0]].N != r.ballot {
			return nil
		}
		again = append(again, next)
	}

	r.statesAfterRestart = again
	return again
}

// findMinimalPhase2Quorums returns the minimal sets of votes that let round i announce a chosen
// value. The bit mask "there" selects which of the round's votes are available, and ready is the
// proposer's local state after it has sent its accepts.
func (sp *Soup) findMinimalPhase2Quorums(i int, there uint32, ready int32) []int32 {
	t := quorumSearch{Soup: sp, round: i, wantedMessageKind: sp.scene.Kinds.Chosen}
	for j, p := range sp.rounds[i].votes {
		if there>>j&1 == 1 {
			t.availableReplies = append(t.availableReplies, p)
		}
	}
	t.tryDeliveryOrders(ready)
	return t.storeMinimalQuorums()
}

// findPromisesAfterQuorum finds the promises that make round i send one more accept if they arrive
// after its first accepts were sent.
func (sp *Soup) findPromisesAfterQuorum(i int, there uint32, ready int32) []int32 {
	r := &sp.rounds[i]
	t := quorumSearch{
		Soup:               sp,
		round:              i,
		acceptsAlreadySent: true,
		wantedMessageKind:  sp.scene.Kinds.Accept,
	}
	for j, p := range r.promises {
		if there>>j&1 == 0 {
			continue
		}
		// The accept for one late promise does not depend on other late promises, so try each
		// alone.
		e := r.proposer.lookUpOrComputeEffect(sp.stateExpander, ready, eventDeliver|nodeEvent(p))
		if e != nil && t.effectSendsTargetKind(e) {
			t.deliveredReplies = []int32{p}
			t.addQuorum(e)
		}
	}
	return t.storeMinimalQuorums()
}

// quorumSearch delivers replies to a proposer in every order, until the proposer sends a message of
// the wanted kind.
type quorumSearch struct {
	*Soup
	round              int
	afterRestart       bool
	acceptsAlreadySent bool // the proposer has already sent its first accepts
	wantedMessageKind  uint8
	proposedValue      sim.Value
	availableReplies   []int32
	deliveredReplies   []int32
	foundQuorums       []replyQuorum
}

// storeMinimalQuorums adds the minimal quorums that were found to the Soup, and returns their IDs.
func (s *quorumSearch) storeMinimalQuorums() (list []int32) {
	s.keepMinimalQuorums()
	for _, g := range s.foundQuorums {
		list = append(list, int32(len(s.quorums)))
		// The round's own list holds only the quorums of promises that make it send its first
		// accepts, so skip votes and late promises.
		r := &s.rounds[s.round]
		if g.isAcceptPhase == 0 && !s.acceptsAlreadySent && !s.isRedundantQuorum(&g) {
			r.promiseQuorums = append(r.promiseQuorums, int32(len(s.quorums)))
			r.skipsSomeAcceptors = r.skipsSomeAcceptors || len(g.triggeredMessages) < len(s.actors)
		}
		s.quorums = append(s.quorums, g)
	}
	return list
}

// isRedundantQuorum reports whether an earlier quorum of the round leads to the same accepts as g.
func (s *quorumSearch) isRedundantQuorum(g *replyQuorum) bool {
	return slices.ContainsFunc(s.rounds[s.round].promiseQuorums, func(h int32) bool {
		x := &s.quorums[h]
		return x.afterRestart == g.afterRestart &&
			slices.Equal(x.triggeredMessages, g.triggeredMessages)
	})
}

func (s *quorumSearch) tryDeliveryOrders(l int32) {
	a := s.rounds[s.round].proposer
	for _, p := range s.availableReplies {
		e := a.lookUpOrComputeEffect(s.stateExpander, l, eventDeliver|nodeEvent(p))
		// A reply that changes nothing cannot be part of a minimal set.
		if e == nil || e.nextState == l {
			continue
		}
		s.deliveredReplies = append(s.deliveredReplies, p)
		// Limit the depth, or a proposer that never proceeds would be given all replies in every
		// order. No quorum needs more than two replies from each acceptor.
		if s.effectSendsTargetKind(e) {
			s.addQuorum(e)
		} else if len(s.deliveredReplies) < 2*len(s.actors) {
			s.tryDeliveryOrders(e.nextState)
		}
		s.deliveredReplies = s.deliveredReplies[:len(s.deliveredReplies)-1]
	}
}

// effectSendsTargetKind reports whether effect e sends a message of the wanted kind.
func (s *quorumSearch) effectSendsTargetKind(e *eventEffect) bool {
	return slices.ContainsFunc(e.sentMessages, func(m int32) bool {
		return s.messageIDs.messages[m].Kind == s.wantedMessageKind
	})
}

// addQuorum records the current path as a quorum with effect e, unless the same set of replies with
// the same outgoing messages is already recorded.
func (s *quorumSearch) addQuorum(e *eventEffect) {
	g := replyQuorum{
		round:             s.round,
		afterRestart:      s.afterRestart,
		proposedValue:     s.proposedValue,
		proposerState:     e.nextState,
		traceRecords:      e.traceRecords,
		triggeredMessages: slices.Clone(e.sentMessages),
		replies:           slices.Clone(s.deliveredReplies),
	}
	if s.wantedMessageKind == s.scene.Kinds.Chosen {
		g.isAcceptPhase = 1
	}
	if g.isAcceptPhase == 1 && s.scene.Attempts > 0 {
		executed := sim.Message{
			Kind: s.wantedMessageKind,
			V:    s.messageIDs.messages[g.triggeredMessages[0]].V,
		}
		executed.From, executed.To = sim.NoNode, sim.NoNode
		g.triggeredMessages = []int32{s.messageIDs.intern(&executed)}
	}

	g.sortedReplies = slices.Clone(g.replies)
	slices.Sort(g.sortedReplies)
	for i := range s.foundQuorums {
		if f := &s.foundQuorums[i]; slices.Equal(f.sortedReplies, g.sortedReplies) &&
			slices.Equal(f.triggeredMessages, g.triggeredMessages) {
			return
		}
	}

	highest := sim.NoNumber
	for _, p := range g.sortedReplies {
		highest = max(highest, s.messageIDs.messages[p].NA)
	}
	for _, p := range g.sortedReplies {
		// The TLC model checker counts one transition for each promise that reports the highest
		// accepted number. Do the same, so that the counts match the published ones.
		if s.scene.Attempts == 0 && highest != sim.NoNumber &&
			s.messageIDs.messages[p].NA == highest {
			g.transitionCount++
		}
	}
	g.transitionCount = max(g.transitionCount, 1)

	s.foundQuorums = append(s.foundQuorums, g)
}

// keepMinimalQuorums drops each quorum that has a proper subset that leads to the same messages.
func (s *quorumSearch) keepMinimalQuorums() {
	all := slices.Clone(s.foundQuorums)
	s.foundQuorums = slices.DeleteFunc(s.foundQuorums, func(g replyQuorum) bool {
		return slices.ContainsFunc(all, func(f replyQuorum) bool {
			return len(f.sortedReplies) < len(g.sortedReplies) &&
				slices.Equal(f.triggeredMessages, g.triggeredMessages) &&
				!slices.ContainsFunc(f.sortedReplies, func(p int32) bool {
					return !slices.Contains(g.sortedReplies, p)
				})
		})
	})
}
