package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/synodlab/synod/.ci/testenv"
)

var shellBlock = regexp.MustCompile("(?ms)^( *)```sh\n(.*?)^ *```$")

// scriptsIn returns the shell blocks in a section of a page of the manual, and checks their number.
func scriptsIn(t *testing.T, page, heading string, count int) (scripts []string) {
	text := string(testenv.ReadFile(t, "../../native/docs/"+page))
	_, text, _ = strings.Cut(text, "## "+heading+"\n")
	text, _, _ = strings.Cut(text, "\n##")
	for _, m := range shellBlock.FindAllStringSubmatch(text, -1) {
		script := strings.ReplaceAll("\n"+m[2], "\n"+m[1], "\n")
		scripts = append(scripts, strings.ReplaceAll(script, "VERSION", imageVersion))
	}
	require.Len(t, scripts, count, "%s: %s", page, heading)
	return scripts
}

func TestImageRunsInPodmanAsTheManualSays(t *testing.T) {
	testenv.Soak(t)
	runIsolated(t, func(dir string) {
		s := newPodmanShell(t, dir)
		for _, part := range []func(*podmanShell){runOneNode, runOnThreeHosts, runAndRepair} {
			part(s)
			s.run("podman rm --all --force; podman system prune --all --volumes --force; " +
				"rm -rf admin node-?")
		}
	})
}

func runOneNode(s *podmanShell) {
	s.run(scriptsIn(s.t, "reference/without-folders.md", "A single container", 1)[0])
	s.await("synod status", "healthy: node 1 leads")
	require.Equal(s.t, "0\n", s.run("podman wait $(podman stop --all --time 60)"),
		"as process 1, the node must still shut down on SIGTERM")
}

// runOnThreeHosts changes the commands as the manual says for several machines.
func runOnThreeHosts(s *podmanShell) {
	s.run(`ip link add switch up type bridge
		for n in 1 2 3; do
			ip netns add host$n
			ip link add port$n up master switch type veth peer name eth0 netns host$n
			ip -n host$n addr add 10.0.0.$n/24 dev eth0
			ip -n host$n link set eth0 up
			ip -n host$n link set lo up
		done`)
	c := startContainers(s, func(script string) string {
		script = strings.NewReplacer("podman run", "nsenter --net=/run/netns/host$1 podman run",
			"podman exec", "nsenter --net=/run/netns/host1 podman exec").Replace(script)
		script = regexp.MustCompile(`--network synod --publish \S+`).
			ReplaceAllString(script, "--network host")
		return strings.ReplaceAll(script, "synod-1 synod-2 synod-3", "10.0.0.1 10.0.0.2 10.0.0.3")
	})
	require.Contains(s.t, c.awaitHealthy(), "https://10.0.0.3:2379")

	// Without their volumes, the nodes wait instead of creating an empty cluster.
	c.step("podman rm --all --force; podman volume rm --all; " +
		"for n in 1 2 3; do start_node $n; done")
	s.await("! "+strings.TrimSpace(c.statusScript), "last seen in /data")
}

func runAndRepair(s *podmanShell) {
	t, c := s.t, startContainers(s, strings.Clone)
	require.Equal(t, 3, strings.Count(c.awaitHealthy(), " 153.6 MiB "),
		"the nodes must fit their quotas to their memory limits")
	require.NoError(t, c.fill(100<<20)) // so that a new volume has much to fetch
	stop := c.keepWriting()
	restart := scriptsIn(t, "containers.md", "Restarting a node", 2)
	for _, script := range restart {
		s.await("podman exec synod-2 /synod member lead 2", "")
		c.step(script)
		c.awaitHealthy()
	}
	replace := scriptsIn(t, "containers.md", "Replacing a lost volume", 2)
	c.step(replace[0])
	c.step(replace[1])
	c.requireNode3Votes()

	// Shorten the wait for an automatic replacement, and lose the volume again.
	s.run("sed -i 's/^auto-replace: 5m/auto-replace: 5s/' node-?/synod.yaml")
	for _, n := range []string{"1", "2", "3"} {
		c.step(strings.ReplaceAll(restart[1], "2", n))
		c.awaitHealthy()
	}
	c.step(replace[0])
	s.await("podman logs synod-3", "this node is a voter now")
	c.requireNode3Votes()
	c.requireKeys(stop())

	// The quota must stop the writes before the kernel kills a node.
	require.ErrorIs(t, c.fill(512<<20), rpctypes.ErrNoSpace)
	require.Equal(t, strings.Repeat("running false\n", 3), s.run(
		"podman inspect -f '{{.State.Status}} {{.State.OOMKilled}}' synod-1 synod-2 synod-3"))
}

// containerCluster is the cluster of three containers that the manual describes.
type containerCluster struct {
	*podmanShell
	functions    string // the shell functions that the manual defines
	statusScript string
	tls          *tls.Config
}

// startContainers runs the manual's commands for a new cluster, after adapt has changed them.
func startContainers(s *podmanShell, adapt func(script string) string) *containerCluster {
	steps := scriptsIn(s.t, "containers.md", "Starting a cluster", 3)
	s.run(adapt(strings.Join(steps[:2], "")))
	pair, err := tls.LoadX509KeyPair(s.dir+"/admin/root.crt", s.dir+"/admin/root.key")
	require.NoError(s.t, err)
	config := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(testenv.ReadFile(s.t, s.dir+"/admin/ca.crt"))
	return &containerCluster{podmanShell: s, statusScript: adapt(steps[2]), tls: config,
		functions: regexp.MustCompile(`(?ms)^\w+\(\) \{.*?^\}\n`).FindString(adapt(steps[1]))}
}

// step runs a script that may call the manual's functions.
func (c *containerCluster) step(script string) {
	c.t.Helper()
	c.run(c.functions + script)
}

// awaitHealthy waits until `synod status` finds no problem and reaches all nodes.
func (c *containerCluster) awaitHealthy() (status string) {
	c.t.Helper()
	return c.await("out=$("+c.statusScript+") && ! grep -q unreachable <<<$out && echo \"$out\"",
		"healthy: ")
}

// client returns a client of some nodes, which it reaches through their published ports.
func (c *containerCluster) client(nodes ...int) *clientv3.Client {
	config := clientv3.Config{TLS: c.tls, Logger: zap.NewNop()}
	for _, n := range nodes {
		config.Endpoints = append(config.Endpoints, fmt.Sprintf("https://127.0.0.1:2%d79", n+2))
	}
	client, err := clientv3.New(config)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = client.Close() })
	return client
}

// put repeats a write until it is acknowledged, or refused for lack of space.
func put(client *clientv3.Client, key, value string) (err error) {
	for end := time.Now().Add(waitLimit); time.Now().Before(end); time.Sleep(time.Second / 10) {
		ctx, cancel := context.WithTimeout(client.Ctx(), 5*time.Second)
		_, err = client.Put(ctx, key, value)
		cancel()
		if err == nil || errors.Is(err, rpctypes.ErrNoSpace) || client.Ctx().Err() != nil {
			break
		}
	}
	return err
}

// fill adds about the given number of bytes to the store.
func (c *containerCluster) fill(bytes int) error {
	client, value := c.client(1), strings.Repeat("v", 256<<10)
	for range bytes / len(value) {
		if err := put(client, "ballast", value); err != nil {
			return err
		}
	}
	return nil
}

// keepWriting writes new keys through all nodes until stop is called, which returns their number.
func (c *containerCluster) keepWriting() (stop func() int) {
	client := c.client(1, 2, 3)
	ctx, cancel := context.WithCancel(c.t.Context())
	var writer sync.WaitGroup
	var written int
	var err error
	writer.Go(func() {
		for ; ctx.Err() == nil && err == nil; written++ {
			err = put(client, fmt.Sprint("key/", written), "v")
			time.Sleep(10 * time.Millisecond)
		}
	})
	return func() int {
		cancel()
		writer.Wait()
		require.NoError(c.t, err)
		return written
	}
}

// requireNode3Votes checks that writes succeed when they need the vote of node 3.
func (c *containerCluster) requireNode3Votes() {
	c.awaitHealthy()
	c.run("podman kill synod-2; podman wait synod-2")
	require.NoError(c.t, put(c.client(3), "needs node 3", ""))
	c.await("podman start synod-2", "")
	c.awaitHealthy()
}

// requireKeys checks that every node has all the keys that keepWriting wrote.
func (c *containerCluster) requireKeys(count int) {
	c.t.Logf("%d writes were acknowledged", count)
	require.NotZero(c.t, count)
	for n := 1; n <= 3; n++ {
		ctx, cancel := context.WithTimeout(c.t.Context(), waitLimit)
		got, err := c.client(n).Get(ctx, "key/", clientv3.WithPrefix(), clientv3.WithCountOnly())
		cancel()
		require.NoError(c.t, err)
		require.EqualValues(c.t, count, got.Count, "node %d", n)
	}
}
