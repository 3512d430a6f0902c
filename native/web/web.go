// Package web lets you add the web page, health checks and metrics to an embedded node. It
// implements a node's HTTP listener, which serves the page with a live view of the cluster, and the
// endpoints for operators and their tools.
//
//	/              the page (package playground)
//	/cluster.json  the URL of each node's trace, this node's status, and the cluster's health
//	/trace         this node's events, as JSON lines over WebSocket (wire.Feed)
//	/kv            key-value requests over WebSocket (package pipeline)
//	/healthz       200 if this node has a leader and has caught up, or else 503 with the reason
//	/health, /livez, /readyz, /version   the same as in etcd
//	/metrics       Prometheus metrics
//
// ProbeServer also serves the monitoring endpoints, /healthz and those listed after it, on the
// client port, where tools made for etcd expect them.
//
// # Assumptions and limits
//
// Only /kv can change anything. Web pages from other origins cannot read anything, because
// responses have no CORS headers, and /trace and /kv check the origin. Requests for an unknown host
// name are refused, to prevent DNS rebinding. Only the monitoring endpoints, which expose no keys
// or values, are served under any name.
//
// The health in /cluster.json uses only the reports that reach this node. It cannot tell a dead
// peer from one that is cut off from all others, and lacks the details of a peer's problems.
//
// Anyone who can reach the listener can read everything on it, unless Options.Certificates requires
// client certificates. The trace contains keys and values only if node.Config has TraceValues or
// FeedValues, as under `synod serve --trace-values` and `synod play`.
package web

import (
	"encoding/json"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/internal/version"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/playground"
)

const (
	readHeaderTimeout = 10 * time.Second
	// readTimeout limits the time to receive a request, and writeTimeout the time for the client to
	// read the response. They do not apply to /trace, which takes over its connection from the HTTP
	// server.
	readTimeout    = 30 * time.Second
	writeTimeout   = 2 * time.Minute
	idleTimeout    = 2 * time.Minute
	maxHeaderBytes = 16 << 10
)

// Options configure an HTTP listener.
type Options struct {
	Node *node.Node
	// Trace is the handler of /trace, usually the Feed that the node publishes to.
	Trace http.Handler
	// Gateway is the handler of /v3/ and /v3beta/. Only ProbeServer uses it.
	Gateway http.Handler
	// Pipeline is the handler of /kv; nil if keys are not served here.
	Pipeline http.Handler
	// Address is this listener's host:port.
	Address string
	// Hosts lists the names, in addition to the one in Address, under which browsers may open the
	// page. Ports are ignored. AnyHost allows every name, for a listener that is bound to all
	// addresses and cannot know its own names.
	Hosts   []string
	AnyHost bool
	// Peers maps the other nodes to the addresses of their HTTP listeners. The page can show the
	// logs and events of only these nodes.
	Peers map[paxos.NodeID]string
	// Metrics are collectors to serve in addition to the node's own.
	Metrics []prometheus.Collector
	// Crowded returns an error while no further client can connect. It may be nil.
	Crowded func() error
	// TLS is set if the listeners in Peers use TLS.
	TLS bool
	// Certificates requires TLS clients to present a certificate, except for the monitoring
	// endpoints. The listener must be configured to verify presented certificates.
	Certificates bool
	// PublicURL is the base URL of the links that the page copies. If it is empty, the page uses
	// its own address.
	PublicURL string
}

// Server returns an http.Server that serves Handler(o) with suitable timeouts.
func Server(o Options) *http.Server { return newServer(Handler(o)) }

func newServer(h http.Handler) *http.Server {
	return &http.Server{
		Handler:           h,
		ReadHeaderTimeout: readHeaderTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
	}
}

// Handler returns the handler for all of the listener's paths.
func Handler(o Options) http.Handler {
	mux := http.NewServeMux()
	// Serves the playground, which shows this cluster.
	mux.Handle("/", playground.Handler(playground.Options{
		Connect:   o.peerOrigins(),
		PublicURL: o.PublicURL,
	}))
	// Returns the list of nodes, the status and build of this node, and its view of the cluster's
	// health, as JSON.
	mux.HandleFunc("GET /cluster.json", o.serveClusterJSON)
	o.registerMonitoringRoutes(mux)
	o.registerKVWebSocket(mux)
	if o.Trace != nil {
		// Streams this node's protocol events over a WebSocket, as one JSON object per line.
		mux.Handle("GET /trace", o.Trace)
	}
	return o.withAccessChecks(mux)
}

// Names returns the Host header values with which clients on this machine may reach a listener at
// address.
func Names(address string) []string {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return []string{address}
	}
	names := []string{address}
	if ip := net.ParseIP(host); (ip != nil && ip.IsLoopback()) || host == "localhost" {
		for _, h := range []string{"localhost", "127.0.0.1", "::1"} {
			names = append(names, net.JoinHostPort(h, port))
		}
	}
	if port == "80" || port == "443" { // browsers omit default ports
		for _, name := range names {
			names = append(names, strings.TrimSuffix(name, ":"+port))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

const unknownHostMessage = "this server does not accept that host name; allow it with `synod serve --http-host NAME`"

// withAccessChecks refuses requests for unknown host names or without a required certificate. It
// also sets headers that prevent other sites from embedding or reading the responses.
func (o *Options) withAccessChecks(next http.Handler) http.Handler {
	known := o.allowedHosts()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !o.AnyHost && !isPublicPath(r.URL.Path) && !known.has(r.Host) {
			http.Error(w, unknownHostMessage, http.StatusMisdirectedRequest)
			return
		}
		if o.Certificates && !isPublicPath(r.URL.Path) && r.TLS != nil &&
			len(r.TLS.VerifiedChains) == 0 {
			http.Error(w, "a client certificate is required; `synod cert client NAME` creates one, which also works in browsers",
				http.StatusForbidden)
			return
		}
		h := w.Header()
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		next.ServeHTTP(w, r)
	})
}

// peerOrigins returns the origins of the other nodes' traces, which the page may connect to in
// addition to its own server.
func (o *Options) peerOrigins() []string {
	var out []string
	for _, address := range o.Peers {
		out = append(out, o.webSocketOrigin(address))
	}
	slices.Sort(out)
	return out
}

// webSocketOrigin returns the WebSocket origin of another node's listener.
func (o *Options) webSocketOrigin(address string) string {
	if o.TLS {
		return "wss://" + address
	}
	return "ws://" + address
}

// clusterResponse is the content of /cluster.json.
type clusterResponse struct {
	Nodes []clusterNodeJSON `json:"nodes"`
	// Health is the verdict of `synod status`, from the reports that reach this node.
	Health health.Assessment `json:"health"`
	// Observer is this node, and Space is that of its own store.
	Observer paxos.NodeID `json:"observer"`
	Space    spaceJSON    `json:"space"`
}

type spaceJSON struct {
	Used  int64 `json:"used"`            // in bytes, as the quota counts them
	Quota int64 `json:"quota,omitempty"` // absent if there is none
}

type clusterNodeJSON struct {
	Name   string          `json:"name"`
	Trace  string          `json:"trace"`        // relative to the page, or a WebSocket's URL
	KV     string          `json:"kv,omitempty"` // relative to the page, if keys are served there
	Status json.RawMessage `json:"status,omitempty"`
	Build  *version.Info   `json:"build,omitempty"`
}

// serveClusterJSON serves /cluster.json, which lists the nodes and the URL of each one's trace. It
// lists only the nodes that were configured at startup, because the page's content security policy
// allows no others.
func (o *Options) serveClusterJSON(w http.ResponseWriter, _ *http.Request) {
	s := o.Node.Status()
	build := version.Get()
	v := clusterResponse{
		Nodes: []clusterNodeJSON{{
			Name:   strconv.Itoa(int(s.Node)),
			Trace:  "trace",
			Status: s.AppendJSON(nil),
			Build:  &build,
		}},
		Health: o.healthStatus().Observed().Assess(),
	}
	v.Observer = s.Node
	v.Space = spaceJSON{node.QuotaNeeded(s.Store), max(s.Quota, 0)}
	if o.Pipeline != nil {
		v.Nodes[0].KV = "kv"
	}

	for id, address := range o.Peers {
		if id != s.Node {
			v.Nodes = append(v.Nodes, clusterNodeJSON{
				Name:  strconv.Itoa(int(id)),
				Trace: o.webSocketOrigin(address) + "/trace",
			})
		}
	}
	slices.SortFunc(v.Nodes, func(a, b clusterNodeJSON) int {
		return strings.Compare(a.Name, b.Name)
	})

	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(v) // it fails only if the client has gone
}
