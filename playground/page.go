// Package playground is a supporting package that serves the playground page, a set of static files
// embedded in the binary.
//
// To serve it from an embedded node, use [github.com/synodlab/synod/native/web].
//
// The page needs nothing from its server except these files. The repository holds the page of the
// last release in released/page.zip, so the command can be compiled without Node. A build by `make`
// embeds a page built from the current sources instead.
//
// A Content Security Policy restricts the page to its own scripts, styles and connections. Other
// sites may embed it in a frame, because on its own it holds no secret and can change nothing
// outside its tab.
package playground

import (
	"archive/zip"
	"bytes"
	_ "embed"
	"html"
	"io/fs"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
)

// embeddedSiteZip is the archive that playground/bundle writes. `go build -overlay` can replace it.
//
//go:embed released/page.zip
var embeddedSiteZip []byte

const indexFile = "index.html"

// Options configures the page for the place where it is served. The zero value serves a standalone
// page.
type Options struct {
	// Connect lists the origins, besides its own, to which the page may open WebSockets. These are
	// the other nodes of a cluster, such as "ws://127.0.0.1:2391".
	Connect []string
	// PublicURL is the base URL of shared links. If it is empty, the page's own URL is used.
	PublicURL string
}

// Handler serves the embedded page. Mount it at a path that ends in a slash, and strip that path
// from requests. To show a real cluster, serve your own cluster.json instead of passing that
// request to the handler.
func Handler(o Options) http.Handler {
	return New(openEmbeddedSite(), o)
}

func openEmbeddedSite() *zip.Reader {
	files, err := zip.NewReader(bytes.NewReader(embeddedSiteZip), int64(len(embeddedSiteZip)))
	if err != nil {
		panic("playground/released/page.zip was damaged before this was compiled: " + err.Error())
	}
	return files
}

// Licenses returns the licenses of the npm packages that are bundled in the embedded page.
func Licenses() (string, error) {
	text, err := readEncodedFiles(openEmbeddedSite())["licenses.txt"].uncompressed()
	return string(text), err
}

// New is like Handler, but serves the page from files. Each file may be present uncompressed, as
// NAME.br, as NAME.gz, or in several of these forms. New reads all files before it returns.
func New(files fs.FS, o Options) http.Handler {
	p := &siteHandler{files: readEncodedFiles(files), securityPolicy: contentSecurityPolicy(o)}
	if index := p.files[indexFile]; index != nil {
		if text, err := index.uncompressed(); err == nil {
			p.files[indexFile] = newStaticFile(indexFile,
				fileContentsByEncoding{"": indexHTMLWithOptions(text, o)})
		}
	}
	return p
}

// siteHandler is an http.Handler that serves the site from memory.
type siteHandler struct {
	files          map[string]*staticFile
	securityPolicy string
}

// indexHTMLWithOptions returns index.html with the options applied: the extra origins in its
// Content Security Policy, and the public URL in a meta element.
func indexHTMLWithOptions(index []byte, o Options) []byte {
	text := string(index)
	if len(o.Connect) > 0 {
		own := "connect-src 'self'"
		text = strings.Replace(text, own, own+" "+html.EscapeString(cspConnectSources(o)), 1)
	}
	if o.PublicURL != "" {
		meta := `<meta name="public-url" content="` + html.EscapeString(o.PublicURL) + `">`
		text = strings.Replace(text, "</head>", meta+"\n</head>", 1)
	}
	return []byte(text)
}

// ServeHTTP serves one file. Clients must revalidate cached files, because file names stay the same
// across versions.
func (s *siteHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		w.Header().Set("Allow", "GET, HEAD")
		http.Error(w, "only GET and HEAD are allowed", http.StatusMethodNotAllowed)
		return
	}
	name := strings.TrimPrefix(path.Clean("/"+r.URL.Path), "/")
	if name == "" {
		name = indexFile
	}
	f := s.files[name]
	if f == nil {
		http.NotFound(w, r)
		return
	}
	s.setHeaders(w.Header(), f)
	f.serve(w, r)
}

func (s *siteHandler) setHeaders(h http.Header, f *staticFile) {
	h.Set("Content-Type", f.contentType)
	h.Set("Content-Security-Policy", s.securityPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-cache")
	h.Set("Vary", "Accept-Encoding")
}

// serve writes f in the smallest encoding that the client accepts, or 304 Not Modified if the
// client already has it.
func (f *staticFile) serve(w http.ResponseWriter, r *http.Request) {
	encoding, body, err := f.bestEncoding(r.Header.Get("Accept-Encoding"))
	if err != nil {
		http.Error(w, "this file is damaged: "+err.Error(), http.StatusInternalServerError)
		return
	}
	etag := f.etag
	if encoding != "" {
		etag = strings.TrimSuffix(etag, `"`) + "-" + encoding + `"`
		w.Header().Set("Content-Encoding", encoding)
	}
	w.Header().Set("ETag", etag)
	if strings.Contains(r.Header.Get("If-None-Match"), etag) {
		w.Header().Del("Content-Encoding")
		w.WriteHeader(http.StatusNotModified)
		return
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	if r.Method == http.MethodHead {
		return
	}
	_, _ = w.Write(body) // an error only means that the client has gone away
}

// acceptsEncoding reports whether an Accept-Encoding header names encoding and does not refuse it.
func acceptsEncoding(accepts, encoding string) bool {
	for part := range strings.SplitSeq(accepts, ",") {
		name, weight, _ := strings.Cut(part, ";")
		weight = strings.ReplaceAll(strings.ToLower(weight), " ", "")
		if strings.EqualFold(strings.TrimSpace(name), encoding) {
			return weight != "q=0" && weight != "q=0.0"
		}
	}
	return false
}

func contentSecurityPolicy(o Options) string {
	return strings.Join([]string{
		"default-src 'self'", "script-src 'self' 'wasm-unsafe-eval'", "style-src 'self'",
		"img-src 'self' data: blob:", "connect-src 'self' " + cspConnectSources(o),
		"worker-src 'self'", "object-src 'none'", "base-uri 'none'", "form-action 'none'",
		"require-trusted-types-for 'script'", "trusted-types lit-html synod",
	}, "; ")
}

// cspConnectSources formats o.Connect for a Content Security Policy. It drops origins that contain
// white space, quotes, semicolons or commas. A policy cannot name an IPv6 address, so such an
// origin is replaced by its scheme.
func cspConnectSources(o Options) string {
	var fit []string
	for _, origin := range o.Connect {
		if scheme, host, _ := strings.Cut(origin, "//"); strings.HasPrefix(host, "[") {
			origin = scheme
		}
		if origin != "" && !strings.ContainsAny(origin, " ;,'\"\r\n\t") {
			fit = append(fit, origin)
		}
	}
	slices.Sort(fit)
	return strings.Join(slices.Compact(fit), " ")
}
