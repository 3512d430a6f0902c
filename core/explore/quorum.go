package explore

import (
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// quorum is a minimal set of replies that lets a proposer proceed, together with the proposer's
// reaction.
type quorum struct {
	round         int
	afterRestart  bool
	multiplicity  int   // how many transitions it counts as, to match the TLC model checker
	ofVotes       int   // 1 for a quorum of votes, 0 for a quorum of promises
	proposerState int32 // the proposer's local state after these replies
	value         sim.Value
	messages      []int32 // the replies in delivery order
	set           []int32 // the replies sorted by ID
	recordList    uint32
	sends         []int32
}

// maxReplies limits the number of distinct replies to one round, so that a set of them fits in a
// uint32.
const maxReplies = 32

// promiseQuorums returns the minimal sets of promises that let round i send its accepts. The bit
// mask "there" selects which of the round's promises are available.
func (m *Soup) promiseQuorums(i int, there uint32, restarted bool) []int32 {
	r := &m.rounds[i]
	t := quorumSearch{Soup: m, round: i, afterRestart: restarted, wantedKind: m.scene.Kinds.Accept}
	for j, p := range r.promises {
		if there>>j&1 == 1 {
			t.available = append(t.available, p)
		}
	}
	from := r.startStates
	if restarted {
		from = m.startAgain(r)
	}
	for v, l := range from {
		t.value = m.starts[r.starts[v]].value
		t.collect(l)
	}
	return t.register()
}

// startAgain returns, for each value, the local state of the proposer after it has restarted and
// started round r again with the same number. It returns none if the proposer does not reuse the
// number.
func (m *Soup) startAgain(r *round) (again []int32) {
	if r.restartStates != nil {
		return r.restartStates
	}
	// Store an empty slice, so that a negative result is cached too.
	r.restartStates = []int32{}
	e := r.proposer.effect(m.view, r.startStates[0], causeRestart)
	if e == nil {
		return nil
	}
	restarted := e.next
	for _, c := range r.starts {
		e := r.proposer.effect(m.view, restarted, causeStart|cause(c))
		if e == nil {
			return nil
		}
		next, sends := m.afterWrites(r.proposer, e)
		// A proposer that stored its number on disk picks a higher one, which is a different round.
		if len(sends) == 0 || m.messageIDs.messages[sends[0]].N != r.n {
			return nil
		}
		again = append(again, next)
	}
	r.restartStates = again
	return again
}

// acceptQuorums returns the minimal sets of votes that let round i announce a chosen value. The bit
// mask "there" selects which of the round's votes are available, and ready is the proposer's local
// state after it has sent its accepts.
func (m *Soup) acceptQuorums(i int, there uint32, ready int32) []int32 {
	t := quorumSearch{Soup: m, round: i, wantedKind: m.scene.Kinds.Chosen}
	for j, p := range m.rounds[i].votes {
		if there>>j&1 == 1 {
			t.available = append(t.available, p)
		}
	}
	t.collect(ready)
	return t.register()
}

// latePromises finds the promises that make round i send one more accept if they arrive after its
// first accepts were sent.
func (m *Soup) latePromises(i int, there uint32, ready int32) []int32 {
	r := &m.rounds[i]
	t := quorumSearch{Soup: m, round: i, late: true, wantedKind: m.scene.Kinds.Accept}
	for j, p := range r.promises {
		if there>>j&1 == 0 {
			continue
		}
		// The accept for one late promise does not depend on other late promises, so try each
		// alone.
		e := r.proposer.effect(m.view, ready, causeDeliver|cause(p))
		if e != nil && t.sendsWanted(e) {
			t.path = []int32{p}
			t.addQuorum(e)
		}
	}
	return t.register()
}

// quorumSearch delivers replies to a proposer in every order, until the proposer sends a message of
// the wanted kind.
type quorumSearch struct {
	*Soup
	round        int
	afterRestart bool
	late         bool // the proposer has already sent its first accepts
	wantedKind   uint8
	value        sim.Value
	available    []int32
	path         []int32
	found        []quorum
}

// register adds the minimal quorums that were found to the Soup, and returns their IDs.
func (t *quorumSearch) register() (list []int32) {
	t.keepMinimal()
	for _, g := range t.found {
		list = append(list, int32(len(t.quorums)))
		// The round's own list holds only the quorums of promises that make it send its first
		// accepts, so skip votes and late promises.
		if r := &t.rounds[t.round]; g.ofVotes == 0 && !t.late && !t.repeatsAccepts(&g) {
			r.quorums = append(r.quorums, int32(len(t.quorums)))
			r.partialAccepts = r.partialAccepts || len(g.sends) < len(t.actors)
		}
		t.quorums = append(t.quorums, g)
	}
	return list
}

// repeatsAccepts reports whether an earlier quorum of the round leads to the same accepts as g.
func (t *quorumSearch) repeatsAccepts(g *quorum) bool {
	return slices.ContainsFunc(t.rounds[t.round].quorums, func(h int32) bool {
		x := &t.quorums[h]
		return x.afterRestart == g.afterRestart && slices.Equal(x.sends, g.sends)
	})
}

func (t *quorumSearch) collect(l int32) {
	a := t.rounds[t.round].proposer
	for _, p := range t.available {
		e := a.effect(t.view, l, causeDeliver|cause(p))
		// A reply that changes nothing cannot be part of a minimal set.
		if e == nil || e.next == l {
			continue
		}
		t.path = append(t.path, p)
		// Limit the depth, or a proposer that never proceeds would be given all replies in every
		// order. No quorum needs more than two replies from each acceptor.
		if t.sendsWanted(e) {
			t.addQuorum(e)
		} else if len(t.path) < 2*len(t.actors) {
			t.collect(e.next)
		}
		t.path = t.path[:len(t.path)-1]
	}
}

// sendsWanted reports whether effect e sends a message of the wanted kind.
func (t *quorumSearch) sendsWanted(e *effect) bool {
	return slices.ContainsFunc(e.sends, func(m int32) bool {
		return t.messageIDs.messages[m].Kind == t.wantedKind
	})
}

// addQuorum records the current path as a quorum with effect e, unless the same set of replies with
// the same outgoing messages is already recorded.
func (t *quorumSearch) addQuorum(e *effect) {
	g := quorum{round: t.round, afterRestart: t.afterRestart, value: t.value,
		proposerState: e.next, recordList: e.recordList, sends: slices.Clone(e.sends),
		messages: slices.Clone(t.path)}
	if t.wantedKind == t.scene.Kinds.Chosen {
		g.ofVotes = 1
	}
	if g.ofVotes == 1 && t.scene.Attempts > 0 {
		executed := sim.Message{Kind: t.wantedKind, V: t.messageIDs.messages[g.sends[0]].V}
		executed.From, executed.To = sim.NoNode, sim.NoNode
		g.sends = []int32{t.messageIDs.intern(&executed)}
	}
	g.set = slices.Clone(g.messages)
	slices.Sort(g.set)
	for i := range t.found {
		if f := &t.found[i]; slices.Equal(f.set, g.set) && slices.Equal(f.sends, g.sends) {
			return
		}
	}
	highest := sim.NoNumber
	for _, p := range g.set {
		highest = max(highest, t.messageIDs.messages[p].NA)
	}
	for _, p := range g.set {
		// The TLC model checker counts one transition for each promise that reports the highest
		// accepted number. Do the same, so that the counts match the published ones.
		if t.scene.Attempts == 0 && highest != sim.NoNumber &&
			t.messageIDs.messages[p].NA == highest {
			g.multiplicity++
		}
	}
	g.multiplicity = max(g.multiplicity, 1)
	t.found = append(t.found, g)
}

// keepMinimal drops each quorum that has a proper subset that leads to the same messages.
func (t *quorumSearch) keepMinimal() {
	all := slices.Clone(t.found)
	t.found = slices.DeleteFunc(t.found, func(g quorum) bool {
		return slices.ContainsFunc(all, func(f quorum) bool {
			return len(f.set) < len(g.set) && slices.Equal(f.sends, g.sends) &&
				!slices.ContainsFunc(f.set, func(p int32) bool {
					return !slices.Contains(g.set, p)
				})
		})
	})
}
