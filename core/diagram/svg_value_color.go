package diagram

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// A color normally stands for the node that started a ballot. In a run whose values are named after
// colors, it stands for the value instead, so that "red" is never drawn in blue.

// redHue is the hue of the value "red". It is not in the Palette, because no node has it.
const redHue = 1 + numHues

// valueHues lists the names of colors, with their hues. 0 is the neutral hue.
var valueHues = [...]struct {
	name string
	hue  uint8
}{
	{"red", redHue}, {"blue", 1}, {"orange", 2}, {"green", 3}, {"purple", 4}, {"pink", 4},
	{"yellow", 7}, {"black", 0}, {"white", 0},
}

// HueNamedIn returns the hue of the first color in a label such as "accept(1, red)".
func HueNamedIn(label string) (hue uint8, found bool) {
	for start, end := 0, 0; start < len(label); start = end + 1 {
		for end = start; end < len(label) && isWordByte(label[end]); {
			end++
		}
		for _, color := range valueHues {
			if strings.EqualFold(label[start:end], color.name) {
				return color.hue, true
			}
		}
	}
	return 0, false
}

// isWordByte includes "=", because a command such as "x=red" is not the value "red".
func isWordByte(c byte) bool {
	return ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z') || ('0' <= c && c <= '9') ||
		c == '_' || c == '-' || c == '='
}

// ValueHues returns the hue of each label if colors stand for values, and otherwise nil.
func (d *Diagram) ValueHues() []uint8 {
	hues := make([]uint8, d.Labels.Len()+1)
	namesColor := make([]bool, len(hues))
	for i := range hues {
		hues[i], namesColor[i] = HueNamedIn(d.Labels.Text(trace.Value(i)))
	}
	// Only messages count, because a note may mention a color that is not a value.
	if !slices.ContainsFunc(d.Arrows, func(a Arrow) bool { return namesColor[a.Label] }) {
		return nil
	}
	return hues
}

func (sr *svgRenderer) arrowHue(a *Arrow) uint8 { return sr.hue(trace.Value(a.Label), a.Hue) }

func (sr *svgRenderer) markHue(m *Mark) uint8 { return sr.hue(trace.Value(m.Label), m.Hue) }

func (sr *svgRenderer) hue(label trace.Value, ownerHue uint8) uint8 {
	if !sr.colorsValues {
		return ownerHue
	}
	hue, _ := HueNamedIn(sr.layout.Labels.Text(label))
	return hue
}
