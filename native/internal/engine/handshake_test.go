package engine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/engine/member"
	"github.com/synodlab/synod/native/internal/engine/peer"
)

func TestBootstrapRepeatsAHandshakeThatIsStillInFlight(t *testing.T) {
	for _, inFlight := range []bool{false, true} {
		f := newFixture(t)
		roster := peer.NewRoster(f.Config, f.storage.Log.ID(), 1)
		bootstrap := peer.NewBootstrap(f.Context, f.peers, roster)
		bootstrap.Begin(f.genesis(1, 2, 3))
		if inFlight {
			require.Zero(t, roster.BeginHandshake().ClusterID)
		}
		require.False(t, bootstrap.Announce(), "the genesis is not durable yet")

		f.Core.Persisted(f.Core.Written())
		require.Equal(t, inFlight, bootstrap.Announce())
		require.NotZero(t, roster.BeginHandshake().ClusterID)
		require.False(t, bootstrap.Announce())
	}
}

func TestReplacementWaitsForTheHandshakeOfTheNewDisk(t *testing.T) {
	f := newFixture(t)
	replace := &member.Change{Op: member.Replace, Node: 3}
	_, _, err := f.peers.Compose(f.Turn.Now, replace)
	require.Error(t, err, "the old disk is connected")

	f.network.peers[3].Hello.Disk = diskOf(9) // the event loop has not seen this handshake
	_, waits, err := f.peers.Compose(f.Turn.Now, replace)
	require.NoError(t, err)
	require.True(t, waits.Causes.Has(member.Lagging), waits.Why)
}
