package diagram

import "github.com/synodlab/synod/core/trace"

// usedParts are the parts of the picture that the legend has to explain.
type usedParts struct {
	owners   [trace.MaxNodes]uint8 // by node: its hue, or 0 if it has none
	kinds    [256]bool             // by type of message
	styles   [256]uint8
	marks    [len(glyphs)]bool
	ballots  [trace.MaxNodes]bool // by node: whether its hue is used for ballots
	lost     bool
	inFlight bool
}

func (p *picture) findUsed() (u usedParts) {
	for k := range p.arrowsShown() {
		a := &p.d.Arrows[k]
		u.kinds[a.Type], u.styles[a.Type] = true, a.Style
		u.lost = u.lost || a.Flags&Lost != 0
		u.inFlight = u.inFlight || a.End < 0
		u.useOwner(p, a.Owner, a.Hue, int(a.Send))
	}
	for k := range p.marksShown() {
		m := &p.d.Marks[k]
		u.marks[m.Kind] = true
		u.useOwner(p, m.Owner, m.Hue, int(m.Event))
	}
	return u
}

func (u *usedParts) useOwner(p *picture, owner, hue uint8, record int) {
	if int(owner) >= p.d.rows {
		return
	}
	u.owners[owner] = hue
	if p.log.Records[record].Ballot != trace.NoNumber {
		u.ballots[owner] = true
	}
}

// legendEntry is one entry of the legend: a sample and its meaning.
type legendEntry struct {
	kind  uint8 // what the entry explains, such as keyOwner
	index int32
	hue   uint8
	text  string
}

const (
	keyOwner uint8 = iota
	keyArrow
	keyMark
	keyEnd
)

const (
	keySample = 30
	keyGlyph  = 14
	keyGap    = 18
)

func (k *legendEntry) width() int32 {
	sample := int32(keySample)
	if k.kind >= keyMark {
		sample = keyGlyph
	}
	return sample + textWidth([]byte(k.text)) + keyGap
}

func (p *picture) legendEntries() (keys []legendEntry) {
	u := &p.legendUse
	for n, hue := range u.owners {
		if hue != 0 {
			keys = append(keys, legendEntry{keyOwner, 0, hue, p.ownerText(n)})
		}
	}
	for typ, there := range u.kinds {
		if there {
			keys = append(keys, legendEntry{keyArrow, int32(u.styles[typ]), 0, p.kindText(typ)})
		}
	}
	if u.lost {
		keys = append(keys, legendEntry{keyEnd, 0, 0, "lost"})
	}
	if u.inFlight {
		keys = append(keys, legendEntry{keyArrow, inFlightHead << 4, 0, "in flight"})
	}
	for kind, there := range u.marks {
		if there && MarkKind(kind) != Note {
			keys = append(keys, legendEntry{keyMark, int32(kind), 0, glyphs[kind].name})
		}
	}
	return keys
}

func (p *picture) ownerText(n int) string {
	name := ellipsize(p.log.Nodes[n], maxNameWidth)
	if p.legendUse.ballots[n] {
		return "ballot of " + name
	}
	return "command of " + name
}

func (p *picture) kindText(typ int) string {
	if w := p.d.opt.Words; w != nil && typ > 0 && typ <= len(w.Kinds) && w.Kinds[typ-1].Word != "" {
		return ellipsize(w.Kinds[typ-1].Word, maxNameWidth)
	}
	if typ > 0 && typ <= len(p.log.Kinds) {
		return ellipsize(p.log.Kinds[typ-1], maxNameWidth)
	}
	return "message"
}

// layoutLegend calls place with each entry and its position, and returns the height of the legend.
func (p *picture) layoutLegend(place func(k *legendEntry, x, y int32)) int32 {
	x, y := int32(margin), p.legendTop+legendLine
	keys := p.legendEntries()
	for i := range keys {
		width := keys[i].width()
		if x+width-keyGap > p.width-margin && x > margin {
			x, y = margin, y+legendLine
		}
		place(&keys[i], x, y)
		x += width
	}
	if len(keys) == 0 {
		return 0
	}
	return y - p.legendTop + 8
}

func (p *picture) legendHeight() int32 {
	return p.layoutLegend(func(*legendEntry, int32, int32) {})
}

// headTip returns the x offset of an arrowhead's tip in the legend's sample arrow.
func headTip(head int32) int32 {
	if head == inFlightHead {
		return 9
	}
	return 24
}

// drawLegend explains the colors, dash patterns, arrowheads and event symbols of this picture.
func (p *picture) drawLegend() {
	p.layoutLegend(func(k *legendEntry, x, y int32) {
		text := x + keySample
		switch k.kind {
		case keyOwner:
			p.printf(`<path class="m swatch o%" d="M% %h22"/>`, int32(k.hue), x, y)
		case keyArrow:
			tip := headTip(k.index >> 4)
			p.printf(`<path class="m o0 d%" d="M% %h%"/>`, k.index&15, x, y, tip-6)
			p.printf(`<use href="#synod-h%" class="o0" x="%" y="%"/>`, k.index>>4, x+tip, y)
		case keyMark:
			p.useShape(glyphs[k.index].name, 0, x+4, y)
			text = x + keyGlyph
		default:
			p.useShape("cross", 0, x+4, y)
			text = x + keyGlyph
		}
		p.printf(`<text class="key" x="%" y="%">`, text, y+4)
		p.text(k.text)
		p.raw("</text>")
	})
	p.raw("\n")
}
