package scene

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/library"
)

const clusterScenario = `protocol multi-paxos beat=1100ms window=4 reads=index snapshot=16 rules=1
servers S1..S5
spares S6
clients App
machine kv
network delay 450ms..550ms
timeout 4s
retry 4s next
until 3600s
crash S6
S1 leads
`

type quorum struct {
	Value, Ballot string
	Voters        []int
}

type cell struct {
	Label, Kind, Ballot         string
	Owner                       *int
	Chosen, Contested, Executed bool
	Repeats                     int
	Replaced                    *cell
}

type frame struct {
	Quorums          []quorum
	Sentence, Detail string
	Stalled          bool
	Leader           *int
	Nodes            []struct {
		Role, Status   string
		Hidden, Member bool
		Timer          *int
		Votes          struct{ Have, Need int }
		Disk           string
		Stored         map[string]string
		Lease          struct{ Left int }
		Clock          struct{ Now int }
		Summary        string
		Accepted       struct{ Owner *int }
		Log            []cell
	}
	Messages []struct {
		ID, From, To, Position int
		Label                  string
		Held, Lost, Repeat     bool
	}
}

// liveRun is a live run with its timeline.
type liveRun struct {
	t        *testing.T
	run      *scenario.Run
	timeline *Timeline
}

func beginRun(t *testing.T, text string) *scenario.Run {
	f, err := scenario.Parse("", text, scenario.Known())
	require.NoError(t, err)
	s, err := f.Expand(0, 0)
	require.NoError(t, err)
	run, err := scenario.Begin(s, scenario.Setup{})
	require.NoError(t, err)
	return run
}

func startLiveRun(t *testing.T, text string) liveRun {
	run := beginRun(t, text)
	return liveRun{t, run, OfRun(run)}
}

// frameAt advances the run to a time in milliseconds if it is not there yet, and returns that
// frame.
func (w liveRun) frameAt(ms int64) (f frame) {
	w.run.AdvanceTo(scenario.Micros(ms * 1000))
	require.NoError(w.t, w.run.Err())
	text := w.timeline.AppendFrame(nil, ms*1000, ms*1000-10e6, ms*1000)
	require.NoError(w.t, json.Unmarshal(text, &f), "%s", text)
	return f
}

func TestValueIsShownAsChosenOnlyOnceItsVoteCountReachesAQuorum(t *testing.T) {
	w := startLiveRun(t, clusterScenario+"at 5s App sends put(x,1) to S1\n")
	var votes []int
	for ms := int64(5000); ms < 8000; ms++ {
		if v := w.frameAt(ms).Nodes[0].Votes; v.Need > 0 {
			votes = append(votes, v.Have)
			require.False(t, w.frameAt(ms).Nodes[0].Log[0].Chosen)
		}
	}
	require.Equal(t, []int{1, 2}, slices.Compact(votes))
	for _, n := range w.frameAt(8000).Nodes[:5] {
		require.Equal(t, "x=1", n.Log[0].Label)
		require.True(t, n.Log[0].Chosen)
	}
}

func TestElectionTimersReachZeroOnlyWithoutALeader(t *testing.T) {
	w := startLiveRun(t, clusterScenario+"at 10s crash S1\n")
	require.Greater(t, *w.frameAt(9999).Nodes[1].Timer, 700)
	require.Nil(t, w.frameAt(10_001).Leader)
	require.Zero(t, *w.frameAt(14_600).Nodes[1].Timer)
	after := w.frameAt(20_000)
	require.NotNil(t, after.Leader)
	for i, n := range after.Nodes[1:5] {
		if i+1 != *after.Leader {
			require.Equal(t, "follower", n.Role)
			require.Greater(t, *n.Timer, 700)
		}
	}
}

func TestCaptionExplainsWhyNothingIsChosen(t *testing.T) {
	f := startLiveRun(t, clusterScenario+"at 5s crash S3..S5\n").frameAt(6000)
	require.True(t, f.Stalled)
	require.Equal(t, "Only 2 of 5 servers are up. A write needs 3.", f.Sentence)
	require.True(t, startLiveRun(t, clusterScenario+"at 5s partition S1 S2 | S3 S4 | S5\n").
		frameAt(6000).Stalled)
	require.False(t,
		startLiveRun(t, clusterScenario+"at 5s partition S1 S2 | S3..S5\n").frameAt(6000).Stalled)
}

func TestSpareServerIsShownOnceStartedAndEnlargesTheQuorumOnJoining(t *testing.T) {
	w := startLiveRun(t, clusterScenario+"at 5s restart S6\njoin S6\nat 30s crash S4..S6\n")
	require.True(t, w.frameAt(5000).Nodes[5].Hidden)
	require.Equal(t, "learner", w.frameAt(5001).Nodes[5].Role)
	require.True(t, w.frameAt(30_000).Nodes[5].Member)
	require.True(t, w.frameAt(30_001).Stalled)
}

func TestServerShowsAnUpToDateLogAfterSnapshotCatchUp(t *testing.T) {
	f := startLiveRun(t, clusterScenario+"at 2s App sends put(a,1) to S1\nat 3s crash S5\n"+
		"at 5s restart S6\njoin S6\nat 20s leave S6\nat 35s join S6\nat 50s leave S6\n"+
		"at 65s App sends put(b,2) to S1\nat 70s restart S5\n"+
		"at 80s App sends put(c,3) to S1\n").frameAt(90_000)
	require.Equal(t, f.Nodes[0].Log, f.Nodes[4].Log)
}

func TestDelayedMessageIsDrawnStationaryUntilItIsReleased(t *testing.T) {
	w := startLiveRun(t, clusterScenario+"at 200ms hold every prepare #1 S1 -> S2 until 3s\n")
	before, held := w.frameAt(200).Messages[0], w.frameAt(2900).Messages[0]
	require.True(t, held.Held)
	require.Equal(t, before.ID, held.ID)
	require.Equal(t, before.Position, held.Position)
	require.Greater(t, w.frameAt(3200).Messages[0].Position, held.Position)
}

func TestRewindingShowsTheFramesThatWereShownLive(t *testing.T) {
	testenv.Slow(t)
	w := startLiveRun(t, clusterScenario+"App sends put(x,1) put(y,2) to leader every 3s\n"+
		"at 20s crash S1\nat 50s restart S1\nat 90s cut S1 S2 <-> S3..S5\nat 130s heal\n")
	var live []frame
	for i := range int64(1000) {
		live = append(live, w.frameAt(i*237))
	}
	require.Greater(t, len(w.timeline.checkpoints), 3)
	for _, i := range rand.New(rand.NewPCG(1, 1)).Perm(len(live)) {
		require.Equal(t, live[i], w.frameAt(int64(i)*237))
	}
}

func TestEveryBuiltInScenarioRendersValidJSONFrames(t *testing.T) {
	for _, entry := range library.All() {
		w := startLiveRun(t, entry.Text)
		for ms := int64(1); ms < 2000; ms *= 3 {
			w.run.AdvanceTo(scenario.Micros(ms * 1000))
			require.True(t, json.Valid(w.timeline.AppendFrame(nil, ms*1000, 0, ms*1000)), entry.ID)
		}
	}
}
