package wire

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log"
	"net"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// writeCountingConn is a connection that counts its writes.
type writeCountingConn struct {
	net.Conn
	writes  int
	written bytes.Buffer
}

func (c *writeCountingConn) Write(b []byte) (int, error) {
	c.writes++
	return c.written.Write(b)
}

func TestFrameIsSentInOneWrite(t *testing.T) {
	c, err := Dial(context.Background(), newNode(t, 1, nil).url(), DialOptions{})
	require.NoError(t, err)
	defer c.Cut()
	under := &writeCountingConn{Conn: c.coalescer.Conn}
	c.coalescer.Conn = under
	require.NoError(t, c.Write(make([]byte, fragmentBytes), false))
	require.Greater(t, under.written.Len(), fragmentBytes)
	require.Equal(t, 1, under.writes)
	require.NoError(t, c.Write(make([]byte, 3*fragmentBytes-1), false))
	require.Equal(t, 1+3, under.writes, "pings go in between")

	fast := new(throughputMeter)
	fast.record(1<<50, time.Second)
	c.coalescer.setThroughputMeter(fast)
	require.NoError(t, c.Write(make([]byte, 3*maxFragmentsPerWrite*fragmentBytes), false))
	require.Equal(t, 1+3+3, under.writes, "a fast link takes several fragments at once")
}

func TestPeersConnectOverTLS(t *testing.T) {
	b := newNode(t, 1, nil)
	srv := httptest.NewUnstartedServer(b.Peers)
	srv.Config.ErrorLog = log.New(io.Discard, "", 0)
	srv.StartTLS()
	defer srv.Close()
	roots := x509.NewCertPool()
	roots.AddCert(srv.Certificate())
	a := newNode(t, 0, func(_ *Hello, c *Config) { c.TLS = &tls.Config{RootCAs: roots} })
	untrusted := newNode(t, 2, nil)
	url := "wss" + strings.TrimPrefix(srv.URL, "https")
	require.NoError(t, a.Connect(1, url))
	require.NoError(t, untrusted.Connect(1, url))
	waitUntil(t, "connection", func() bool { return a.isUp(1) })
	large := bytes.Repeat([]byte("x"), 3<<20)
	require.NoError(t, a.Send(1, Bulk, large))
	waitUntil(t, "message", func() bool { return len(b.received()) == 1 })
	require.Equal(t, "0/1 "+string(large), b.received()[0])
	waitUntil(t, "failure", func() bool {
		return strings.Contains(untrusted.downReason(1), "certificate")
	})
	a.Close()
	untrusted.Close()
	b.Close()
}
