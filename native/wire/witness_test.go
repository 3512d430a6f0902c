package wire

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

// fakeWitness returns a running link to a fake witness. The fake answers the empty request that
// opens each connection, and then passes the connection to serve.
func fakeWitness(t *testing.T, serve func(*Conn)) *Witness {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, err := Accept(w, r, AcceptOptions{})
		if err != nil {
			return
		}
		defer c.Cut()
		if _, _, err := c.Read(nil); err == nil {
			_ = c.Write(bytes.Repeat([]byte{witnessProtocolVersion}, 17), false)
			serve(c)
		}
	}))
	t.Cleanup(server.Close)
	w := NewWitness(WitnessConfig{URL: "ws" + strings.TrimPrefix(server.URL, "http"),
		Secret:  func() (string, error) { return "secret", nil },
		Receive: func([16]byte, []byte) {}})
	go w.Run(t.Context())
	return w
}

func TestHeartbeatReachesAWitnessWhileTheDataConnectionIsBlocked(t *testing.T) {
	var received atomic.Bool
	w := fakeWitness(t, func(c *Conn) {
		// Read only the first message of each connection, and then stop reading.
		if b, _, _ := c.Read(nil); string(b) == "\x01beat" {
			received.Store(true)
		}
		<-t.Context().Done()
	})
	waitUntil(t, "both connections", func() bool { disk, _ := w.Status(); return disk[0] != 0 })
	w.Send([]byte("first"))
	waitUntil(t, "it to leave", func() bool { return w.Backlog().Bytes == 0 })
	for range 16 {
		w.Send(make([]byte, 1<<20))
	}
	w.SendUrgent([]byte("beat"))
	waitUntil(t, "the heartbeat", received.Load)
	require.Greater(t, w.Backlog().Bytes, 4<<20)
}

func TestWitnessRefusalIsDistinguishedFromAnOutage(t *testing.T) {
	w := fakeWitness(t, func(c *Conn) { c.Close(CodeRefused, "no more rows") })
	waitUntil(t, "the refusal", func() bool { _, err := w.Status(); return WitnessRefused(err) })
}
