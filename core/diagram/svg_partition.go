package diagram

import (
	"strconv"

	"github.com/synodlab/synod/core/trace"
)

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

// A partitionBand is an interval in which links are cut.
type partitionBand struct {
	x1, x2 int32
	labelX int32
	label  string // empty if the labels of earlier bands leave no room
}

// collectPartitionBands finds the bands to draw. Links that are cut and restored at the same time,
// as in a partition, share one band.
func (sr *svgRenderer) collectPartitionBands() {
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
			end = sr.addPartitionBand(last, &set, end)
			set = cutLinkSet{}
		}
		set[g.Row] |= 1 << g.To
		last = g
	}
	if last != nil {
		sr.addPartitionBand(last, &set, end)
	}
}

// addPartitionBand adds one band. It places the label no earlier than end, where the previous
// band's label ends, and returns the end of the new label.
func (sr *svgRenderer) addPartitionBand(g *Gap, set *cutLinkSet, end int32) int32 {
	var b partitionBand
	b.x1, b.x2, _ = sr.clipToTimeRange(g.X1, g.X2)
	b.labelX = max(b.x1, end)
	if b.labelX <= sr.axisEnd {
		b.label = sr.partitionLabel(set)
	}
	sr.bands = append(sr.bands, b)
	return b.labelX + textWidth([]byte(b.label)) + labelGapPx
}

// drawPartitionBands shades and labels the intervals in which links are cut.
func (sr *svgRenderer) drawPartitionBands() {
	half := sr.rowMargin
	if sr.layout.opt.Vertical {
		half = sr.rowHeight / 2
	}
	for _, b := range sr.bands {
		ax, ay := sr.toSVGPoint(b.x1, -half)
		bx, by := sr.toSVGPoint(b.x2, sr.lastRowOffset()+half)
		sr.printf(`<path class="band" d="M% %H%V%H%z"/>`, ax, ay, bx, by, ax)
		if b.label == "" {
			continue
		}
		x, y := sr.toSVGPoint(b.labelX, -half)
		if sr.layout.opt.Vertical {
			sr.printf(`<text class="bandtext" x="%" y="%">`, x+4, y+12)
		} else {
			sr.printf(`<text class="bandtext" x="%" y="%">`, x+2, y-5)
		}
		sr.writeEscaped(b.label)
		sr.writeRaw("</text>\n")
	}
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
				text += " " + sr.fitName(sr.traceLog.Nodes[r])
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

// maxCutListWidth is the width, in px, beyond which a list of cut links counts the remaining ones.
const maxCutListWidth = 240

func (sr *svgRenderer) labelForCutLinks(set *cutLinkSet) string {
	names := sr.traceLog.Nodes
	text := "cut"
	more := 0
	for a := range sr.layout.rowCount {
		for b := range sr.layout.rowCount {
			there := set[a]&(1<<b) != 0
			back := set[b]&(1<<a) != 0
			if !there || (back && b < a) {
				continue
			}
			if more > 0 || textWidth([]byte(text)) > maxCutListWidth {
				more++
				continue
			}

			arrow := " → "
			if back {
				arrow = " ↔ "
			}
			text += " " + sr.fitName(names[a]) + arrow + sr.fitName(names[b])
		}
	}

	if more > 0 {
		text += " and " + strconv.Itoa(more) + " more"
	}
	return text
}
