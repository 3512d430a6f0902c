package tests

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/engine/adminapi"
)

func TestOverloadedNodeNamesItsHeaviestClientAndPassesItsProbes(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newLoadedCluster(t)
	c.requirePasswords()
	node := c.nodeAt[atFollower]
	client, value := c.connect(node), strings.Repeat("v", importValueBytes)
	c.linkRate.Store(importLinkRate)
	c.repeat(importWriters, func(ctx context.Context, i int) {
		ctx, cancel := context.WithTimeout(ctx, importQueueTime/2)
		defer cancel()
		if _, err := client.Put(ctx, fmt.Sprint("import/", i), value); err != nil {
			time.Sleep(100 * time.Millisecond)
		}
	})
	c.eventually("a report of the overload", func() bool {
		return strings.Contains(c.httpGet(node, "/healthz"), "overloaded")
	})
	require.NotContains(t, c.httpGet(node, "/healthz"), `"heavy"`, "the page needs no login")
	require.Regexp(t, `(?m)^synod_overload_refusals_total\{reason="deadline"\} [1-9]`,
		c.httpGet(node, "/metrics"))
	for _, path := range []string{"/healthz", "/livez", "/readyz", "/health"} {
		c.eventually(path+" to pass", func() bool {
			r, err := http.Get("http://" + c.addrs[node-1].http + path)
			return err == nil && r.Body.Close() == nil && r.StatusCode == http.StatusOK
		})
	}
	endpoint := c.addrs[node-1].client
	etcdStatus, err := client.Status(t.Context(), endpoint)
	require.NoError(t, err)
	require.NotContains(t, fmt.Sprint(etcdStatus.Errors), "overloaded")

	command := []string{"status", "--endpoint", endpoint, "--user", "root:" + loadPassword}
	out, log, _ := run(t, append(command, "--json")...)
	var status struct {
		Nodes []struct{ Self adminapi.NodeState }
	}
	require.NoError(t, json.Unmarshal([]byte(out), &status), log)
	overload := status.Nodes[node-1].Self.Overload
	require.Equal(t, "heavy", overload.User)
	require.Regexp(t, `^127\.[\d.]+:\d+$`, overload.Client)
	// The member list is open to every user, but only root learns about other clients.
	out, log, _ = run(t, "status", "--json", "--endpoint", endpoint, "--user", "light:"+loadPassword)
	require.Contains(t, out, `"overload":{"refused":`, log)
	require.NotContains(t, out, `"heavy"`)
	require.NotContains(t, out, overload.Client)

	out, _, code := run(t, command...)
	require.Equal(t, 1, code)
	require.Contains(t, out, overload.Client)
	warning := regexp.MustCompile(regexp.QuoteMeta(overload.Client) + ".*heavy")
	c.eventually("the client's name in the log", func() bool {
		return warning.MatchString(c.nodes[node-1].log.String())
	})
}
