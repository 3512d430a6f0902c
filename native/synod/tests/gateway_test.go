package tests

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestJSONGatewayIsServedOnTheClientPort(t *testing.T) {
	t.Parallel()
	c := newTLSCluster(t)
	c.start(1, append(c.tlsFlags("node-1"), "--peers", "1="+c.addrs[0].peer)...)
	client := c.client(1)
	retry(t, func(ctx context.Context) error {
		_, err := client.Get(ctx, "a")
		return err
	})
	post := func(path, body, token string, code int) *bufio.Reader {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost,
			"https://"+c.addrs[0].client+path, strings.NewReader(body))
		require.NoError(t, err)
		if token != "" {
			r.Header.Set("Authorization", token)
		}
		answer, err := (&http.Transport{TLSClientConfig: c.clientConfig("client")}).RoundTrip(r)
		require.NoError(t, err)
		t.Cleanup(func() { _ = answer.Body.Close() })
		require.Equal(t, code, answer.StatusCode, "%s %s", path, body)
		return bufio.NewReader(answer.Body)
	}
	watch := post("/v3/watch", `{"create_request":{"key":"YQ=="}}`, "", 200)
	post("/v3beta/kv/put", `{"key":"YQ==","value":"MQ=="}`, "", 200)
	for _, want := range []string{`"created":true`, `"value":"MQ=="`} {
		line, err := watch.ReadString('\n')
		require.NoError(t, err)
		require.Contains(t, line, want)
	}
	// A request without a token runs as the user "client", the name in the client certificate.
	post("/v3/auth/user/add", `{"name":"root","options":{"no_password":true}}`, "", 200)
	post("/v3/auth/user/add", `{"name":"client","options":{"no_password":true}}`, "", 200)
	post("/v3/auth/user/grant", `{"user":"root","role":"root"}`, "", 200)
	post("/v3/auth/user/grant", `{"user":"client","role":"root"}`, "", 200)
	post("/v3/auth/enable", "", "", 200)
	post("/v3/kv/range", `{"key":"YQ=="}`, "wrong", 401)
	post("/v3/cluster/member/add", `{"peerURLs":["https://b.test:1"]}`, "", 200)
	post("/v3/cluster/member/remove", `{"ID":2}`, "", 200)
	post("/v3/maintenance/defragment", "", "", 200)

	require.NoError(t, c.stop(1))
	rest, err := io.ReadAll(watch)
	require.NoError(t, err)
	require.Contains(t, string(rest), "server stopped")
}
