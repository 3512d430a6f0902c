package scenario

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// warnings returns the warnings from Parse and from the first run.
func warnings(t *testing.T, text string) []string {
	t.Helper()
	f, err := Parse("", text, Known())
	require.NoError(t, err, text)
	v, err := RunFile(f, Choice{})
	require.NoError(t, err, text)
	texts := []string{}
	for _, w := range v.Warnings {
		texts = append(texts, w.Error())
	}
	return texts
}

func TestWildcardStepWarnsIfItAffectsOnlyOneOfSeveralMessages(t *testing.T) {
	const script = "protocol paxos\nproposers P1\nacceptors A1..A3\nschedule by-hand\n" +
		"P1 proposes red with 1\n"
	require.Equal(t, []string{"6:1: `*` matches any one node, not every node: this step affects " +
		"one of 3 messages; did you mean `deliver all prepare P1 -> *`?"},
		warnings(t, script+"deliver prepare P1 -> *\n"))
	for _, line := range []string{"deliver all prepare P1 -> *", "deliver prepare P1 -> A1",
		"deliver prepare", "deliver prepare #2 P1 -> *"} {
		require.Empty(t, warnings(t, script+line+"\n"), line)
	}
}

func TestUnmatchedMessageErrorListsMessagesInFlight(t *testing.T) {
	const script = "protocol paxos\nproposers P1\nacceptors A1..A3\nschedule by-hand\n" +
		"P1 proposes red with 1\n"
	for line, wants := range map[string]string{
		"deliver accept P1 -> A1": "in flight: prepare P1 -> A1",
		"deliver promise A1 -> P1": "in flight: prepare P1 -> A1, prepare P1 -> A2, " +
			"prepare P1 -> A3",
		"deliver prepare(2) P1 -> A1": "in flight: prepare(n=1) P1 -> A1; the step asks for 2",
		"deliver prepare #2 P1 -> A1": "in flight: prepare #1 P1 -> A1",
		"deliver all prepare\ndeliver all promise\ndeliver accept(v=blue) P1 -> A2": "in flight: " +
			"accept(n=1,v=red) P1 -> A2; the step asks for v=blue",
		"release prepare P1 -> A2":                        "nothing is held",
		"lose all prepare\ndeliver promise":               "nothing is in flight",
		"hold prepare P1 -> A3\nrelease prepare A1 -> P1": "held: prepare P1 -> A3",
	} {
		require.Contains(t, runError(t, script+line+"\n"),
			"no such message is in flight; "+wants, line)
	}
}

func TestStepOnAMessageToOneselfNamesASettingThatAllowsIt(t *testing.T) {
	const head = "protocol paxos\nservers S1..S3\n"
	const steps = "schedule by-hand\nS1 proposes red\ndeliver prepare S1 -> S1 S2\n"
	require.Contains(t, runError(t, head+steps), loopbackHint)
	require.Empty(t, warnings(t, head+"network self\n"+steps))

	timed, err := Parse("", head+"S1 proposes red\nlose accept S1 -> S1\n", Known())
	require.NoError(t, err)
	v, err := RunFile(timed, Choice{})
	require.NoError(t, err)
	require.Contains(t, v.First.Expectations[0].Detail, loopbackHint)
}
