package scenario

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A claim that holds in every possible run is rejected, because it can never fail.
func TestVacuousExpectationIsRefused(t *testing.T) {
	headers := map[string]string{
		"log":  "protocol two-servers\nservers S1 S2\nclients C1\nC1 sends m1\n",
		"site": "protocol two-phase-commit\ncoordinator TC\nparticipants S1\nTC proposes t1\n",
		"one":  "protocol paxos\nservers S1 S2 S3\nclients C1\nC1 sends m1\n",
		"vote": "protocol vote\nservers S1 S2 S3\nS1 proposes m1\n",
		"own":  "protocol tickets\nservers S1 S2 S3\nclients C1\nC1 sends m1\n",
	}
	for _, x := range [][3]string{
		{"site", "S1 executed nothing", "no node executes anything"},
		{"site", "not S1 executed t1", "`state` `locks`"},
		{"log", "C1 executed nothing", "`C1` is a client, which executes nothing"},
		{"log", "S1 heard nothing", "`S1` is not a client"},
		{"vote", "S1 heard nothing", "no client gets a reply"},
		{"log", "not S1 accepted m1", "no node accepts"},
		{"vote", "not S1 promised 1", "no node makes promises"},
		{"vote", "leader nobody", "no node ever leads"},
		{"log", "not S1 leads before S1 executed m1", "no node ever leads"},
		{"site", "nothing chosen", "nothing is chosen"},
		{"own", "nothing chosen", "nothing is chosen with these options"},
		{"log", "preempted = 0", "there are no rounds"},
		{"one", "different-state S1 S2", "S1 has no state machine"},
		{"log", "different-state S1 C1", "C1 has no state machine"},
	} {
		f, err := Parse("", headers[x[0]]+"expect "+x[1]+"\n", Known())
		require.NoError(t, err, x[1])
		_, err = RunFile(f, Choice{})
		require.ErrorContains(t, err, x[2], x[1])
	}
}

func TestLearnedValueCountsAsExecutedWithoutAStateMachine(t *testing.T) {
	for _, protocol := range []string{"paxos", "textbook", "vote"} {
		text := "protocol " + protocol + "\nservers S1..S3\nS1 proposes red\n" +
			"when S2 executed red note \"it has\"\nrun\nexpect S2 executed red\n" +
			"expect S3 has executed red\nexpect not S3 executed blue\n"
		requirePassed(t, text)
		v := verdictOf(t, text+"expect S1 executed nothing\n")
		require.False(t, v.Passed, protocol)
	}
}

func TestSearchTracksWhichNodeExecutedAValue(t *testing.T) {
	const text = "protocol paxos\nproposers P1\nacceptors A1 A2 A3\nlearners L1\n" +
		"P1 proposes red\nexplore messages once\n"
	requirePassed(t, text+"expect reachable L1 executed red\nexpect unreachable A1 executed red\n"+
		"expect reachable P1 executed red and not L1 executed red\n")
	f, err := Parse("", "protocol two-phase-commit\ncoordinator TC\nparticipants S1\n"+
		"TC proposes t1\nexplore messages once\nexpect unreachable S1 executed t1\n", Known())
	require.NoError(t, err)
	_, err = RunFile(f, Choice{})
	require.ErrorContains(t, err, "no node executes anything")
}

func TestRelearnedValueIsExecutedOnce(t *testing.T) {
	requirePassed(t, `protocol textbook disk=n_h,n_a,v_a
servers S1 S2 S3
S1 proposes red
run
restart S1
S1 proposes blue
run
expect S1 executed red
`)
}

func TestExpectationOnAMissingVariableFailsEvenWhenNegated(t *testing.T) {
	const text = "protocol paxos\nservers S1 S2 S3\nmachine register x=0\nS1 proposes red\n"
	for _, claim := range []string{"*.x = 0", "not *.x = 0"} {
		require.False(t, verdictOf(t, text+"expect "+claim+"\n").Passed, claim)
	}
}
