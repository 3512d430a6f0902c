package diagram

import (
	"strconv"
	"unicode/utf8"
)

// svgWriter appends SVG markup. Only its text method escapes, so every string passed to the other
// methods must be a constant of this package.
type svgWriter struct{ out []byte }

func (w *svgWriter) writeRaw(s string) { w.out = append(w.out, s...) }

// printf writes format, with each '%' replaced by the next of n.
func (w *svgWriter) printf(format string, n ...int32) {
	for i := 0; i < len(format); i++ {
		if format[i] != '%' || len(n) == 0 {
			w.out = append(w.out, format[i])
			continue
		}
		w.out = strconv.AppendInt(w.out, int64(n[0]), 10)
		n = n[1:]
	}
}

// writeFixedPointDecimal writes n thousandths as a decimal number.
func (w *svgWriter) writeFixedPointDecimal(n int32) {
	if n < 0 {
		w.out = append(w.out, '-')
		n = -n
	}
	w.out = strconv.AppendInt(w.out, int64(n/1000), 10)
	n %= 1000
	if n != 0 {
		w.out = append(w.out, '.', byte('0'+n/100))
		n %= 100
		if n != 0 {
			w.out = append(w.out, byte('0'+n/10))
			n %= 10
			if n != 0 {
				w.out = append(w.out, byte('0'+n))
			}
		}
	}
}

// writeEscaped writes s, escaped for use as character data or an attribute value. s is untrusted,
// so characters that XML forbids and bidirectional control characters are replaced with U+FFFD.
func (w *svgWriter) writeEscaped(s string) {
	for _, r := range s {
		switch {
		case r == '&':
			w.writeRaw("&amp;")
		case r == '<':
			w.writeRaw("&lt;")
		case r == '>':
			w.writeRaw("&gt;")
		case r == '"':
			w.writeRaw("&quot;")
		case r == '\'':
			w.writeRaw("&#39;")
		case r == '\t' || r == '\n' || r == '\r':
			w.out = append(w.out, ' ')
		case isUnsafeXMLRune(r):
			w.out = utf8.AppendRune(w.out, utf8.RuneError)
		default:
			w.out = utf8.AppendRune(w.out, r)
		}
	}
}

func isUnsafeXMLRune(r rune) bool {
	return r < 0x20 || (r >= 0x7f && r < 0xa0) || r == 0xfffe || r == 0xffff ||
		(r >= 0x202a && r <= 0x202e) || (r >= 0x2066 && r <= 0x2069) || r == 0x200e || r == 0x200f
}

// ellipsize returns s, shortened with an ellipsis if it is wider than px.
func ellipsize(s string, px int32) string {
	if textWidth([]byte(s)) <= px {
		return s
	}
	end := 0
	taken := textWidth([]byte("…"))
	for i, r := range s {
		w := textWidth([]byte(string(r)))
		if taken+w > px {
			break
		}
		taken += w
		end = i + utf8.RuneLen(r)
	}
	return s[:min(end, len(s))] + "…"
}

// writeDuration writes a duration in a readable unit, such as 340 µs, 12.5 ms or 1.25 s.
func (w *svgWriter) writeDuration(us int64) {
	unit := " µs"
	scale := int64(1)
	switch size := max(us, -us); {
	case us == 0:
		unit = ""
	case size >= 1_000_000:
		unit = " s"
		scale = 1_000_000
	case size >= 1_000:
		unit = " ms"
		scale = 1_000
	}
	w.out = strconv.AppendInt(w.out, us/scale, 10)
	if rest := max(us%scale, -(us%scale)) * 1000 / scale; rest != 0 && scale > 1 {
		w.out = append(w.out, '.')
		for unit10 := int64(100); rest != 0; unit10 /= 10 {
			w.out = append(w.out, byte('0'+rest/unit10))
			rest %= unit10
		}
	}
	w.writeRaw(unit)
}
