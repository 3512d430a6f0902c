// Package tests tests the page in a real browser. It builds the page and the core from this
// checkout, and serves them on loopback. Set SYNOD_PAGE to the path of a page archive to test a
// prebuilt page instead.
//
// # Writing a test
//
//   - Call t.Parallel, and open your own tab. A test that copies or pastes must call useClipboard.
//   - open shows a scenario in the Workbench. Use openShared for the page that the recipient of a
//     link gets.
//   - Start a slow test with testenv.Soak(t). Each feature needs one test without that call, listed
//     in features_test.go.
//   - Click with the helpers in pointer_test.go, which aim at the drawn pixels.
//   - Never wait for a transient state. Hold the page in it with playUntil, openPausedSearch or
//     keepToasts.
//   - Set SYNOD_LATE=50 to delay every frame and worker message by 50 ms. This exposes a test that
//     reads the page too early.
package tests

import (
	"archive/zip"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario/library"
	"github.com/synodlab/synod/playground"
)

func init() { testenv.DisableCache() }

// All tests share the built page, its server and the browser.
var (
	archive string // the path of the built page's archive
	site    fs.FS  // the files in the archive
	address string
	browser context.Context // the single browser in which every test opens its tabs
)

func TestMain(m *testing.M) { os.Exit(runTests(m)) }

func runTests(m *testing.M) int {
	if missing := testenv.NodeModules("../..", "playground"); missing != nil {
		return skipAll(missing)
	}
	chromium, missing := testenv.Chromium()
	if missing != nil {
		return skipAll(missing)
	}
	dir, err := os.MkdirTemp("", "synod-page")
	if err != nil {
		fmt.Println(err)
		return 1
	}
	defer os.RemoveAll(dir)

	stop, err := launchBrowser(chromium, filepath.Join(dir, "browser"))
	defer stop()
	if err != nil {
		return skipAll(fmt.Errorf("%s cannot start: %w", chromium, err))
	}

	archive = os.Getenv("SYNOD_PAGE")
	if archive == "" {
		archive = filepath.Join(dir, "page.zip")
		if err := buildPage(dir, archive); err != nil {
			fmt.Println("building the page:", err)
			return 1
		}
	}
	files, err := zip.OpenReader(archive)
	if err != nil {
		fmt.Println("reading the page:", err)
		return 1
	}
	defer files.Close()
	site = files
	server := httptest.NewServer(playground.New(site, playground.Options{}))
	defer server.Close()
	address = server.URL
	status := m.Run()
	fmt.Printf("%d clicks needed %d retries\n", clicks.all.Load(), clicks.retried.Load())
	return status
}

// skipAll records that this machine cannot build or show the page, and returns the exit status.
func skipAll(reason error) int {
	if err := testenv.Skipped("playground/tests", reason.Error()); err != nil {
		fmt.Println(err)
		return 1
	}
	fmt.Println("skipped:", reason)
	return 0
}

// launchBrowser starts the browser. The caller must call stop even after an error.
func launchBrowser(chromium, data string) (stop func(), err error) {
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(chromium),
		chromedp.NoSandbox, chromedp.DisableGPU, chromedp.UserDataDir(data),
		// Each tab has its own window. Keep Chromium from loading internal pages for each window's
		// invisible toolbar. A test's scripts reach a sandboxed frame only in the tab's own process.
		chromedp.Flag("disable-features", "Translate,BlinkGenPropertyTrees,IsolateSandboxedIframes,"+
			"WebUIOmniboxPopup,WebUIOmniboxAimPopup,InitialWebUI,PreloadTopChromeWebUI"),
		// Tests use this host name to load the page in an insecure context, where fewer browser
		// APIs are available.
		chromedp.Flag("host-resolver-rules", "MAP page.test 127.0.0.1"))
	allocator, end := chromedp.NewExecAllocator(context.Background(), options...)
	ctx, leave := chromedp.NewContext(allocator)
	browser = ctx
	return func() { leave(); end() }, chromedp.Do(ctx)
}

// buildPage builds the page into an archive like the one that the synod command embeds. It puts the
// WebAssembly core and the scenario library in dir. It compiles the core unless SYNOD_WASM gives
// the path of a prebuilt one.
func buildPage(dir, archive string) error {
	wasm, libraryFile := os.Getenv("SYNOD_WASM"), filepath.Join(dir, "library.json")
	if wasm == "" {
		wasm = filepath.Join(dir, "synod.wasm")
		err := runInRepoRoot(exec.Command("go", "run", "./wasm/synod/pack", "-o", wasm))
		if err != nil {
			return err
		}
	}
	if err := os.WriteFile(libraryFile, libraryEntries(), 0o600); err != nil {
		return err
	}
	return runInRepoRoot(exec.Command("go", "run", "./playground/bundle", "-wasm", wasm,
		"-library", libraryFile, "-archive", archive))
}

func runInRepoRoot(c *exec.Cmd) error {
	c.Dir = filepath.Join("..", "..")
	if output, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", c.Args, err, output)
	}
	return nil
}

// libraryEntries returns the scenario library in the format of `synod library --json`.
func libraryEntries() []byte {
	cards, err := library.Index()
	if err != nil {
		panic(err) // the library has its own tests
	}
	type entry struct {
		ID       string   `json:"id"`
		Title    string   `json:"title"`
		Topic    string   `json:"topic"`
		Rank     int      `json:"rank"`
		Document string   `json:"document"`
		Source   string   `json:"source"`
		Place    string   `json:"place"`
		Text     string   `json:"text"`
		Next     []string `json:"next"`
		Previous []string `json:"previous"`
	}
	all := make([]entry, len(cards))
	for i, c := range cards {
		all[i] = entry{c.ID, c.Title, c.Topic, c.Rank, c.Document, c.Source, c.Place, c.Text,
			append([]string{}, c.Next...), append([]string{}, c.Previous...)}
	}
	data, err := json.Marshal(all)
	if err != nil {
		panic(err) // cannot happen, since the entries hold only strings
	}
	return data
}
