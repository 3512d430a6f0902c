package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func encodedState(w *World) string { return string(w.AppendState(nil)) }

func TestStateEncodingIgnoresMessageOrderUnderManualDelivery(t *testing.T) {
	a, b := twoNodeWorld(Settings{ByHand: true}), twoNodeWorld(Settings{ByHand: true})
	for i, w := range []*World{a, b} {
		one, two := Message{Kind: 1, To: 1, Seq: 1}, Message{Kind: 1, To: 1, Seq: 2}
		if i == 0 {
			w.Forge(one)
			w.Forge(two)
		} else {
			w.Forge(two)
			w.Forge(one)
		}
	}
	require.Equal(t, encodedState(a), encodedState(b))
	a.Forge(Message{Kind: 1, From: 0, To: 1, Seq: 1})
	require.NotEqual(t, encodedState(a), encodedState(b), "a second one like it counts")
}

func TestStateEncodingIncludesTimingUnderAutomaticDelivery(t *testing.T) {
	a := twoNodeWorld(Settings{Delay: Range{Lo: 5, Hi: 5}})
	b := twoNodeWorld(Settings{Delay: Range{Lo: 5, Hi: 5}})
	a.Forge(Message{Kind: 1, From: 0, To: 1})
	b.Forge(Message{Kind: 1, From: 0, To: 1})
	require.Equal(t, encodedState(a), encodedState(b))
	a.Now++
	require.NotEqual(t, encodedState(a), encodedState(b), "it will come sooner")
}

// Each test case makes one change to one of two equal simulations, after which their encodings must
// differ.
func TestStateEncodingReflectsNetworkNodeAndDiskChanges(t *testing.T) {
	for name, do := range map[string]func(w *World){
		"a message is held":    func(w *World) { w.Hold(int(w.oldestInFlight)) },
		"a message is corrupt": func(w *World) { w.Corrupt(int(w.oldestInFlight)) },
		"a link is cut":        func(w *World) { w.Cut(0, 1) },
		"a partition":          func(w *World) { w.Partition([]int{1, 2}) },
		"a node is paused":     func(w *World) { w.Pause(0) },
		"a node is suspected":  func(w *World) { w.nodes[0].suspectedPeers = 2 },
		"a timer stops":        func(w *World) { w.nodes[0].timers[0].stop() },
		"a clock jumps":        func(w *World) { w.Jump(0, 5) },
		"a disk stalls":        func(w *World) { w.Stall(0) },
		"a disk lies":          func(w *World) { w.Lie(0) },
		"there is a backup":    func(w *World) { w.Backup(0) },
		"a write ends":         func(w *World) { w.Sync(0) },
		"a record is damaged":  func(w *World) { w.Damage(1, []bool{true}) },
		"a withheld one differs": func(w *World) {
			w.nodes[0].outputsAwaitingSync[1].message.Seq++
		},
	} {
		made := func() *World {
			w := twoNodeWorld(Settings{ByHand: true, Sync: 10})
			w.Do(1, Input{Kind: Propose, N: NoNumber})
			w.Sync(1)
			proposeAtA(w)
			require.NotEmpty(t, w.nodes[0].outputsAwaitingSync)
			return w
		}
		a, b := made(), made()
		require.Equal(t, encodedState(a), encodedState(b), name)
		do(b)
		require.NotEqual(t, encodedState(a), encodedState(b), name)
	}
}

// The model checker treats simulations with equal encodings as one state, so they must continue in
// the same way.
func TestEqualStatesOfferEqualSchedulingChoices(t *testing.T) {
	statements := func(w *World) []string {
		var all []string
		for _, c := range w.Choices(nil) {
			all = append(all, string(w.AppendChoice(nil, c)))
		}
		return all
	}
	rapid.Check(t, func(t *rapid.T) {
		a := twoNodeWorld(Settings{ByHand: true, Sync: 5})
		b := twoNodeWorld(Settings{ByHand: true, Sync: 5})
		proposeAtA(a)
		proposeAtA(b)
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			choices := a.Choices(nil)
			c := choices[rapid.IntRange(0, len(choices)-1).Draw(t, "choice")]
			require.Equal(t, "", a.Take(c))
			require.Equal(t, "", b.Take(c))
			require.Equal(t, encodedState(a), encodedState(b))
			require.Equal(t, statements(a), statements(b))
		}
	})
}

func TestListingEventsAndEncodingStateAllocateNothing(t *testing.T) {
	w := twoNodeWorld(Settings{ByHand: true, Sync: 5})
	for range 3 {
		proposeAtA(w)
	}
	w.Sync(0)
	var choices []Choice
	var bytes []byte
	inspect := func() { choices, bytes = w.Choices(choices[:0]), w.AppendState(bytes[:0]) }
	inspect()
	require.NotEmpty(t, choices)
	require.Zero(t, testing.AllocsPerRun(20, inspect))
}

func TestDuplicateMessageAddsNoSchedulingChoice(t *testing.T) {
	w := twoNodeWorld(Settings{ByHand: true})
	w.Forge(Message{Kind: 1, From: 0, To: 1})
	before := w.Choices(nil)
	w.Copy(int(w.oldestInFlight))
	require.Equal(t, before, w.Choices(nil))
	require.Equal(t, "", w.Take(before[0]))
	require.NotEqual(t, "", w.Take(before[0]), "the original has arrived")
	require.Len(t, w.Choices(nil), len(before), "the copy is still there")
}
