package main

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// postAsPage sends a request as the page at that address does, and returns the status.
func postAsPage(t *testing.T, page, path string) int {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, page+path, nil)
	require.NoError(t, err)
	r.Header.Set("Origin", strings.TrimSuffix(page, "/"))
	answer, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	require.NoError(t, answer.Body.Close())
	return answer.StatusCode
}

func TestThePageStopsAndRestartsAllNodesAndTheyKeepTheirData(t *testing.T) {
	t.Parallel()
	p := startPlay(t)
	put(t, p.client(t), "greeting", "hello")
	nodes := p.nodes(t)
	for _, n := range nodes {
		for range 2 { // a second click must do no harm
			require.Equal(t, http.StatusNoContent, postAsPage(t, p.page, n.Control+"/stop"))
		}
		require.ErrorIs(t, syscall.Kill(n.PID, 0), syscall.ESRCH)
	}
	require.Contains(t, fetch(t, p.page), "<html")
	for _, n := range p.nodes(t) {
		require.Zero(t, n.PID)
	}

	squatter, err := net.Listen("tcp", nodes[0].Client)
	require.NoError(t, err)
	require.Equal(t, http.StatusConflict, postAsPage(t, p.page, nodes[0].Control+"/restart"))
	require.NoError(t, squatter.Close())

	for _, n := range nodes {
		for range 2 {
			require.Equal(t, http.StatusNoContent, postAsPage(t, p.page, n.Control+"/restart"))
		}
	}
	p.holds(t, "greeting", "hello")
	require.Equal(t, len(nodes), strings.Count(p.log.String(), "has restarted"))

	nodes = p.nodes(t)
	require.NoError(t, p.cmd.Process.Signal(os.Interrupt))
	require.NoError(t, p.end(t))
	for _, n := range nodes {
		require.NotZero(t, n.PID)
		require.ErrorIs(t, syscall.Kill(n.PID, 0), syscall.ESRCH, "a node outlives Ctrl-C")
	}
}

func TestOnlyThePageItselfMayStopANode(t *testing.T) {
	t.Parallel()
	handler := playHandler(newLocalCluster(&playFlags{nodes: 1}, t.TempDir(), io.Discard))
	const host, own, local = "127.0.0.1:2378", "http://127.0.0.1:2378", "127.0.0.1:50000"
	const allowed, refused = http.StatusNoContent, http.StatusForbidden
	for _, c := range []struct {
		name, peer, host, origin, site string
		want                           int
	}{
		{"the page", local, host, own, "same-origin", allowed},
		{"an old browser", local, host, own, "", allowed},
		{"a tunnel", "[::1]:50000", "localhost:9000", "http://localhost:9000", "", allowed},
		{"another machine", "192.0.2.1:50000", host, own, "same-origin", refused},
		{"DNS rebinding", local, "evil.example", "http://evil.example", "same-origin", refused},
		{"a similar name", local, "localhost.example", "http://localhost.example", "", refused},
		{"another site", local, host, "http://evil.example", "", refused},
		{"another port", local, host, "http://127.0.0.1:8080", "", refused},
		{"a sandboxed frame", local, host, "null", "", refused},
		{"no origin", local, host, "", "", refused},
		{"a cross-site request", local, host, own, "cross-site", refused},
		{"a same-site request", local, host, own, "same-site", refused},
	} {
		r := httptest.NewRequest(http.MethodPost, "/nodes/1/stop", nil)
		r.RemoteAddr, r.Host = c.peer, c.host
		r.Header.Set("Origin", c.origin)
		r.Header.Set("Sec-Fetch-Site", c.site)
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, r)
		require.Equal(t, c.want, w.Code, c.name)
	}

	get := func(url string) *httptest.ResponseRecorder {
		r, w := httptest.NewRequest(http.MethodGet, url, nil), httptest.NewRecorder()
		r.RemoteAddr = local
		handler.ServeHTTP(w, r)
		return w
	}
	require.Equal(t, http.StatusNotFound, get(own+"/nodes/1/stop").Code, "a link or an image")
	require.Equal(t, refused, get("http://evil.example/nodes/1/trace").Code)
	require.Equal(t, "SAMEORIGIN", get(own+"/").Header().Get("X-Frame-Options"))
}

func TestAnOrdinaryNodeHasNoControlsAndShowsNoValues(t *testing.T) {
	t.Parallel()
	c := newProcesses(t)
	c.startAll()
	put(t, c.client(1), "greeting", "hello")
	require.NotContains(t, c.page(1, "/cluster.json"), "control")
	require.Equal(t, http.StatusMethodNotAllowed,
		postAsPage(t, "http://"+c.places[0].http+"/", "nodes/1/stop"))
	trace := c.trace(1)
	require.Regexp(t, `"value":"[0-9a-f]{16}/\d+"`, trace)
	require.NotContains(t, trace, "greeting")
}
