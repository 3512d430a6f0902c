package protocols_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario"
)

// witnessScenario returns a scenario in which two servers choose many slots without the vote of
// their witness. There are more slots than may be in flight at once.
func witnessScenario(options string) string {
	return "protocol multi-paxos window=4 witness=S3 " + options + `
servers S1 S2 S3
clients C1 C2
network delay 1ms
timeout 100ms..200ms
retry 300ms same
at 5ms S1 leads
at 500ms C1 sends a1..a20 to S1
`
}

func TestWitnessIsIdleWhileBothReplicasRespond(t *testing.T) {
	// A few heartbeats do reach the witness, because the servers use it at startup until one
	// timeout after they have first heard from each other.
	requirePassed(t, witnessScenario("")+`until 10s
expect C1 has heard a20
expect sent accept S1 -> S3 = 0
expect sent chosen S1 -> S3 = 0
expect sent beat S1 -> S3 < 10
expect sent beat S2 -> S3 < 10
`)
}

func TestPartitionCausesNoElectionIfBothReplicasReachTheWitness(t *testing.T) {
	requirePassed(t, witnessScenario("")+`at 1s cut S1 -> S2
at 1s cut S2 -> S1
at 1s C1 sends b1..b20 to S1
until 5s
expect C1 has heard b20
expect rounds < 2
expect same-state S1 S2
`)
}

// alternatingOutageSteps holds scenario steps in which S2 is down while five times Limits.Window
// slots are chosen. S1 then crashes, and S2 restarts.
const alternatingOutageSteps = `at 1s crash S2
at 1s C1 sends b1..b20 to S1
at 2s expect C1 has heard b20
at 2s crash S1
at 2s restart S2
at 2s C2 sends c to S2
`

func TestReplicaCatchesUpFromTheWitnessAlone(t *testing.T) {
	requirePassed(t, witnessScenario("")+alternatingOutageSteps+"until 5s\nexpect C2 has heard c\n"+
		"expect S2.executed = 41\nexpect order\n")
}

func TestLaggingReplicaWaitsForItsPeerIfTheWitnessLacksEntries(t *testing.T) {
	requirePassed(t, witnessScenario("keep=300")+alternatingOutageSteps+
		`at 4s expect S2.executed < 21
at 4s expect rounds < 2
at 4s restart S1
until 8s
expect C2 has heard c
expect same-state S1 S2
`)
}

func TestWitnessMustBeTheLastOfThreeServers(t *testing.T) {
	_, err := scenario.RunFile(mustParse(t, "", "protocol multi-paxos witness=S1\n"+
		slowServerScenario), scenario.Choice{})
	require.ErrorContains(t, err, "the last of three servers")
}

func TestWitnessIsSafeInEveryEventOrder(t *testing.T) {
	const cut = `
servers S1 S2 S3
clients C1 C2
schedule by-hand
S1 leads
run 50ms
C1 sends m0 to S1
run 50ms
cut S1 -> S2
cut S2 -> S1
C1 sends m1 m2 to S1
deliver request C1 -> S1
deliver request C1 -> S1
C2 sends m3 to S2
deliver request C2 -> S2
S2 leads
explore messages once crashes 1 restarts 1 timeouts 1 depth 8
expect safe
`
	for _, keep := range []string{"1", "1000"} {
		requirePassed(t, "protocol multi-paxos window=1 witness=S3 keep="+keep+cut)
	}
}

// S1 chooses slot 1 with the witness, and then replaces the witness's disk. S2 has missed all that,
// and leads under an older ballot, which the new disk accepts in slot 1.
func TestVoteOfAWitnessCountsOnlyWhereItsDiskIsListed(t *testing.T) {
	requirePassed(t, `protocol multi-paxos witness=S3 rules=2 damage=report repair=disk
servers S1..S3
clients C1
machine kv
timeout 1000ms..2000ms
schedule by-hand
deliver every request
timeout S1 election
S2 leads
deliver all prepare S2 -> S1
S1 leads
lose all prepare S1 -> S2
deliver all prepare S1 -> S3
deliver all promise S3 -> S1
members S1
deliver all accept S1 -> S3
wipe S3
members S1 S3
lose all accept
restart S3
C1 sends put(k,late) to S2
try lose all beat
run 12ms
cut S1 -> S2
run 1s
expect sent accepted S3 -> S2 > 0
expect S3.promised = 2
expect S2.executed = 0
expect not chosen put(k,late)
`)
}
