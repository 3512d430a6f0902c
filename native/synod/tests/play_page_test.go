package tests

import (
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// postAsPage sends a request as the page at that address does, and returns the status.
func postAsPage(t *testing.T, page, path string) int {
	t.Helper()
	r, err := testenv.Fetch(t.Context(), http.DefaultClient, "POST", page+path, "",
		"Origin", strings.TrimSuffix(page, "/"))
	require.NoError(t, err)
	return r.Status
}

func TestNodesRestartedFromTheWebUIKeepTheirData(t *testing.T) {
	t.Parallel()
	p := startPlay(t)
	put(t, p.client(t), "greeting", "hello")
	nodes := p.nodes(t)
	for _, n := range nodes {
		for range 2 { // a second click must do no harm
			require.Equal(t, http.StatusNoContent, postAsPage(t, p.pageURL, n.Control+"/stop"))
		}
		require.ErrorIs(t, syscall.Kill(n.PID, 0), syscall.ESRCH)
	}
	require.Contains(t, fetch(t, p.pageURL), "<html")
	for _, n := range p.nodes(t) {
		require.Zero(t, n.PID)
	}

	squatter, err := net.Listen("tcp", nodes[0].Client)
	require.NoError(t, err)
	require.Equal(t, http.StatusConflict, postAsPage(t, p.pageURL, nodes[0].Control+"/restart"))
	require.NoError(t, squatter.Close())
	// A process that another test is starting may still hold a copy of the listener.
	require.Eventually(t, func() bool {
		conn, err := net.Dial("tcp", nodes[0].Client)
		if err == nil {
			_ = conn.Close()
		}
		return err != nil
	}, waitLimit, pollInterval)

	for _, n := range nodes {
		for range 2 {
			require.Equal(t, http.StatusNoContent, postAsPage(t, p.pageURL, n.Control+"/restart"))
		}
	}
	p.awaitValue(t, "greeting", "hello")
	require.Equal(t, len(nodes), strings.Count(p.log.String(), "has restarted"))

	nodes = p.nodes(t)
	require.NoError(t, p.cmd.Process.Signal(os.Interrupt))
	require.NoError(t, p.awaitExit(t))
	for _, n := range nodes {
		require.NotZero(t, n.PID)
		require.ErrorIs(t, syscall.Kill(n.PID, 0), syscall.ESRCH, "a node outlives Ctrl-C")
	}
}

func TestProductionWebUICannotStopNodesOrShowStoredValues(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	put(t, c.client(1), "greeting", "hello")
	require.NotContains(t, c.httpGet(1, "/cluster.json"), "control")
	require.Equal(t, http.StatusMethodNotAllowed,
		postAsPage(t, "http://"+c.addrs[0].http+"/", "nodes/1/stop"))
	trace := c.traceFrames(1)
	require.Regexp(t, `"value":"[0-9a-f]{16}/\d+"`, trace)
	require.NotContains(t, trace, "greeting")
}

func TestPlayGivesItsPageThePublicURL(t *testing.T) {
	t.Parallel()
	p := startPlay(t, "--nodes=1", "--public-url=https://example.org/synod/")
	require.Contains(t, fetch(t, p.pageURL), `"public-url" content="https://example.org/synod/"`)
}

// A node's own page would save its history, and with it the keys and values of the live feed.
func TestNodesOfPlaySendBrowsersToItsPage(t *testing.T) {
	t.Parallel()
	p := startPlay(t, "--nodes=1")
	host, clientPort, err := net.SplitHostPort(p.nodes(t)[0].Client)
	require.NoError(t, err)
	port, err := strconv.Atoi(clientPort)
	require.NoError(t, err)
	node := "http://" + net.JoinHostPort(host, strconv.Itoa(port+2))

	for path, want := range map[string]string{
		"/":           p.pageURL,
		"/index.html": p.pageURL,
		"/healthz":    node + "/healthz",
	} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, node+path, nil)
		require.NoError(t, err)
		answer, err := http.DefaultClient.Do(request)
		require.NoError(t, err)
		require.NoError(t, answer.Body.Close())
		require.Equal(t, want, answer.Request.URL.String(), path)
	}
}
