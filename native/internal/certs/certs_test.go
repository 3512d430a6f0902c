package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// testCA is a CA in its own directory.
type testCA struct {
	*Authority
	t *testing.T
}

func newTestCA(t *testing.T) testCA {
	a, err := NewAuthority(filepath.Join(t.TempDir(), "certs"), "test")
	require.NoError(t, err)
	return testCA{a, t}
}

func (p testCA) path(name string) string { return filepath.Join(p.dir, name) }

func (p testCA) issue(name string, s Subject) *x509.Certificate {
	require.NoError(p.t, p.Issue(name, s, time.Hour))
	all, err := Read(p.path(name + ".crt"))
	require.NoError(p.t, err)
	return all[0]
}

func (p testCA) openKeeper(name string, log io.Writer) *Keeper {
	k, err := Open(Files{Cert: p.path(name + ".crt"), Key: p.path(name + ".key"),
		CA: p.path("ca.crt")}, slog.New(slog.NewTextHandler(log, nil)), nil)
	require.NoError(p.t, err)
	return k
}

func TestCertificateIsValidOnlyForTheNodeItNames(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	for i, cluster := range []string{"demo", "a b/c?%:é", strings.Repeat("x", 64)} {
		name := "node-" + string(rune('a'+i))
		cert := p.issue(name, Node(cluster, 2, []string{"10.0.0.2"}))
		require.NoError(t, Belongs(cert, cluster, 2, "elsewhere"), "it may move")
		require.ErrorContains(t, Belongs(cert, cluster, 3, "10.0.0.2"), "not to synod:")
		require.ErrorContains(t, Belongs(cert, cluster+"2", 2, "10.0.0.2"), "belongs to synod:")
	}
	for name, s := range map[string]Subject{
		"client":  {Name: "x"},
		"foreign": {Name: "10.0.0.2", Hosts: []string{"node3", "10.0.0.3"}},
	} {
		cert := p.issue(name, s)
		require.ErrorContains(t, Belongs(cert, "demo", 2, "10.0.0.2"), "names neither")
		require.ErrorContains(t, Belongs(cert, "demo", 2), "the address of node 2 is unknown")
		require.Equal(t, name == "foreign", Belongs(cert, "demo", 3, "10.0.0.3") == nil)
		require.Equal(t, name == "foreign", Belongs(cert, "demo", 3, "node3") == nil)
	}
}

func TestCAFilesAreNeverOverwritten(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	p.issue("a", Subject{Name: "a"})
	before := map[string][]byte{}
	for _, name := range []string{"ca.crt", "ca.key", "a.crt", "a.key"} {
		text, err := os.ReadFile(p.path(name))
		require.NoError(t, err)
		before[name] = text
		info, err := os.Stat(p.path(name))
		require.NoError(t, err)
		if strings.HasSuffix(name, ".key") {
			require.Equal(t, os.FileMode(0o600), info.Mode())
		}
	}
	for _, gone := range []string{"", "a.crt", "a.key"} {
		if gone != "" {
			require.NoError(t, os.Remove(p.path(gone)))
		}
		_, err := NewAuthority(p.dir, "again")
		require.ErrorContains(t, err, "already exists")
		require.ErrorContains(t, p.Issue("a", Subject{Name: "b"}, time.Hour), "already exists")
		for name, text := range before {
			if name == gone {
				require.NoFileExists(t, p.path(name))
				require.NoError(t, os.WriteFile(p.path(name), text, 0o600))
			}
			now, err := os.ReadFile(p.path(name))
			require.NoError(t, err)
			require.Equal(t, text, now, name)
		}
	}
}

func TestRenewalChangesOnlyTheCertificateExpiry(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	old := p.issue("a", Node("demo", 1, []string{"node1", "10.0.0.1"}))
	require.NoError(t, p.Renew(p.path("a.crt"), 48*time.Hour))
	all, err := Read(p.path("a.crt"))
	require.NoError(t, err)
	require.True(t, all[0].NotAfter.After(old.NotAfter))
	require.Equal(t, old.PublicKey, all[0].PublicKey)
	require.Equal(t, old.URIs, all[0].URIs)
	require.Equal(t, old.DNSNames, all[0].DNSNames)
	require.Equal(t, old.ExtKeyUsage, all[0].ExtKeyUsage)
	require.Equal(t, old.Subject.String(), all[0].Subject.String())
	require.ErrorContains(t, p.Renew(p.path("ca.crt"), time.Hour), "is a CA certificate")
	require.ErrorContains(t, newTestCA(t).Renew(p.path("a.crt"), time.Hour), "was not issued by")
	require.ErrorContains(t, p.Renew(p.path("a.crt"), 2*CAValidity), "the CA expires on")
}

func TestHostsCanBeDNSNamesOrIPAddresses(t *testing.T) {
	t.Parallel()
	for _, host := range []string{"10.0.0.1", "::1", "node1", "a.b-c.example", "*.example"} {
		require.True(t, IsHost(host), host)
	}
	for _, host := range []string{"", "a:1", "http://a", "a b", "a..b", ".", "10.0.0.300", "a.*",
		strings.Repeat("a", 64), strings.Repeat("a.", 130) + "a"} {
		require.False(t, IsHost(host), host)
	}
}

func TestUnusableCertificateFilesAreReportedWithTheCause(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	p.issue("a", Subject{Name: "a"})
	p.issue("b", Subject{Name: "b"})
	locked := p.path("locked.key")
	require.NoError(t, os.WriteFile(locked, []byte("-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n"+
		"-----END ENCRYPTED PRIVATE KEY-----\n"), 0o600))
	for why, files := range map[string]Files{
		"no such file":           {Cert: p.path("c.crt"), Key: p.path("a.key")},
		"does not match":         {Cert: p.path("a.crt"), Key: p.path("b.key")},
		"the key has a password": {Cert: p.path("a.crt"), Key: locked},
		"no PEM certificate":     {CA: p.path("a.key")},
		"revocation list":        {CRL: p.path("a.crt")},
	} {
		_, err := Open(files, slog.New(slog.DiscardHandler), nil)
		require.ErrorContains(t, err, why)
	}
}

// safeBuffer is a log that several goroutines write.
type safeBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (b *safeBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *safeBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}

func TestNewestValidCertificateFilesAreUsed(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	p.issue("a", Subject{Name: "a"})
	p.issue("b", Subject{Name: "b"})
	log := new(safeBuffer)
	k := p.openKeeper("a", log)
	name := func() string { return k.reload().cert.Leaf.Subject.CommonName }
	require.Equal(t, "a", name())
	// In practice, the two files are never replaced at the same moment.
	require.NoError(t, os.Rename(p.path("b.crt"), p.path("a.crt")))
	require.Equal(t, "a", name())
	require.Equal(t, "a", name())
	require.Equal(t, 1, strings.Count(log.String(), "cannot be used"))
	require.NoError(t, os.Rename(p.path("b.key"), p.path("a.key")))
	require.Equal(t, "b", name())
	require.Contains(t, log.String(), `level=WARN msg="the new certificates are in use"`)
	require.NoError(t, os.Remove(p.path("a.key")))
	require.Equal(t, "b", name())
}

func TestListenerAcceptsOnlyPermittedClients(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	p.issue("server", Node("demo", 1, nil))
	log := new(safeBuffer)
	k := p.openKeeper("server", log)
	for _, plain := range []bool{false, true} {
		tcp, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		l := Listen(tcp, ListenOptions{TLS: k.Server(tls.NoClientCert), Plain: plain, Name: "test",
			Logger: slog.New(slog.NewTextHandler(log, nil))})
		silent, err := net.Dial("tcp", l.Addr().String()) // a silent client must not delay others
		require.NoError(t, err)
		go func() {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				_, _ = io.CopyN(c, c, 4)
				_ = c.Close()
			}
		}()
		exchange := func(c net.Conn, err error) string {
			require.NoError(t, err)
			defer c.Close()
			_, err = c.Write([]byte("ping"))
			require.NoError(t, err)
			answer, err := io.ReadAll(c)
			require.NoError(t, err)
			return string(answer)
		}
		require.Equal(t, "ping", exchange(tls.Dial("tcp", l.Addr().String(), k.Client())))
		answer := exchange(net.Dial("tcp", l.Addr().String()))
		if plain {
			require.Equal(t, "ping", answer)
		} else {
			require.Contains(t, answer, "use https://")
		}
		require.NoError(t, l.Close())
		_, err = silent.Read(make([]byte, 1))
		require.Error(t, err, "handshakes end with the listener")
		_, err = l.Accept()
		require.ErrorIs(t, err, net.ErrClosed)
	}
	require.Equal(t, 1, strings.Count(log.String(), "a connection was refused"), log)
}

func TestExpiringCertificateIsLoggedOnceADay(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	require.NoError(t, p.Issue("a", Subject{Name: "a"}, 100*24*time.Hour))
	log := new(safeBuffer)
	k := p.openKeeper("a", log)
	now := time.Now()
	for _, s := range []struct {
		day   float64
		warns int
		text  string
	}{{0, 0, ""}, {85, 0, ""}, {87, 1, "expires soon"}, {87.5, 1, ""}, {88.1, 2, ""},
		{101, 3, "has expired"}} {
		k.warnOfExpiry(now.Add(time.Duration(s.day * 24 * float64(time.Hour))))
		require.Equal(t, s.warns, strings.Count(log.String(), "\n"), s.day)
		require.Contains(t, log.String(), s.text)
	}
}

func TestAllowedNamesRestrictPeersInBothDirections(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	node := p.newNodeKeeper("node", nil)
	for _, name := range []string{"peer", "peer2"} {
		cert := p.issue(name, Subject{Name: name, Hosts: []string{"127.0.0.1", name + ".test"}})
		other := p.openKeeper(name, io.Discard)
		for _, node.use.Allowed = range []AllowedNames{{CommonNames: []string{"x", "peer"}},
			{Hosts: []string{"x", "peer.test"}}} {
			accepting, _ := handshake(t, node, other.Peer())
			_, dialing := handshake(t, other, node.Peer())
			for _, err := range []error{accepting, dialing} {
				if name == "peer" {
					require.NoError(t, err)
				} else {
					require.Contains(t, ExplainError(err), "--peer-cert-allowed-")
				}
			}
			witness := tls.ConnectionState{PeerCertificates: []*x509.Certificate{cert}}
			require.NoError(t, node.Peer().VerifyConnection(witness))
		}
	}
}
