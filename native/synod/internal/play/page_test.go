package play

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlySameOriginRequestsMayControlNodes(t *testing.T) {
	t.Parallel()
	handler := webUIHandler(newLocalCluster(&playFlags{nodeCount: 1}, t.TempDir(), io.Discard))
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
		paths := []string{"/nodes/1/stop"}
		if c.want == refused {
			paths = append(paths, "/nodes/1/restart", "/reset", "/last-minute", "/incidents/1")
			for name := range faults {
				paths = append(paths, "/steps/"+name)
			}
		}
		for _, path := range paths {
			r := httptest.NewRequest(http.MethodPost, path, nil)
			r.RemoteAddr, r.Host = c.peer, c.host
			r.Header.Set("Origin", c.origin)
			r.Header.Set("Sec-Fetch-Site", c.site)
			w := httptest.NewRecorder()
			handler.ServeHTTP(w, r)
			require.Equal(t, c.want, w.Code, "%s: %s", c.name, path)
		}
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
