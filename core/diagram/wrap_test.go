package diagram

import (
	"encoding/xml"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/trace"
)

func TestTextWrapsWithoutSplittingWordsOrLetters(t *testing.T) {
	for _, c := range []struct {
		text   string
		widest string // a line that just fits
		want   []string
	}{
		{"one two  one", "one two", []string{"one two", "one"}},
		{"a bbbbbbb", "bbb", []string{"a", "bbb", "bbb", "b"}},
		{"値が選ばれ、全員が学ぶ", "値値値値値", []string{"値が選ば", "れ、全員が", "学ぶ"}},
		{"abe\u0301", "abe", []string{"ab", "e\u0301"}},
		{"👍👍🏽", "👍👍", []string{"👍", "👍🏽"}},
		{"a\xffb", "", []string{"a", "\xff", "b"}},
		{"", "a", nil},
	} {
		require.Equal(t, c.want, wrap(c.text, textWidth([]byte(c.widest))), c.text)
	}
}

// drawnPicture holds the size and the lines of text of an SVG.
type drawnPicture struct {
	Width  int32       `xml:"width,attr"`
	Height int32       `xml:"height,attr"`
	Lines  []drawnLine `xml:"text"`
}

type drawnLine struct {
	Class string `xml:"class,attr"`
	X     int32  `xml:"x,attr"`
	Y     int32  `xml:"y,attr"`
	Text  string `xml:",chardata"`
}

func (l drawnLine) right() int32 { return l.X + textWidth([]byte(l.Text)) }

func withoutSpaces(text string) string { return strings.ReplaceAll(text, " ", "") }

// requireWholeAndApart requires that the lines of a class spell text, lie inside the picture, and
// overlap no other line.
func (p *drawnPicture) requireWholeAndApart(t *testing.T, class, text string) {
	t.Helper()
	drawn := ""
	for i, l := range p.Lines {
		if !strings.HasPrefix(l.Class, class) {
			continue
		}
		drawn += l.Text
		require.True(t, l.right() <= p.Width && l.Y >= 11 && l.Y <= p.Height, "%v", l)
		for _, other := range p.Lines[i+1:] {
			sameHeight := max(l.Y-other.Y, other.Y-l.Y) < 11
			require.False(t, sameHeight && l.X < other.right() && other.X < l.right() &&
				other.Class != "tick", "%v overlaps %v", l, other)
		}
	}
	require.Equal(t, withoutSpaces(text), withoutSpaces(drawn))
}

func TestSVGShowsLongTextsWhole(t *testing.T) {
	for _, word := range []string{"A long caption. ", "W", "Широкий текст ", "値が選ばれる。", "👍🏽"} {
		for _, vertical := range []bool{false, true} {
			text := strings.Repeat(word, 400/len([]rune(word)))
			s := newTrace("S1", "S2")
			s.note("1"+text, trace.NoNode)
			s.note("2"+text, trace.NoNode)
			s.deliver(s.send(0, 1, request, s.value(text)))
			s.event(trace.Execute, 1, s.value(text))
			s.note("3"+text, trace.NoNode)

			var p drawnPicture
			svg := drawSVG(s, &Options{Vertical: vertical}, &SVG{Title: text, About: text})
			require.NoError(t, xml.Unmarshal(svg, &p))
			p.requireWholeAndApart(t, "title", text)
			p.requireWholeAndApart(t, "about", text)
			p.requireWholeAndApart(t, "t said", "1"+text+"2"+text+"3"+text)
			// Between vertical lifelines, a label is abbreviated instead.
			if !vertical {
				p.requireWholeAndApart(t, "t value", text)
				p.requireWholeAndApart(t, "t o", "request("+text+")")
			}
		}
	}
}

func TestSVGBoundsALabelThatEveryRecordRepeats(t *testing.T) {
	s := newTrace("S1")
	for range 10 {
		s.note(strings.Repeat("x", 100_000), trace.NoNode)
	}
	require.Less(t, len(drawSVG(s, nil, nil)), 30_000)
}

func TestLongListOfCutLinksCountsTheRest(t *testing.T) {
	s := newTrace("S1", "S2", "S3", "S4", "S5", "S6", "S7", "S8", "S9")
	for to := trace.Node(1); to < 9; to++ {
		s.note(trace.Cuts, 0, func(r *trace.Record) { r.From, r.To = 0, to })
	}
	var p drawnPicture
	require.NoError(t, xml.Unmarshal(drawSVG(s, nil, nil), &p))
	isBand := func(l drawnLine) bool { return l.Class == "bandtext" }
	band := p.Lines[slices.IndexFunc(p.Lines, isBand)]
	require.Regexp(t, `^cut (S1 → S\d )+and \d more$`, band.Text)
	require.LessOrEqual(t, band.right(), p.Width)
}
