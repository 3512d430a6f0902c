package tests

import (
	"bytes"
	"cmp"
	"fmt"
	"image"
	"image/color"
	"image/gif"
	"image/png"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// A screenRecording films the whole window of Play. The page's clock stands still between two
// pictures, so the result does not depend on the speed of the machine.
type screenRecording struct {
	playTab
	pictures []image.Image
	delays   []int // in hundredths of a second
}

func recordScreen(p playTab) *screenRecording {
	p.do(`const realFrame = requestAnimationFrame;
		window.now = 0;
		window.requestAnimationFrame = (f) => realFrame(() => f(window.now));
		document.querySelector("#toast").hidden = true`)
	p.tap(playButton)
	return &screenRecording{playTab: p}
}

// hold adds the present picture, for a number of milliseconds.
func (r *screenRecording) hold(ms int) {
	shot, err := chromedp.Run(r.ctx, chromedp.CaptureScreenshot())
	require.NoError(r.t, err)
	picture, err := png.Decode(bytes.NewReader(shot))
	require.NoError(r.t, err)
	r.pictures, r.delays = append(r.pictures, picture), append(r.delays, ms/10)
}

// filmUntil lets time run until a condition holds. The film plays at one and a half times the
// speed.
func (r *screenRecording) filmUntil(condition string) {
	for !eval[bool](r.tab, "!!("+condition+")") {
		require.Less(r.t, len(r.pictures), 200, condition)
		r.hold(120)
		r.wait(fmt.Sprint(playheadJS, " > ", eval[int](r.tab, "window.now += 180, "+playheadJS)))
	}
}

// click clicks an element that acts on the cluster, and waits for the effect.
func (r *screenRecording) click(element string) {
	at := eval[int](r.tab, playheadJS)
	r.tap(element)
	r.wait(fmt.Sprint(playheadJS, " !== ", at))
}

// encode returns a GIF, in which each picture has only the pixels that have changed.
func (r *screenRecording) encode() []byte {
	counts := map[color.Color]int{}
	for _, picture := range r.pictures {
		for y := 0; y < picture.Bounds().Dy(); y += 3 {
			for x := 0; x < picture.Bounds().Dx(); x += 3 {
				counts[picture.At(x, y)]++
			}
		}
	}
	// Take the most frequent colors, but spend few on the shades that smooth the edges.
	palette := color.Palette{color.Transparent}
	for _, c := range slices.SortedFunc(maps.Keys(counts),
		func(a, b color.Color) int { return cmp.Compare(counts[b], counts[a]) }) {
		if len(palette) < 24 || (len(palette) < 128 && !similarColors(c, palette[1:].Convert(c))) {
			palette = append(palette, c)
		}
	}
	clip, nearest := gif.GIF{Delay: r.delays}, map[color.Color]uint8{}
	shown := image.NewPaletted(r.pictures[0].Bounds(), palette)
	for _, picture := range r.pictures {
		changes := image.NewPaletted(shown.Rect, palette)
		for i := range shown.Pix {
			c := picture.At(i%shown.Stride, i/shown.Stride)
			if nearest[c] == 0 {
				nearest[c] = uint8(1 + palette[1:].Index(c))
			}
			if index := nearest[c]; index != shown.Pix[i] {
				shown.Pix[i], changes.Pix[i] = index, index
			}
		}
		clip.Image = append(clip.Image, changes)
	}
	var file bytes.Buffer
	require.NoError(r.t, gif.EncodeAll(&file, &clip))
	return file.Bytes()
}

// TestRecordingOfPlayShowsALeaderReplacedAndADiskRepaired records the tutorial's clip. If
// SYNOD_PICTURE is set, it saves the clip to that file.
func TestRecordingOfPlayShowsALeaderReplacedAndADiskRepaired(t *testing.T) {
	testenv.Soak(t)
	testenv.Generator(t)
	t.Parallel()
	link := playLink(t, playScenario(t, "", 17_900))
	r := recordScreen(openPlay(t, viewport{width: 1120, height: 630}, link))
	r.filmUntil(playheadJS + " > 20300")
	r.hold(1200)
	r.click(suggestionJS)
	r.filmUntil(endingJS)
	r.awaitText(".ending", "S2 took over")
	r.hold(3000)

	r.chooseStep("Damage a disk")
	r.filmUntil(playheadJS + " > 20300")
	r.hold(1200)
	r.click(suggestionJS)
	r.hold(1000)
	r.filmUntil(endingJS)
	r.awaitText(".ending", "S3 got its log back")
	r.hold(3500)

	file := r.encode()
	require.Less(t, len(file), 1_000_000)
	if name := os.Getenv("SYNOD_PICTURE"); name != "" {
		require.NoError(t, os.WriteFile(name, file, 0o644))
	}
}
