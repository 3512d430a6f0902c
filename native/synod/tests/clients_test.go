package tests

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/activity"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

func TestClientsAreListedForRootAloneAndSilentNodesAreNamed(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t, "--bcrypt-cost", "4")
	c.startAll()
	c.awaitHealthy()
	admin := c.client(1)
	const hostile = "agent\x1b[2J\u009b"
	for i := range 200 {
		put(t, admin, fmt.Sprint("k/", i), "")
	}
	at := "ETCDCTL_DIAL_TIMEOUT=1m SYNOD_ENDPOINT=" + c.addrs[0].client + " "
	for _, line := range []string{
		"role add root", "role add app", "role grant-permission app --prefix read k/",
		"user add root:pw", "user add lister:pw", "user add " + hostile + ":pw", "user grant-role root root",
		"user grant-role lister app", "user grant-role " + hostile + " app", "auth enable",
	} {
		runLine(t, 0, at+"ctl "+line)
	}
	require.NoError(t, admin.Close())

	logIn := func(user string, node int) *clientv3.Client {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{c.addrs[node-1].client},
			Username: user, Password: "pw", DialTimeout: waitLimit, Logger: zap.NewNop()})
		require.NoError(t, err)
		t.Cleanup(func() { client.Close() })
		return client
	}
	agent := logIn(hostile, 1)
	for range 3 {
		<-agent.Watch(t.Context(), "k/1", clientv3.WithCreatedNotify())
	}
	lister := logIn("lister", 2)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	go func() {
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			_, _ = lister.Get(ctx, "k/", clientv3.WithPrefix(), clientv3.WithSerializable())
		}
	}()

	var report struct {
		Clients []struct {
			Node int
			activity.Row
		}
		Missing []struct{ Node int }
	}
	idle, err := net.Dial("tcp", c.addrs[2].client)
	require.NoError(t, err)
	defer idle.Close()
	_, err = idle.Write([]byte("GET /version HTTP/1.1\r\nHost: node\r\n\r\n"))
	require.NoError(t, err)
	out := runLine(t, 0, at+"clients --user root:pw --json")
	require.NotContains(t, out, "\u009b")
	require.NoError(t, json.Unmarshal([]byte(out), &report))
	require.Empty(t, report.Missing)
	require.GreaterOrEqual(t, len(report.Clients), 2, out)

	busiest, second := report.Clients[0], report.Clients[1]
	require.Equal(t, []any{2, "lister", int64(1)}, []any{busiest.Node, busiest.Client.User, busiest.Connections})
	require.InDelta(t, 200*busiest.Requests, busiest.ScannedKeys, 200)
	require.Equal(t, []any{1, hostile}, []any{second.Node, second.Client.User})
	require.Equal(t, activity.Counts{Connections: 1, Watches: 3}, second.Counts)
	for _, row := range report.Clients[2:] { // the node may have closed the idle connection by now
		require.Equal(t, idle.LocalAddr().String(), row.Client.String())
	}

	require.NotContains(t, runLine(t, cli.ExitUnmet, at+"clients --user lister:pw"), "agent")
	require.NotContains(t, runLine(t, cli.ExitUnmet, at+"clients"), "agent")
	for _, path := range []string{"/metrics", "/cluster.json"} {
		require.NotContains(t, c.httpGet(2, path), "lister")
	}

	c.kill(2)
	c.kill(3)
	out = runLine(t, cli.ExitUnmet, at+"clients --user root:pw")
	// Without a leader, the node soon ends the agent's watches, and the agent keeps trying to log in.
	require.Regexp(t, `(?s)node 2 .*node 3 .*\n1 +"agent\\x1b\[2J\\u009b" at `, out)
}

func TestIdleConnectionShowsTheNameInItsCertificate(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newTLSCluster(t)
	c.start(1, append(c.tlsFlags("node-1"), "--peers", "1="+c.addrs[0].peer)...)
	c.awaitReady(1)
	put(t, c.client(1), "k", "v")

	out := requireExit(t, 0, "clients", "--endpoint", c.addrs[0].client, "--cacert", c.file("ca.crt"),
		"--cert", c.file("node-1.crt"), "--key", c.file("node-1.key"))
	require.Regexp(t, `MOSTLY\n1 +"client" at \S+ +1 +0 +0 +0 +0 B +-\n\n`, out)
}
