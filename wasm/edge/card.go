package main

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/synodlab/synod/core/diagram"
)

const (
	// previewWidthPx and previewHeightPx are the size in pixels that chat apps expect of an
	// og:image.
	previewWidthPx  = 1200
	previewHeightPx = 630

	// previewTimeAxisPx is how many pixels of the time axis a preview image shows. Showing more
	// would make the labels too small to read.
	previewTimeAxisPx = 1000

	// These limits bound the PNG renderer's memory, which grows with the size of the SVG and with
	// how far the arrows extend beyond the visible area.
	maxPreviewSVGBytes = 40 << 10
	maxArrowOverhangPx = 150
)

// renderLinkPreviewSVG returns the SVG from which the Worker renders a PNG preview. It shows the
// events just before the position that the link selects.
func (t *traceDiagram) renderLinkPreviewSVG() ([]byte, error) {
	var d diagram.Diagram
	d.Layout(t.events, &t.layoutOptions)

	sheet := t.svgOptions
	sheet.Theme = diagram.ThemeLight
	sheet.Link = ""
	sheet.Title = truncateForPreview(sheet.Title)
	sheet.About = truncateForPreview(sheet.About)

	if sheet.To == 0 {
		// The link selects no position. End the image at the first violation or, if there is none,
		// at the scenario's `open here` line. Include later events too if they fit.
		filled, _ := slices.BinarySearch(d.Head, previewTimeAxisPx)
		sheet.To = max(filled, cmp.Or(t.firstViolation()+1, t.firstShownEvent+1))
	}
	if sheet.To > 0 {
		end := d.Head[sheet.To-1]
		sheet.From, _ = slices.BinarySearch(d.Head, end-previewTimeAxisPx)
		sheet.Max = sheet.To
	}

	for {
		if sheet.To > 0 {
			d.Arrows = clipMessageArrows(d.Arrows, d.X[sheet.From], d.Head[sheet.To-1])
		}
		svg := diagram.AppendSVG(nil, &d, t.events, &t.layoutOptions, &sheet)
		if len(svg) <= maxPreviewSVGBytes {
			return resizeForPreview(svg), nil
		}
		if sheet.To-sheet.From <= 1 {
			return nil, fmt.Errorf("%w: too many messages are in flight for a PNG; request the SVG instead",
				errTooLargeToDraw)
		}
		sheet.From = (sheet.From + sheet.To) / 2
	}
}

// clipMessageArrows returns a copy of arrows, clipped so that no arrow extends more than
// maxArrowOverhangPx beyond the visible range from x0 to x1.
func clipMessageArrows(arrows []diagram.Arrow, x0, x1 int32) []diagram.Arrow {
	arrows = slices.Clone(arrows)
	for i := range arrows {
		a := &arrows[i]
		a.X1 = max(a.X1, x0-maxArrowOverhangPx)
		a.X2 = min(a.X2, x1+maxArrowOverhangPx)
	}
	return arrows
}

// resizeForPreview sets the width and height of an SVG to those of a preview image. The SVG's
// viewBox then centers the drawing and scales it to fit.
func resizeForPreview(svg []byte) []byte {
	before, rest, _ := bytes.Cut(svg, []byte(` width="`))
	_, content, _ := bytes.Cut(rest, []byte(">"))
	return fmt.Appendf(nil, `%s width="%d" height="%d">%s`, before, previewWidthPx, previewHeightPx,
		content)
}

// truncateForPreview truncates text to the length that a link preview can show.
func truncateForPreview(text string) string {
	const most = 300
	if runes := []rune(text); len(runes) > most {
		return string(runes[:most]) + "…"
	}
	return text
}
