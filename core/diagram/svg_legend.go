package diagram

import "github.com/synodlab/synod/core/trace"

// legendContents are the parts of the picture that the legend has to explain.
type legendContents struct {
	hueByNode          [trace.MaxNodes]uint8 // by node: its hue, or 0 if it has none
	messageKinds       [256]bool             // by type of message
	arrowStyles        [256]uint8
	markKinds          [len(eventGlyphs)]bool
	nodeOwnsBallot     [trace.MaxNodes]bool // by node: whether its hue is used for ballots
	hasLostMessage     bool
	hasInFlightMessage bool
}

func (sr *svgRenderer) collectLegendContents() (u legendContents) {
	for k := range sr.visibleArrows() {
		a := &sr.layout.Arrows[k]
		u.messageKinds[a.Type] = true
		u.arrowStyles[a.Type] = a.Style
		u.hasLostMessage = u.hasLostMessage || a.Flags&Lost != 0
		u.hasInFlightMessage = u.hasInFlightMessage || a.End < 0
		u.addNodeColor(sr, a.Owner, a.Hue, int(a.Send))
	}
	for k := range sr.visibleEventMarks() {
		m := &sr.layout.Marks[k]
		u.markKinds[m.Kind] = true
		u.addNodeColor(sr, m.Owner, m.Hue, int(m.Event))
	}
	return u
}

func (c *legendContents) addNodeColor(p *svgRenderer, owner, hue uint8, record int) {
	if p.colorsValues || int(owner) >= p.layout.rowCount {
		return
	}
	c.hueByNode[owner] = hue
	if p.traceLog.Records[record].Ballot != trace.NoNumber {
		c.nodeOwnsBallot[owner] = true
	}
}

// legendEntry is one entry of the legend: a sample and its meaning.
type legendEntry struct {
	kind         uint8 // what the entry explains, such as legendKindNodeColor
	styleOrGlyph int32
	hue          uint8
	text         string
}

const (
	legendKindNodeColor uint8 = iota
	legendKindArrow
	legendKindMark
	legendKindLostMessage
)

const (
	legendSampleWidth = 30
	legendGlyphWidth  = 14
	legendEntryGap    = 18
)

func (e *legendEntry) width() int32 {
	sample := int32(legendSampleWidth)
	if e.kind >= legendKindMark {
		sample = legendGlyphWidth
	}
	return sample + textWidth([]byte(e.text)) + legendEntryGap
}

func (sr *svgRenderer) legendEntries() (keys []legendEntry) {
	u := &sr.legendContents
	for n, hue := range u.hueByNode {
		if hue != 0 {
			keys = append(keys, legendEntry{legendKindNodeColor, 0, hue, sr.colorLegendText(n)})
		}
	}

	for typ, there := range u.messageKinds {
		if there {
			keys = append(keys,
				legendEntry{legendKindArrow, int32(u.arrowStyles[typ]), 0, sr.messageKindText(typ)})
		}
	}
	if u.hasLostMessage {
		keys = append(keys, legendEntry{legendKindLostMessage, 0, 0, "lost"})
	}
	if u.hasInFlightMessage {
		keys = append(keys, legendEntry{legendKindArrow, inFlightArrowhead << 4, 0, "in flight"})
	}

	for kind, there := range u.markKinds {
		if there && MarkKind(kind) != Note {
			keys = append(keys, legendEntry{legendKindMark, int32(kind), 0, eventGlyphs[kind].name})
		}
	}
	return keys
}

func (sr *svgRenderer) colorLegendText(n int) string {
	name := sr.fitName(sr.traceLog.Nodes[n])
	if sr.legendContents.nodeOwnsBallot[n] {
		return "ballot of " + name
	}
	return "command of " + name
}

func (sr *svgRenderer) messageKindText(typ int) string {
	w := sr.layout.opt.Words
	if w != nil && typ > 0 && typ <= len(w.Kinds) && w.Kinds[typ-1].Word != "" {
		return sr.fitName(w.Kinds[typ-1].Word)
	}
	if typ > 0 && typ <= len(sr.traceLog.Kinds) {
		return sr.fitName(sr.traceLog.Kinds[typ-1])
	}
	return "message"
}

// layoutLegend calls place with each entry and its position, and returns the height of the legend.
func (sr *svgRenderer) layoutLegend(place func(k *legendEntry, x, y int32)) int32 {
	x, y := int32(imageMargin), sr.legendTop+legendLineHeight
	keys := sr.legendEntries()
	for i := range keys {
		width := keys[i].width()
		if x+width-legendEntryGap > sr.width-imageMargin && x > imageMargin {
			x, y = imageMargin, y+legendLineHeight
		}
		place(&keys[i], x, y)
		x += width
	}
	if len(keys) == 0 {
		return 0
	}
	return y - sr.legendTop + 8
}

func (sr *svgRenderer) legendHeight() int32 {
	return sr.layoutLegend(func(*legendEntry, int32, int32) {})
}

// arrowheadTipOffset returns the x offset of an arrowhead's tip in the legend's sample arrow.
func arrowheadTipOffset(head int32) int32 {
	if head == inFlightArrowhead {
		return 9
	}
	return 24
}

// drawLegend explains the colors, dash patterns, arrowheads and event symbols of this picture.
func (sr *svgRenderer) drawLegend() {
	sr.layoutLegend(func(k *legendEntry, x, y int32) {
		text := x + legendSampleWidth
		switch k.kind {
		case legendKindNodeColor:
			sr.printf(`<path class="m swatch o%" d="M% %h22"/>`, int32(k.hue), x, y)
		case legendKindArrow:
			tip := arrowheadTipOffset(k.styleOrGlyph >> 4)
			sr.printf(`<path class="m o0 d%" d="M% %h%"/>`, k.styleOrGlyph&15, x, y, tip-6)
			sr.printf(`<use href="#synod-h%" class="o0" x="%" y="%"/>`, k.styleOrGlyph>>4, x+tip, y)
		case legendKindMark:
			sr.drawShape(eventGlyphs[k.styleOrGlyph].name, 0, x+4, y)
			text = x + legendGlyphWidth
		default:
			sr.drawShape("cross", 0, x+4, y)
			text = x + legendGlyphWidth
		}
		sr.printf(`<text class="key" x="%" y="%">`, text, y+4)
		sr.writeEscaped(k.text)
		sr.writeRaw("</text>")
	})
	sr.writeRaw("\n")
}
