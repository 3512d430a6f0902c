package tests

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/playground"
)

// line describes the network connection to a server. The zero value is unthrottled loopback.
type line struct {
	bitsPerSecond float64
	latency       time.Duration // added to each request
}

// fast4G matches the "Fast 4G" throttling preset of browser developer tools.
var fast4G = line{bitsPerSecond: 9e6, latency: 165 * time.Millisecond}

// plainServer is a minimal static web server. It serves the files of a directory without
// compression, and does not know the MIME type of .wasm files. A test can replace its handler while
// it runs.
type plainServer struct {
	*httptest.Server
	now  atomic.Value // http.HandlerFunc
	sent atomic.Int64 // bytes
	// first is the number of bytes that were sent before the page requested its editor. The page
	// does that when it is idle after drawing the first picture.
	first atomic.Int64
}

func servePlain(t testing.TB, dir string, l line) *plainServer {
	s := &plainServer{}
	s.put(plain(dir))
	s.Server = httptest.NewUnstartedServer(http.HandlerFunc(
		func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(l.latency)
			// The page requests these files only after it has drawn its first picture.
			if strings.HasPrefix(r.URL.Path, "/chunk-editor") || r.URL.Path == "/offline.js" {
				s.first.CompareAndSwap(0, s.sent.Load())
			}
			s.now.Load().(http.HandlerFunc)(w, r)
		}))
	s.Listener = &narrow{Listener: s.Listener, line: l, sent: &s.sent}
	s.Start()
	t.Cleanup(s.Close)
	return s
}

func (s *plainServer) put(h http.HandlerFunc) { s.now.Store(h) }

func plain(dir string) http.HandlerFunc {
	files := http.FileServer(http.Dir(dir))
	return func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, ".wasm") {
			w.Header().Set("Content-Type", "application/octet-stream")
		}
		files.ServeHTTP(w, r)
	}
}

// gone simulates a server that is down. It closes each connection without responding.
func gone(w http.ResponseWriter, _ *http.Request) {
	if c, _, err := w.(http.Hijacker).Hijack(); err == nil {
		_ = c.Close()
	}
}

// narrow is a listener whose connections share one link with limited bandwidth.
type narrow struct {
	net.Listener
	line line
	sent *atomic.Int64
	mu   sync.Mutex
	free time.Time // when all earlier writes will have been sent
}

func (n *narrow) Accept() (net.Conn, error) {
	c, err := n.Listener.Accept()
	return &narrowConn{c, n}, err
}

type narrowConn struct {
	net.Conn
	of *narrow
}

func (c *narrowConn) Write(data []byte) (written int, err error) {
	for len(data) > 0 && err == nil {
		part := data[:min(len(data), 16<<10)]
		c.of.send(len(part))
		var n int
		n, err = c.Conn.Write(part)
		written, data = written+n, data[n:]
	}
	return written, err
}

func (n *narrow) send(bytes int) {
	n.sent.Add(int64(bytes))
	if n.line.bitsPerSecond == 0 {
		return
	}
	n.mu.Lock()
	if now := time.Now(); n.free.Before(now) {
		n.free = now
	}
	n.free = n.free.Add(time.Duration(float64(8*bytes) / n.line.bitsPerSecond * 1e9))
	wait := time.Until(n.free)
	n.mu.Unlock()
	time.Sleep(wait)
}

// makeSite turns the built page into a static site, as `make site` does, and returns its directory.
func makeSite(t testing.TB, more ...string) string {
	t.Helper()
	page, err := filepath.Abs(archive)
	require.NoError(t, err)
	dir := filepath.Join(t.TempDir(), "site")
	ctx, stop := context.WithTimeout(t.Context(), patience)
	defer stop()
	require.NoError(t, inRoot(exec.CommandContext(ctx, "go", append([]string{"run",
		"./playground/bundle", "-page", page, "-out", dir}, more...)...)))
	return dir
}

// pictured is an expression for the milliseconds from the navigation until the first picture
// appears.
const pictured = `new Promise((seen) => {
	const look = () => document.querySelector("#diagram[data-position], .cluster-view")
		? seen(performance.now()) : requestAnimationFrame(look);
	look();
})`

// This test counts the bytes needed for the first picture, which determine the load time on any
// connection. Timing would be unreliable while other tests run, so `make bench-page` measures that
// instead.
func TestFirstRenderDownloadsUnder2MiBFromAPlainFileServer(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	dir := makeSite(t)
	for _, fragment := range []string{"", "#learn"} {
		server := servePlain(t, dir, line{})
		eval[float64](navigate(t, desk, server.URL, fragment), pictured)
		counted := func() bool { return server.first.Load() > 0 }
		require.Eventually(t, counted, patience, time.Second/10)
		t.Logf("%q needs %d bytes", fragment, server.first.Load())
		require.Less(t, server.first.Load(), int64(2<<20))
	}
}

// reload reloads the page, as the browser's reload button does.
func (p *tab) reload() {
	p.t.Helper()
	require.NoError(p.t, chromedp.Do(p.ctx, chromedp.Reload()))
	p.wait(`document.querySelector("#diagram").dataset.position !== undefined`)
	p.settle()
}

// shown is an expression for the version of the loaded page.
const shown = `document.querySelector("script[src]").src.split("?v=")[1]`

func TestStaticSiteWorksOfflineAndNeverMixesCachedVersions(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	first, second := makeSite(t), makeSite(t, "-public-url", "https://example.test/")
	server := servePlain(t, first, line{})
	p := openAt(t, desk, server.URL, "#K-15")
	p.wait(`navigator.serviceWorker.controller`)
	p.wait(textOf("#trace-hash"))
	hash, version := p.text("#trace-hash"), eval[string](p, shown)

	server.put(gone)
	p.do(`location.hash = "#paxos.ballots"`)
	p.shows("h1", "ballot number")
	p.settle()
	p.reload()
	p.shows(detailsOf("Oslo"), "promised 2")
	p.do(`location.hash = "#paxos.your-ballot"`)
	p.decide(desk, "Start the exercise")
	p.runBallot(desk)
	p.shows(".goal", "without a mistake")
	p.tap(desk, control("Write a lesson"))
	p.shows(".writer-checks", "All checks pass")
	p.appendToTitle(desk, " offline")
	p.shows("h1", "offline")
	p.do(`location.hash = "#K-15"`)
	p.wait(`!document.querySelector(".lesson")`)
	p.settle()
	p.reload()
	p.wait(textOf("#trace-hash"))
	require.Equal(t, hash, p.text("#trace-hash"))
	p.goTo(3)
	clip, _ := p.export(desk, clipEntry)
	decodeClip(t, clip)
	p.clickOn(`document.querySelector("dialog [aria-label=Close]")`)
	p.press(".tabs", "Scenario")
	p.press("#panel", "Edit")
	p.wait(`document.querySelector(".editor")?.shadowRoot?.querySelector(".cm-content")`)

	// If only part of a newer version has been deployed, the page keeps the older version.
	const update = `navigator.serviceWorker.getRegistration().then((r) => r.update())
		.then(() => new Promise((done) => navigator.serviceWorker.getRegistration().then((r) => {
			const coming = r.installing;
			if (!coming) return done("none");
			coming.onstatechange = () => done(coming.state);
		})))`
	server.put(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/index") {
			plain(first)(w, r)
			return
		}
		plain(second)(w, r)
	})
	require.Equal(t, "redundant", eval[string](p, update))
	p.reload()
	require.Equal(t, version, eval[string](p, shown))

	// Do not reload here: if the browser had already found the update, a reload would open the new
	// version without the notice. Instead, check for an update from the open page until it appears.
	server.put(plain(second))
	for asked := 0; !eval[bool](p, `window.said.includes("A newer version is ready")`); asked++ {
		require.Less(t, time.Duration(asked)*time.Second/4, patience)
		eval[bool](p, `navigator.serviceWorker.getRegistration().then((r) => r.update())
			.then(() => true, () => false)`)
		time.Sleep(time.Second / 4)
	}
	require.Equal(t, version, eval[string](p, shown))
	p.reload()
	require.NotEqual(t, version, eval[string](p, shown))
	require.Equal(t, []string{eval[string](p, shown)}, eval[[]string](p, `[...new Set(
		performance.getEntriesByType("resource").map((e) => e.name.split("?v=")[1])
			.filter((v) => v))]`))

	// When a node starts serving its own page at the same address, the cached site is dropped. The
	// page is replaced during the check, so the check retries on errors.
	node := playground.New(site, playground.Options{})
	server.put(node.ServeHTTP)
	require.NoError(t, chromedp.Do(p.ctx, chromedp.Reload()))
	require.Eventually(t, func() bool {
		own, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](`caches.keys().then((names) =>
			!names.length && !document.querySelector("link[rel=manifest]"))`,
			chromedp.EvalAwaitPromise))
		return err == nil && own
	}, patience, 50*time.Millisecond)
}
