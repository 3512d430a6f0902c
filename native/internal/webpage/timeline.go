package webpage

// This file draws a timeline as HTML that needs no script and no inline style. It writes the same
// markup as playground/src/timeline/view.ts, and a browser test compares the two. The template holds
// the rules of timeline.css.

import (
	"cmp"
	"fmt"
	"html"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/synodlab/synod/native/internal/timeline"
)

// These are shares of the period.
const (
	briefShare = 0.025 // on a phone, a shorter band is widened, and may overlap its neighbors
	wideGap    = 0.11  // the least distance between the labels of a wide axis
	narrowGap  = 0.22  // the same for a narrow axis
)

// styledKinds are the kinds that timeline.css has a pattern for.
var styledKinds = []timeline.Kind{
	timeline.Unknown, timeline.Leading, timeline.Down, timeline.Paused, timeline.Unheard,
	timeline.Critical, timeline.Warning, timeline.NoLeader, timeline.NoQuorum, timeline.Slow,
}

type timelineWriter struct {
	*timeline.Timeline
	out strings.Builder
}

// timelineHTML returns the markup of a timeline, or "" for nil.
func timelineHTML(t *timeline.Timeline) string {
	if t == nil {
		return ""
	}

	w := &timelineWriter{Timeline: t}
	w.printf(`<div class="timeline" role="group" aria-label="Timeline"><div class="timeline-lanes">`)
	w.writeAxis()
	for _, lane := range t.Lanes {
		w.writeLane(lane)
	}
	w.printf(`</div><p class="timeline-legend">%s</p></div>`, html.EscapeString(timeline.Legend))
	return w.out.String()
}

func (w *timelineWriter) printf(format string, args ...any) {
	fmt.Fprintf(&w.out, format, args...)
}

// share returns a duration as a share of the period.
func (w *timelineWriter) share(duration int64) float64 {
	return float64(duration) / float64(w.Length)
}

// place writes an element between two spacers. They are SVG elements because those take a
// percentage as an attribute, whereas the Content Security Policy forbids a style attribute.
func (w *timelineWriter) place(from, to int64, element string) {
	spacer := func(duration int64) string {
		percent := math.Round(w.share(duration)*10_000) / 100
		return fmt.Sprintf(`<svg aria-hidden="true" width="%g%%"></svg>`, percent)
	}
	w.printf(`<div class="timeline-layer">%s%s%s</div>`+"\n", spacer(from), element, spacer(w.Length-to))
}

func (w *timelineWriter) writeAxis() {
	wide := w.labeledTicks(wideGap)
	narrow := w.labeledTicks(narrowGap)

	w.printf(`<div class="timeline-axis" aria-hidden="true">`)
	for i, tick := range w.Ticks {
		classes := "timeline-tick"
		if slices.Contains(wide, i) {
			classes += " if-wide"
		}
		if slices.Contains(narrow, i) {
			classes += " if-narrow"
		}
		w.place(tick.At, w.Length,
			fmt.Sprintf(`<div class="%s"><span>%s</span></div>`, classes, html.EscapeString(tick.Label)))
	}
	w.printf(`</div>`)
}

// labeledTicks returns the indexes of the ticks whose labels are at least gap apart.
func (w *timelineWriter) labeledTicks(gap float64) (indexes []int) {
	var last int64
	for i, tick := range w.Ticks {
		if i == 0 || w.share(tick.At-last) >= gap {
			indexes = append(indexes, i)
			last = tick.At
		}
	}
	return indexes
}

func (w *timelineWriter) writeLane(lane timeline.Lane) {
	w.printf(`<div class="timeline-lane"><div class="timeline-name">%s</div>`, html.EscapeString(lane.Name))
	w.printf(`<div class="timeline-rows">`)
	for _, row := range lane.Rows {
		w.printf(`<div class="timeline-bar">`)
		for i, band := range row.Bands {
			w.writeBand(lane, band, row.Bands[i+1:])
		}
		w.printf(`</div><div class="timeline-captions">`)
		for _, caption := range row.Captions {
			w.writeCaption(caption)
		}
		w.printf(`</div>`)
	}
	w.printf(`</div></div>`)
}

func (w *timelineWriter) writeBand(lane timeline.Lane, band timeline.Band, later []timeline.Band) {
	covers := slices.DeleteFunc(slices.Clone(later), func(other timeline.Band) bool {
		return other.To <= band.From || band.To <= other.From
	})

	classes := "timeline-band " + kindClass(band.Kind)
	if band.Count > 0 {
		classes += " merged"
	}
	// The neighbors of a brief band would hide the width that it gains.
	if w.share(band.To-band.From) < briefShare && len(covers) == 0 {
		classes += " raised"
	}
	title := fmt.Sprintf("%s: %s (%s to %s)", lane.Name, band.Label, w.clock(band.From), w.clock(band.To))
	w.place(band.From, band.To,
		fmt.Sprintf(`<div class="%s" title="%s" role="img"></div>`, classes, html.EscapeString(title)))

	from, to := spaceForLabel(band, covers)
	w.place(from, to, fmt.Sprintf(`<div class="timeline-label %s" aria-hidden="true"><span>%s</span></div>`,
		kindClass(band.Kind), html.EscapeString(band.Label)))
}

func (w *timelineWriter) clock(at int64) string {
	return time.UnixMilli(w.Start + at).UTC().Format("15:04:05.0")
}

// spaceForLabel returns the longest part of a band that is not covered. It sorts covers.
func spaceForLabel(band timeline.Band, covers []timeline.Band) (from, to int64) {
	slices.SortStableFunc(covers, func(a, b timeline.Band) int { return cmp.Compare(a.From, b.From) })

	from = band.From
	to = band.From
	free := band.From
	for _, cover := range append(covers, timeline.Band{From: band.To, To: band.To}) {
		if cover.From-free > to-from {
			from = free
			to = cover.From
		}
		free = max(free, cover.To)
	}
	return from, to
}

func (w *timelineWriter) writeCaption(caption timeline.Caption) {
	w.printf(`<p>`)
	if caption.Kind != "" {
		w.printf(`<span class="timeline-sample %s"></span>`, kindClass(caption.Kind))
	}
	w.printf(`<span>%s</span></p>`, html.EscapeString(caption.Text))
}

// kindClass returns the class of a kind. One from a later release is drawn neutrally.
func kindClass(kind timeline.Kind) string {
	if slices.Contains(styledKinds, kind) {
		return "kind-" + string(kind)
	}
	return "kind-other"
}
