package scene

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// auditOfPlay begins a run of Play with the given actions.
func auditOfPlay(t *testing.T, actions string) *audit {
	beginning, err := os.ReadFile("../../../../playground/src/play/cluster.synod")
	require.NoError(t, err)
	return newAudit(t, string(beginning)+actions+"until 1000s\n", map[string]int{})
}

func TestRepairedDisksKeepEveryWriteThroughARestartOfAllServers(t *testing.T) {
	// The offsets put the damage into each phase of a write, so that some servers lose open votes.
	for offset := int64(0); offset < 3000; offset += 250 {
		actions, at := "", 9000+offset
		for _, name := range []string{"S5", "S4", "S3", "S2", "S1"} {
			actions += fmt.Sprintf("at %[1]dms crash %[2]s\nat %[1]dms disk %[2]s corrupts all\n"+
				"at %[1]dms restart %[2]s\n", at, name)
			at += 6000
		}
		at += 6000
		a := auditOfPlay(t,
			actions+fmt.Sprintf("at %dms crash S1..S5\nat %dms restart S1..S5\n", at, at+1000))
		for ms := at + 1; ms < at+10_000; ms += 500 {
			f := a.frameAt(ms)
			a.check(f)
			require.Equal(t, "holds", f.Guarantees["durability"], "at %d ms", ms)
			require.NotRegexp(t, "damaged|copied|trusted", f.Sentence+f.Detail, "at %d ms", ms)
		}
	}
}

func TestStoppedServerThatIsAddedIsNotSaidToVote(t *testing.T) {
	a := auditOfPlay(t, "at 9s restart S6\nat 9s members S1..S6\nat 9001ms crash S6\n")
	card := a.frameAt(30_000).Survived["join"]
	require.Contains(t, card.Title, "stopped")
	require.Equal(t, "S6 is added", card.Facts[1].Headline)
}

func TestWriteThatWaitsAtAFollowerReplacesASilentLeaderEarly(t *testing.T) {
	a := auditOfPlay(t, "at 9s cut S1 S2 <-> S3 S4 S5\nat 9s You sends put(a,1) to S4\n")
	var sentences []string
	for ms := int64(9000); ms < 16_000; ms += 250 {
		f := a.frameAt(ms)
		a.check(f)
		sentences = append(sentences, f.Sentence)
	}
	require.Contains(t, sentences, "S4 gives up on S1, which has fallen silent.")
	require.Equal(t, electionCauseTexts[electionAfterDoubt],
		a.frameAt(16_000).Survived["silence"].Facts[1].Text)
}
