package web

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/wire"
)

const secret = "a value that nobody should see"

// startServer starts a single-node cluster with an HTTP listener, and stores the value secret in
// it.
func startServer(t *testing.T, change func(*node.Config)) string {
	srv := httptest.NewUnstartedServer(nil)
	address := srv.Listener.Addr().String()
	feed := wire.NewFeed(wire.FeedOptions{Accept: wire.AcceptOptions{
		Origins: []string{"127.0.0.1:1"},
	}})
	cfg := node.Config{Dir: t.TempDir(), Cluster: "test", Node: 1, Feed: feed,
		Peers: map[paxos.NodeID]string{1: "127.0.0.1:1"}, Election: 100 * time.Millisecond,
		SegmentBytes: 8 << 20}
	if change != nil {
		change(&cfg)
	}
	n, err := node.Open(cfg)
	require.NoError(t, err)
	srv.Config = Server(Options{Node: n, Trace: feed, Address: address,
		Hosts: []string{"node1.example"}, Peers: map[paxos.NodeID]string{2: "127.0.0.1:1"}})
	srv.Start()
	t.Cleanup(func() {
		feed.Close()
		srv.Close()
		require.NoError(t, n.Close())
	})
	put := kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte("k"), Value: []byte(secret)}}
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	_, err = n.Do(ctx, kv.AppendRequest(nil, &put))
	require.NoError(t, err)
	return address
}

func httpGet(t *testing.T, address, host, path string) (int, http.Header, string) {
	t.Helper()
	r, err := testenv.Fetch(t.Context(), http.DefaultClient, "GET", "http://"+address+path, "",
		"Host", host)
	require.NoError(t, err)
	return r.Status, r.Header, r.Body
}

func TestClusterJSONListsTraceURLsThatTheCSPAllows(t *testing.T) {
	address := startServer(t, nil)
	code, header, body := httpGet(t, address, address, "/cluster.json")
	require.Equal(t, http.StatusOK, code)
	var v struct {
		Nodes []struct {
			Name, Trace string
			Status      map[string]any
			Build       struct{ Version, Go string }
		}
	}
	require.NoError(t, json.Unmarshal([]byte(body), &v))
	require.Len(t, v.Nodes, 2)
	require.Equal(t, "trace", v.Nodes[0].Trace)
	require.NotEmpty(t, v.Nodes[0].Build.Version)
	require.Equal(t, runtime.Version(), v.Nodes[0].Build.Go)
	require.Equal(t, "leader", v.Nodes[0].Status["role"])
	require.Equal(t, "ws://127.0.0.1:1/trace", v.Nodes[1].Trace)
	require.Equal(t, "nosniff", header.Get("X-Content-Type-Options"))
	code, header, _ = httpGet(t, address, address, "/")
	require.Equal(t, http.StatusOK, code)
	require.Contains(t, header.Get("Content-Security-Policy"), "ws://127.0.0.1:1")
}

func TestUnknownHostHeaderIsRefused(t *testing.T) {
	address := startServer(t, nil)
	_, port, err := net.SplitHostPort(address)
	require.NoError(t, err)
	for _, path := range []string{"/", "/cluster.json", "/trace"} {
		for _, host := range []string{"evil.example:" + port, "evil.example",
			"localhost.evil.example", "127.0.0.1.evil.example", "node1.example.evil.example:80"} {
			code, _, body := httpGet(t, address, host, path)
			require.Equal(t, http.StatusMisdirectedRequest, code, "%s%s", host, path)
			require.Contains(t, body, "--http-host")
		}
	}
	for _, path := range []string{"/healthz", "/health", "/livez", "/readyz/non_learner",
		"/version", "/metrics"} {
		code, _, _ := httpGet(t, address, "any.example", path)
		require.Equal(t, http.StatusOK, code, "monitoring asks under names of its own")
	}
	for _, host := range []string{"localhost", "LOCALHOST:8080", "127.0.0.1", "[::1]", "[::1]:8080",
		"localhost:" + port, "127.0.0.1:8080", "198.51.100.7:2381", "node1.example",
		"Node1.Example:80", "node1.example.:2381", "node1.localhost:8080"} {
		code, _, _ := httpGet(t, address, host, "/cluster.json")
		require.Equal(t, http.StatusOK, code, host)
	}
}

// dialTrace asks for the trace as a browser does, and returns the status.
func dialTrace(t *testing.T, address, host, origin string) int {
	t.Helper()
	r, err := testenv.Fetch(t.Context(), http.DefaultClient, "GET", "http://"+address+"/trace", "",
		"Host", host, "Origin", origin, "Connection", "Upgrade", "Upgrade", "websocket",
		"Sec-WebSocket-Version", "13", "Sec-WebSocket-Key", "dGhlIHNhbXBsZSBub25jZQ==")
	require.NoError(t, err)
	return r.Status
}

func TestTraceStreamRefusesCrossOriginPages(t *testing.T) {
	address := startServer(t, nil)
	for _, host := range []string{address, "localhost:8080", "[::1]:8080", "node1.example"} {
		require.Equal(t, http.StatusSwitchingProtocols, dialTrace(t, address, host, "http://"+host))
		require.Equal(t, http.StatusForbidden, dialTrace(t, address, host, "http://evil.example"))
	}
	require.Equal(t, http.StatusForbidden, dialTrace(t, address, "localhost:8080",
		"http://localhost:3000"), "another port is another page")
	require.Equal(t, http.StatusMisdirectedRequest, dialTrace(t, address, "evil.example",
		"http://evil.example"))
}

func TestHostHeaderMayOmitADefaultPort(t *testing.T) {
	require.Contains(t, Names("node1.example:80"), "node1.example")
	require.Contains(t, Names("127.0.0.1:80"), "[::1]")
	require.NotContains(t, Names("127.0.0.1:8080"), "127.0.0.1")
}

func TestMetricsCountNodeActivity(t *testing.T) {
	address := startServer(t, nil)
	require.Eventually(t, func() bool {
		_, _, body := httpGet(t, address, address, "/metrics")
		return strings.Contains(body, "synod_leads 1") &&
			strings.Contains(body, `synod_build_info{commit="`) &&
			strings.Contains(body, "synod_replica_total{what=\"leads\"} 1") &&
			strings.Contains(body, "synod_fsync_seconds_count") &&
			strings.Contains(body, "synod_dropped_total{reason=\"replica_life\"} 0") &&
			strings.Contains(body, "synod_refused_total{reason=\"full\"} 0") &&
			strings.Contains(body, "synod_store_keys 1")
	}, testTimeout, 20*time.Millisecond)
}

func TestHealthReportsWhyANodeIsUnhealthy(t *testing.T) {
	srv := httptest.NewUnstartedServer(nil)
	address := srv.Listener.Addr().String()
	n, err := node.Open(node.Config{Dir: t.TempDir(), Cluster: "test", Node: 1,
		Peers:        map[paxos.NodeID]string{1: "127.0.0.1:1", 2: "127.0.0.1:1"},
		SegmentBytes: 8 << 20})
	require.NoError(t, err)
	defer func() { require.NoError(t, n.Close()) }()
	srv.Config = Server(Options{Node: n, Address: address})
	srv.Start()
	defer srv.Close()
	require.Eventually(t, func() bool {
		code, _, body := httpGet(t, address, address, "/healthz")
		return code == http.StatusServiceUnavailable &&
			strings.Contains(body, "not bootstrapped yet") && strings.Contains(body, "not ready")
	}, testTimeout, 20*time.Millisecond)
	began := time.Now()
	for path, want := range map[string]string{
		"/health":                   `503 {"health":"false","reason":"RAFT NO LEADER"}`,
		"/health?serializable=true": `503 {"health":"false","reason":"RANGE ERROR:`,
		"/readyz/serializable_read": "503 [-]serializable_read failed: ",
		"/readyz/linearizable_read": "503 [-]linearizable_read failed: not ready",
		"/readyz/non_learner":       "503 [-]non_learner failed: ",
		"/livez":                    "200 ok", // a restart would not help
		"/livez/nonsense":           "404 no such check",
	} {
		code, _, body := httpGet(t, address, address, path)
		require.Contains(t, strconv.Itoa(code)+" "+body, want, path)
	}
	require.Less(t, time.Since(began), 4*time.Second, "a read of a client waits that long")
}

func TestAlarmFailsTheHealthCheckUnlessExcluded(t *testing.T) {
	require.Empty(t, activeAlarm(health.OfStore(99, 100, false, false), nil))
	full := health.OfStore(0, 0, true, false)
	require.Equal(t, "NOSPACE", activeAlarm(full, []string{"CORRUPT"}))
	require.Empty(t, activeAlarm(full, []string{"NOSPACE"}))
	require.Equal(t, "CORRUPT", activeAlarm(health.OfStore(0, 0, true, true), []string{"NOSPACE"}))
}

func TestHealthProbeResponsesMatchEtcd(t *testing.T) {
	address := startServer(t, nil)
	for path, want := range map[string]string{
		"/health":                   `{"health":"true","reason":""}`,
		"/health?serializable=true": `{"health":"true","reason":""}`,
		"/livez":                    "ok",
		"/livez?verbose":            "[+]serializable_read ok\n[+]not_stalled ok\nok",
		"/readyz?verbose&exclude=non_learner": "[+]data_corruption ok\n" +
			"[+]serializable_read ok\n[+]linearizable_read ok\n[+]not_stalled ok\n" +
			"[+]connections ok\n[+]caught_up ok\nok",
		"/readyz/linearizable_read": "ok",
	} {
		code, _, body := httpGet(t, address, address, path)
		require.Equal(t, http.StatusOK, code, path)
		require.Equal(t, want, strings.TrimSuffix(body, "\n"), path)
	}
	_, _, body := httpGet(t, address, address, "/version")
	var version map[string]string
	require.NoError(t, json.Unmarshal([]byte(body), &version))
	require.Regexp(t, `^3\.\d+\.\d+$`, version["etcdserver"])
	require.NotEmpty(t, version["synod"])
}

// testTimeout is the timeout for expected events. It is generous because the machine may be busy.
const testTimeout = time.Minute

// readTrace reads /trace until enough returns true for the lines received so far.
func readTrace(t *testing.T, address string, enough func(lines string) bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	c, err := wire.Dial(ctx, "ws://"+address+"/trace", wire.DialOptions{ReadLimit: 1 << 20})
	// retry: a server with short timeouts may drop the handshake
	for err != nil && ctx.Err() == nil {
		c, err = wire.Dial(ctx, "ws://"+address+"/trace", wire.DialOptions{ReadLimit: 1 << 20})
	}
	require.NoError(t, err)
	defer c.Cut()
	stop := context.AfterFunc(ctx, c.Cut)
	defer stop()
	var all strings.Builder
	for !enough(all.String()) {
		b, text, err := c.Read(nil)
		require.NoError(t, err, all.String())
		require.True(t, text)
		all.Write(b)
	}
	for line := range strings.Lines(all.String()) {
		require.True(t, json.Valid([]byte(line)), line)
	}
}

func TestTraceShowsEventsButHidesValues(t *testing.T) {
	address := startServer(t, nil)
	readTrace(t, address, func(lines string) bool {
		require.NotContains(t, lines, secret)
		for _, kind := range []string{"lead", "promise", "accept", "chosen", "execute"} {
			if !strings.Contains(lines, `"kind":"`+kind+`"`) {
				return false
			}
		}
		return strings.Contains(lines, `{"status":{"node":1,"role":"leader","leader":1,"ballot":"`)
	})
}

func TestRequestsTimeOutButTraceStreamsDoNot(t *testing.T) {
	n, err := node.Open(node.Config{Dir: t.TempDir(), Cluster: "test", Node: 1,
		Peers: map[paxos.NodeID]string{1: "127.0.0.1:1"}, SegmentBytes: 8 << 20})
	require.NoError(t, err)
	defer func() { require.NoError(t, n.Close()) }()
	feed := wire.NewFeed(wire.FeedOptions{})
	srv := httptest.NewUnstartedServer(nil)
	srv.Config = Server(Options{Node: n, Trace: feed, Address: srv.Listener.Addr().String()})
	require.NotZero(t, srv.Config.ReadHeaderTimeout)
	require.NotZero(t, srv.Config.ReadTimeout)
	require.NotZero(t, srv.Config.WriteTimeout)
	require.NotZero(t, srv.Config.IdleTimeout)
	const short = 50 * time.Millisecond
	srv.Config.ReadTimeout, srv.Config.WriteTimeout = short, short
	srv.Start()
	defer srv.Close()
	defer feed.Close()
	go func() {
		for feed.Subscribers() == 0 && t.Context().Err() == nil {
			time.Sleep(short)
		}
		time.Sleep(10 * short)
		_ = feed.Publish([]byte(`"late"`))
	}()
	readTrace(t, srv.Listener.Addr().String(), func(lines string) bool {
		return strings.Contains(lines, "late")
	})
}

func TestTraceShowsValuesWhenEnabled(t *testing.T) {
	address := startServer(t, func(c *node.Config) { c.TraceValues = true })
	readTrace(t, address, func(lines string) bool {
		return strings.Contains(lines, `"value":"put k=`+secret)
	})
}

func TestOnlyHealthAndMetricsAreServedWithoutAClientCertificate(t *testing.T) {
	t.Parallel()
	o := Options{Certificates: true, TLS: true, AnyHost: true,
		Peers: map[paxos.NodeID]string{2: "node2:2381"}}
	h := o.withAccessChecks(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	shown := [][]*x509.Certificate{{{}}}
	for _, s := range []struct {
		path string
		tls  *tls.ConnectionState
		code int
	}{
		{"/", &tls.ConnectionState{}, http.StatusForbidden},
		{"/trace", &tls.ConnectionState{}, http.StatusForbidden},
		// A certificate that the listener did not verify does not count.
		{"/", &tls.ConnectionState{PeerCertificates: shown[0]}, http.StatusForbidden},
		{"/", &tls.ConnectionState{VerifiedChains: shown}, http.StatusOK},
		{"/healthz", &tls.ConnectionState{}, http.StatusOK},
		{"/metrics", &tls.ConnectionState{}, http.StatusOK},
		{"/", nil, http.StatusOK}, // the listener allows plaintext connections
	} {
		r, w := httptest.NewRequest(http.MethodGet, s.path, nil), httptest.NewRecorder()
		r.TLS = s.tls
		h.ServeHTTP(w, r)
		require.Equal(t, s.code, w.Code, s.path)
	}
	require.Equal(t, []string{"wss://node2:2381"}, o.peerOrigins())
}
