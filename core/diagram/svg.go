package diagram

import (
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// SVG holds the rendering options that do not affect the layout. The zero value draws the whole
// run, up to the default Max. Of a longer trace of a cluster, it draws the last incident.
type SVG struct {
	Title string
	About string // a paragraph below the title
	Link  string // URL of the run; stored as metadata, and linked if http(s) or a fragment
	From  int    // only the records in [From, To) are drawn; if To is 0, up to the end
	To    int
	Max   int // maximum number of records to draw; 0: 2,000
	Theme Theme
}

// Theme is the background of a picture.
type Theme uint8

// The themes.
const (
	ThemeAuto Theme = iota // as the reader's system prefers
	ThemeLight
	ThemeDark
)

const defaultMaxRecords = 2000

// AppendSVG lays out the new records of log and appends the picture to dst. The picture is a single
// svg element without scripts, fonts or other external resources, usable as a document or an image.
// All text from the run is escaped, and long texts are wrapped. The output takes about 150 bytes
// per record.
func AppendSVG(dst []byte, d *Diagram, log *trace.Log, opt *Options, svg *SVG) []byte {
	d.Layout(log, opt)
	if svg == nil {
		svg = &SVG{}
	}

	p := svgRenderer{
		svgWriter:    svgWriter{out: dst},
		layout:       d,
		traceLog:     log,
		options:      svg,
		rowHeight:    d.opt.RowHeight,
		rowMargin:    minRowMargin,
		colorsValues: d.ValueHues() != nil,
	}

	p.computeDimensions()
	p.writeHeader()
	p.drawPartitionBands()
	p.drawAxis()
	p.drawLifelines()
	p.drawCollapsedIntervals()

	const clipped = `<g clip-path="url(#synod-window)">`
	p.writeRaw(clipped)
	p.drawCalloutLines()
	p.drawArrows()

	// Draw labels over the lines, and crosses and marks over the labels, so that a label never
	// hides an event.
	p.writeRaw("</g>")
	p.drawLabels()
	p.writeRaw(clipped)
	p.drawLossCrosses()
	p.drawEventMarks()
	p.writeRaw("</g>\n")

	p.drawLegend()
	p.writeRaw("</svg>\n")
	return p.out
}

// writeHeader writes everything before the diagram. Screen readers read title and desc.
func (sr *svgRenderer) writeHeader() {
	sr.writeRaw(`<svg xmlns="http://www.w3.org/2000/svg" role="img" aria-labelledby="synod-title ` +
		`synod-desc" `)
	sr.printf(`viewBox="0 0 % %" width="%" height="%">`, sr.width, sr.height, sr.width, sr.height)
	sr.writeRaw("\n<title id=\"synod-title\">")
	sr.writeEscaped(sr.title())
	sr.writeRaw("</title>\n<desc id=\"synod-desc\">")
	sr.writeAltText()
	sr.writeRaw("</desc>\n")
	if sr.options.Link != "" {
		sr.writeRaw("<metadata>")
		sr.writeEscaped(sr.options.Link)
		sr.writeRaw("</metadata>\n")
	}
	sr.writeStyleSheet()
	sr.writeShapeDefs()
	sr.printf(`<rect class="paper" width="%" height="%"/>`, sr.width, sr.height)
	sr.drawHeading()
}

func (sr *svgRenderer) title() string {
	if sr.options.Title == "" {
		return "A run of Synod"
	}
	return sr.options.Title
}

// drawHeading writes the title, the text below it, and a footnote if only part of the run is drawn.
func (sr *svgRenderer) drawHeading() {
	linked := isSafeURL(sr.options.Link)
	if linked {
		sr.writeRaw(`<a href="`)
		sr.writeEscaped(sr.options.Link)
		sr.writeRaw(`" target="_top">`)
	}
	for i, line := range sr.titleLines {
		sr.printf(`<text class="title" x="%" y="%">`, imageMargin, 30+int32(i)*titleLineHeight)
		sr.writeEscaped(line)
		sr.writeRaw("</text>")
	}
	if linked {
		sr.writeRaw("</a>")
	}

	for i, line := range sr.subtitleLines {
		linesBelow := int32(len(sr.subtitleLines) - 1 - i)
		y := sr.headingHeight() - 22 - linesBelow*headerLineHeight
		sr.printf(`<text class="about" x="%" y="%">`, imageMargin, y)
		sr.writeEscaped(line)
		sr.writeRaw("</text>")
	}

	if sr.firstRecord > 0 || sr.endRecord < len(sr.traceLog.Records) {
		sr.printf(`<text class="tick" x="%" y="%">`, imageMargin, sr.height-12)
		sr.printf("Events % to % of %; the others are left out.</text>", int32(sr.firstRecord),
			int32(sr.endRecord-1), int32(len(sr.traceLog.Records)))
	}
	sr.writeRaw("\n")
}

// isSafeURL reports whether a click on link can only open a page. Other schemes may run code.
func isSafeURL(link string) bool {
	return strings.HasPrefix(link, "https://") || strings.HasPrefix(link, "http://") ||
		strings.HasPrefix(link, "#")
}

// writeAltText writes a short description of the picture for screen readers.
func (sr *svgRenderer) writeAltText() {
	if sr.options.About != "" {
		sr.writeEscaped(sr.options.About)
		sr.writeRaw(" ")
	}
	sr.printf("Space-time diagram of % nodes and % events. ", int32(sr.layout.rowCount),
		int32(sr.endRecord-sr.firstRecord))
	sent := int32(0)
	lost := int32(0)
	for k := range sr.visibleArrows() {
		sent++
		if sr.layout.Arrows[k].Flags&Lost != 0 {
			lost++
		}
	}
	sr.printf("% messages, % of them lost.", sent, lost)
	for k := range sr.visibleEventMarks() {
		if m := &sr.layout.Marks[k]; m.Kind == Violation {
			sr.printf(" Event % ", int32(m.Event))
			sr.writeEscaped(sr.layout.Labels.Text(trace.Value(m.Label)))
			sr.writeRaw(".")
		}
	}
}
