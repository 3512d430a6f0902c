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

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/target"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/playground"
)

// networkProfile describes the network connection to a server. The zero value is unthrottled
// loopback.
type networkProfile struct {
	bitsPerSecond float64
	latency       time.Duration // added to each request
}

// fast4G matches the "Fast 4G" throttling preset of browser developer tools.
var fast4G = networkProfile{bitsPerSecond: 9e6, latency: 165 * time.Millisecond}

// slow4G is a slow mobile connection.
var slow4G = networkProfile{bitsPerSecond: 1.6e6, latency: 150 * time.Millisecond}

// staticServer is a minimal static web server. It serves the files of a directory without
// compression, and does not know the MIME type of .wasm files. A test can replace its handler while
// it runs.
type staticServer struct {
	*httptest.Server
	handler   atomic.Value // http.HandlerFunc
	bytesSent atomic.Int64 // bytes
	// bytesBeforeEditor is the number of bytes that were sent before the page requested its editor.
	// The page does that when it is idle after drawing the first picture.
	bytesBeforeEditor atomic.Int64
}

func serveStatic(t testing.TB, dir string, l networkProfile) *staticServer {
	s := &staticServer{}
	s.setHandler(staticHandler(dir))
	s.Server = httptest.NewUnstartedServer(http.HandlerFunc(
		func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(l.latency)
			// The page requests these files only after it has drawn its first picture.
			if strings.HasPrefix(r.URL.Path, "/chunk-editor") || r.URL.Path == "/offline.js" {
				s.bytesBeforeEditor.CompareAndSwap(0, s.bytesSent.Load())
			}
			s.handler.Load().(http.HandlerFunc)(w, r)
		}))
	s.Listener = &throttledListener{Listener: s.Listener, profile: l, bytesSent: &s.bytesSent}
	s.Start()
	t.Cleanup(s.Close)
	return s
}

func (s *staticServer) setHandler(h http.HandlerFunc) { s.handler.Store(h) }

func staticHandler(dir string) http.HandlerFunc {
	files := http.FileServer(http.Dir(dir))
	return func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, ".wasm") {
			w.Header().Set("Content-Type", "application/octet-stream")
		}
		files.ServeHTTP(w, r)
	}
}

// dropConnection simulates a server that is down. It closes each connection without responding.
func dropConnection(w http.ResponseWriter, _ *http.Request) {
	if c, _, err := w.(http.Hijacker).Hijack(); err == nil {
		_ = c.Close()
	}
}

// throttledListener is a listener whose connections share one link with limited bandwidth.
type throttledListener struct {
	net.Listener
	profile   networkProfile
	bytesSent *atomic.Int64
	mu        sync.Mutex
	idleAt    time.Time // when all earlier writes will have been sent
}

func (n *throttledListener) Accept() (net.Conn, error) {
	c, err := n.Listener.Accept()
	return &throttledConn{c, n}, err
}

type throttledConn struct {
	net.Conn
	listener *throttledListener
}

func (c *throttledConn) Write(data []byte) (written int, err error) {
	for len(data) > 0 && err == nil {
		part := data[:min(len(data), 16<<10)]
		c.listener.send(len(part))
		var n int
		n, err = c.Conn.Write(part)
		written, data = written+n, data[n:]
	}
	return written, err
}

func (n *throttledListener) send(bytes int) {
	n.bytesSent.Add(int64(bytes))
	if n.profile.bitsPerSecond == 0 {
		return
	}
	n.mu.Lock()
	if now := time.Now(); n.idleAt.Before(now) {
		n.idleAt = now
	}
	n.idleAt = n.idleAt.Add(time.Duration(float64(8*bytes) / n.profile.bitsPerSecond * 1e9))
	wait := time.Until(n.idleAt)
	n.mu.Unlock()
	time.Sleep(wait)
}

// makeSite turns the built page into a static site, as `make site` does, and returns its directory.
func makeSite(t testing.TB, more ...string) string {
	t.Helper()
	page, err := filepath.Abs(archive)
	require.NoError(t, err)
	dir := filepath.Join(t.TempDir(), "site")
	ctx, stop := context.WithTimeout(t.Context(), waitLimit)
	defer stop()
	require.NoError(t, runInRepoRoot(exec.CommandContext(ctx, "go", append([]string{"run",
		"./playground/bundle", "-page", page, "-out", dir}, more...)...)))
	return dir
}

// firstPictureMsJS is an expression for the milliseconds from the navigation until the first
// picture appears.
const firstPictureMsJS = `new Promise((seen) => {
	const look = () => document.querySelector("#diagram[data-position], .cluster-view")
		? seen(performance.now()) : requestAnimationFrame(look);
	look();
})`

// This test counts the bytes needed for the first picture, which determine the load time on any
// connection. Timing would be unreliable while other tests run, so `make bench-page` measures that
// instead.
func TestFirstRenderDownloadsAbout2MBFromAPlainFileServer(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	dir := makeSite(t)
	for fragment, limit := range map[string]int64{"": 2 << 20, "#learn": 2_200_000} {
		server := serveStatic(t, dir, networkProfile{})
		eval[float64](navigate(t, desktop, server.URL, fragment), firstPictureMsJS)
		counted := func() bool { return server.bytesBeforeEditor.Load() > 0 }
		require.Eventually(t, counted, waitLimit, time.Second/10)
		t.Logf("%q needs %d bytes", fragment, server.bytesBeforeEditor.Load())
		require.Less(t, server.bytesBeforeEditor.Load(), limit)
	}
}

func TestLibraryIsAvailableRightAfterALessonOpens(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "#learn")
	p.do(`location.hash = "#L-08"`)
	p.awaitText("h1", "preempt each other")
}

// reload reloads the page, as the browser's reload button does.
func (p *tab) reload() {
	p.t.Helper()
	require.NoError(p.t, chromedp.Do(p.ctx, chromedp.Reload()))
	// The new document may not have been parsed yet.
	p.wait(`document.querySelector("#diagram")?.dataset.position !== undefined`)
	p.settle()
}

// detachFromWorkers detaches the debugger from the tab's workers. If a request restarts the old
// service worker during an update, the new one waits until Chromium stops the old one as idle. That
// takes half a minute, but it never happens while a debugger is attached.
func (p *tab) detachFromWorkers() {
	p.t.Helper()
	detach := chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, target.SetAutoAttach, target.SetAutoAttachParams{})
		return err
	})
	require.NoError(p.t, chromedp.Do(p.ctx, detach))
}

// pageVersionJS is an expression for the version of the loaded page.
const pageVersionJS = `document.querySelector("script[src]").src.split("?v=")[1]`

func TestStaticSiteWorksOfflineAndNeverMixesCachedVersions(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	first, second := makeSite(t), makeSite(t, "-public-url", "https://example.test/")
	server := serveStatic(t, first, networkProfile{})
	p := openAt(t, desktop, server.URL, "#K-15")
	p.wait(`navigator.serviceWorker.controller`)
	p.wait(textOf("#trace-hash"))
	hash, version := p.text("#trace-hash"), eval[string](p, pageVersionJS)

	server.setHandler(dropConnection)
	p.do(`location.hash = "#paxos.ballots"`)
	p.awaitText("h1", "ballot number")
	p.settle()
	p.reload()
	p.awaitText(detailsOf("Oslo"), "promised 2")
	p.do(`location.hash = "#paxos.your-ballot"`)
	p.clickDecision(desktop, "Start the exercise")
	p.runBallot(desktop)
	p.awaitText(".goal", "without a mistake")
	p.do(`location.hash = "#write"`)
	p.awaitText(".writer-checks", "All checks pass")
	p.appendToTitle(desktop, " offline")
	p.awaitText("h1", "offline")
	p.do(`location.hash = "#K-15"`)
	p.wait(`!document.querySelector(".lesson")`)
	p.settle()
	p.reload()
	p.wait(textOf("#trace-hash"))
	require.Equal(t, hash, p.text("#trace-hash"))
	p.goTo(3)
	clip, _ := p.export(desktop, clipEntry)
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
	server.setHandler(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/index") {
			staticHandler(first)(w, r)
			return
		}
		staticHandler(second)(w, r)
	})
	require.Equal(t, "redundant", eval[string](p, update))
	p.reload()
	require.Equal(t, version, eval[string](p, pageVersionJS))

	// Do not reload here: if the browser had already found the update, a reload would open the new
	// version without the notice. Instead, check for an update from the open page until it appears.
	p.detachFromWorkers()
	server.setHandler(staticHandler(second))
	for asked := 0; !eval[bool](p, `window.said.includes("A newer version is ready")`); asked++ {
		workers := eval[string](p, `navigator.serviceWorker.getRegistration()
			.then((r) => r.update())
			.then((r) => [r.installing, r.waiting, r.active].map((w) => w?.state).join(), String)`)
		require.Less(t, time.Duration(asked)*time.Second/4, waitLimit,
			"the installing, waiting and active workers: %s", workers)
		time.Sleep(time.Second / 4)
	}
	require.Equal(t, version, eval[string](p, pageVersionJS))
	p.reload()
	require.NotEqual(t, version, eval[string](p, pageVersionJS))
	require.Equal(t, []string{eval[string](p, pageVersionJS)}, eval[[]string](p, `[...new Set(
		performance.getEntriesByType("resource").map((e) => e.name.split("?v=")[1])
			.filter((v) => v))]`))

	// When a node starts serving its own page at the same address, the cached site is dropped. The
	// page is replaced during the check, so the check retries on errors.
	node := playground.New(site, playground.Options{})
	server.setHandler(node.ServeHTTP)
	require.NoError(t, chromedp.Do(p.ctx, chromedp.Reload()))
	require.Eventually(t, func() bool {
		own, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](`caches.keys().then((names) =>
			!names.length && !document.querySelector("link[rel=manifest]"))`,
			chromedp.EvalAwaitPromise))
		return err == nil && own
	}, waitLimit, 50*time.Millisecond)
}
