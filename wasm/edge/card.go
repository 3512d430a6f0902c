package main

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/synodlab/synod/core/diagram"
)

const (
	// cardWidth and cardHeight are the size in pixels that chat apps expect of an og:image.
	cardWidth  = 1200
	cardHeight = 630

	// cardSpanPx is how many pixels of the time axis a preview image shows. Showing more would make
	// the labels too small to read.
	cardSpanPx = 1000

	// These limits bound the PNG renderer's memory, which grows with the size of the SVG and with
	// how far the arrows extend beyond the visible area.
	maxCardBytes   = 40 << 10
	cardOverhangPx = 150
)

// cardSVG returns the SVG from which the Worker renders a PNG preview. It shows the events just
// before the position that the link selects.
func (p *picture) cardSVG() ([]byte, error) {
	var d diagram.Diagram
	d.Layout(p.log, &p.options)
	sheet := p.sheet
	sheet.Theme, sheet.Link = diagram.ThemeLight, ""
	sheet.Title, sheet.About = truncateForPreview(sheet.Title), truncateForPreview(sheet.About)
	if sheet.To == 0 {
		// The link selects no position. End the image at the first violation or, if there is none,
		// at the scenario's `open here` line. Include later events too if they fit.
		filled, _ := slices.BinarySearch(d.Head, cardSpanPx)
		sheet.To = max(filled, cmp.Or(p.firstViolation()+1, p.openAt+1))
	}
	if sheet.To > 0 {
		end := d.Head[sheet.To-1]
		sheet.From, _ = slices.BinarySearch(d.Head, end-cardSpanPx)
		sheet.Max = sheet.To
	}
	for {
		if sheet.To > 0 {
			d.Arrows = clipArrows(d.Arrows, d.X[sheet.From], d.Head[sheet.To-1])
		}
		svg := diagram.AppendSVG(nil, &d, p.log, &p.options, &sheet)
		if len(svg) <= maxCardBytes {
			return resizeToCard(svg), nil
		}
		if sheet.To-sheet.From <= 1 {
			return nil, fmt.Errorf("%w: too many messages are in flight for a PNG; "+
				"request the SVG instead", errTooLarge)
		}
		sheet.From = (sheet.From + sheet.To) / 2
	}
}

// clipArrows returns a copy of arrows, clipped so that no arrow extends more than cardOverhangPx
// beyond the visible range from x0 to x1.
func clipArrows(arrows []diagram.Arrow, x0, x1 int32) []diagram.Arrow {
	arrows = slices.Clone(arrows)
	for i := range arrows {
		a := &arrows[i]
		a.X1, a.X2 = max(a.X1, x0-cardOverhangPx), min(a.X2, x1+cardOverhangPx)
	}
	return arrows
}

// resizeToCard sets the width and height of an SVG to those of a preview image. The SVG's viewBox
// then centers the drawing and scales it to fit.
func resizeToCard(svg []byte) []byte {
	before, rest, _ := bytes.Cut(svg, []byte(` width="`))
	_, content, _ := bytes.Cut(rest, []byte(">"))
	return fmt.Appendf(nil, `%s width="%d" height="%d">%s`, before, cardWidth, cardHeight, content)
}

// truncateForPreview truncates text to the length that a link preview can show.
func truncateForPreview(text string) string {
	const most = 300
	if runes := []rune(text); len(runes) > most {
		return string(runes[:most]) + "…"
	}
	return text
}
