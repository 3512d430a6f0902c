package scenario_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario"
)

const settledLeader = "; servers S1 S2 S3; clients C1 C2; schedule by-hand; S1 leads; run 65ms; "

// unseenChoice crashes a leader after only S2 has helped it to choose m1.
const unseenChoice = "cut S1 -> S3; C1 sends m1 to S1; run 30ms; crash S1; "

func TestSearchAndOracleFindViolationsThatNeedAnElection(t *testing.T) {
	for _, protocol := range []string{"multi-paxos", "multi-paxos rules=2", "textbook-log"} {
		text := "protocol " + protocol + settledLeader + "disk S2 lies; " + unseenChoice +
			"restart S2; C2 sends m2 to S3; explore messages once elections "
		const claim = "; expect safe chosen-once"

		s := searchOf(t, text+"0"+claim, scenario.Bounds{})
		require.True(t, s.Complete(), s.Text())
		require.Nil(t, refute(s, 50, 1))

		s = searchOf(t, text+"1"+claim, scenario.Bounds{})
		require.NotNil(t, refute(s, 1500, 1), protocol)
		require.Len(t, s.Breaks, 1, protocol)
		require.Contains(t, s.Breaks[0].Path, "S3 leads")
		require.True(t, runSearch(t, s.Breaks[0].Counterexample()).Passed)
	}
}

func TestOtherProtocolsRefuseTheBoundOnElections(t *testing.T) {
	_, err := searchWithin("protocol rounds\nservers S1 S2\nexplore elections 1\n", scenario.Bounds{})
	require.ErrorContains(t, err, "`elections`")
}

func TestElectionsRemainsAValueToPropose(t *testing.T) {
	for values, count := range map[string]int{
		"elections": 1, "red elections crashes 1": 2, "red elections 1": 3, "red election 1": 3,
	} {
		s := searchOf(t, "protocol paxos; proposers P1; acceptors A1; explore numbers 1..1 values "+
			values, scenario.Bounds{})
		require.Len(t, s.Explore.Values, count)
	}

	s := searchOf(t, "protocol multi-paxos; servers S1; explore values red elections 1",
		scenario.Bounds{})
	require.Equal(t, 1, s.Explore.Elections)
}

func TestOracleRefutesNoVerdictWithElections(t *testing.T) {
	testenv.Soak(t)
	protocols := []string{
		"multi-paxos", "multi-paxos rules=2", "multi-paxos lease=1s", "textbook-log",
	}
	for _, word := range optionWords("textbook-log") {
		protocols = append(protocols, "textbook-log "+word)
	}

	var texts []string
	for _, protocol := range protocols {
		for _, disk := range []string{"", "disk S2 lies; ", "disk S2 S3 sync 1ms; "} {
			for _, bounds := range []string{
				"1 depth 7", "2 messages once depth 7", "1 messages once crashes 1 depth 7",
			} {
				texts = append(texts, "protocol "+protocol+settledLeader+disk+unseenChoice+
					"C2 sends m2 to S3; explore elections "+bounds)
			}
		}
	}
	tally := compareAll(t, texts, effortByAcceptors[2])
	require.Greater(t, 2*tally.safe.Load(), int64(len(texts)))
	require.Positive(t, tally.violated.Load())
}

func TestOracleRefutesNoVerdictOnTheCoreWithAnElectionAndACrash(t *testing.T) {
	testenv.Soak(t)
	for _, protocol := range []string{"multi-paxos", "multi-paxos rules=2"} {
		s := searchOf(t, "protocol "+protocol+settledLeader+"C1 sends m1 to S1; "+
			"explore messages once elections 1 crashes 1 restarts 0", scenario.Bounds{})
		t.Logf("%s: %d states", protocol, s.Result.Distinct)
		require.True(t, s.Complete(), s.Text())
		require.Empty(t, s.Breaks)
		require.Nil(t, refute(s, 5000, *oracleSeed))
	}
}
