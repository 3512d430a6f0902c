package web

import "net/http"

// pipeline adds /kv. Its handler refuses pages of other origins. A page that points its own name at
// this address passes for the same origin, so a browser must use a name that is known, even where
// all else is answered under any.
func (o *Options) pipeline(mux *http.ServeMux) {
	known := o.hosts()
	mux.HandleFunc("GET /kv", func(w http.ResponseWriter, r *http.Request) {
		switch {
		case o.Pipeline == nil:
			http.Error(w, "keys are served at the port of clients; `synod serve --http-kv` serves "+
				"them here, too", http.StatusForbidden)
		case r.Header.Get("Origin") != "" && !known.has(r.Host):
			http.Error(w, unknownName, http.StatusMisdirectedRequest)
		default:
			o.Pipeline.ServeHTTP(w, r)
		}
	})
}
