package diagram

import "github.com/synodlab/synod/core/trace"

// A cutSet is a set of cut links. Bit j of element i is set if the link from node i to node j is
// cut.
type cutSet [trace.MaxNodes]uint64

func (p *picture) hasCuts() bool {
	for k := range p.d.Gaps {
		if p.d.Gaps[k].Kind == Cut {
			return true
		}
	}
	return false
}

// drawCutBands shades and labels the intervals in which links are cut. Links that are cut and
// restored at the same time, as in a partition, share one band.
func (p *picture) drawCutBands() {
	var set cutSet
	var last *Gap
	end := int32(-1)
	for k := range p.d.Gaps {
		g := &p.d.Gaps[k]
		if _, _, in := p.clip(g.X1, g.X2); !in || g.Kind != Cut || int(g.Event) >= p.to {
			continue
		}
		if last != nil && (g.X1 != last.X1 || g.X2 != last.X2) {
			end = p.drawCutBand(last, &set, end)
			set = cutSet{}
		}
		set[g.Row] |= 1 << g.To
		last = g
	}
	if last != nil {
		p.drawCutBand(last, &set, end)
	}
}

// drawCutBand shades one interval in which links are cut. It places the label no earlier than end,
// where the previous interval's label ends, and returns the end of the new label.
func (p *picture) drawCutBand(g *Gap, set *cutSet, end int32) int32 {
	x1, x2, _ := p.clip(g.X1, g.X2)
	half := int32(rowMargin)
	if p.d.opt.Vertical {
		half = p.d.opt.RowHeight / 2
	}
	ax, ay := p.point(x1, -half)
	bx, by := p.point(x2, p.row(uint8(max(p.d.rows-1, 0)))+half)
	p.printf(`<path class="band" d="M% %H%V%H%z"/>`, ax, ay, bx, by, ax)
	text := p.cutText(set)
	at := max(x1, end)
	x, y := p.point(at, -half)
	if p.d.opt.Vertical {
		p.printf(`<text class="bandtext" x="%" y="%">`, x+4, y+12)
	} else {
		p.printf(`<text class="bandtext" x="%" y="%">`, x+2, y-5)
	}
	p.text(text)
	p.raw("</text>\n")
	return at + textWidth([]byte(text)) + laneGap
}

// cutText returns the label for a set of cut links. If they form a partition, the label lists its
// groups. Otherwise it lists the links.
func (p *picture) cutText(set *cutSet) string {
	group, n, whole := p.partitionGroups(set)
	if !whole {
		return p.linkText(set)
	}
	text := "partition"
	for g := 1; g <= n; g++ {
		if g > 1 {
			text += " |"
		}
		for r := range p.d.rows {
			if group[r] == g {
				text += " " + p.log.Nodes[r]
			}
		}
	}
	return text
}

// partitionGroups divides the nodes into n groups that can still communicate internally. whole
// reports whether the cut links are exactly those between different groups, as in a partition.
func (p *picture) partitionGroups(set *cutSet) (group [trace.MaxNodes]int, n int, whole bool) {
	var firsts []int
	for r := range p.d.rows {
		if set[r] == 0 {
			continue
		}
		for g, f := range firsts {
			if set[r]&(1<<f) == 0 {
				group[r] = g + 1
				break
			}
		}
		if group[r] == 0 {
			firsts = append(firsts, r)
			group[r] = len(firsts)
		}
	}
	for a := range p.d.rows {
		for b := range p.d.rows {
			apart := group[a] != 0 && group[b] != 0 && group[a] != group[b]
			if apart != (set[a]&(1<<b) != 0) {
				return group, 0, false
			}
		}
	}
	return group, len(firsts), true
}

func (p *picture) linkText(set *cutSet) string {
	text := "cut"
	for a := range p.d.rows {
		for b := range p.d.rows {
			there, back := set[a]&(1<<b) != 0, set[b]&(1<<a) != 0
			if !there || back && b < a {
				continue
			}
			arrow := " → "
			if back {
				arrow = " ↔ "
			}
			text += " " + p.log.Nodes[a] + arrow + p.log.Nodes[b]
		}
	}
	return ellipsize(text, 300)
}
