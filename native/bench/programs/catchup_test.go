package programs

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/bench/internal/forward"
	"github.com/synodlab/synod/native/bench/internal/servers"
)

// The proxies have their default settings, so they neither check health nor repeat a write.
const (
	plainNginxConfig = `daemon off;
pid nginx.pid;
events {}
http {
  access_log off;
  upstream nodes { server %[3]s; server %[4]s; server %[5]s; }
  server { listen %[1]s http2; location / { grpc_pass %[5]s; } }
  server { listen %[2]s http2; location / { grpc_pass nodes; } }
}
`
	plainHAProxyConfig = `defaults
  mode http
  timeout connect 5s
  timeout client 1m
  timeout server 1m
listen one
  bind %[1]s proto h2
  server three %[5]s proto h2
listen all
  bind %[2]s proto h2
  balance roundrobin
  server one %[3]s proto h2
  server two %[4]s proto h2
  server three %[5]s proto h2
listen another-source
  mode tcp
  bind %[6]s
  server three %[5]s source 127.0.0.2
`
)

// lagging is the index of the node that catches up.
const lagging = 2

func TestWritesWaitForANodeThatCatchesUpWhateverTheirRoute(t *testing.T) {
	x, link := startSynodBehindLink(t)
	nginx := x.startNginx()
	haproxy := x.startProxy("haproxy.cfg", plainHAProxyConfig, firstPort+15, "haproxy", "-db", "-f")
	x.restartFarBehind(link)

	// As with IPv4 and IPv6, the node sees another source at each address. HAProxy's third port
	// stands in for IPv6, which not every machine has.
	twoAddresses := "ipv4:" + x.Endpoint(lagging) + "," + haproxy[2]
	clients := map[string]*pythonClient{
		"nginx, one node":      startPuts(t, nginx[0], `{}`),
		"nginx, three nodes":   startPuts(t, nginx[1], `{}`),
		"HAProxy, one node":    startPuts(t, haproxy[0], `{}`),
		"HAProxy, three nodes": startPuts(t, haproxy[1], `{}`),
		"two addresses":        startPuts(t, twoAddresses, `{"grpc.lb_policy_name": "round_robin"}`),
		"retries off":          startPuts(t, x.Endpoint(lagging), `{"grpc.enable_retries": 0}`),
	}
	for name, c := range clients {
		require.True(t, c.output.Scan(), "%s has not sent its puts", name)
	}

	// A running node would give up on the puts after 7 s, and gRPC gives up on a handshake after 20 s.
	longEnough := time.After(8 * time.Second)

	goClient, err := clientv3.New(clientv3.Config{Endpoints: nginx[:1], Logger: zap.NewNop()})
	require.NoError(t, err)
	defer goClient.Close()
	goPut := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
		defer cancel()
		_, err := goClient.Put(ctx, "k", "")
		goPut <- err
	}()

	// The node can be diagnosed meanwhile, and nginx does not wait for its handshake.
	run(t, synodPath, "member", "list", "--endpoint", x.Endpoint(lagging))
	run(t, synodPath, "get", "a", "--consistency", "s", "--endpoint", nginx[0])
	putThroughProxy(t, haproxy[1])
	<-longEnough
	code, _ := x.request("GET", "http://"+x.HTTP(lagging)+"/healthz", "")
	require.Equal(t, http.StatusServiceUnavailable, code, "the node has caught up too early")

	link.Set(0, 0)
	assert.NoError(t, <-goPut, "etcd's Go client behind nginx")
	for name, c := range clients {
		assert.NoError(t, c.Wait(), "%s: %s", name, &c.errors)
	}
}

// putThroughProxy checks that etcd's Go client reaches the other nodes behind a proxy for all nodes.
func putThroughProxy(t *testing.T, address string) {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{address}, Logger: zap.NewNop()})
	require.NoError(t, err)
	defer client.Close()

	for range 2 * servers.Nodes {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		_, err := client.Put(ctx, "k", "")
		cancel()
		require.NoError(t, err)
	}
}

// startSynodBehindLink starts a cluster without TLS, whose nodes reach each other through one link.
func startSynodBehindLink(t *testing.T) (*cluster, *forward.Wire) {
	testenv.Soak(t)
	x := &cluster{t: t, httpClient: new(http.Client)}
	x.Cluster = &servers.Cluster{
		Contender: servers.Contender{Name: "synod", Program: synodPath},
		Dir:       t.TempDir(),
		Port:      firstPort,
	}

	link := new(forward.Wire)
	route := func(net.Conn) (in, out *forward.Wire) { return link, link }
	for i := range servers.Nodes {
		x.Links = append(x.Links, servers.Address(firstPort+9+i))
		require.NoError(t, forward.Listen(t.Context(), x.Links[i], x.Peer(i), route))
	}

	t.Cleanup(x.Stop)
	require.NoError(t, x.Start(context.Background()))
	return x, link
}

// restartFarBehind restarts the lagging node, which needs over a minute to catch up unless the link
// is made quicker. It returns once the node has given up on serving its clients soon.
func (x *cluster) restartFarBehind(link *forward.Wire) {
	x.Kill(lagging)
	value := make([]byte, 50_000)
	for i := range 200 {
		rand.Read(value)
		eventually(x.t, "a write", func() bool {
			return x.Write(x.t.Context(), 0, fmt.Sprint(i), string(value), 5*time.Second) == nil
		})
	}

	link.Set(1, 0)
	require.NoError(x.t, os.Remove(x.LogFile(lagging)))
	require.NoError(x.t, x.StartNode(context.Background(), lagging))
	eventually(x.t, "the node to be unavailable", func() bool {
		log, _ := os.ReadFile(x.LogFile(lagging))
		return strings.Contains(string(log), "sends clients to other nodes")
	})
}

// startProxy runs a command whose last argument is a configuration file. It returns three
// addresses at which the proxy may listen. The second one is for all nodes.
func (x *cluster) startProxy(file, config string, port int, command ...string) []string {
	fronts := []string{servers.Address(port), servers.Address(port + 1), servers.Address(port + 2)}
	file = filepath.Join(x.Dir, file)
	testenv.WriteFile(x.t, file, fmt.Appendf(nil, config, fronts[0], fronts[1],
		x.Endpoint(0), x.Endpoint(1), x.Endpoint(lagging), fronts[2]))
	runInBackground(x.t, exec.Command(command[0], append(command[1:], file)...), syscall.SIGTERM)

	eventually(x.t, command[0], func() bool {
		c, err := net.Dial("tcp", fronts[1])
		return err == nil && c.Close() == nil
	})
	return fronts
}

func (x *cluster) startNginx() []string {
	return x.startProxy("nginx.conf", plainNginxConfig, firstPort+12,
		"nginx", "-p", x.Dir, "-e", "stderr", "-c")
}

// A pythonClient is a running testdata/put.py.
type pythonClient struct {
	*exec.Cmd
	output *bufio.Scanner
	errors bytes.Buffer
}

func startPuts(t *testing.T, target, options string) *pythonClient {
	// Debian's grpcio is installed only for Debian's Python.
	c := &pythonClient{
		Cmd: exec.CommandContext(t.Context(), "/usr/bin/python3", "testdata/put.py", target, options),
	}
	c.Stderr = &c.errors
	output, err := c.StdoutPipe()
	require.NoError(t, err)
	c.output = bufio.NewScanner(output)
	require.NoError(t, c.Start())
	return c
}
