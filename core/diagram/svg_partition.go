package diagram

import "github.com/synodlab/synod/core/trace"

// A cutLinkSet is a set of cut links. Bit j of element i is set if the link from node i to node j
// is cut.
type cutLinkSet [trace.MaxNodes]uint64

func (sr *svgRenderer) hasCutLinks() bool {
	for k := range sr.layout.Gaps {
		if sr.layout.Gaps[k].Kind == Cut {
			return true
		}
	}
	return false
}

// drawPartitionBands shades and labels the intervals in which links are cut. Links that are cut and
// restored at the same time, as in a partition, share one band.
func (sr *svgRenderer) drawPartitionBands() {
	var set cutLinkSet
	var last *Gap
	end := int32(-1)
	for k := range sr.layout.Gaps {
		g := &sr.layout.Gaps[k]
		_, _, in := sr.clipToTimeRange(g.X1, g.X2)
		if !in || g.Kind != Cut || int(g.Event) >= sr.endRecord {
			continue
		}
		if last != nil && (g.X1 != last.X1 || g.X2 != last.X2) {
			end = sr.drawPartitionBand(last, &set, end)
			set = cutLinkSet{}
		}
		set[g.Row] |= 1 << g.To
		last = g
	}
	if last != nil {
		sr.drawPartitionBand(last, &set, end)
	}
}

// drawPartitionBand shades one interval in which links are cut. It places the label no earlier than
// end, where the previous interval's label ends, and returns the end of the new label.
func (sr *svgRenderer) drawPartitionBand(g *Gap, set *cutLinkSet, end int32) int32 {
	x1, x2, _ := sr.clipToTimeRange(g.X1, g.X2)
	half := int32(rowMargin)
	if sr.layout.opt.Vertical {
		half = sr.layout.opt.RowHeight / 2
	}
	ax, ay := sr.toSVGPoint(x1, -half)
	bx, by := sr.toSVGPoint(x2, sr.rowOffset(uint8(max(sr.layout.rowCount-1, 0)))+half)
	sr.printf(`<path class="band" d="M% %H%V%H%z"/>`, ax, ay, bx, by, ax)
	text := sr.partitionLabel(set)
	at := max(x1, end)
	x, y := sr.toSVGPoint(at, -half)
	if sr.layout.opt.Vertical {
		sr.printf(`<text class="bandtext" x="%" y="%">`, x+4, y+12)
	} else {
		sr.printf(`<text class="bandtext" x="%" y="%">`, x+2, y-5)
	}
	sr.writeEscaped(text)
	sr.writeRaw("</text>\n")
	return at + textWidth([]byte(text)) + labelGapPx
}

// partitionLabel returns the label for a set of cut links. If they form a partition, the label
// lists its groups. Otherwise it lists the links.
func (sr *svgRenderer) partitionLabel(set *cutLinkSet) string {
	group, n, whole := sr.partitionGroups(set)
	if !whole {
		return sr.labelForCutLinks(set)
	}
	text := "partition"
	for g := 1; g <= n; g++ {
		if g > 1 {
			text += " |"
		}
		for r := range sr.layout.rowCount {
			if group[r] == g {
				text += " " + sr.traceLog.Nodes[r]
			}
		}
	}
	return text
}

// partitionGroups divides the nodes into n groups that can still communicate internally. whole
// reports whether the cut links are exactly those between different groups, as in a partition.
func (sr *svgRenderer) partitionGroups(
	set *cutLinkSet,
) (group [trace.MaxNodes]int, n int, whole bool) {
	var firsts []int
	for r := range sr.layout.rowCount {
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

	for a := range sr.layout.rowCount {
		for b := range sr.layout.rowCount {
			apart := group[a] != 0 && group[b] != 0 && group[a] != group[b]
			if apart != (set[a]&(1<<b) != 0) {
				return group, 0, false
			}
		}
	}
	return group, len(firsts), true
}

func (sr *svgRenderer) labelForCutLinks(set *cutLinkSet) string {
	text := "cut"
	for a := range sr.layout.rowCount {
		for b := range sr.layout.rowCount {
			there := set[a]&(1<<b) != 0
			back := set[b]&(1<<a) != 0
			if !there || (back && b < a) {
				continue
			}
			arrow := " → "
			if back {
				arrow = " ↔ "
			}
			text += " " + sr.traceLog.Nodes[a] + arrow + sr.traceLog.Nodes[b]
		}
	}
	return ellipsize(text, 300)
}
