package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReplicaWithAFullLogAsksForRedeliveryIfSpaceCanBeFreed(t *testing.T) {
	s := soloWithRules(t, 1)
	again := func(lo, chosen Slot) bool {
		m := s.accept(1, NewBallot(1, 1, 1), lo, chosen, "a", "b", "c", "d")
		return s.r.Receive(s.now, &m)
	}
	require.False(t, again(1, 0))
	require.False(t, again(5, 0))
	require.True(t, again(9, 8))
	s.drain()
	require.False(t, again(9, 8))
	require.NotZero(t, s.r.Accepted(12, new(Entry)))
	require.False(t, again(30, 8), "no Drain makes space for slots so far ahead")
}

func TestReplicaKeepsFetchingFromThePeerThatAnswers(t *testing.T) {
	s := soloWithRules(t, 1)
	askedAfter := func(from NodeID, prefix Slot) NodeID {
		next := s.r.Prefix() + 1
		s.step(Message{Kind: Chosen, From: from, Life: 1, Echo: 1, Chosen: prefix,
			Span: Span{next, next + 1}, Entries: []Entry{{Kind: Noop}}})
		require.Len(t, s.drain().Send, 1)
		require.Equal(t, Fetch, s.out.Send[0].Kind)
		return s.out.Send[0].To
	}
	require.Equal(t, NodeID(1), askedAfter(1, 3))
	require.Equal(t, NodeID(1), askedAfter(2, 50))
	require.Equal(t, NodeID(2), askedAfter(2, 50), "node 1 has nothing more")
	require.Equal(t, NodeID(2), askedAfter(1, 60))
	s.now += s.r.config.Election
	require.Equal(t, NodeID(1), askedAfter(1, 60), "node 2 has fallen silent")
}

func TestReplicaCanFetchLostEntriesFromAPeerBeforeStarting(t *testing.T) {
	peer, b := soloWithRules(t, 1), NewBallot(1, 1, 2)
	peer.step(peer.accept(2, b, 1, 0, "chosen", "open"))
	c := configOf(3, 1, largeLimits(), 1)
	r, err := Open(&c)
	require.NoError(t, err)
	peer.step(r.FetchMessage(0, 2, b))
	peer.drain()
	require.Len(t, peer.sent(Chosen, 1), 1)
	require.Equal(t, Span{1, 2}, peer.sent(Chosen, 1)[0].Span)
}
