package scene

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario/library"
	"github.com/synodlab/synod/core/trace"
)

func pictureOf(t *testing.T, timeline *Timeline, position int, reports ...Report) (f frame) {
	text := timeline.AppendPicture(nil, position, reports)
	require.NoError(t, json.Unmarshal(text, &f), "%s", text)
	return f
}

// finalFrame returns the picture at the end of a scenario.
func finalFrame(t *testing.T, text string) frame {
	run := beginRun(t, text)
	timeline := OfSteps(run)
	require.NoError(t, run.Finish())
	return pictureOf(t, timeline, len(run.Log.Records))
}

// captions returns the captions of Play up to a time.
func (w liveRun) captions(until int64) string {
	var all []string
	for ms := int64(1); ms < until; ms += 200 {
		all = append(all, w.frameAt(ms).Sentence)
	}
	return strings.Join(slices.Compact(all), "\n")
}

const partitionScenario = clusterScenario + "at 10s cut S1 S2 <-> S3..S6\n"

func TestChosenEntryShowsTheWinningBallotOnAllNodesAfterAPartition(t *testing.T) {
	w := startLiveRun(t, partitionScenario+"at 11s App sends put(a,42) to S1\nat 40s heal\n")
	require.Equal(t, 0, *w.frameAt(39_000).Nodes[1].Log[0].Owner)
	f := w.frameAt(50_000)
	require.Greater(t, *f.Leader, 1)
	for _, n := range f.Nodes[:5] {
		require.True(t, n.Log[0].Chosen)
		require.Equal(t, f.Leader, n.Log[0].Owner)
	}
}

func TestMembershipChangeIsNamedInLogsAndCaptions(t *testing.T) {
	w := startLiveRun(t,
		clusterScenario+"at 5s restart S6\nat 9s members S1..S4 S6\nat 30s restart S2\n")
	require.Contains(t, w.captions(30_000), "accept the membership change +S6 −S5 in slot 1")
	for _, n := range w.frameAt(35_000).Nodes[:4] {
		require.Equal(t, "+S6 −S5", n.Log[0].Label)
		require.Equal(t, entryKindNoOp, n.Log[1].Kind)
	}
	f := finalFrame(t, "protocol textbook-log\nservers A B C\nspares D\nA leads\n"+
		"at 50ms members A B D\n")
	require.Equal(t, "+D −C", f.Nodes[0].Log[0].Label)
	require.Equal(t, "not a member", f.Nodes[2].Status)
}

func TestMembershipChangeInAMinorityIsShownPendingThenOverwritten(t *testing.T) {
	w := startLiveRun(t,
		partitionScenario+"members S1..S4\nat 30s App sends put(b,1) to S3\nat 40s heal\n")
	require.Equal(t, "The membership change −S5 is waiting.", w.frameAt(29_000).Sentence)
	require.Contains(t, w.captions(50_000), "unchosen entry is replaced by b=1 in slot 1.")
}

func TestUnchosenMembershipChangeKeepsItsLabelWhenAnotherWins(t *testing.T) {
	f := startLiveRun(t,
		partitionScenario+"App sends put(a,1) to S1\nat 11s crash App\nmembers S1..S4\n"+
			"at 30s members S2..S5\n").frameAt(40_000)
	require.Equal(t, "−S1", f.Nodes[3].Log[0].Label)
	require.Equal(t, "−S5", f.Nodes[0].Log[1].Label)
}

func TestCaptionAnnouncesAReproposalOnlyIfAPromiseCarriedAValue(t *testing.T) {
	const write = "at 5s App sends put(y,5) to S1\n"
	require.Contains(t,
		startLiveRun(t, clusterScenario+write+"at 5800ms crash S1\n").captions(25_000),
		"found y=5 in a promise and must finish it.")
	require.NotContains(t, startLiveRun(t, clusterScenario+write+"crash S1\n").captions(25_000),
		"found")
}

func TestRestartShowsOnlyTheLogOnDisk(t *testing.T) {
	f := startLiveRun(t,
		clusterScenario+"disk S3 lies\nat 5s App sends put(y,5) to S1\nat 10s restart S2 S3\n").
		frameAt(10_001)
	require.Equal(t, "y=5", f.Nodes[1].Log[0].Label)
	require.Empty(t, f.Nodes[2].Log)
	require.Contains(t, f.Sentence, "forgotten")
}

func TestLeaseRunsOutByEachNodesOwnClock(t *testing.T) {
	leased := strings.NewReplacer("rules=1", "rules=1 lease=4s", "S1 leads", "at 4500ms S1 leads")
	w := startLiveRun(t,
		leased.Replace(clusterScenario)+"at 20s clock S1 rate 1%\ncut S1 <-> S2..S6\n")
	require.Positive(t, w.frameAt(20_000).Nodes[1].Lease.Left)
	f := w.frameAt(24_100)
	require.Positive(t, f.Nodes[0].Lease.Left)
	require.Zero(t, f.Nodes[1].Lease.Left)
	require.Equal(t, 20_000+4100/100, f.Nodes[0].Clock.Now)
}

func TestFrameShowsBothQuorumsAndTheWipedDiskWhenTwoValuesAreChosen(t *testing.T) {
	f := finalFrame(t, `protocol textbook wiped=votes
proposers P Q
acceptors A B C
crash C
P proposes red with 1
lose every chosen P -> *
at 100ms crash P A
wipe B
restart B C
Q proposes blue with 2
`)
	require.Equal(t, []quorum{{"red", "1", []int{2, 3}}, {"blue", "2", []int{3, 4}}}, f.Quorums)
	require.Equal(t, "red", f.Nodes[2].Stored["value"])
	require.Equal(t, "wiped", f.Nodes[3].Disk)
}

func TestUnsyncedPromiseIsNotShownOnDisk(t *testing.T) {
	f := finalFrame(t, "protocol paxos\nproposers P\nacceptors A B C\nuntil 15ms\ncrash C\n"+
		"disk A sync 1s\nP proposes red with 1\n")
	require.Equal(t, "unsynced", f.Nodes[1].Disk)
	require.Empty(t, f.Nodes[1].Stored)
	require.Equal(t, "1", f.Nodes[2].Stored["promised"])
}

func TestRenderingARunDoesNotChangeItsTraceHash(t *testing.T) {
	for _, entry := range library.All() {
		if strings.Contains(entry.Text, "explore") {
			continue
		}
		plain, seen := beginRun(t, entry.Text), beginRun(t, entry.Text)
		timeline := OfSteps(seen)
		plain.Advance(500)
		seen.Advance(500)
		require.Len(t, pictureOf(t, timeline, len(seen.Log.Records)).Nodes, seen.Nodes(), entry.ID)
		require.Equal(t, plain.Log.Hash(), seen.Log.Hash(), entry.ID)
	}
}

const realTrace = `{"at":1,"node":"2","kind":"accept","ballot":"3.1.1","slot":5,"value":"put k=v"}
{"at":2,"node":"2","kind":"lead","ballot":"4.1.2"}
{"at":3,"node":"2","kind":"accept","ballot":"4.1.2","slot":5,"value":"put k=v"}
{"at":4,"node":"2","kind":"chosen","slot":5,"value":"put k=v"}
`

func TestViewOfARealClusterCombinesItsTraceWithNodeStatusReports(t *testing.T) {
	r := trace.NewReader("1", "2", "3")
	require.Equal(t, "follower", pictureOf(t, OfFeed(r, nil), 0).Nodes[0].Role)
	r.Take([]byte(realTrace))
	f := pictureOf(t, OfFeed(r, nil), 4, Report{Down: true}, Report{}, Report{Chosen: 5})
	require.Equal(t, "stopped", f.Nodes[0].Role)
	require.Equal(t, "earlier entry", f.Nodes[2].Log[3].Label)
	require.Equal(t, "k=v", f.Nodes[2].Log[4].Label)
	require.Equal(t, 1, *f.Nodes[2].Log[4].Owner)
}

func FuzzPictureOfATraceFile(f *testing.F) {
	f.Add(realTrace)
	f.Add(`{"event":0,"at":1,"node":"A","kind":"send","from":"A","to":"B","message":"accept"}
{"event":1,"at":0,"node":"B","kind":"deliver","cause":0}
{"at":2,"node":"A","kind":"execute","ballot":"1.1.9","slot":9223372036854775807}
{"at":2,"node":"A","kind":"note","note":"cuts"}
{"at":3,"node":"A","kind":"note","note":"clock runs at 5%"}
{"at":4,"node":"A","kind":"configure","value":"Z"}`)
	f.Fuzz(func(t *testing.T, text string) {
		r := trace.NewReader()
		r.Take([]byte(text))
		r.Finish()
		timeline := OfFeed(r, nil)
		for position := range len(r.Log.Records) + 2 {
			require.True(t, json.Valid(timeline.AppendPicture(nil, position, nil)))
		}
	})
}
