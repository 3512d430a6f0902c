package wire

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The receiver stalls, so that some frames are only partly written. Pings, which go through the
// WebSocket library, and large messages must not corrupt or overtake those frames.
func TestRawFrameWritesStayInOrderWithWebSocketLibraryWrites(t *testing.T) {
	often := func(_ *Hello, c *Config) { c.PingEvery = time.Millisecond }
	a, b := newNode(t, 1, often), newNode(t, 2, often)
	require.NoError(t, a.Connect(2, b.url()))
	waitUntil(t, "a connection for data", func() bool { return a.Status()[0].Data })
	hold := make(chan struct{})
	b.mu.Lock()
	b.receiveGate = hold
	b.mu.Unlock()
	var want []string
	send := func(bytes int) {
		msg := fmt.Sprint(len(want), strings.Repeat("x", bytes))
		want = append(want, "1/1 "+msg)
		require.NoError(t, a.Queue(2, []byte(msg)))
		a.Flush(2)
	}
	for i := range 300 {
		send(i)
		send(100 * i)
	}
	close(hold)
	for i := range 40 {
		waitUntil(t, "all so far", func() bool { return len(b.received()) == len(want) })
		send(fragmentBytes<<(i%4) - i)
	}
	send(5 * maxRawFrameBytes)
	waitUntil(t, "all", func() bool { return len(b.received()) == len(want) })
	for i, got := range b.received() {
		require.True(t, got == want[i], "message %d", i)
	}
}
