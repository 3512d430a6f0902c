package explore_test

import (
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/explore"
)

// skipRecorder is an Actors model that records which steps the search skips.
type skipRecorder struct {
	*explore.Actors
	scene          *explore.Scene
	taken, skipped int
	asleepBefore   map[string][]string // by state: the messages whose delivery it may skip
}

func (m *skipRecorder) PeekAwake(
	state, asleep []uint64, emit func(explore.Action, []uint64),
) (explore.Passed, bool) {
	var names []string
	for rest := asleep[0]; rest != 0; rest &= rest - 1 {
		names = append(names, m.messageName(int32(bits.TrailingZeros64(rest))))
	}
	m.asleepBefore[packState(state)] = names
	passed, known := m.Actors.PeekAwake(state, asleep, func(a explore.Action, next []uint64) {
		m.taken++
		emit(a, next)
	})
	m.skipped += passed.Count
	return passed, known
}

func (m *skipRecorder) messageName(message int32) string {
	x := m.Message(message)
	return m.scene.Place.Log.Kinds[x.Kind] + " " + strconv.Itoa(int(x.N))
}

// describePath describes the path by which the search first reached state i.
func (m *skipRecorder) describePath(s *explore.Search, i int) string {
	var steps []string
	before := slices.Clone(s.State(0))
	s.Walk(i, func(a explore.Action, state []uint64) {
		switch move := m.Move(a, before); {
		case slices.Equal(before, state):
		case move.Kind == explore.MoveDeliver:
			steps = append(steps, m.messageName(move.Messages[0]))
		default:
			steps = append(steps, "start "+strconv.Itoa(int(move.N)))
		}
		copy(before, state)
	})
	return strings.Join(steps, ", ")
}

// This test checks the small example in the package comment (doc.go).
func TestPackageDocExampleIsAccurate(t *testing.T) {
	scene := withBallots(newScene(t, 2, 1, "paxos", "chosen-once"), 2)
	scene.Values = scene.Values[:1]
	m := &skipRecorder{Actors: explore.NewActors(scene), scene: scene,
		asleepBefore: map[string][]string{}}
	s := runSearch(m, explore.Limits{}, 1<<20)
	r := s.Result()
	require.Equal(t, []int{25, 56, 0}, []int{r.Distinct, r.Generated, int(r.Violation)})
	require.Equal(t, []int{28, 27}, []int{m.taken, m.skipped})
	asleep := map[string][]string{}
	s.Each(func(i int, state []uint64) {
		asleep[m.describePath(s, i)] = m.asleepBefore[packState(state)]
	})
	require.Contains(t, asleep["start 0, prepare 0, start 1"], "promise 0")
	require.Contains(t, asleep, "start 0, start 1, prepare 1")
	require.Empty(t, asleep["start 0, start 1, prepare 1"])
}
