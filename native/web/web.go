// Package web is the HTTP listener of a node: the page with a live view of the cluster, and what
// operators and their tools ask for.
//
//	/              the page (package playground)
//	/cluster.json  the nodes, where the trace of each is, and what this one was built from
//	/trace         what this node does, as lines of JSON over WebSocket (wire.Feed)
//	/kv            requests for keys, over WebSocket (package pipeline)
//	/healthz       200 if this node follows a leader and has caught up once, else 503 and why
//	/health, /livez, /readyz, /version   as etcd answers them
//	/metrics       counters, for Prometheus
//
// What monitoring asks for, from /healthz on, is served to clients of the etcd API, too, by the
// ProbeServer at their port: tools that were made for etcd ask there.
//
// # What is assumed, and what is not protected
//
// Only /kv changes anything. Pages of other origins can read nothing: answers have no CORS
// headers, /trace and /kv check the origin. A request under a name that is not this server's is
// refused, so that no foreign page can point its own host name here; only what monitoring asks for,
// which holds no keys or values, is answered under any name. Everyone who can reach the listener
// can read all of it, unless Options demand certificates: keys and values are in the trace only
// with `synod serve --trace-values`.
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
	"github.com/synodlab/synod/native/internal/version"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/playground"
)

const (
	headerTimeout = 10 * time.Second
	// readTimeout ends a request that never ends by itself, writeTimeout one whose client does not
	// read the answer. They do not hold for /trace, whose connection leaves the HTTP server.
	readTimeout  = 30 * time.Second
	writeTimeout = 2 * time.Minute
	idleTimeout  = 2 * time.Minute
	headerBytes  = 16 << 10
)

// Options say what a listener serves.
type Options struct {
	Node *node.Node
	// Trace is the handler of /trace, usually the Feed that the node publishes to.
	Trace http.Handler
	// Gateway is the handler of /v3/ and /v3beta/, for ProbeServer alone.
	Gateway http.Handler
	// Pipeline is the handler of /kv; nil if keys are not served here.
	Pipeline http.Handler
	// Address is where this listener is: host:port.
	Address string
	// Hosts are names, besides that in Address, under which browsers may open the page; ports do
	// not matter. With AnyHost all names are answered: a listener on all addresses cannot know its
	// own.
	Hosts   []string
	AnyHost bool
	// Peers are the HTTP listeners of the other nodes. The page can show those that are given here,
	// and no others.
	Peers map[paxos.NodeID]string
	// Metrics are served besides those of the node.
	Metrics []prometheus.Collector
	// Crowded returns an error while no further client can connect. It may be nil.
	Crowded func() error
	// TLS says that Peers are asked with TLS.
	TLS bool
	// Certificates has clients with TLS show one, but for what monitoring asks: the listener must
	// verify those that are given.
	Certificates bool
	// PublicURL is put before the links that the page copies; "" is the page's own address.
	PublicURL string
}

// Server is an http.Server for a listener that browsers and tools reach.
func Server(o Options) *http.Server { return server(Handler(o)) }

func server(h http.Handler) *http.Server {
	return &http.Server{Handler: h, ReadHeaderTimeout: headerTimeout,
		ReadTimeout: readTimeout, WriteTimeout: writeTimeout, IdleTimeout: idleTimeout,
		MaxHeaderBytes: headerBytes}
}

// Handler serves all paths of the listener.
func Handler(o Options) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", playground.Handler(playground.Options{Connect: o.origins(),
		PublicURL: o.PublicURL}))
	mux.HandleFunc("GET /cluster.json", o.cluster)
	o.probes(mux)
	o.pipeline(mux)
	if o.Trace != nil {
		mux.Handle("GET /trace", o.Trace)
	}
	return o.guard(mux)
}

// Names are the hosts under which a listener at address is asked for on this machine.
func Names(address string) []string {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return []string{address}
	}
	names := []string{address}
	if ip := net.ParseIP(host); ip != nil && ip.IsLoopback() || host == "localhost" {
		for _, h := range []string{"localhost", "127.0.0.1", "::1"} {
			names = append(names, net.JoinHostPort(h, port))
		}
	}
	if port == "80" || port == "443" { // browsers leave it out
		for _, name := range names {
			names = append(names, strings.TrimSuffix(name, ":"+port))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

const unknownName = "this server does not go by that name; `synod serve --http-host NAME` " +
	"gives it one more"

// guard refuses requests under foreign names, and forbids pages of others to embed or read answers.
func (o *Options) guard(next http.Handler) http.Handler {
	known := o.hosts()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !o.AnyHost && !public(r.URL.Path) && !known.has(r.Host) {
			http.Error(w, unknownName, http.StatusMisdirectedRequest)
			return
		}
		if o.Certificates && !public(r.URL.Path) && r.TLS != nil && len(r.TLS.VerifiedChains) == 0 {
			http.Error(w, "a certificate is needed here; `synod cert client NAME` makes one, for "+
				"browsers, too", http.StatusForbidden)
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

// origins are what the page may connect to besides its own server: the traces of the other nodes.
func (o *Options) origins() []string {
	var out []string
	for _, address := range o.Peers {
		out = append(out, o.webSocket(address))
	}
	slices.Sort(out)
	return out
}

// webSocket is the origin of another node's listener.
func (o *Options) webSocket(address string) string {
	if o.TLS {
		return "wss://" + address
	}
	return "ws://" + address
}

// view is cluster.json.
type view struct {
	Nodes []viewNode `json:"nodes"`
}

type viewNode struct {
	Name   string          `json:"name"`
	Trace  string          `json:"trace"`        // relative to the page, or a WebSocket's URL
	KV     string          `json:"kv,omitempty"` // relative to the page, if keys are served there
	Status json.RawMessage `json:"status,omitempty"`
	Build  *version.Info   `json:"build,omitempty"`
}

// cluster lists the nodes, and where the trace of each is. The page's security policy lets it
// connect to the nodes that were given at the start, so only these are listed.
func (o *Options) cluster(w http.ResponseWriter, _ *http.Request) {
	s, build := o.Node.Status(), version.Get()
	v := view{Nodes: []viewNode{{
		Name: strconv.Itoa(int(s.Node)), Trace: "trace", Status: s.AppendJSON(nil), Build: &build,
	}}}
	if o.Pipeline != nil {
		v.Nodes[0].KV = "kv"
	}
	for id, address := range o.Peers {
		if id != s.Node {
			v.Nodes = append(v.Nodes, viewNode{
				Name: strconv.Itoa(int(id)), Trace: o.webSocket(address) + "/trace",
			})
		}
	}
	slices.SortFunc(v.Nodes, func(a, b viewNode) int { return strings.Compare(a.Name, b.Name) })
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(v) // it fails only if the client has gone
}
