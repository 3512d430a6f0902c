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
	p := open(t, view{width: 1280, height: 760}, "#M-20")
	p.wait(`document.querySelector(".chip.later")`)
	p.do(`[...document.querySelectorAll(".chip")]
		.find((c) => c.textContent.includes("order")).click()`)
	p.shows(".meaning", "all servers execute in the same order")
	p.shows(".happening", "S2 executes m2")
	if file := os.Getenv("SYNOD_PICTURE"); file != "" {
		picture, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(file, picture, 0o644))
	}
}
