package protocols_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario"
)

// defectNodes declares enough proposers and acceptors for every defect below.
const defectNodes = "proposers P0 P1 P2\nacceptors a1 a2 a3\nschedule by-hand\n"

// chosenByTwo holds scenario steps in which a1 and a2 accept v0 under number 0, which chooses v0.
const chosenByTwo = "P0 proposes v0 with 0\ndeliver prepare P0 -> a1 a2\n" +
	"deliver promise a1 a2 -> P0\ndeliver accept P0 -> a1 a2\nexpect chosen v0\n"

// secondRound holds scenario steps in which P1 runs both phases with a2 and a3.
const secondRound = "P1 proposes v1 with 1\ndeliver prepare P1 -> a2 a3\n" +
	"deliver promise a2 a3 -> P1\ndeliver accept P1 -> a2 a3\n"

// defects lists well-known Paxos bugs. Each entry has the options that reproduce the bug and the
// shortest sequence of steps that exposes it.
var defects = []struct{ id, options, steps, breaks string }{
	{"K-34", "disk=none", defectNodes + chosenByTwo + "restart a2\n" + secondRound, "chosen-once"},
	{"K-35", "disk=n_a,v_a", defectNodes + "P0 proposes v0 with 0\ndeliver prepare P0 -> a1 a2\n" +
		"deliver promise a1 a2 -> P0\nP1 proposes v1 with 1\ndeliver prepare P1 -> a2 a3\n" +
		"restart a2\ndeliver accept P0 -> a1 a2\nexpect chosen v0\n" +
		"deliver promise a2 a3 -> P1\ndeliver accept P1 -> a2 a3\n", "chosen-once promise"},
	{"L-19 n_a", "disk=n_h,v_a,n,value", defectNodes + chosenByTwo + "restart a2\n" + secondRound,
		"chosen-once"},
	{"L-19 v_a", "disk=n_h,n_a,n,value", defectNodes + chosenByTwo + "restart a2\n" + secondRound,
		"chosen-once"},
	{"T-12", "accept=literal accept-to=all", defectNodes +
		"P0 proposes v0 with 0\ndeliver prepare P0 -> a1 a2\ndeliver promise a1 a2 -> P0\n" +
		"P1 proposes v1 with 1\ndeliver prepare P1 -> a1 a2\ndeliver promise a1 a2 -> P1\n" +
		"deliver accept P1 -> a2 a3\nexpect chosen v1\ndeliver accept P0 -> a3\n" +
		"P2 proposes v2 with 2\ndeliver prepare P2 -> a1 a3\ndeliver promise a1 a3 -> P2\n" +
		"deliver accept P2 -> a1 a2\n", "chosen-once"},
	{"B-14", "raises=no", defectNodes + "P0 proposes v0 with 0\ndeliver prepare P0 -> a1 a2\n" +
		"deliver promise a1 a2 -> P0\nP1 proposes v1 with 1\ndeliver prepare P1 -> a1 a2\n" +
		"deliver promise a1 a2 -> P1\ndeliver accept P1 -> a2 a3\ndeliver accept P0 -> a3\n" +
		"P2 proposes v2 with 2\ndeliver prepare P2 -> a1 a3\ndeliver promise a1 a3 -> P2\n" +
		"deliver accept P2 -> a1 a2\n", "chosen-once"},
	{"L-15", "prepare-quorum=1", defectNodes + chosenByTwo +
		"P1 proposes v1 with 1\ndeliver prepare P1 -> a3\ndeliver promise a3 -> P1\n" +
		"deliver accept P1 -> a2 a3\n", "chosen-once"},
	{"L-17", "disk=n_h,n_a,v_a echo=no", defectNodes + "P0 proposes v0 with 0\n" +
		"deliver prepare P0 -> a1 a2\nduplicate promise a1 -> P0\nduplicate promise a2 -> P0\n" +
		"deliver promise a1 a2 -> P0\ndeliver accept P0 -> a1 a2\nrestart P0\n" +
		"P0 proposes v1 with 0\ndeliver promise a1 a2 -> P0\ndeliver accept(v1) P0 -> a1 a2\n",
		"unique chosen-once"},
	{"E-41", "disk=n_h,n_a,v_a echo=no numbers=counter accept=equal", defectNodes +
		"P0 proposes v0\n" +
		"deliver prepare P0 -> a1 a2\nduplicate promise a1 -> P0\nduplicate promise a2 -> P0\n" +
		"deliver promise a1 a2 -> P0\ndeliver accept P0 -> a1 a2\nduplicate accepted a1 -> P0\n" +
		"duplicate accepted a2 -> P0\ndeliver accepted a1 a2 -> P0\nexpect P0.value = v0\n" +
		"restart P0\nP0 proposes v1\ndeliver promise a1 a2 -> P0\n" +
		"deliver accepted a1 a2 -> P0\nexpect P0.value = v1\n", "unique agree"},
	{"E-30", "numbers=counter answer=at-least", defectNodes + "P0 proposes v0\nP1 proposes v1\n" +
		"deliver prepare P0 -> a1 a2\ndeliver promise a1 a2 -> P0\ndeliver prepare P1 -> a2 a3\n" +
		"deliver promise a2 a3 -> P1\ndeliver accept P0 -> a1 a2\ndeliver accept P1 -> a2 a3\n",
		"unique chosen-once"},
	{"M-50", "quorum=2", "acceptors a1 a2 a3 a4\nproposers P0 P1\nschedule by-hand\n" +
		chosenByTwo + "P1 proposes v1 with 1\ndeliver prepare P1 -> a3 a4\n" +
		"deliver promise a3 a4 -> P1\ndeliver accept P1 -> a3 a4\n", "chosen-once"},
	{"L-04", "adopt=lowest", defectNodes + "P0 proposes v0 with 0\ndeliver prepare P0 -> a1 a2\n" +
		"deliver promise a1 a2 -> P0\ndeliver accept P0 -> a1\n" + secondRound +
		"P2 proposes v2 with 2\ndeliver prepare P2 -> a1 a2\ndeliver promise a1 a2 -> P2\n" +
		"deliver accept P2 -> a1 a2\n", "chosen-once"},
	{"E-25", "adopt=any", defectNodes + "P0 proposes v0 with 0\ndeliver prepare P0 -> a1 a2\n" +
		"deliver promise a1 a2 -> P0\ndeliver accept P0 -> a1\n" + secondRound +
		"P2 proposes v2 with 2\ndeliver prepare P2 -> a1 a2\ndeliver promise a1 a2 -> P2\n" +
		"deliver accept P2 -> a1 a2\n", "chosen-once"},
	{"M-44", "adopt=none", defectNodes + chosenByTwo + secondRound, "chosen-once"},
	{"K-31", "report=no", defectNodes + chosenByTwo + secondRound, "chosen-once"},
	{"D-05", "accept=any", defectNodes + "P0 proposes v0 with 0\ndeliver prepare P0 -> a1 a2\n" +
		"deliver promise a1 a2 -> P0\n" + secondRound + "deliver accept P0 -> a1 a2\n",
		"chosen-once promise"},
	{"E-31", "count-nack=yes refuse=nack", defectNodes + "P1 proposes v1 with 2\n" +
		"deliver prepare P1 -> a2 a3\ndeliver promise a2 a3 -> P1\ndeliver accept P1 -> a2 a3\n" +
		"P0 proposes v0 with 1\ndeliver prepare P0 -> a1 a2\ndeliver promise a1 -> P0\n" +
		"deliver nack a2 -> P0\ndeliver accept P0 -> a1 a2\ndeliver accepted a1 -> P0\n" +
		"deliver nack a2 -> P0\nexpect P0.value = v0\n", "learn"},
	{"B-01", "answers=early", defectNodes + "disk sync 2ms\nP0 proposes v0 with 0\nsync\n" +
		"deliver prepare P0 -> a1 a2\nsync\ndeliver promise a1 a2 -> P0\n" +
		"P1 proposes v1 with 1\nsync\ndeliver prepare P1 -> a2 a3\nrestart a2\n" +
		"deliver promise a2 a3 -> P1\ndeliver accept P0 -> a1 a2\nsync\n" +
		"deliver accept P1 -> a2 a3\n", "chosen-once promise"},
	{"B-63", "phase1=skip", defectNodes + "P0 proposes v0 with 0\ndeliver accept P0 -> a1 a2\n" +
		"P1 proposes v1 with 1\ndeliver accept P1 -> a2 a3\n", "chosen-once safe-proposal"},
}

func TestEachInjectedPaxosBugCausesAViolation(t *testing.T) {
	for _, d := range defects {
		t.Run(d.id, func(t *testing.T) {
			v, err := scenario.RunFile(mustParse(t, d.id,
				"protocol textbook "+d.options+"\n"+d.steps+expectBroken(d.breaks)),
				scenario.Choice{})
			require.NoError(t, err)
			for _, o := range v.Cases[0].Expectations {
				require.True(t, o.Met, "%s: %s", o.Expect.Text, o.Detail)
			}
		})
	}
}

// expectBroken returns scenario lines that expect the given checks to fail.
func expectBroken(checks string) (lines string) {
	for _, name := range strings.Fields(checks) {
		lines += "expect breaks " + name + "\n"
	}
	return lines
}

func TestCorrectPaxosPassesScenariosThatExposeInjectedBugs(t *testing.T) {
	for _, d := range defects {
		for _, right := range []string{"paxos", "textbook", "textbook accept=equal keep=highest"} {
			text := "protocol textbook " + d.options + "\n" + d.steps + expectBroken(d.breaks) +
				"control " + right + "\nrun\nexpect chosen-once\nexpect promise\n"
			v, err := scenario.RunFile(mustParse(t, d.id, text), scenario.Choice{})
			require.NoError(t, err)
			for _, o := range v.Cases[0].Controls[0].Expectations {
				require.True(t, o.Met, "%s on %s: %s: %s", d.id, right, o.Expect.Text, o.Detail)
			}
			require.True(t, v.Passed, "%s on %s", d.id, right)
		}
	}
}

func TestAnsweringAPrepareBelowThePromisedBallotIsSafe(t *testing.T) { // T-06
	text := "protocol textbook answer-against=accepted\n" + defectNodes +
		"P1 proposes v1 with 1\ndeliver prepare P1 -> a1 a2\nP0 proposes v0 with 0\n" +
		"deliver prepare P0 -> a1 a2\nexpect sent promise(0) = 2\nexpect a1.promised = 1\n" +
		"run\nexpect chosen v1\nexpect not chosen v0\nexpect promise\nexpect chosen-once\n"
	v, err := scenario.RunFile(mustParse(t, "T-06", text), scenario.Choice{})
	require.NoError(t, err)
	require.True(t, v.Passed)
}

// Skipping phase 1 must remove no other rule. The ballot still reaches the disk first, and the
// accepts go to every acceptor, although none has promised.
func TestProposerThatSkipsPhase1StoresItsBallotAndThenSendsEveryAccept(t *testing.T) {
	for _, options := range []string{"", "accept-to=responders", "refuse=nack count-nack=yes"} {
		text := "protocol textbook phase1=skip " + options + "\n" + defectNodes + "disk sync 2ms\n" +
			"P0 proposes v0 with 0\nexpect sent accept = 0\nsync P0\nexpect sent accept = 3\n" +
			"run\nexpect sent prepare = 0\nexpect sent accept = 3\nexpect P0.value = v0\n"
		v, err := scenario.RunFile(mustParse(t, "", text), scenario.Choice{})
		require.NoError(t, err)
		for _, o := range v.Cases[0].Expectations {
			require.True(t, o.Met, "%s: %s: %s", options, o.Expect.Text, o.Detail)
		}
	}
}

func TestQuorumSizeOutOfRangeIsRefused(t *testing.T) {
	for _, option := range []string{"quorum=0", "quorum=4", "prepare-quorum=4"} {
		_, err := scenario.RunFile(mustParse(t, "", "protocol textbook "+option+"\n"+defectNodes+
			"P0 proposes red\n"), scenario.Choice{})
		require.ErrorContains(t, err, "a quorum must be between 1 and the 3 acceptors")
	}
}
