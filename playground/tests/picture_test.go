package tests

import (
	"os"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// TestThePageShowsWhatTheReadmeDoes goes where the README's picture was taken, and takes it anew if
// a file is named for it.
func TestThePageShowsWhatTheReadmeDoes(t *testing.T) {
	t.Parallel()
	text := playText(t, "at 20500ms crash S1\n", 34_890)
	p := openPlay(t, desk, playLink(t, text))
	p.hasRole("S1", "stopped")
	p.shows(".says", "asks the others to accept")
	if file := os.Getenv("SYNOD_PICTURE"); file != "" {
		p.wait(`!document.querySelector("#toast").hasChildNodes()`)
		picture, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(file, picture, 0o644))
	}
}
