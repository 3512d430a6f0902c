package scenario_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/library"
	"github.com/synodlab/synod/core/sim"
)

// A search treats two states of a node as one if their encodings are equal. If a protocol leaves a
// variable out of its encoding, the search therefore misses runs, and invents others.
func TestEqualEncodingsReactEquallyInRandomRuns(t *testing.T) {
	testenv.Slow(t)
	for _, entry := range library.All() {
		for _, f := range fixesIn(t, entry) {
			t.Run(f.name, func(t *testing.T) {
				t.Parallel()
				both := []scenario.Protocol{f.scenario.Header.Protocol, f.control.Protocol}
				for _, protocol := range both {
					s := f.searchAfter(t, len(stepsOf(f.scenario))/2)
					s.Header.Protocol = protocol
					run, err := scenario.Begin(s, scenario.Setup{})
					require.NoError(t, err)
					requireEqualReactions(t, run.Searches()[0])
				}
			})
		}
	}
}

// requireEqualReactions fails if a node reacts to the same message in two ways, although the
// encoding of its state was the same.
func requireEqualReactions(t *testing.T, s *scenario.Search) {
	reactions := map[string]string{}
	var world *sim.World
	for i := range uint64(100) {
		run := newRandomRun(s, world, new(check.Judge), rand.NewPCG(*oracleSeed, i))
		world = run.world
		run.describes = true
		run.deliver = func(c sim.Choice) {
			cause := string(world.AppendLocal(nil, c.Node)) + contentOf(world.Message(c.Flight))
			reaction := ""
			world.Hooks.Sent = func(flight int) { reaction += contentOf(world.Message(flight)) }
			world.Take(c)
			world.Hooks.Sent = nil
			reaction += string(world.AppendLocal(nil, c.Node))

			if earlier, known := reactions[cause]; known && earlier != reaction {
				t.Fatalf("the encoding is incomplete before the last of these steps:\n%s",
					strings.Join(run.steps, "\n"))
			}
			reactions[cause] = reaction
		}
		run.finish()
	}
}

func contentOf(m *sim.Message) string {
	content := *m
	content.ID = 0
	return fmt.Sprint(content)
}
