package play

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strconv"

	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/playground"
)

// webUIHandler serves the page of `synod play`. It runs in the parent process, so the page keeps
// working whichever nodes are stopped, and `synod serve` has no way to stop or start a process.
func webUIHandler(c *localCluster) http.Handler {
	mux := http.NewServeMux()
	t := &tour{cluster: c}
	mux.Handle("/", playground.Handler(playground.Options{PublicURL: c.flags.publicURL}))
	mux.HandleFunc("GET /cluster.json", t.serveClusterJSON)
	mux.Handle("POST /reset", nodeControlHandler(t.reset))
	mux.Handle("POST /last-minute", requireOwnPage(c.serveLastMinute))
	mux.Handle("POST /incidents/{id}", requireOwnPage(c.incidents.serve))
	for name := range faults {
		mux.Handle("POST /steps/"+name, nodeControlHandler(func() error { return t.start(name) }))
	}

	for _, n := range c.nodes {
		prefix := "/" + n.urlPath()
		proxy := http.StripPrefix(prefix, proxyToNode(n))
		mux.Handle("GET "+prefix+"/trace", proxy)
		mux.Handle("GET "+prefix+"/kv", proxy)
		mux.Handle("POST "+prefix+"/stop", nodeControlHandler(func() error {
			return t.interrupt(func() error { return c.killNode(n) })
		}))
		mux.Handle("POST "+prefix+"/restart", nodeControlHandler(func() error {
			return t.interrupt(func() error { return c.startNode(n) })
		}))
	}

	// Forward these paths to node 1, because programs expect a node's endpoints at the address that
	// `synod play` prints.
	for _, path := range [...]string{
		"/healthz", "/health", "/livez", "/livez/", "/readyz",
		"/readyz/", "/version", "/metrics", "/trace", "/trace/", "/kv",
	} {
		mux.Handle("GET "+path, proxyToNode(c.nodes[0]))
	}

	return requireLocalhost(mux)
}

// urlPath is where the page finds a node, relative to itself.
func (n *localNode) urlPath() string { return "nodes/" + strconv.Itoa(n.id) }

// ListedNode is a node in cluster.json. `synod serve` has the first three fields in its
// cluster.json too.
type ListedNode struct {
	Name    string `json:"name"`
	Trace   string `json:"trace"`
	KV      string `json:"kv"`
	Client  string `json:"client"`        // the address of its etcd API
	Control string `json:"control"`       // the path prefix of its stop and restart routes
	PID     int    `json:"pid,omitempty"` // absent while it is stopped
	Frozen  bool   `json:"frozen,omitempty"`
}

func (t *tour) serveClusterJSON(w http.ResponseWriter, r *http.Request) {
	c := t.cluster
	view := c.observe(r.Context())
	var nodes []ListedNode
	for _, n := range c.nodes {
		nodes = append(nodes, ListedNode{
			Name:    strconv.Itoa(n.id),
			Trace:   n.urlPath() + "/trace",
			KV:      n.urlPath() + "/kv",
			Client:  n.client,
			Control: n.urlPath(),
			PID:     c.nodePID(n),
			Frozen:  n.frozen.Load(),
		})
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	// fails only if the client has gone
	_ = json.NewEncoder(w).Encode(struct {
		Nodes []ListedNode `json:"nodes"`
		nodeView
		Tour TourReport `json:"tour"`
	}{nodes, view, t.report(view)})
}

// proxyToNode forwards a request to a node. Host and Origin pass unchanged, so the node itself
// refuses pages of other origins.
func proxyToNode(n *localNode) http.Handler {
	return &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme = "http"
			r.Out.URL.Host = n.http
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, fmt.Sprintf("node %d does not answer: %v", n.id, err),
				http.StatusBadGateway)
		},
	}
}

// nodeControlHandler returns a handler that runs action for the page of `synod play`.
func nodeControlHandler(action func() error) http.HandlerFunc {
	return requireOwnPage(func(w http.ResponseWriter, _ *http.Request) {
		if err := action(); err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	})
}

// requireOwnPage accepts requests only from the page of `synod play`, and not from other sites.
func requireOwnPage(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		// A browser sets the Origin and Sec-Fetch-Site headers, and scripts cannot change them.
		// Only old browsers omit Sec-Fetch-Site. A page on another port of this machine also counts
		// as another site.
		site := r.Header.Get("Sec-Fetch-Site")
		if r.Header.Get("Origin") != "http://"+r.Host || (site != "" && site != "same-origin") {
			http.Error(w, "only the page of `synod play` may control its nodes",
				http.StatusForbidden)
			return
		}
		next(w, r)
	}
}

// requireLocalhost refuses requests from other machines, and requests under a name that someone
// else could point at this machine (DNS rebinding). The port is not checked, so that an SSH tunnel
// works.
func requireLocalhost(next http.Handler) http.HandlerFunc {
	isLocal := func(address string) bool {
		return cli.IsLoopback((&url.URL{Host: address}).Hostname())
	}
	return func(w http.ResponseWriter, r *http.Request) {
		if !isLocal(r.RemoteAddr) || !isLocal(r.Host) {
			http.Error(w, "`synod play` answers only on this machine, as localhost or 127.0.0.1",
				http.StatusForbidden)
			return
		}
		// A site that framed the page could trick you into clicking a node.
		w.Header().Set("X-Frame-Options", "SAMEORIGIN")
		w.Header().Set("Cross-Origin-Resource-Policy", "same-origin")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		next.ServeHTTP(w, r)
	}
}
