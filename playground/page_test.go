package playground

import (
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func site() fstest.MapFS {
	return fstest.MapFS{
		"index.html":    {Data: []byte("<head><meta content=\"connect-src 'self';\"></head>")},
		"main.js":       {Data: []byte("plain")},
		"main.js.br":    {Data: []byte("brotli")},
		"main.js.gz":    {Data: []byte("gzip")},
		"synod.wasm":    {Data: []byte("\x00asm")},
		"index.html.gz": {Data: []byte("stale")},
	}
}

func get(h http.Handler, path string, headers ...string) *http.Response {
	r := httptest.NewRequest(http.MethodGet, path, nil)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Result()
}

func body(t *testing.T, r *http.Response) string {
	t.Helper()
	data, err := io.ReadAll(r.Body)
	require.NoError(t, err)
	return string(data)
}

func TestHandlerServesTheSmallestAcceptedEncoding(t *testing.T) {
	h := New(site(), Options{})
	for accepts, want := range map[string]string{
		"": "plain", "gzip": "gzip", "gzip, deflate, br": "brotli", "br;q=0, gzip": "gzip",
		"x-br": "plain",
	} {
		require.Equal(t, want, body(t, get(h, "/main.js", "Accept-Encoding", accepts)), accepts)
	}
}

func TestHandlerReturnsNotModifiedForACachedFile(t *testing.T) {
	h := New(site(), Options{})
	for _, accepts := range []string{"", "br"} {
		first := get(h, "/main.js", "Accept-Encoding", accepts)
		again := get(h, "/main.js", "Accept-Encoding", accepts,
			"If-None-Match", first.Header.Get("ETag"))
		require.Equal(t, http.StatusNotModified, again.StatusCode)
		require.Empty(t, body(t, again))
	}
}

func TestWasmFileHasTheWasmContentType(t *testing.T) {
	r := get(New(site(), Options{}), "/synod.wasm")
	require.Equal(t, "application/wasm", r.Header.Get("Content-Type"))
}

func TestIndexIsNeverServedFromAStaleCompressedCopy(t *testing.T) {
	r := get(New(site(), Options{}), "/", "Accept-Encoding", "gzip")
	require.Contains(t, body(t, r), "<head>")
}

func TestContentSecurityPolicyAllowsOnlyListedOrigins(t *testing.T) {
	o := Options{Connect: []string{"ws://127.0.0.1:2391", "x; script-src *", "'unsafe-eval'"}}
	r := get(New(site(), o), "/")
	policy := r.Header.Get("Content-Security-Policy")
	require.Contains(t, policy, "connect-src 'self' ws://127.0.0.1:2391;")
	require.NotContains(t, policy, "script-src *")
	require.NotContains(t, policy, "'unsafe-eval'")
	require.Contains(t, body(t, r), "connect-src 'self' ws://127.0.0.1:2391;")
	o.Connect = []string{"wss://[2001:db8::2]:2381", "wss://[2001:db8::3]:2381", "wss://n4:2381"}
	policy = get(New(site(), o), "/").Header.Get("Content-Security-Policy")
	require.Contains(t, policy, "connect-src 'self' wss: wss://n4:2381;")
}

func TestPublicURLIsEscapedInIndexHTML(t *testing.T) {
	r := get(New(site(), Options{PublicURL: `https://x/"><script>`}), "/")
	require.Contains(t, body(t, r), `content="https://x/&#34;&gt;&lt;script&gt;"`)
}

func TestHandlerServesOnlyPlaygroundFiles(t *testing.T) {
	h := New(site(), Options{})
	for _, path := range []string{"/main.js.br", "/../page.go", "/nothing", "/main.js/main.js"} {
		require.Equal(t, http.StatusNotFound, get(h, path).StatusCode, path)
	}
	r := httptest.NewRequest(http.MethodPost, "/", nil)
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	require.Equal(t, http.StatusMethodNotAllowed, w.Code)
}

func TestEmbeddedPlaygroundIsServed(t *testing.T) {
	h := Handler(Options{})
	for path, kind := range map[string]string{
		"/": "text/html; charset=utf-8", "/main.js": "text/javascript; charset=utf-8",
		"/synod.wasm": "application/wasm", "/library.json": "application/json",
		"/licenses.txt": "text/plain; charset=utf-8",
	} {
		plain := get(h, path)
		require.Equal(t, http.StatusOK, plain.StatusCode, path)
		require.Equal(t, kind, plain.Header.Get("Content-Type"), path)
		text := body(t, plain)
		require.Greater(t, len(text), 1000, path)
		zipped := get(h, path, "Accept-Encoding", "gzip")
		if zipped.Header.Get("Content-Encoding") == "gzip" {
			r, err := gzip.NewReader(zipped.Body)
			require.NoError(t, err)
			unzipped, err := io.ReadAll(r)
			require.NoError(t, err)
			require.Equal(t, text, string(unzipped), path)
		}
	}
	packed := get(h, "/synod.wasm", "Accept-Encoding", "gzip, deflate, br")
	require.Equal(t, "br", packed.Header.Get("Content-Encoding"))
	require.Less(t, len(body(t, packed)), 2<<20)
	require.True(t, strings.HasPrefix(body(t, get(h, "/synod.wasm")), "\x00asm"))
}

func TestLicensesCoverBundledDependencies(t *testing.T) {
	text, err := Licenses()
	require.NoError(t, err)
	for _, name := range []string{"lit-html", "@codemirror/view", "@lezer/common"} {
		require.Contains(t, text, name+"\n")
	}
}

func TestFileThatCannotBeUnpackedIsNotServed(t *testing.T) {
	h := New(fstest.MapFS{"main.js.br": {Data: []byte("no brotli")}}, Options{})
	require.Equal(t, http.StatusInternalServerError, get(h, "/main.js").StatusCode)
}
