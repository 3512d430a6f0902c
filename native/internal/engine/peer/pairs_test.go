package peer

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/wire"
)

func TestLeaderSendsItsVotesOnlyToDistantFollowersWithClients(t *testing.T) {
	const distant, near, idle, witness = 1, 2, 3, 4
	p, repairing := &Peers{greeted: 1<<distant | 1<<near | 1<<idle}, false
	k := NewPairs(base.Context{Turn: new(base.Turn)}, p, func() bool { return repairing })
	k.NotePings([]wire.PeerStatus{{Node: distant, RTT: 80 * time.Millisecond},
		{Node: near, RTT: time.Millisecond}})
	k.NotePings([]wire.PeerStatus{{Node: near, RTT: time.Second}})
	for _, n := range []paxos.NodeID{distant, near, witness} {
		k.NoteRequest(n)
	}
	require.EqualValues(t, 1<<distant, k.followersToShareVotesWith())

	repairing = true
	require.Zero(t, k.followersToShareVotesWith())

	repairing = false
	k.loopTurn.Now += peerObservationTTL
	k.NoteRequest(near)
	require.EqualValues(t, 1<<near, k.followersToShareVotesWith(),
		"one has lost its clients, and one has moved")
}
