package web

import "net/http"

// registerKVWebSocket registers /kv. Its handler refuses web pages from other origins, but DNS
// rebinding would make a foreign page look same-origin. Requests from browsers must therefore use a
// known host name, even if Options.AnyHost is set.
func (o *Options) registerKVWebSocket(mux *http.ServeMux) {
	known := o.allowedHosts()
	// Serves pipelined key-value requests over a WebSocket. On the HTTP port, it needs `--http-kv`.
	mux.HandleFunc("GET /kv", func(w http.ResponseWriter, r *http.Request) {
		switch {
		case o.Pipeline == nil:
			http.Error(w, "keys are served on the client port; use `synod serve --http-kv` to serve them here too",
				http.StatusForbidden)
		case r.Header.Get("Origin") != "" && !known.has(r.Host):
			http.Error(w, unknownHostMessage, http.StatusMisdirectedRequest)
		default:
			o.Pipeline.ServeHTTP(w, r)
		}
	})
}
