package wire

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPeerThatComesBackIsDialedAgain(t *testing.T) {
	a := newNode(t, 0, nil)
	b := newNode(t, 1, nil)
	// Keep the listener open across the restart, so that no other process gets its port.
	var here atomic.Pointer[Peers]
	here.Store(b.Peers)
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		here.Load().ServeHTTP(w, r)
	}))
	t.Cleanup(func() {
		a.Close()
		srv.Close()
	})
	require.NoError(t, a.Connect(1, "ws"+strings.TrimPrefix(srv.URL, "http")+PeerPath))
	waitUntil(t, "connection", func() bool { return a.isUp(1) })
	b.Close()
	waitUntil(t, "loss of both connections", func() bool { return !a.isUp(1) && !a.queuesBulk(1) })
	waitUntil(t, "reason", func() bool { return strings.Contains(a.log.String(), "is stopping") })
	require.NoError(t, a.Send(1, Bulk, []byte("lost")))
	require.Equal(t, uint64(1), a.Status()[0].Stats.LostDown)

	b = newNode(t, 1, nil)
	here.Store(b.Peers)
	// Wait for the data connection too. If its dial to the stopped node fails late, that discards
	// the queued messages.
	waitUntil(t, "both new connections", func() bool {
		return a.isUp(1) && a.byNodeID[1].Load().dataWriter.Load() != nil
	})
	require.NoError(t, a.Send(1, Bulk, []byte("back")))
	waitUntil(t, "message", func() bool { return len(b.received()) == 1 })
	require.Equal(t, []string{"0/1 back"}, b.received())
	require.Equal(t, uint64(2), a.Status()[0].Stats.Connects)
	require.Contains(t, a.log.String(), "peer is down")
}
