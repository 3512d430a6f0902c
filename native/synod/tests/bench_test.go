package tests

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/synod/internal/admin"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

func TestBenchCountsOperationsAndLeavesNoKeys(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	c.start(1)
	c.start(2, "--http-host", "proxy.example")
	c.start(3)
	c.leader()
	out, log, code := run(t, "bench", "--endpoint", c.addrs[1].client, "--total", "3000", "--json")
	require.Zero(t, code, log)
	var r admin.BenchResult
	require.NoError(t, json.Unmarshal([]byte(out), &r))
	require.Equal(t, 3000, r.Requests)
	left, err := c.client(3).Get(t.Context(), "", clientv3.WithPrefix())
	require.NoError(t, err)
	require.Zero(t, left.Count)
	require.EqualValues(t, 1+1+3000+1, left.Header.Revision, "a put before, the deletion after")

	out, log, code = run(t, "bench", "get", "--endpoint", c.addrs[0].http, "--for", "50ms",
		"--keys", "10")
	require.Zero(t, code, log)
	require.Regexp(t, `(?s)^\d+ gets a second.*█{40}.*p99 `, out)
	_, log, code = run(t, "bench", "--endpoint", c.addrs[1].http)
	require.Equal(t, cli.ExitUnmet, code)
	require.Contains(t, log, "--http-kv", "a page behind a proxy serves no keys unasked")

	for _, wrong := range []string{"set", "--outstanding 0", "--keys 0", "--value-bytes -1"} {
		_, log, code = run(t, strings.Fields("bench "+wrong)...)
		require.Equal(t, cli.ExitBad, code)
		require.Contains(t, log, wrong)
	}
}

func TestPipelinedPutsTakeEffectOnceThoughTheLeaderIsKilled(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	leader := c.leader()
	client, out := c.client(leader%3+1), new(syncBuffer)
	stored := func() (r *clientv3.GetResponse) {
		retry(t, func(ctx context.Context) (err error) {
			r, err = client.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithCountOnly())
			return err
		})
		return r
	}
	bench := synod(t.Context(), "bench", "--endpoint", c.addrs[leader%3].client, "--keep",
		"--json", "--total", "30000", "--keys", "30000", "--value-bytes", "8")
	bench.Stdout, bench.Stderr = out, out
	require.NoError(t, bench.Start())
	c.eventually("the first puts", func() bool { return stored().Count > 1 })
	c.kill(leader)
	require.NoError(t, bench.Wait(), out)
	r := stored()
	require.EqualValues(t, 30000, r.Count)
	require.EqualValues(t, 1+1+30000, r.Header.Revision)
}

func TestBenchStopsBeforeItFillsTheQuota(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	c.start(1, c.listOnly(1), "--quota-backend-bytes", "2MiB")
	c.awaitReady(1)
	client, page := c.addrs[0].client, c.addrs[0].http
	bench := func(code int, args string) string {
		return requireExit(t, code, strings.Fields("bench --for 1h --json --endpoint "+args)...)
	}
	require.Contains(t, bench(0, client), `"stopped_at_quota":true`)
	// A warning about the load passes, but one about the quota would stay.
	c.eventually("the node to be healthy", func() bool {
		_, _, code := run(t, "status", "--endpoint", client)
		return code == 0
	})
	require.Contains(t, bench(0, page+" --keys 3"), `"stopped_at_quota":true`)
	require.Contains(t, bench(1, client+" get"), "too close")
	require.Contains(t, bench(1, client+" --value-bytes 1000000"), "too close")
	put(t, c.client(1), "k", "v")
}
