package exercise

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/protocols"
)

const (
	logNodes = "\nservers S1 S2 S3\nclients C1 C2\nschedule by-hand\n"
	// The first command is chosen, and after the wipe a second one is chosen in the same slot.
	firstCommand = "S1 leads\ndeliver all prepare\ndeliver all promise\nC1 sends a to S1\n" +
		"deliver all request\ndeliver all accept\ndeliver all accepted\n"
	secondCommand = "restart S2 S3\nS2 leads\ndeliver prepare S2 -> S3\ndeliver all promise\n" +
		"C2 sends b to S2\ndeliver all request\ndeliver accept S2 -> S3\ndeliver all accepted\n"
	logGoal = "expect breaks agree\n"
)

// The page lists the options that break a rule, and offers a wipe only without them.
func TestWipeSolvesALogExerciseOnlyIfThePageShowsNoBrokenRule(t *testing.T) {
	source := string(testenv.ReadFile(t, "../../../playground/src/model/deviations.ts"))
	brokenRules := regexp.MustCompile(`(?s)const TEXTBOOK_LOG\b.*?\n};`).FindString(source)
	require.NotEmpty(t, brokenRules)

	for _, option := range protocols.Find("textbook-log").Options {
		for _, value := range option.Values {
			word := option.Name + "=" + value
			head := "protocol textbook-log " + word + logNodes
			result := checkAnswer(t, head+logGoal, head+firstCommand+"wipe S2 S3\n"+secondCommand)
			if !strings.Contains(brokenRules, `"`+word+`"`) {
				require.True(t, result.Passed, "%s: %s", word, result.Reason)
				continue
			}
			require.False(t, result.Passed, word)
			require.Equal(t, 12, result.Line, word)
			require.Contains(t, result.Reason, wipeRefusal)
		}
	}
}

func TestForbiddenWipeIsRefusedInEveryFormButNotAmongTheOpeningSteps(t *testing.T) {
	const head = "protocol textbook-log reads=lease commit=any" + logNodes
	for _, wipe := range []string{"wipe S2", "try wipe S2", "at event 3 wipe S2", "WIPE S1..S3"} {
		result := checkAnswer(t, head+logGoal, head+firstCommand+wipe+"\n")
		require.Contains(t, result.Reason, wipeRefusal, wipe)
	}

	const opened = head + firstCommand + "wipe S2 S3\n"
	result := checkAnswer(t, opened+logGoal, opened+secondCommand)
	require.True(t, result.Passed, result.Reason)
}
