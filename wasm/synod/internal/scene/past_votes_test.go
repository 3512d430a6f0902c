package scene

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVoteBelongsToTheOwnerOfItsBallot(t *testing.T) {
	f := finalFrame(t, `protocol paxos
servers S1 S2 S3
schedule by-hand
S1 proposes foo
deliver all prepare
deliver all promise
lose all accept
S2 proposes bar
deliver prepare S2 -> S3
deliver promise S3 -> S2
deliver accept S2 -> S3
`)
	for n, owner := range []int{0, 1, 1} {
		require.Equal(t, &owner, f.Nodes[n].Accepted.Owner, n)
	}

	f = finalFrame(t, "protocol vote\nproposers P Q\nacceptors A\nQ proposes tea\n")
	require.Equal(t, 1, *f.Nodes[2].Accepted.Owner, "a protocol without ballots")
}

// In rivalVotes, S1 has voted for A and B, and the others for C.
const rivalVotes = `protocol multi-paxos
servers S1 S2 S3
clients C1
schedule by-hand
S1 leads
deliver all prepare
deliver all promise
C1 sends A B to S1
deliver all request
lose all accept
S2 leads
deliver prepare S2 -> S3
deliver promise S3 -> S2
C1 sends C to S2
deliver all request
deliver accept S2 -> S3
`

func TestSlotIsContestedOnceASecondBallotHasAVote(t *testing.T) {
	run := beginRun(t, rivalVotes)
	timeline := OfSteps(run)
	require.NoError(t, run.Finish())

	for position := range len(run.Log.Records) + 1 {
		nodes := pictureOf(t, timeline, position).Nodes
		for i, c := range nodes[0].Log {
			require.Equal(t, i == 0 && len(nodes[1].Log) > 0, c.Contested, position)
		}
	}
}

func TestEntryRemembersTheVoteThatItReplacedAcrossARestart(t *testing.T) {
	f := finalFrame(t, rivalVotes+"deliver accept S2 -> S1\nrestart S1\n")
	log := f.Nodes[0].Log
	require.Equal(t, []string{"C", "5"}, []string{log[0].Label, log[0].Ballot})
	require.Equal(t, []string{"A", "1"}, []string{log[0].Replaced.Label, log[0].Replaced.Ballot})
	require.Nil(t, log[1].Replaced)
	require.Nil(t, f.Nodes[2].Log[0].Replaced)
}

func TestOnlyTheFirstCopyOfACommandIsMarkedAsExecuted(t *testing.T) {
	// S1 has B in slot 2 when S2 gets it chosen in slot 1. S3 then recovers both.
	f := finalFrame(t, `protocol multi-paxos
servers S1 S2 S3
clients C1
schedule by-hand
S1 leads
deliver all prepare
deliver all promise
C1 sends A B to S1
deliver all request
lose all accept
S2 leads
deliver prepare S2 -> S3
deliver promise S3 -> S2
C1 resends B to S2
deliver all request
deliver accept S2 -> S3
crash S2
S3 leads
run 100ms
`)
	log := f.Nodes[2].Log
	require.Equal(t, []string{"B", "B"}, []string{log[0].Label, log[1].Label})
	require.Equal(t, []bool{true, false}, []bool{log[0].Executed, log[1].Executed})
	require.Equal(t, 1, log[1].Repeats)
	require.False(t, f.Nodes[1].Log[0].Executed, "S2 has only voted")
}

func TestServersOfALogHaveTheStatusOfPlay(t *testing.T) {
	summaries := func(text string) (all []string) {
		for _, n := range finalFrame(t, text).Nodes {
			all = append(all, n.Summary)
		}
		return all
	}
	require.Equal(t, []string{"leader · ballot 1", "stopped", "candidate · ballot 9", ""},
		summaries(rivalVotes+"crash S2\nS3 leads\n"))
	require.Equal(t, []string{"follower"},
		summaries("protocol textbook-log\nservers S1\nschedule by-hand\n"), "before any event")
	require.Equal(t, []string{""}, summaries("protocol paxos\nservers S1\nS1 proposes tea\n"))
}
