package wire

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// startIncarnation starts a process with the given incarnation. All such processes use node 0's
// disk.
func startIncarnation(t *testing.T, incarnation uint64) (*node, chan string) {
	out := make(chan string, 2)
	return newNode(t, 0, func(h *Hello, c *Config) {
		h.Incarnation = incarnation
		c.OnDuplicate = func(why string) { out <- why }
	}), out
}

func TestCloneOfAConnectedNodeIsRefusedAndStopsNetworking(t *testing.T) {
	b := newNode(t, 1, nil)
	first, out := startIncarnation(t, 1)
	connect(t, first, 1, b)
	second, outSecond := startIncarnation(t, 2)
	elsewhere := newNode(t, 2, nil)
	require.NoError(t, second.Connect(1, b.url()))
	const why = "duplicate node: another process with the disk of node 0 runs at 127.0.0.1:2380"
	require.Equal(t, why, <-outSecond)
	require.Equal(t, why, second.downReason(1))
	require.Contains(t, b.log.String(), why)
	require.ErrorIs(t, second.Connect(2, elsewhere.url()), ErrClosed)
	require.NoError(t, elsewhere.Connect(0, second.url()))
	waitUntil(t, "it to turn others away", func() bool {
		return strings.Contains(elsewhere.downReason(0), "503")
	})
	require.True(t, first.isUp(1))
	require.Empty(t, out)
}

func TestCloneOfAConnectedNodeStopsNetworkingWhenAPeerDialsIt(t *testing.T) {
	b := newNode(t, 1, nil)
	first, _ := startIncarnation(t, 1)
	connect(t, first, 1, b)
	second, out := startIncarnation(t, 2)
	require.NoError(t, b.Connect(0, second.url()))
	require.Contains(t, <-out, "another process")
	require.True(t, first.isUp(1))
}

// When a machine dies, the connections of its process still look alive to the other end.
func TestRestartedPeerIsNotMistakenForADuplicateProcess(t *testing.T) {
	requireFasterThan(t, 2*duplicateNodePingTimeout, func() time.Duration {
		b := newNode(t, 1, nil)
		h := helloOf(0)
		h.Incarnation = 1
		dead, err := dial(context.Background(), b.url(), DialOptions{}, subprotocols)
		require.NoError(t, err)
		defer dead.Cut()
		require.NoError(t, dead.Write(h.AppendTo(nil), false))
		_, _, err = dead.Read(nil) // its last read, so it answers no more pings
		require.NoError(t, err)

		again, out := startIncarnation(t, 2)
		begin := time.Now()
		connect(t, again, 1, b)
		took := time.Since(begin)
		require.Empty(t, out)
		require.NotContains(t, b.log.String(), "refused")
		return took
	})
}

func TestPeerWithThePreferredDiskWinsANodeIDConflict(t *testing.T) {
	b := newNode(t, 1, func(_ *Hello, c *Config) {
		c.Prefers = func(h Hello) bool { return h.Disk == [16]byte{0} }
	})
	other := newNode(t, 0, func(h *Hello, _ *Config) { h.Disk = [16]byte{99} })
	connect(t, other, 1, b)
	first := newNode(t, 0, nil)
	connect(t, first, 1, b)
	waitUntil(t, "the other to be turned away", func() bool {
		return strings.Contains(other.downReason(1), "node 0 is connected from another disk")
	})
	require.True(t, first.isUp(1))
}
