package explore

import "github.com/synodlab/synod/core/sim"

// Soup is a Model of single-value Paxos in which, as in Lamport's Paxos.tla, proposers have no
// local state. All replies stay in the message set (the "soup") and can be read again, so the
// messages that a proposer has sent describe it completely. In a single transition, a round reads a
// quorum of promises and sends the accepts that the real proposer would send. Acceptors do have
// local states.
type Soup struct {
	*view
	rounds        []round
	quorums       []quorum
	observing     bool // keep each new result of findQuorums, for the symmetry check
	quorumResults []quorumResult
	assigned      int  // number of messages already assigned to rounds and learners
	announces     bool // announcing a chosen value is a transition too
}

// Pure reports whether s can be searched with the [Soup] model, in which proposers have no local
// state. Among other things, that requires single-value Paxos with one role per node, messages that
// can be delivered repeatedly, and no timeouts or suspicions.
func Pure(s *Scene) bool {
	if s.Kinds == nil || s.Whole || s.Once || s.Timeouts+s.Suspicions > 0 || len(s.Values) == 0 ||
		len(s.Numbers) == 0 && s.Attempts == 0 {
		return false
	}
	return hasSeparateRoles(s)
}

// hasSeparateRoles reports whether s is single-value Paxos in which every node has exactly one
// role.
func hasSeparateRoles(s *Scene) bool {
	if s.Kinds == nil {
		return false
	}
	for _, r := range s.Place.Roles {
		switch r {
		case sim.Proposer, sim.Acceptor, sim.Learner, sim.Client:
		default:
			return false
		}
	}
	return true
}

// NewSoup returns a model of s in which proposers have no local state. Pure(s) must be true.
func NewSoup(s *Scene) *Soup {
	m := &Soup{view: &view{modelBase: newModelBase(s), fillsCaches: true}}
	m.uncountedKind = s.Kinds.Prepare + 1
	m.addActors(s.Place.With(sim.Acceptor))
	proposers := s.Place.With(sim.Proposer)
	if s.Attempts > 0 {
		m.addAttemptRounds(proposers)
	} else {
		m.addNumberedRounds(proposers)
	}
	for _, n := range s.Place.With(sim.Learner) {
		m.learners = append(m.learners, &learner{actor: newActor(m.modelBase, n)})
	}
	m.announces = s.Attempts > 0 || len(m.learners) > 0
	m.initLayout(nil)
	m.widenRounds()
	return m
}

// Grow implements Grower.
func (m *Soup) Grow() (move func(out, state []uint64)) {
	words := m.words
	if move = m.modelBase.grow(); move == nil {
		return nil
	}
	m.next = make([]uint64, m.Words())
	if m.words != words {
		m.widenRounds()
	}
	return move
}

// Start implements Model.
func (m *Soup) Start(emit func([]uint64)) { m.emitInitial(emit) }

// Next implements Model. It also assigns any new messages to their rounds and learners.
func (m *Soup) Next(state []uint64, emit func(Action, []uint64)) {
	known := len(m.messageIDs.messages)
	m.view.soupNext(m, state, emit)
	m.assignMessages(known)
}

// Fork implements Forker.
func (m *Soup) Fork() Reader {
	return &soupReader{m, &view{modelBase: m.modelBase, next: paddedWords(m.Words())}}
}

type soupReader struct {
	*Soup
	own *view
}

// Peek implements Reader.
func (r *soupReader) Peek(state []uint64, emit func(Action, []uint64)) bool {
	r.own.cacheMiss = false
	r.own.soupNext(r.Soup, state, emit)
	return !r.own.cacheMiss
}

func (k *view) soupNext(m *Soup, state []uint64, emit func(Action, []uint64)) {
	if k.mustStop() {
		return
	}
	set := k.messages(state)
	for i := range m.rounds {
		k.emitRoundStart(m, i, state, emit)
	}
	for i := range k.actors {
		k.emitDeliveries(i, state, emit)
		k.localSteps(i, state, emit)
	}
	for i := range m.rounds {
		k.emitAccepts(m, i, set, state, emit)
		if m.announces {
			k.emitAnnouncements(m, i, set, state, emit)
		}
	}
}

// Learnt returns the deliveries through which the learners learn their values in the given state.
func (m *Soup) Learnt(state []uint64) (all []Move) {
	for i, h := range m.learners {
		for _, l := range m.learnedValues(i, m.subset(h.messages, m.messages(state))) {
			if !m.learnsFrom(i, l) {
				continue
			}
			for _, x := range l.messages {
				all = append(all, Move{Kind: MoveDeliver, Node: h.actor.node,
					Messages: []int32{x}})
			}
		}
	}
	return all
}

// Move describes action a, taken in the given state.
func (m *Soup) Move(a Action, state []uint64) Move {
	kind, actor, what := a.parts()
	switch {
	case kind == MoveRestart && actor == noActor:
		r := &m.rounds[what]
		return Move{Kind: kind, Node: r.proposer.node, N: r.n, Up: true, Round: what}
	case kind == MoveStart:
		r := &m.rounds[what]
		x := m.starts[r.starts[0]]
		return Move{Kind: kind, Node: r.proposer.node, N: r.n, Value: x.value, Round: what}
	case kind == MoveGather:
		g := &m.quorums[what]
		return Move{Kind: kind, Node: m.rounds[g.round].proposer.node, N: m.rounds[g.round].n,
			Value: g.value, Anew: g.afterRestart, Messages: g.messages, Round: g.round}
	}
	return m.describeMove(a, state)
}
