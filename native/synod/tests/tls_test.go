package tests

import (
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/certs/certstest"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// tlsCluster is a cluster whose nodes and clients have certificates.
type tlsCluster struct {
	*processCluster
	dir string // the directory with the certificates
}

func newTLSCluster(t *testing.T) *tlsCluster {
	c := &tlsCluster{newProcessCluster(t), filepath.Join(t.TempDir(), "certs")}
	made := [][]string{{"ca"}, {"client", "client"}}
	for i := range c.addrs {
		p := &c.addrs[i]
		made = append(made, []string{"node", strconv.Itoa(i + 1), cli.HostOf(p.client),
			cli.HostOf(p.peer), cli.HostOf(p.http)})
	}
	for _, args := range made {
		_, log, code := run(t, append([]string{"cert", "--cluster", "test", "--dir", c.dir},
			args...)...)
		require.Zero(t, code, log)
	}
	c.tls = c.clientConfig("client")
	return c
}

func (c *tlsCluster) file(name string) string { return filepath.Join(c.dir, name) }

// clientConfig returns a TLS configuration with the named client certificate, or with none if name
// is "".
func (c *tlsCluster) clientConfig(name string) *tls.Config {
	files := certs.Files{CA: c.file("ca.crt")}
	if name != "" {
		files.Cert, files.Key = c.file(name+".crt"), c.file(name+".key")
	}
	certStore, err := certs.Open(files, slog.New(slog.DiscardHandler), nil)
	require.NoError(c.t, err)
	return certStore.Client()
}

// tlsFlags returns the TLS flags for a node that uses the named certificate.
func (c *tlsCluster) tlsFlags(name string) []string {
	return []string{"--cert-file", c.file(name + ".crt"), "--key-file", c.file(name + ".key"),
		"--trusted-ca-file", c.file("ca.crt")}
}

// awaitLog waits for a text in the log of a node.
func (c *tlsCluster) awaitLog(number int, text string) {
	c.t.Helper()
	c.eventually("the log to say "+text, func() bool {
		return strings.Contains(c.nodes[number-1].log.String(), text)
	})
}

// tryConnect connects to node 1 as a client, and returns any TLS error.
func (c *tlsCluster) tryConnect(cfg *tls.Config) error {
	conn, err := tls.Dial("tcp", c.addrs[0].client, cfg)
	if err != nil {
		return err
	}
	defer conn.Close()
	require.NoError(c.t, conn.SetDeadline(time.Now().Add(waitLimit)))
	_, err = conn.Write([]byte(grpcPreface + "\x00\x00\x00\x04\x00\x00\x00\x00\x00"))
	require.NoError(c.t, err)
	_, err = conn.Read(make([]byte, 1))
	return err
}

func TestCertificatesIdentifyNodesAndClients(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newTLSCluster(t)
	_, log, code := run(t, append(c.arguments(3), c.tlsFlags("node-2")...)...)
	require.Equal(t, cli.ExitBad, code)
	require.Contains(t, log, "the certificate belongs to synod:test/node/2")

	// Give node 3 a certificate that is signed by the right CA, but is valid for another host.
	certstest.Issue(t, c.dir, "stranger",
		certs.Subject{Name: "x", Hosts: []string{"elsewhere.example"}}, time.Hour)
	for _, kind := range []string{".crt", ".key"} {
		require.NoError(t, os.Rename(c.file("node-3"+kind), c.file("right"+kind)))
		require.NoError(t, os.Rename(c.file("stranger"+kind), c.file("node-3"+kind)))
	}
	for i := range c.addrs {
		c.start(i+1, append(c.tlsFlags(fmt.Sprintf("node-%d", i+1)), "--log-level", "debug")...)
	}
	why := "the certificate names neither synod:test/node/3 nor"
	c.eventually("both ends to say why node 3 is refused", func() bool {
		return strings.Contains(c.nodes[0].log.String(), why) &&
			strings.Contains(c.nodes[2].log.String(), why) &&
			strings.Contains(c.httpGet(1, "/healthz"), why)
	})
	for _, kind := range []string{".key", ".crt"} {
		require.NoError(t, os.Rename(c.file("right"+kind), c.file("node-3"+kind)))
	}
	c.leader() // the cluster bootstraps without a restart
	put(t, c.client(3), "k", "v")

	certstest.Issue(t, c.dir, "late", certs.Subject{Name: "late"}, -time.Minute)
	other := &tlsCluster{c.processCluster, filepath.Join(t.TempDir(), "other")}
	_, log, code = run(t, "cert", "cluster", "--dir", other.dir, "--peers", "1=127.0.0.1:1")
	require.Zero(t, code, log)
	foreign := other.clientConfig("client")
	foreign.RootCAs = c.tls.RootCAs
	for why, cfg := range map[string]*tls.Config{
		"certificate required":          c.clientConfig(""),
		"expired certificate":           c.clientConfig("late"),
		"unknown certificate authority": foreign,
		"signed by unknown authority":   other.clientConfig("client"),
	} {
		require.ErrorContains(t, c.tryConnect(cfg), why)
	}
	c.awaitLog(1, "its certificate expired on")
	require.NoError(t, c.tryConnect(c.tls))

	in := []string{"member", "list", "--endpoint", "https://" + c.addrs[0].client}
	own := []string{"--cacert", c.file("ca.crt"), "--cert", c.file("client.crt"), "--key",
		c.file("client.key")}
	out, log, code := run(t, append(in, own...)...)
	require.Zero(t, code, log)
	require.Contains(t, out, "https://"+c.addrs[0].client)
	address, ca := c.addrs[0].client, own[:2]
	for _, wrong := range []struct {
		endpoint, log string
		flags         []string
	}{
		{address, "the node requires TLS", nil},
		{"http://" + address + "/", "the node requires TLS", own},
		{"https://" + address + "/", "--cacert must name the CA", nil},
		{address, "use --cert and --key", ca},
		{c.addrs[0].peer, "not the node's client port", own},
		{c.addrs[0].http, "not the node's client port", own},
	} {
		in[3] = wrong.endpoint
		_, log, code = run(t, append(in[:4:4], wrong.flags...)...)
		require.Equal(t, cli.ExitUnmet, code)
		require.Contains(t, log, wrong.log)
	}

	secrets := c.sendSensitiveData()
	c.renewUnderLoad()
	for i := range c.nodes {
		log := c.nodes[i].log.String()
		require.Contains(t, log, "level=DEBUG")
		for _, secret := range secrets {
			require.NotContains(t, log, secret)
		}
	}
}

// sendSensitiveData sends successful and failing requests with recognizable keys, values and
// leases. It returns the strings that must never appear in a log, including parts of the nodes'
// private keys.
func (c *tlsCluster) sendSensitiveData() (secrets []string) {
	const key, value = "marked-key", "marked-value"
	client, ctx := c.client(), c.t.Context()
	lease, err := client.Grant(ctx, 100)
	require.NoError(c.t, err)
	put := clientv3.OpPut(key, value, clientv3.WithLease(lease.ID))
	events := client.Watch(ctx, key)
	_, err = client.Do(ctx, put)
	require.NoError(c.t, err)
	require.Equal(c.t, value, string((<-events).Events[0].Kv.Value))
	_, err = client.KeepAliveOnce(ctx, lease.ID)
	require.NoError(c.t, err)
	_, err = client.Txn(ctx).Then(put, put).Commit()
	require.ErrorIs(c.t, err, rpctypes.ErrDuplicateKey)
	_, err = client.Put(ctx, key+strings.Repeat("x", kv.MaxCommandBytes), value)
	require.ErrorContains(c.t, err, "too large")
	_, err = client.Revoke(ctx, lease.ID)
	require.NoError(c.t, err)
	_, err = client.Do(ctx, put)
	require.ErrorIs(c.t, err, rpctypes.ErrLeaseNotFound)
	for i := range c.nodes {
		pem, err := os.ReadFile(c.file(fmt.Sprintf("node-%d.key", i+1)))
		require.NoError(c.t, err)
		secrets = append(secrets, strings.Split(string(pem), "\n")[1])
	}
	return append(secrets, key, value, fmt.Sprint(int64(lease.ID)), fmt.Sprintf("%x", lease.ID))
}

// renewUnderLoad renews all certificates while clients are writing and connecting, and checks that
// no request fails.
func (c *tlsCluster) renewUnderLoad() {
	var done atomic.Bool
	var work sync.WaitGroup
	var writes atomic.Int64
	failed := make(chan error, 2*clusterSize)
	for i := range c.addrs {
		client := c.client(i + 1)
		work.Go(func() {
			for !done.Load() {
				if _, err := client.Put(c.t.Context(), "k", "v"); err != nil {
					failed <- err
					return
				}
				writes.Add(1)
			}
		})
	}
	work.Go(func() {
		for !done.Load() {
			if err := c.tryConnect(c.tls); err != nil {
				failed <- err
				return
			}
		}
	})
	served := func() time.Time {
		conn, err := tls.Dial("tcp", c.addrs[0].client, c.tls)
		require.NoError(c.t, err)
		defer conn.Close()
		return conn.ConnectionState().PeerCertificates[0].NotAfter
	}
	before := served()
	_, log, code := run(c.t, "cert", "renew", "--dir", c.dir, "--days", "500", c.file("node-1.crt"),
		c.file("node-2.crt"), c.file("node-3.crt"), c.file("client.crt"))
	require.Zero(c.t, code, log)
	after := served()
	require.True(c.t, after.After(before))

	// An invalid certificate file is ignored, and the node keeps serving the previous certificate.
	require.NoError(c.t, os.WriteFile(c.file("node-1.crt"), []byte("no certificate"), 0o600))
	require.Equal(c.t, after, served())
	c.awaitLog(1, "new certificates cannot be used")
	for n := writes.Load(); writes.Load() < n+50 && len(failed) == 0; {
		time.Sleep(time.Millisecond)
	}
	done.Store(true)
	work.Wait()
	require.Empty(c.t, failed)
}

func TestRevokingAClientClosesItsConnectionsOnEveryPort(t *testing.T) {
	t.Parallel()
	c := newTLSCluster(t)
	cert := func(args ...string) {
		_, log, code := run(t, append([]string{"cert", "--dir", c.dir}, args...)...)
		require.Zero(t, code, log)
	}
	cert("client", "ann")
	c.start(1, append(c.tlsFlags("node-1"), "--peers", "1="+c.addrs[0].peer,
		"--client-crl-file", c.file("revoked.crl"))...)
	client, ann := c.client(1), c.clientConfig("ann")
	put(t, client, "k", "v")
	var open []*tls.Conn
	for address, request := range map[string]string{
		c.addrs[0].client: grpcPreface + "\x00\x00\x00\x04\x00\x00\x00\x00\x00",
		c.addrs[0].http:   "GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n",
	} {
		conn, err := tls.Dial("tcp", address, ann)
		require.NoError(t, err)
		defer conn.Close()
		_, err = io.WriteString(conn, request)
		require.NoError(t, err)
		_, err = conn.Read([]byte{0})
		require.NoError(t, err)
		open = append(open, conn)
	}
	cert("renew", c.file("ann.crt"))
	cert("revoke", c.file("ann.crt"))
	c.awaitLog(1, "connections=2")
	for _, conn := range open {
		require.NoError(t, conn.SetDeadline(time.Now().Add(waitLimit)))
		_, err := io.ReadAll(conn)
		require.NotErrorIs(t, err, os.ErrDeadlineExceeded)
	}
	require.Error(t, c.tryConnect(ann))
	put(t, client, "k", "w")
}

func TestPeerSettingsDoNotLockOutClients(t *testing.T) {
	t.Parallel()
	c := newTLSCluster(t)
	c.start(1, append(c.tlsFlags("node-1"), "--peers", "1="+c.addrs[0].peer,
		"--peer-cert-allowed-cn", "node 1 of test, node 2 of test")...)
	for _, kind := range []string{".crt", ".key"} {
		require.NoError(t, os.WriteFile(c.file("node-1"+kind),
			[]byte(readDocument(t, c.file("node-2"+kind))), 0o600))
	}
	for _, address := range []string{c.addrs[0].client, c.addrs[0].http, c.addrs[0].peer} {
		conn, err := tls.Dial("tcp", address, c.tls)
		require.NoError(t, err)
		defer conn.Close()
		require.NoError(t, certs.Belongs(conn.ConnectionState().PeerCertificates[0], "test", 1))
	}
	put(t, c.client(1), "k", "v")
	require.Contains(t, getWithTLS(c.clientConfig("node-2"), c.addrs[0].peer, "/"), "not found")
	require.NotContains(t, getWithTLS(c.clientConfig("node-3"), c.addrs[0].peer, "/"), "not found")
}

func TestNewNodeCertificateNamesTheClusterOfItsDirectory(t *testing.T) {
	t.Parallel()
	for _, commands := range [][]string{
		{"ca --cluster a/b"},
		{"ca", "node 1 one --cluster a/b"},
		{"cluster --cluster a/b --peers 1=one:1", "node 2 two --cluster mistake"},
	} {
		dir := t.TempDir()
		for _, command := range append(commands, "node 4 four") {
			_, log, code := run(t, append(strings.Fields("cert "+command), "--dir", dir)...)
			require.Zero(t, code, log)
		}
		chain, err := certs.Read(filepath.Join(dir, "node-4.crt"))
		require.NoError(t, err)
		require.NoError(t, certs.Belongs(chain[0], "a/b", 4))
	}
}

func TestCertShowEscapesControlCharacters(t *testing.T) {
	t.Parallel()
	files := certstest.Issue(t, t.TempDir(), "a",
		certs.Subject{Name: "\x1b[2J\u009b", Hosts: []string{"\x1b[1m"}}, time.Hour)
	out, log, code := run(t, "cert", "show", files.Cert)
	require.Zero(t, code, log)
	require.False(t, strings.ContainsAny(out, "\x1b\u009b"), "%q", out)
}
