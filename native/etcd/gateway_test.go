package etcd

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/rpc/budget"
	"github.com/synodlab/synod/native/internal/virtualtime"
)

// testGateway is the JSON gateway of a single-node cluster.
type testGateway struct {
	*Frontend
	t      *testing.T
	server *httptest.Server
}

func newTestGateway(t *testing.T, change func(*http.Server)) *testGateway {
	f := NewFrontend(newReplica(t, nil))
	server := httptest.NewUnstartedServer(f.Gateway())
	if change != nil {
		change(server.Config)
	}
	server.Start()
	t.Cleanup(func() { f.Stop(); server.Close() })
	return &testGateway{f, t, server}
}

// startCall starts a call. headers holds alternating names and values.
func (g *testGateway) startCall(path string, body io.Reader, headers ...string) *http.Response {
	r, err := http.NewRequestWithContext(g.t.Context(), http.MethodPost, g.server.URL+path, body)
	require.NoError(g.t, err)
	r.Host = "any.example"
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	answer, err := g.server.Client().Do(r)
	require.NoError(g.t, err)
	g.t.Cleanup(func() { _ = answer.Body.Close() })
	return answer
}

func (g *testGateway) post(code int, path, body string, headers ...string) string {
	g.t.Helper()
	answer := g.startCall(path, strings.NewReader(body), headers...)
	text, err := io.ReadAll(answer.Body)
	require.NoError(g.t, err)
	require.Equal(g.t, code, answer.StatusCode, "%s: %s", path, text)
	return string(text)
}

func TestGatewayReturnsTheSameJSONAsEtcd(t *testing.T) {
	t.Parallel()
	g := newTestGateway(t, nil)
	for _, method := range gatewayRoutes {
		require.Contains(t, g.methods, method)
	}
	large := strings.Repeat("AAAA", largeResponseBytes/2)
	for _, c := range []struct {
		path, body string
		code       int
		want       string
	}{
		{"/v3/kv/put", `{"key":"YQ==","value":"MQ==","unknown":1}`, 200, `"revision":"2"`},
		{"/v3beta/kv/range", `{"key":"YQ=="}`, 200, `"kvs":[{"key":"YQ==","create_revision":"2",` +
			`"mod_revision":"2","version":"1","value":"MQ=="}],"count":"1"}`},
		{"/v3/kv/txn", `{"compare":[{"key":"YQ==","target":"MOD","modRevision":2}],"success":` +
			`[{"requestPut":{"key":"Yg==","value":"` + large + `"}}]}`, 200,
			`"succeeded":true,"responses":[{"response_put":`},
		{"/v3/kv/range", `{"key":"AA==","range_end":"AA=="}`, 200, large},
		{"/v3/lease/grant", `{"ID":7,"TTL":600}`, 200, `"ID":"7","TTL":"600"}`},
		{"/v3/lease/keepalive", `{"ID":7}{"ID":8}`, 200, `"TTL":"600"}}` + "\n" + `{"result":`},
		{"/v3/lock/lock", `{"name":"bA==","lease":7}`, 200, `"key":"bC83"`},
		{"/v3/cluster/member/list", ``, 200, `"name":"node1"`},
		{"/v3/maintenance/snapshot", ``, 200, `"blob":`},
		{"/v3/kv/put", ``, 400, `{"code":3,"message":"etcdserver: key is not provided"}`},
		{"/v3/kv/put", `{"key"`, 400, `{"code":3,"message":"unexpected EOF"}`},
		{"/v3/kv/put", strings.Repeat(" ", maxJSONRequestBytes+1), 429, `too large`},
		{"/v3/watch", `[]`, 400, `{"error":{"code":3,`},
		{"/v3/nothing", ``, 404, `"Not Found"`},
	} {
		require.Contains(t, g.post(c.code, c.path, c.body), c.want)
	}
	requireAllMemoryReleased(t, g.responses)
}

func TestGatewayRefusesRequestsFromBrowsers(t *testing.T) {
	t.Parallel()
	g := newTestGateway(t, nil)
	for _, origin := range []string{"http://other.example", "http://any.example", "null"} {
		for _, path := range []string{"/v3/kv/put", "/v3beta/kv/range", "/v3/watch"} {
			g.post(403, path, `{"key":"YQ=="}`, "Origin", origin)
		}
	}
	// A GET has no Origin.
	answer, err := g.server.Client().Get(g.server.URL + "/v3/maintenance/snapshot")
	require.NoError(t, err)
	require.NoError(t, answer.Body.Close())
	require.Equal(t, http.StatusNotImplemented, answer.StatusCode)
	// Node.js's fetch sends this header, although it is not a web page.
	require.NotContains(t, g.post(200, "/v3/kv/range", `{"key":"YQ=="}`, "Sec-Fetch-Mode", "cors"),
		"kvs")
}

func TestGatewayStreamOutlivesTimeoutsAndEndsAtShutdown(t *testing.T) {
	t.Parallel()
	g := newTestGateway(t, func(s *http.Server) {
		// These timeouts expire before any handler starts.
		s.ReadTimeout, s.WriteTimeout = time.Nanosecond, time.Nanosecond
		s.ReadHeaderTimeout, s.IdleTimeout = time.Hour, time.Hour
	})
	g.post(200, "/v3/lease/leases", "") // the node is ready
	body, more := io.Pipe()
	defer more.Close()
	first := strings.NewReader(`{"create_request":{"key":"YQ==","watch_id":5}}`)
	lines := bufio.NewScanner(g.startCall("/v3/watch", io.MultiReader(first, body)).Body)
	expectLine := func(want string) {
		require.True(t, lines.Scan(), lines.Err())
		require.Contains(t, lines.Text(), want)
	}
	expectLine(`"watch_id":"5","created":true`)
	_, err := io.WriteString(more, `{"cancel_request":{"watch_id":5}}`)
	require.NoError(t, err)
	expectLine(`"watch_id":"5","canceled":true`)
	g.GracefulStop()
	expectLine(`{"error":{"code":14,"message":"etcdserver: server stopped","grpc_code":14}}`)
	require.False(t, lines.Scan())
	require.NoError(t, lines.Err())
	g.post(503, "/v3/lease/leases", "")
}

func TestGatewaySendsEachMessageOfAStreamInOneChunk(t *testing.T) {
	t.Parallel()
	g := newTestGateway(t, nil)
	g.post(200, "/v3/lease/leases", "") // the node is ready
	conn, err := net.Dial("tcp", g.server.Listener.Addr().String())
	require.NoError(t, err)
	defer conn.Close()
	const create = `{"create_request":{"key":"YQ==","prev_kv":true}}`
	fmt.Fprintf(conn, "POST /v3/watch HTTP/1.1\r\nHost: node\r\nContent-Length: %d\r\n\r\n%s",
		len(create), create)
	in := bufio.NewReader(conn)
	_, err = http.ReadResponse(in, nil) // this reads only the header
	require.NoError(t, err)
	nextChunk := func() []byte {
		var size int
		_, err := fmt.Fscanf(in, "%x\n", &size)
		require.NoError(t, err)
		chunk := make([]byte, size+len("\r\n"))
		_, err = io.ReadFull(in, chunk)
		require.NoError(t, err)
		require.True(t, json.Valid(chunk), "a chunk of %d bytes", size)
		return chunk
	}
	nextChunk()
	for _, size := range []int{3000, 30_000, 1_000_000, 1_000_000} {
		g.post(200, "/v3/kv/put", `{"key":"YQ==","value":"`+strings.Repeat("AAAA", size/3)+`"}`)
		require.Greater(t, len(nextChunk()), size)
	}
	requireAllMemoryReleased(t, g.responses)
}

func TestGatewayChunksLeaveHalfOfTheBudgetFree(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		memory, whole := budget.New(minResponseBudgetBytes), 0
		c := gatewayCall{account: memory.Open(func() {})}
		for c.reserveChunk(new(budget.Reservation), 1<<20) {
			whole++
		}
		require.Equal(t, minResponseBudgetBytes/2, whole<<20)
		require.True(t, c.reserveChunk(new(budget.Reservation), 40_000))
	})
}
