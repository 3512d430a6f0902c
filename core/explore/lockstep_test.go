package explore_test

import (
	"fmt"
	"slices"
	"sort"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/core/sim"
)

// With its default options, the textbook protocol behaves exactly like the production code. In
// every state of the complete graph, both have the same transitions, send messages with the same
// visible fields, and have chosen the same value.
func TestTextbookAndProductionPaxosAgreeInEveryState(t *testing.T) {
	for _, x := range []struct {
		options   string
		acceptors int
		learns    bool
	}{
		{"", 3, false}, {" refuse=nack", 1, false}, {" accept-to=responders", 3, false},
		{" learn=acceptors", 3, true},
	} {
		var all [2]*explore.Actors
		for i, name := range []string{"paxos", "textbook"} {
			goals := []string{"chosen-once", "safe-proposal"}
			s := withBallots(newScene(t, 2, x.acceptors, name+x.options, goals...), 2)
			s.Values = s.Values[:1]
			if x.learns {
				s.Place.Nodes = append(s.Place.Nodes, "L1")
				s.Place.Roles = append(s.Place.Roles, sim.Learner)
				s.Numbers, s.Values = s.Numbers[:1], s.Values[:1]
			}
			all[i] = explore.NewActors(s)
		}
		walk := lockstep{t: t, models: all}
		walk.run()
		t.Logf("paxos%s: %d states, %d transitions", x.options, walk.states, walk.transitions)
		require.Greater(t, walk.states, 70)
	}
}

// lockstep traverses two state graphs together, one pair of states at a time.
type lockstep struct {
	t           *testing.T
	models      [2]*explore.Actors
	states      int
	transitions int
}

// transition is a transition, labeled with its visible effects.
type transition struct {
	label string
	next  []uint64
}

func (l *lockstep) run() {
	for _, side := range l.models {
		_, r := searchToEnd(l.t, side) // run a search first, so that the encoding stops growing
		require.Zero(l.t, r.Violation)
	}
	type pair struct{ a, b string }
	first := pair{l.initialState(0), l.initialState(1)}
	seen, queue := map[pair]bool{first: true}, []pair{first}
	for ; len(queue) > 0; queue = queue[1:] {
		a, b := l.transitionsFrom(0, queue[0].a), l.transitionsFrom(1, queue[0].b)
		l.states++
		for len(a)+len(b) > 0 {
			l.transitions++
			x, y := l.stepBoth(&a, queue[0].a, &b, queue[0].b)
			if p := (pair{x, y}); !seen[p] {
				seen[p] = true
				queue = append(queue, p)
			}
		}
	}
}

// stepBoth advances two models by one step. The lists a and b hold their remaining transitions,
// sorted by label. It removes the transition with the smallest label and returns the next state of
// each model. If only one model has that transition, the transition must not send any message, and
// the other model stays in its state.
func (l *lockstep) stepBoth(
	a *[]transition, atA string, b *[]transition, atB string,
) (nextA, nextB string) {
	if len(*b) == 0 || (len(*a) > 0 && (*a)[0].label < (*b)[0].label) {
		nextB, nextA = l.stepBoth(b, atB, a, atA)
		return nextA, nextB
	}
	nextA, nextB = atA, packState((*b)[0].next)
	label := (*b)[0].label
	if len(*a) > 0 && (*a)[0].label == label {
		nextA = packState((*a)[0].next)
		*a = (*a)[1:]
	} else {
		require.Contains(l.t, label, "sends []", "only one side does it")
	}
	*b = (*b)[1:]
	return nextA, nextB
}

func (l *lockstep) initialState(side int) (state string) {
	l.models[side].Start(func(s []uint64) { state = packState(s) })
	return state
}

// transitionsFrom returns the transitions of a state in one of the two models, sorted so that both
// models list them in the same order.
func (l *lockstep) transitionsFrom(side int, state string) (all []transition) {
	m, from := l.models[side], unpackState(state)
	m.Next(from, func(a explore.Action, next []uint64) {
		move := m.Move(a, from)
		label := fmt.Sprint(move.Kind, move.Node, move.N, move.Value)
		for _, n := range move.Messages {
			label += formatMessage(m.Message(n))
		}
		var sent []string
		for _, n := range m.Sent(from, next) {
			sent = append(sent, formatMessage(m.Message(n)))
		}
		sort.Strings(sent)
		label += fmt.Sprint(" sends ", sent, m.Decided(next))
		all = append(all, transition{label, slices.Clone(next)})
	})
	sort.Slice(all, func(i, j int) bool { return all[i].label < all[j].label })
	return all
}

// formatMessage formats the visible fields of a message.
func formatMessage(m *sim.Message) string {
	return fmt.Sprint(" ", m.Kind, m.From, m.To, m.N, m.NA, m.Seq, m.Max, m.V, m.VA)
}

func packState(state []uint64) string {
	var b []byte
	for _, w := range state {
		for i := range 8 {
			b = append(b, byte(w>>(8*i)))
		}
	}
	return string(b)
}

func unpackState(text string) []uint64 {
	state := make([]uint64, len(text)/8)
	for i := range len(text) {
		state[i/8] |= uint64(text[i]) << (8 * (i % 8))
	}
	return state
}
