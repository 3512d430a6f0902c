package diagram

// eventGlyphs are the SVG shapes of the event symbols, centered on (0, 0) and about 10 px wide.
// They can be distinguished without color. The CSS class f fills a shape with its owner's color, s
// outlines it in that color, and p fills it with the background color.
var eventGlyphs = [...]struct{ name, shape string }{
	Promise:   {"promise", `<circle class="s p" r="4"/>`},
	Accept:    {"accept", `<circle class="f e" r="4.6"/>`},
	Chosen:    {"chosen", badgeCircleSVG + `<path class="i" d="M-3.5 0.2L-1 2.9L3.6-2.7"/>`},
	Execute:   {"execute", `<rect class="f e" x="-4.5" y="-4.5" width="9" height="9" rx="1"/>`},
	Reply:     {"reply", `<rect class="s p" x="-4" y="-4" width="8" height="8" rx="1"/>`},
	Lead:      {"lead", `<path class="f e" d="` + starPathData + `"/>`},
	StepDown:  {"step-down", `<path class="s p" d="` + starPathData + `"/>`},
	Timer:     {"timer", `<circle class="s p" r="4.6"/><path class="s" d="M0-2.8V0H2.4"/>`},
	Write:     {"write", `<path class="q p" d="M-2.5-2.5h5v5h-5z"/>`},
	Sync:      {"sync", `<path class="q g" d="M-2.5-2.5h5v5h-5z"/>`},
	Crash:     {"crash", `<path class="v e" d="M2-9L-5.5 1.5H-.8L-2 9L5.5-1.5H.8Z"/>`},
	Restart:   {"restart", `<path class="g e" d="M-4-6L6.5 0L-4 6Z"/>`},
	Configure: {"configure", `<path class="s p" d="M-5 0L-2.5-4.4H2.5L5 0L2.5 4.4H-2.5Z"/>`},
	Note:      {"note", `<circle class="q p" r="3"/>`},
	Violation: {"violation", `<path class="v e" d="M0-8L8 0L0 8L-8 0Z"/>` + exclamationMarkSVG},
	Proposes:  {"proposes", `<circle class="f e" r="3.2"/>`},
	Refuses:   {"refuses", `<circle class="s p" r="4.6"/><path class="s" d="M-3.2 3.2L3.2-3.2"/>`},
	Suspects:  {"suspects", `<path class="q p" d="M0-4.5L4.5 0L0 4.5L-4.5 0Z"/>`},
	Trusts:    {"trusts", `<path class="q g" d="M0-4.5L4.5 0L0 4.5L-4.5 0Z"/>`},
	Waits:     {"waits", `<path class="s p" d="M-3.6-5H3.6L-3.6 5H3.6Z"/>`},
	Commits:   {"commits", badgeCircleSVG + `<path class="i" d="M-3.5 0.2L-1 2.9L3.6-2.7"/>`},
	Aborts:    {"aborts", badgeCircleSVG + `<path class="i" d="M-3-3L3 3M-3 3L3-3"/>`},
	Alarm:     {"alarm", `<path class="v e" d="M0-8L7.5 5.5H-7.5Z"/>` + exclamationMarkSVG},
}

const (
	badgeCircleSVG     = `<circle class="f e" r="7"/>`
	exclamationMarkSVG = `<path class="i" d="M0-3.5V1.2M0 3.4v.6"/>`
	starPathData       = "M0-6.8L1.7-2.3L6.5-2.1L2.7.9L4 5.5L0 2.8L-4 5.5L-2.7.9L-6.5-2.1L-1.7-2.3Z"
)

// arrowShapes holds the SVG shapes of arrowheads, and of the symbols that are drawn on an arrow.
// Each arrowhead has its tip at (0, 0) and points along the x axis.
var arrowShapes = [...]struct{ name, shape string }{
	{"h0", `<path class="f" d="M-1 0L-9.5-3.6V3.6Z"/>`},
	{"h1", `<path class="s" d="M-8.5-4L-1 0L-8.5 4"/>`},
	{"h2", `<path class="f" d="M-1 0L-8.5-3.6V3.6ZM-7.5 0L-15-3.6V3.6Z"/>`},
	{"h3", `<path class="s" d="M-2.5-5V5M-6.5-3.5V3.5"/>`},
	{"h4", `<path class="s p" d="M-1 0L-6-3.7L-11 0L-6 3.7Z"/>`},
	{"cross", `<path class="x" d="M-4.5-4.5L4.5 4.5M-4.5 4.5L4.5-4.5"/>`},
	{"h5", `<path class="f" d="M3-1h2v2h-2zM8-1h2v2h-2zM13-1h2v2h-2z"/>`},
	{"copy", `<circle class="s p" r="3"/>`},
	{"held", `<circle class="p" r="6"/><path class="x" d="M-2-4V4M2-4V4"/>`},
	{"corrupt", `<circle class="p" r="6"/><path class="x" d="M-5 2L-2-3L1 3L4-3"/>`},
}

// inFlightArrowhead is the arrowhead for a message that is still in flight.
const inFlightArrowhead = 5

// writeShapeDefs defines the shapes that this picture uses.
func (sr *svgRenderer) writeShapeDefs() {
	ax, ay := sr.toSVGPoint(sr.axisStart, 0)
	sr.writeRaw(`<defs><clipPath id="synod-window">`)
	if sr.layout.opt.Vertical {
		_, end := sr.toSVGPoint(sr.axisEnd, 0)
		sr.printf(`<rect x="0" y="%" width="%" height="%"/>`, ay-sr.rowMargin, sr.width,
			end-ay+2*sr.rowMargin)
	} else {
		sr.printf(`<rect x="%" y="0" width="%" height="%"/>`, ax-10, sr.axisEnd-sr.axisStart+20,
			sr.legendTop)
	}
	sr.writeRaw("</clipPath>")
	for _, g := range arrowShapes {
		sr.defineShape(g.name, g.shape)
	}
	for kind, g := range eventGlyphs {
		if sr.legendContents.markKinds[kind] {
			sr.defineShape(g.name, g.shape)
		}
	}
	sr.writeRaw("</defs>\n")
}

func (sr *svgRenderer) defineShape(name, shape string) {
	sr.writeRaw(`<g id="synod-` + name + `">` + shape + "</g>")
}

// drawCalloutLines draws a thin line from each label above the diagram to the event that it
// describes. For a violation, the line crosses all lifelines.
func (sr *svgRenderer) drawCalloutLines() {
	last := sr.lastRowOffset()
	for k := range sr.visibleEventMarks() {
		m := &sr.layout.Marks[k]
		if m.Lane < FirstHeader || m.Lane == NoLane {
			continue
		}
		to := last + sr.rowMargin - 6
		if m.Row != NoRow && m.Kind != Violation {
			to = sr.rowOffset(m.Row) - 4
		}
		x, y := sr.toSVGPoint(m.X, 0)
		if sr.layout.opt.Vertical {
			sr.writeRaw(`<path class="` + calloutCSSClass(m.Kind))
			sr.printf(`" d="M% %h%"/>`, x-sr.rowHeight/2, y,
				last+sr.rowHeight)
			continue
		}
		top := sr.originY - sr.headerRowOffsets[m.Lane-FirstHeader] - 10
		sr.writeRaw(`<path class="` + calloutCSSClass(m.Kind))
		sr.printf(`" d="M% %V%"/>`, x, top, y+to)
	}
}

func calloutCSSClass(k MarkKind) string {
	if k == Violation || k == Alarm {
		return "hair bad"
	}
	return "hair"
}

func eventLabelCSSClass(k MarkKind) string {
	switch k {
	case Violation, Alarm:
		return "t bad"
	case Note:
		return "t said"
	case Chosen, Execute, Reply, Commits, Aborts:
		return "t value"
	}
	return "t"
}

// drawEventMarks draws the symbol of each event at a node. An event that has no node gets only a
// label.
func (sr *svgRenderer) drawEventMarks() {
	for k := range sr.visibleEventMarks() {
		m := &sr.layout.Marks[k]
		if m.Row == NoRow {
			continue
		}
		x, y := sr.toSVGPoint(m.X, sr.rowOffset(m.Row))
		sr.drawShape(eventGlyphs[m.Kind].name, sr.markHue(m), x, y)
	}
	sr.writeRaw("\n")
}
