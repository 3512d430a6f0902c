package tests

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestExportedGIFShowsALeaderBeingReplaced(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openPlay(t, desktop,
		playLink(t, playScenario(t, "at 20500ms crash S1\n", midWriteMs+12_000)))
	p.awaitRole("S1", "stopped")
	file, captions := p.export(desktop, clipEntry)
	first, last, seconds := decodeClip(t, file)
	require.InDelta(t, 14.5, seconds, 0.1)
	newLeader := p.fillColor(".server.leader .disc")
	require.Less(t, countPixels(first, newLeader), 200)
	require.Greater(t, countPixels(last, newLeader), 2000)
	// The page's caption stays with the step's result, and narrates the present below it.
	require.Contains(t, captions, strings.TrimPrefix(p.text(".narration .because"), "Now: "))
	require.NotContains(t, captions, "Safeguard")
	require.Less(t, len(file), 1_000_000)
}

// TestClusterFitsThePreviewPicture takes the picture with which other sites show a link to the
// static site. If SYNOD_PREVIEW is set, it saves the picture to that file.
func TestClusterFitsThePreviewPicture(t *testing.T) {
	testenv.Soak(t)
	testenv.Generator(t)
	t.Parallel()
	p := pausedPlay(t, viewport{width: 1200, height: 630})
	p.wait(fullyVisible(".cluster-view") + " && !" + textOf("#toast"))
	picture, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
	require.NoError(t, err)
	if name := os.Getenv("SYNOD_PREVIEW"); name != "" {
		require.NoError(t, os.WriteFile(name, picture, 0o644))
	}
}

// screenshotWindow is a small laptop's. In a narrower one, the Workbench's legend is cut off.
var screenshotWindow = viewport{width: 1366, height: 768}

// screenshot takes a picture for the manual. If SYNOD_SCREENSHOTS is set, it saves the picture in
// that directory.
func (p *tab) screenshot(name string) {
	p.t.Helper()
	p.wait("!" + textOf("#toast"))
	p.do("document.activeElement.blur()")
	picture, err := chromedp.Call(p.ctx, page.CaptureScreenshot,
		page.CaptureScreenshotParams{Format: "webp"})
	require.NoError(p.t, err)
	require.Less(p.t, len(picture.Data), 100_000)
	if dir := os.Getenv("SYNOD_SCREENSHOTS"); dir != "" {
		require.NoError(p.t, os.WriteFile(filepath.Join(dir, name), picture.Data, 0o644))
	}
}

func TestRealClusterFitsItsScreenshot(t *testing.T) {
	testenv.Soak(t)
	testenv.Generator(t)
	t.Parallel()
	p := openLocalCluster(t, screenshotWindow)
	p.awaitText(".vitals", "1 more failure")
	p.do(element(".proceed .filled") + ".focus()")
	p.finishStep("Kill the leader")
	p.awaitText(".narration", "3 of 3 nodes are up")
	p.wait(fullyVisible(".measured") + " && " + fullyVisible(".cluster-view"))
	p.wait(element(".incident .timeline") + " && " + fullyVisible(".incident-account"))

	// The counts in the picture of the nodes can lag behind the result of the step.
	p.wait(`(() => {
		const numbers = (text, pattern) =>
			[...text.replaceAll(",", "").matchAll(pattern)].map((match) => Number(match[1]));
		const [writes] = numbers(document.body.textContent, /all (\d+) confirmed/g);
		const labels = [...document.querySelectorAll(".cluster-view text")];
		const entries = labels.flatMap((label) => numbers(label.textContent, /^(\d+) entries/g));
		return entries.length === 3 && entries.every((count) => count >= writes);
	})()`)
	p.screenshot("cluster.webp")
}

func TestWorkbenchFitsItsScreenshot(t *testing.T) {
	testenv.Soak(t)
	testenv.Generator(t)
	t.Parallel()
	p := open(t, screenshotWindow, "#workbench")
	p.dispatchKey("End")
	p.settle()
	p.wait(fullyVisible("#legend .key"))
	p.screenshot("workbench.webp")
}
