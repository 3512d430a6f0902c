package scenario

import (
	"cmp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
)

const pingHeader = "servers S1 S2 S3\nclients C1\ntimeout 50ms\ndetector pings 10ms\n"

// TestMessageFaultsApplyToFailureDetectorPings checks that a scenario can drop, hold, count and
// wait for the failure detector's pings.
func TestMessageFaultsApplyToFailureDetectorPings(t *testing.T) {
	for _, protocol := range []string{"paxos", "view-change", "multi-paxos", "primary-backup"} {
		for _, steps := range []string{
			"lose every ping S1 -> S2\nuntil 1s\nexpect S2 suspects S1\n" +
				"expect not S3 suspects S1\nexpect lost ping S1 -> S2 > 50\n" +
				"expect sent Ping(_) > 0\n",
			"hold every ping S1 -> S2 until 200ms\nat 199ms expect S2 suspects S1\nuntil 220ms\n" +
				"expect not S2 suspects S1\n",
			"when S2 received ping #2 from S1 crash S3\nuntil 1s\nexpect S1 suspects S3\n",
			"crash S1 after sending ping to S3\nuntil 1s\nexpect S2 suspects S1\n" +
				"expect S1 is down\nexpect sent ping S1 -> * = 2\n",
			"crash S1 before sending ping to S3\nuntil 1s\nexpect sent ping S1 -> * = 1\n",
		} {
			requirePassed(t, "protocol "+protocol+"\n"+pingHeader+steps)
		}
	}
	requirePassed(t, "protocol view-change\n"+pingHeader+"cut S1 -> S2\n"+
		"when S2 suspects S1 mend S1 -> S2\nlose every ping S1 -> S2\n"+
		"at 300ms expect S2 suspects S1\nuntil 400ms\n")
}

func TestPingStepWithoutAPingDetectorIsRefused(t *testing.T) {
	_, err := Parse("", "protocol paxos\nservers S1 S2\nlose every ping S1 -> S2\n", Known())
	require.ErrorContains(t, err, "`detector pings 10ms`")
}

func TestDropActionDropsTheSelectedPing(t *testing.T) {
	r := beginRun(t, "protocol primary-backup\n"+pingHeader+"S2 suspects S1\nuntil 25ms\n")
	require.NoError(t, r.Finish())
	lost := 0
	for i := range r.Log.Records {
		rec := &r.Log.Records[i]
		if rec.Message == 0 || r.Log.Kinds[rec.Type-1] != "ping" {
			continue
		}
		line := r.Statement(DeedLose, i, rec.Message)
		if line == "" {
			continue
		}
		drop := lastMessageStep(t, "protocol primary-backup\n"+pingHeader+line+"\n")
		m, err := r.newMessageMatcher(&drop.Message)
		require.Nil(t, err)
		require.Equal(t, rec.Message, r.nthMessageID(&m), line)
		lost++
	}
	require.Greater(t, lost, 10)
}

// lastMessageStep returns the last step of a text, which must act on a message.
func lastMessageStep(t *testing.T, text string) *syntax.Move {
	f, err := Parse("", text, Known())
	require.NoError(t, err, text)
	s, err := f.Expand(0, 0)
	require.NoError(t, err, text)
	return s.Body[len(s.Body)-1].(*Step).Action.(*syntax.Move)
}

// TestEveryMessageTypeIsSelectableByName checks that each message type can be selected by each of
// its names.
func TestEveryMessageTypeIsSelectableByName(t *testing.T) {
	others := map[string]string{"single-server": "servers S1\nclients S2\n",
		"leader-ids":       "servers S1 S2 S3\n",
		"two-phase-commit": "coordinator S1\nparticipants S2\n",
	}
	others["three-phase-commit"] = others["two-phase-commit"]
	for _, p := range protocols.All {
		roles := cmp.Or(others[p.Name], "servers S1 S2\n")
		r := beginRun(t, "protocol "+p.Name+"\n"+roles)
		for i, k := range p.Kinds {
			for _, word := range append(k.Words.All(), k.Name) {
				drop := lastMessageStep(t,
					"protocol "+p.Name+"\n"+roles+"lose every "+word+" S1 -> S2\n")
				m, err := r.newMessageMatcher(&drop.Message)
				require.Nil(t, err)
				require.NotZero(t, m.kinds>>i&1, "%s: %s is not %s", p.Name, word, k.Name)
			}
		}
	}
}
