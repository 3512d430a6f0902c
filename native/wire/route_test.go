package wire

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/lookup/lookuptest"
	"github.com/synodlab/synod/native/internal/virtualtime"
)

func TestHangingDialNoticesTheEndOfACut(t *testing.T) {
	stale, moved := route{url: "stale"}, route{url: "moved"}
	for _, first := range []route{stale, moved} {
		virtualtime.Test(t, func(t *testing.T) {
			end := time.Now().Add(3100 * time.Millisecond)
			connect := func(r route, ctx context.Context) (net.Conn, error) {
				if r == stale || time.Now().Before(end) {
					<-ctx.Done()
				}
				return nil, ctx.Err()
			}
			_, chosen, err := connectAny(t.Context(), first,
				extraRoutes{list: func() []route { return []route{stale, moved} }}, connect, connect)
			require.NoError(t, err)
			require.Equal(t, moved, chosen)
			require.Less(t, time.Since(end), extraDialInterval)
		})
	}
}

func TestDialWaitsForADistantPeer(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		connect := func(_ route, ctx context.Context) (net.Conn, error) {
			select {
			case <-ctx.Done():
			case <-time.After(3 * extraDialTimeout):
			}
			return nil, ctx.Err()
		}
		_, _, err := connectAny(t.Context(), route{}, onlyRoute(route{}), connect, connect)
		require.NoError(t, err)
	})
}

// slowLookup is how long the lookup of a name in the domain "test" takes.
const slowLookup = extraDialTimeout + 500*time.Millisecond

// A lookup can outlive the test that began it, so no test may replace the resolver.
func init() { net.DefaultResolver = lookuptest.Resolver(slowLookup) }

func TestLookupThatOutlastsTheTimeoutOnlyDelaysAConnection(t *testing.T) {
	t.Parallel()
	const timeout = slowLookup - extraDialTimeout
	withName := func(url string) string { return strings.Replace(url, "127.0.0.1", "peer.test", 1) }

	dialer := newNode(t, 1, func(_ *Hello, c *Config) { c.Timeout = timeout })
	require.NoError(t, dialer.Connect(2, withName(newNode(t, 2, nil).url())))
	waitUntil(t, "connection", func() bool { return dialer.isUp(2) })

	config := fakeWitness(t, func(*Conn) {}).cfg
	config.URL = withName(config.URL)
	config.Timeout = extraDialTimeout
	// A busy machine can miss the short timeout. Each new Witness repeats the slow lookup.
	waitUntil(t, "a probe", func() bool {
		_, err := NewWitness(config).Probe(t.Context())
		return err == nil
	})
}

// newMovedNode returns a node, and a URL whose host name no longer leads to it. Another node of the
// cluster has taken over the old address.
func newMovedNode(t *testing.T, id uint8, secure *tls.Config,
	changes ...func(*Hello, *Config)) (n *node, staleURL string) {
	successor := newNode(t, 9, nil)
	port := successor.srv.Listener.Addr().(*net.TCPAddr).Port
	l, err := net.Listen("tcp", fmt.Sprintf("127.0.2.%d:%d", id, port))
	if err != nil {
		testenv.Missing(t, "this system has only one loopback address")
	}
	n = newNode(t, id, func(h *Hello, c *Config) {
		c.ListenAddr = l.Addr()
		for _, change := range changes {
			change(h, c)
		}
	})
	s := httptest.NewUnstartedServer(n.Peers)
	require.NoError(t, s.Listener.Close())
	s.Listener, s.Config.ErrorLog = l, log.New(io.Discard, "", 0)
	scheme := "ws"
	if secure != nil {
		s.Listener, scheme = tls.NewListener(l, secure), "wss"
	}
	s.Start()
	t.Cleanup(s.Close)
	return n, fmt.Sprintf("%s://localhost:%d%s", scheme, port, PeerPath)
}

func requireDataArrives(t *testing.T, from *node, id uint8, to *node) {
	t.Helper()
	before := len(to.received())
	waitUntil(t, "data", func() bool {
		return from.Send(id, Bulk, []byte("data")) == nil && len(to.received()) > before
	})
}

func TestMovedNodesFindEachOtherDespiteStaleDNS(t *testing.T) {
	a := newNode(t, 1, nil)
	b, staleB := newMovedNode(t, 2, nil)
	c, staleC := newMovedNode(t, 3, nil)
	connect(t, b, 1, a)
	connect(t, c, 1, a)
	require.NoError(t, a.Connect(2, staleB))
	require.NoError(t, b.Connect(3, staleC))
	require.NoError(t, c.Connect(2, staleB))
	requireDataArrives(t, a, 2, b)
	requireDataArrives(t, b, 3, c)
	waitUntil(t, "the other direction", func() bool { return c.isUp(2) })
}

func TestStrangerAtARememberedAddressIsLeftAlone(t *testing.T) {
	for _, cluster := range [][32]byte{{}, {8}} {
		var contacts atomic.Int32
		count := func(_ *Hello, c *Config) {
			c.OnRival = func(Hello) { contacts.Add(1) }
			c.OnHello = c.OnRival
		}
		a := newNode(t, 1, count)
		stranger, stale := newMovedNode(t, 2, nil, count,
			func(h *Hello, _ *Config) { h.ClusterID = cluster })
		a.takeLocations(&Hello{Node: 2}, stranger.cfg.ListenAddr.String(), true)
		require.NotEmpty(t, a.knownIPs(2))
		require.NoError(t, a.Connect(2, stale))
		waitUntil(t, "an outcome", func() bool { return a.isUp(2) || len(a.knownIPs(2)) == 0 })
		require.Zero(t, contacts.Load())
	}
}

func TestMovedNodeMustProveItsHostName(t *testing.T) {
	dir := t.TempDir()
	b, stale := newMovedNode(t, 2, newNodeKeeper(t, dir, 2).Server(tls.NoClientCert))
	for i, trusted := range []string{dir, t.TempDir()} {
		secure := newNodeKeeper(t, trusted, 1).Peer()
		verify := secure.VerifyConnection
		var checkedName atomic.Value
		secure.VerifyConnection = func(s tls.ConnectionState) error {
			checkedName.Store(s.ServerName)
			return verify(s)
		}
		id := uint8(3 + i)
		a := newNode(t, id, func(_ *Hello, c *Config) { c.TLS = secure })
		connect(t, b, id, a)
		require.NoError(t, a.Connect(2, stale))
		waitUntil(t, "an outcome", func() bool { return a.isUp(2) || len(a.knownIPs(2)) == 0 })
		require.Equal(t, trusted == dir, a.isUp(2))
		require.Equal(t, "localhost", checkedName.Load())
	}
}

func TestPeerIsSoughtWhereItListensOrElseWhereItDialsFrom(t *testing.T) {
	for listens, want := range map[string]string{
		"0.0.0.0": "[192.0.2.1]", "::": "[192.0.2.1]", "127.0.0.1": "[192.0.2.1]",
		"192.0.2.7": "[192.0.2.7]", "2001:db8::7": "[2001:db8::7]",
	} {
		sender := Peers{cfg: Config{ListenAddr: &net.TCPAddr{IP: net.ParseIP(listens)}}}
		receiver := Peers{locations: map[uint8]location{}}
		receiver.takeLocations(&Hello{Node: 2, locations: sender.encodeLocations(2)},
			"192.0.2.1:50000", true)
		require.Equal(t, want, fmt.Sprint(receiver.knownIPs(2)), listens)
	}
}

func TestRefusedPeerLeavesNoAddress(t *testing.T) {
	a := newNode(t, 1, nil)
	stranger := newNode(t, 2, func(h *Hello, _ *Config) { h.Cluster = "other" })
	require.NoError(t, stranger.Connect(1, a.url()))
	waitUntil(t, "the refusal", func() bool { return stranger.Status()[0].Refused })
	require.Empty(t, a.knownIPs(2))
}
