package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// replicaAfterReplay returns node 0 of three, started from the given records.
func replicaAfterReplay(t *testing.T, recs ...Record) *soloReplica {
	c := configOf(3, 0, smallLimits(), 1)
	var format Record
	soloOf(t, 3, c).r.Header(&format)
	r, err := Open(&c)
	require.NoError(t, err)
	for _, rec := range append([]Record{format}, recs...) {
		require.NoError(t, r.Replay(&rec))
		r.Drain()
	}
	r.Start(0)
	s := &soloReplica{t: t, clusterSize: 3, r: r}
	s.persist()
	return s
}

// Nodes 0 and 2 chose a value in slot 2. Node 0 later voted in slot 1, and lost both votes.
func TestLostVoteIsRememberedIfAnEarlierSlotIsReplayedAfterIt(t *testing.T) {
	s := replicaAfterReplay(t,
		Record{Kind: Unreadable, Ballot: NewBallot(1, 1, 2), Span: Span{2, 3}},
		Record{Kind: Unreadable, Ballot: NewBallot(2, 1, 2), Span: Span{1, 2}})
	s.stepChosen(1, value(9, 1, "a"))
	s.persist()
	s.execute()
	require.Equal(t, Taken, s.r.Campaign())
	s.persist()
	s.promise(1, s.emptyPromise())
	e := value(1, 1, "other")
	slot, _ := s.r.Propose(&e)
	require.Zero(t, slot, "proposed a new command in a slot that may be chosen")
}

// Node 1 voted "loser" alone at 1.1. Nodes 0 and 2 chose another value at 1.2.
func TestLowerBallotOfTheSameRoundDoesNotStandInForALostVote(t *testing.T) {
	s := replicaAfterReplay(t,
		Record{Kind: Unreadable, Ballot: NewBallot(1, 1, 2), Span: Span{1, 2}})
	require.Equal(t, Taken, s.r.Campaign())
	s.persist()
	s.promise(1, Message{Span: Span{1, Forever}, VBallot: NewBallot(1, 1, 1),
		Entries: []Entry{value(9, 1, "loser")}})
	var e Entry
	s.r.Accepted(1, &e)
	require.Empty(t, string(e.Data))
}
