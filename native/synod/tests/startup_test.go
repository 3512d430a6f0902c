package tests

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

// A laggingCluster has TLS and users. Its node 3 has just restarted, and needs minutes to catch up
// unless linkRate is raised.
type laggingCluster struct {
	*loadedCluster
	files    certs.Files     // of a client
	loggedIn context.Context // has a token that node 3 does not know yet
}

func newLaggingCluster(t *testing.T) *laggingCluster {
	secure := &tlsCluster{newProcessCluster(t, "--bcrypt-cost", "4"), t.TempDir()}
	c := &laggingCluster{loadedCluster: &loadedCluster{processCluster: secure.processCluster}}
	cert := func(args ...string) {
		requireExit(t, 0, append([]string{"cert", "--cluster", "test", "--dir", secure.dir},
			args...)...)
	}
	cert("ca")
	cert("client", "client")
	c.tls = secure.clientConfig("client")
	c.files = certs.Files{
		CA:   secure.file("ca.crt"),
		Cert: secure.file("client.crt"),
		Key:  secure.file("client.key"),
	}

	var peers []string
	for i, a := range c.addrs {
		relay := c.startThinRelay(a.peer)
		peers = append(peers, fmt.Sprint(i+1, "=", relay))
		cert("node", fmt.Sprint(i+1), cli.HostOf(a.client), cli.HostOf(relay), cli.HostOf(a.http))
	}
	start := func(n int) {
		c.start(n, append(secure.tlsFlags(fmt.Sprint("node-", n)), "--peers",
			strings.Join(peers, ","))...)
	}
	for n := 1; n <= clusterSize; n++ {
		start(n)
	}
	c.awaitHealthy()

	root, ctx := c.client(1), t.Context()
	ok := func(_ any, err error) { require.NoError(t, err) }
	ok(root.UserAdd(ctx, "root", loadPassword))
	ok(root.UserGrantRole(ctx, "root", "root"))
	ok(root.AuthEnable(ctx))
	requireExit(t, 0, c.command(3, "put k v")...)
	require.NoError(t, c.stop(3))

	retry(t, func(ctx context.Context) error {
		login, err := root.Authenticate(ctx, "root", loadPassword)
		if err == nil {
			c.loggedIn = metadata.AppendToOutgoingContext(t.Context(), "token", login.Token)
		}
		return err
	})
	for range 500 {
		retry(t, func(context.Context) error {
			_, err := root.Put(c.loggedIn, "k", strings.Repeat("v", 20_000))
			return err
		})
	}

	c.linkRate.Store(100_000)
	start(3)
	c.eventually("a leader at node 3", func() bool { return c.metric(3, "synod_leader") > 0 })
	return c
}

// command adds the flags with which a command reaches a node as root.
func (c *laggingCluster) command(node int, line string, more ...string) []string {
	return slices.Concat(strings.Fields(line), more, []string{
		"--endpoint", c.addrs[node-1].client, "--user", "root:" + loadPassword,
		"--cacert", c.files.CA, "--cert", c.files.Cert, "--key", c.files.Key,
	})
}

func (c *laggingCluster) probe(path string) (status int, body string) {
	client := &http.Client{
		Transport: &http.Transport{TLSClientConfig: c.tls, DisableKeepAlives: true},
	}
	r, err := testenv.Fetch(c.t.Context(), client, "GET", "https://"+c.addrs[2].client+path, "")
	require.NoError(c.t, err)
	return r.Status, r.Body
}

func TestNodeThatCatchesUpKeepsClientsWaitingAndAnswersItsOperator(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newLaggingCluster(t)

	direct, err := grpc.NewClient(c.addrs[2].client, grpc.WithNoProxy(),
		grpc.WithTransportCredentials(credentials.NewTLS(c.tls)),
		grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: time.Hour}))
	require.NoError(t, err)
	defer direct.Close()
	// Like a proxy's calls, those on a command's connection reach the node at once.
	proxy, err := (&remote.Flags{CertFiles: c.files}).Connect(c.addrs[2].client)
	require.NoError(t, err)
	defer proxy.Close()

	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithTimeout(c.loggedIn, 5*waitLimit)
	defer cancel()
	for _, conn := range []*grpc.ClientConn{direct, proxy} {
		calls.Go(func() {
			_, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte("patient")})
			assert.NoError(t, err)
		})
		calls.Go(func() {
			watcher := clientv3.NewWatchFromWatchClient(pb.NewWatchClient(conn), nil)
			defer watcher.Close()
			response := <-watcher.Watch(ctx, "patient", clientv3.WithRev(1))
			assert.NotEmpty(t, response.Events, "%v", response.Err())
		})
	}

	for path, want := range map[string]string{
		"/livez":                    "200 ok",
		"/readyz":                   "503 .*linearizable_read failed: [^\n]*not caught up since it started",
		"/health":                   "503 .*not caught up since it started",
		"/readyz/serializable_read": "200 ok",
		"/readyz?exclude=caught_up&exclude=linearizable_read": "200 ok",
	} {
		// On a busy machine, the node may briefly miss its leader, and give that as the reason.
		c.eventually(path, func() bool {
			status, body := c.probe(path)
			return regexp.MustCompile("(?s)^" + want).MatchString(fmt.Sprint(status, " ", body))
		})
	}

	dir := t.TempDir()
	out, log, _ := run(t, c.command(3, "status")...)
	require.Contains(t, out, "NOT healthy", log)
	requireExit(t, 0, c.command(3, "member list")...)
	requireExit(t, 0, c.command(3, "trace --out", filepath.Join(dir, "trace.jsonl"))...)
	// This first waits for 7 s, which is also the limit of the calls above at a running node.
	requireExit(t, 0, c.command(3, "backup --timeout 19s --allow-stale", filepath.Join(dir, "backup"))...)
	require.Equal(t, connectivity.Connecting, direct.GetState())

	c.linkRate.Store(0)
	calls.Wait()
}

func TestNodeThatAwaitsItsFoundersAnswersClients(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t, "--log-level", "info")
	c.start(1)
	_, err := c.client(1).Status(t.Context(), c.addrs[0].client)
	require.NoError(t, err)
	c.awaitEndOfStartup(1, "not bootstrapped")
}

func TestCommandsSayWhyALoneRestartedNodeKeepsThemWaiting(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	c.awaitHealthy() // a node that has not been bootstrapped soon answers a request for its status
	for n := 1; n <= clusterSize; n++ {
		c.kill(n)
	}
	c.start(1)

	var commands sync.WaitGroup
	for _, line := range []string{
		"get k --consistency=s",
		"put k v",
		"ctl alarm list",
		"ctl endpoint status",
		"ctl endpoint status -w json",
		"backup --timeout 8s " + filepath.Join(c.dir, "backup"),
	} {
		commands.Go(func() {
			// Longer timeouts leave time for the notice on a busy machine.
			if !strings.HasPrefix(line, "backup") {
				line += " --dial-timeout 8s --command-timeout 8s"
			}
			_, log, _ := run(t, append(strings.Fields(line), "--endpoint", c.addrs[0].client)...)
			assert.Contains(t, log, "waiting for the node at "+c.addrs[0].client, line)
			assert.Contains(t, log, "no leader is known", line)
		})
	}
	commands.Wait()
}

// awaitEndOfStartup checks why a node that has not caught up has stopped keeping clients waiting.
func (c *processCluster) awaitEndOfStartup(node int, cause string) {
	const line = "no longer keeps clients waiting"
	log := c.nodes[node-1].log
	c.eventually("the end of the startup", func() bool { return strings.Contains(log.String(), line) })
	require.Regexp(c.t, line+".*"+cause, log.String())
}
