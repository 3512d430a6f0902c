package diagram

// numHues is the number of colors for owners.
const numHues = 7

// The palette of Okabe and Ito, which people with any kind of color vision can distinguish. Three
// colors are adjusted for contrast with the background. Index 0 is for events without an owner.
var (
	lightHues = [1 + numHues]string{
		"#3f444d", "#0072b2", "#bd4b00", "#007a56", "#a84a84",
		"#ad5c00", "#1f78ad", "#756b00",
	}
	darkHues = [1 + numHues]string{
		"#b6bcc8", "#4aa8e8", "#ff8a4a", "#2fc493", "#e295bf", "#f0a732",
		"#9fd8f7", "#e6da5a",
	}
)

// Palette returns the colors of strokes and labels, indexed by hue, for a light or a dark
// background.
func Palette(dark bool) [1 + numHues]string {
	if dark {
		return darkHues
	}
	return lightHues
}

// The dash patterns of arrows. The pattern and the head together identify a kind of message without
// relying on color.
const (
	Solid uint8 = iota
	LongDash
	Dots
	DashDot
	numDashPatterns
)

// The heads of arrows.
const (
	Filled uint8 = iota
	Angle
	Double
	Bar
	Diamond
	numArrowheads
)

type arrowStyle struct {
	messageKind string
	dash, head  uint8
}

// standardArrowStyles holds the arrow styles of the message kinds that most protocols have. Phase 1
// messages have open arrowheads and phase 2 messages filled ones. The line of a promise, accepted
// or nack contains dots.
var standardArrowStyles = [...]arrowStyle{
	{"prepare", LongDash, Angle}, {"promise", Dots, Angle}, {"accept", Solid, Filled},
	{"accepted", DashDot, Filled}, {"chosen", Solid, Double}, {"nack", Dots, Bar},
	{"request", Solid, Angle}, {"reply", Solid, Diamond},
}

// appendArrowStyles appends the style of each kind of message, as in Arrow.Style. Kinds that
// standardArrowStyles does not list get the remaining pairs of dash and head, so that twenty kinds
// look different.
func appendArrowStyles(dst []uint8, kinds []string) []uint8 {
	next := uint8(0)
	for _, name := range kinds {
		style, known := standardArrowStyle(name)
		for !known {
			style = next%numDashPatterns | (next/numDashPatterns)%numArrowheads<<4
			next++
			known = !isStandardArrowStyle(style) || next > numDashPatterns*numArrowheads
		}
		dst = append(dst, style)
	}
	return dst
}

func standardArrowStyle(name string) (style uint8, known bool) {
	for _, s := range standardArrowStyles {
		if s.messageKind == name {
			return s.dash | s.head<<4, true
		}
	}
	return 0, false
}

func isStandardArrowStyle(style uint8) bool {
	for _, s := range standardArrowStyles {
		if s.dash|s.head<<4 == style {
			return true
		}
	}
	return false
}

// arrowStyleOf returns the style of a type of message.
func (d *Diagram) arrowStyleOf(typ uint8) uint8 {
	if k := int(typ) - 1; k >= 0 && k < len(d.arrowStyles) {
		return d.arrowStyles[k]
	}
	return Solid | Angle<<4
}
