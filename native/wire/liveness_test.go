package wire

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOwnWritesDoNotKeepASilentDataConnectionOpen(t *testing.T) {
	t.Parallel()
	var dataConns atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, err := Accept(w, r, AcceptOptions{Protocols: subprotocols})
		if err != nil {
			return
		}
		defer c.Cut()
		b, _, _ := c.Read(nil)
		theirs, _ := DecodeHello(b)
		mine := helloOf(1)
		err = c.Write(mine.AppendTo(nil), false)
		if theirs.Purpose == ForBulk {
			dataConns.Add(1)
			<-t.Context().Done()
		}
		for err == nil {
			_, _, err = c.Read(nil) // answers the pings on the heartbeat connection
		}
	}))
	t.Cleanup(server.Close)
	a := newNode(t, 0, func(_ *Hello, c *Config) {
		c.PingEvery, c.Timeout = 20*time.Millisecond, 200*time.Millisecond
	})
	require.NoError(t, a.Connect(1, "ws"+strings.TrimPrefix(server.URL, "http")))
	// At this rate, the kernel's buffer does not fill during the test.
	require.Eventually(t, func() bool {
		return a.Send(1, Bulk, []byte("x")) == nil && dataConns.Load() > 1
	}, testTimeout, 50*time.Millisecond)
}
