package wire

import (
	"crypto/tls"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/certs/certstest"
)

// newNodeKeeper issues a node certificate from the CA in dir, and returns a certs.Keeper that holds
// it.
func newNodeKeeper(t *testing.T, dir string, id uint8) *certs.Keeper {
	files := certstest.Issue(t, dir, string(rune('a'+id)), certs.Node("test", id, nil), time.Hour)
	k, err := certs.Open(files, slog.New(slog.DiscardHandler), nil)
	require.NoError(t, err)
	return k
}

func TestPeersSeeEachOthersCertificates(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	own, other := newNodeKeeper(t, dir, 1), newNodeKeeper(t, dir, 2)
	a := newNode(t, 1, nil)
	secure := httptest.NewUnstartedServer(a.Peers)
	// Use node 2's certificate, to tell the servers apart.
	secure.TLS = other.Server(tls.RequireAndVerifyClientCert)
	secure.StartTLS()
	t.Cleanup(secure.Close)
	url := "wss" + strings.TrimPrefix(secure.URL, "https") + PeerPath

	b := newNode(t, 2, func(_ *Hello, c *Config) { c.TLS = own.Peer() })
	require.NoError(t, b.Connect(1, url))
	waitUntil(t, "both to have met", func() bool {
		return len(a.gotHellos())*len(b.gotHellos()) > 0
	})
	require.Equal(t, "node 1 of test", a.gotHellos()[0].Certificate.Subject.CommonName)
	require.Equal(t, "node 2 of test", b.gotHellos()[0].Certificate.Subject.CommonName)
	large := strings.Repeat("x", 3<<20)
	require.NoError(t, b.Send(1, Bulk, []byte(large)))
	waitUntil(t, "a message", func() bool { return len(a.received()) == 1 })
	require.Equal(t, "2/1 "+large, a.received()[0])

	for why, dials := range map[string]func(*Config){
		"a CA that is not trusted here": func(c *Config) {
			c.TLS = newNodeKeeper(t, t.TempDir(), 1).Peer()
		},
		"it does not accept this end's certificate: tls: certificate required": func(c *Config) {
			c.TLS = own.Client()
			c.TLS.GetClientCertificate = nil
		},
	} {
		c := newNode(t, 3, func(_ *Hello, c *Config) { dials(c) })
		require.NoError(t, c.Connect(1, url))
		waitUntil(t, why, func() bool {
			return c.Status()[0].Refused && strings.Contains(c.Status()[0].Why, why)
		})
	}
}

func TestPlaintextPeerIsDialedOnlyIfAllowed(t *testing.T) {
	t.Parallel()
	own := newNodeKeeper(t, t.TempDir(), 2).Peer()
	a := newNode(t, 1, nil)
	url := "wss" + strings.TrimPrefix(a.url(), "ws")
	for _, may := range []bool{false, true} {
		b := newNode(t, 2, func(_ *Hello, c *Config) { c.TLS, c.PlainToo = own, may })
		require.NoError(t, b.Connect(1, url))
		waitUntil(t, "an outcome", func() bool {
			s := b.Status()[0]
			return (may && s.Up) ||
				(!may && s.Refused && strings.HasSuffix(s.Why, "does not use TLS"))
		})
		b.stop()
	}
	waitUntil(t, "the greeting", func() bool { return len(a.gotHellos()) > 0 })
	require.Nil(t, a.gotHellos()[0].Certificate)
}
