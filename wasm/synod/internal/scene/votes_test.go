package scene

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/trace"
)

// acceptedMessages watches a run for 40 seconds. It returns the sender of each accepted message that
// has a label at some point, and the number of the others.
func acceptedMessages(w liveRun) (labelled map[int]int, dots int) {
	labelled = map[int]int{}
	seen := map[int]bool{}
	for ms := int64(0); ms < 40_000; ms += 100 {
		for _, m := range w.frameAt(ms).Messages {
			if !strings.HasPrefix(m.Label, "accepted") {
				continue
			}
			seen[m.ID] = true
			if !m.Repeat {
				labelled[m.ID] = m.From
			}
		}
	}
	return labelled, len(seen) - len(labelled)
}

// votesBy returns how many votes a node has in the trace, and how many labelled messages it sent.
func votesBy(w liveRun, labelled map[int]int, node int) (votes, labels int) {
	for _, r := range w.run.Log.Records {
		if r.Kind == trace.Accept && int(r.Node) == node {
			votes++
		}
	}
	for _, from := range labelled {
		if from == node {
			labels++
		}
	}
	return votes, labels
}

const sixWrites = "at 5s App sends put(a,1) put(a,2) put(a,3) put(a,4) put(a,5) put(a,6) to leader every 3s\n"

func TestEachVoteHasOneLabelledMessage(t *testing.T) {
	for seed := range 5 {
		w := startLiveRun(t, fmt.Sprint("seed ", seed, "\n", clusterScenario, sixWrites))
		labelled, dots := acceptedMessages(w)
		require.NotZero(t, dots, "followers also reply to heartbeats")
		for follower := 1; follower < 5; follower++ {
			votes, labels := votesBy(w, labelled, follower)
			require.GreaterOrEqual(t, votes, 6)
			require.Equal(t, votes, labels, "seed %d, node %d", seed, follower)
		}
	}
}

func TestRepeatOfALostVoteGetsTheLabel(t *testing.T) {
	// The leader needs the vote of S2. Depending on the time of the write, a repeat is either in
	// flight already when that vote is lost, or sent later.
	for at := 5000; at < 6100; at += 100 {
		w := startLiveRun(t, clusterScenario+fmt.Sprintf("crash S4 S5\n"+
			"at %dms App sends put(a,1) to S1\nat %dms lose accepted S2 -> S1\n", at, at+1400))
		labelled, _ := acceptedMessages(w)
		votes, labels := votesBy(w, labelled, 1)
		require.Equal(t, votes+1, labels, "a write at %d ms", at)
	}
}
