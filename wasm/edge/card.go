package main

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/synodlab/synod/core/diagram"
)

const (
	// The size that chats expect of og:image, px.
	cardWidth  = 1200
	cardHeight = 630

	cardSpanPx = 1000 // of time on a card: more would make its texts too small

	// The renderer's memory grows with the text, and with all that sticks out of the window.
	cardBytesMax   = 40 << 10
	cardOverhangPx = 150
)

// card returns the SVG that the worker makes a PNG of: the last events up to the link's position.
func (p *picture) card() ([]byte, error) {
	var d diagram.Diagram
	d.Layout(p.log, &p.options)
	sheet := p.sheet
	sheet.Theme, sheet.Link = diagram.ThemeLight, ""
	sheet.Title, sheet.About = shortened(sheet.Title), shortened(sheet.About)
	if sheet.To == 0 {
		// Without a position: up to what the run is about, and further if the card has room.
		filled, _ := slices.BinarySearch(d.Head, cardSpanPx)
		sheet.To = max(filled, cmp.Or(p.violation()+1, p.openAt+1))
	}
	if sheet.To > 0 {
		end := d.Head[sheet.To-1]
		sheet.From, _ = slices.BinarySearch(d.Head, end-cardSpanPx)
		sheet.Max = sheet.To
	}
	for {
		if sheet.To > 0 {
			d.Arrows = trimmed(d.Arrows, d.X[sheet.From], d.Head[sheet.To-1])
		}
		svg := diagram.AppendSVG(nil, &d, p.log, &p.options, &sheet)
		if len(svg) <= cardBytesMax {
			return resized(svg), nil
		}
		if sheet.To-sheet.From <= 1 {
			return nil, fmt.Errorf("%w of pixels: too much is under way; the SVG shows it",
				errTooLarge)
		}
		sheet.From = (sheet.From + sheet.To) / 2
	}
}

// trimmed returns arrows that begin and end near the window from x0 to x1.
func trimmed(arrows []diagram.Arrow, x0, x1 int32) []diagram.Arrow {
	arrows = slices.Clone(arrows)
	for i := range arrows {
		a := &arrows[i]
		a.X1, a.X2 = max(a.X1, x0-cardOverhangPx), min(a.X2, x1+cardOverhangPx)
	}
	return arrows
}

// resized gives an SVG the size of a card. Its viewBox then centres the drawing and makes it fit.
func resized(svg []byte) []byte {
	before, rest, _ := bytes.Cut(svg, []byte(` width="`))
	_, content, _ := bytes.Cut(rest, []byte(">"))
	return fmt.Appendf(nil, `%s width="%d" height="%d">%s`, before, cardWidth, cardHeight, content)
}

// shortened returns as much of a text as a preview has room for.
func shortened(text string) string {
	const most = 300
	if runes := []rune(text); len(runes) > most {
		return string(runes[:most]) + "…"
	}
	return text
}
