package syntax

import (
	"strconv"
	"strings"
	"unicode"
)

// maxListWords is the maximum number of words that one list may expand to.
const maxListWords = 10_000

// isName reports whether w is a valid name: either a letter followed by letters, digits, `_`, `-`
// and `'`, or digits only.
func isName(w string) bool {
	if w == "" || isDigits(w) {
		return w != ""
	}
	for i, r := range w {
		inside := unicode.IsDigit(r) || r == '_' || r == '-' || r == '\''
		if !unicode.IsLetter(r) && (i == 0 || !inside) {
			return false
		}
	}
	return true
}

// isLabel reports whether w is a valid case name. Unlike other names, it may begin with a digit.
func isLabel(w string) bool { return w != "" && isName("a"+w) && w[0] != '-' && w[0] != '\'' }

func isDigits(w string) bool {
	for i := range len(w) {
		if w[i] < '0' || w[i] > '9' {
			return false
		}
	}
	return w != ""
}

// isRow reports whether w is `NODE.ROW`.
func isRow(w string) bool {
	node, row, found := strings.Cut(w, ".")
	return found && (node == "*" || isName(node)) && isName(row)
}

// parseCount parses a whole number of at most 18 digits.
func parseCount(w string) (uint64, bool) {
	if !isDigits(w) || len(w) > 18 {
		return 0, false
	}
	n, err := strconv.ParseUint(w, 10, 64)
	return n, err == nil
}

// parseTime parses a whole number of `us`, `ms` or `s`, at most 10^12 µs (eleven days).
func parseTime(w string) (Micros, bool) {
	digits := strings.TrimRight(w, "mus")
	unit := Micros(0)
	switch w[len(digits):] {
	case "us":
		unit = Microsecond
	case "ms":
		unit = Millisecond
	case "s":
		unit = Second
	}
	n, ok := parseCount(digits)
	if !ok || unit == 0 || n > uint64(1_000_000*Second/unit) {
		return 0, false
	}
	return Micros(n) * unit, true
}

// parseSpan parses a time, or a range of times whose ends are in order.
func parseSpan(w string) (Span, bool) {
	lo, hi, isRange := strings.Cut(w, "..")
	if !isRange {
		hi = lo
	}
	a, aOK := parseTime(lo)
	b, bOK := parseTime(hi)
	return Span{a, b}, aOK && bOK && a <= b
}

// parsePercent parses `2%`: a whole number of percent, 0..100.
func parsePercent(w string) (int, bool) {
	digits, found := strings.CutSuffix(w, "%")
	n, ok := parseCount(digits)
	return int(n), found && ok && n <= 100
}

// parseRange parses `0..4`.
func parseRange(w string) (lo, hi int, ok bool) {
	a, b, found := strings.Cut(w, "..")
	if !found {
		b = a
	}
	x, xOK := parseCount(a)
	y, yOK := parseCount(b)
	return int(x), int(y), xOK && yOK && max(x, y) < 1<<31
}

// expandList expands a range: `S1..S3` yields three words, and `S1..S0` yields none. Any other word
// yields itself. ok is false if the range has more than maxListWords words.
func expandList(w string) (words []string, ok bool) {
	a, b, found := strings.Cut(w, "..")
	prefix, lo := cutNumber(a)
	other, hi := cutNumber(b)
	x, xOK := parseCount(lo)
	y, yOK := parseCount(hi)
	if !found || prefix != other || lo == "" || hi == "" || prefix != "" && !isName(prefix) {
		return []string{w}, true
	}
	if !xOK || !yOK { // a number is too large to parse
		return nil, false
	}
	if y < x {
		return nil, true
	}
	if y-x >= maxListWords {
		return nil, false
	}
	for n := x; n <= y; n++ {
		digits := strconv.FormatUint(n, 10)
		if len(lo) == len(hi) && len(digits) < len(lo) { // keep the leading zeros of S01..S12
			digits = strings.Repeat("0", len(lo)-len(digits)) + digits
		}
		words = append(words, prefix+digits)
	}
	return words, true
}

// rangeOf returns the range that a hyphenated word was probably meant to be, such as `A1..A3` for
// `A1-A3` or `A1-3`. It returns "" if w does not look like a range.
func rangeOf(w string) string {
	a, b, found := strings.Cut(w, "-")
	if _, isTime := parseSpan(a + ".." + b); found && isTime {
		return a + ".." + b
	}
	prefix, lo := cutNumber(a)
	other, hi := cutNumber(b)
	x, xOK := parseCount(lo)
	y, yOK := parseCount(hi)
	if other == "" && prefix != "" && hi != "" {
		b, other = prefix+hi, prefix
	}
	if !found || prefix != other || !xOK || !yOK || x >= y || prefix != "" && !isName(prefix) {
		return ""
	}
	return a + ".." + b
}

// isListWord reports whether w is a name, or a range of names.
func isListWord(w string) bool {
	if isName(w) {
		return true
	}
	a, b, found := strings.Cut(w, "..")
	if !found || !isName(a) || !isName(b) {
		return false
	}
	prefix, lo := cutNumber(a)
	other, hi := cutNumber(b)
	return prefix == other && lo != "" && hi != ""
}

// cutNumber splits w into a prefix and its trailing digits.
func cutNumber(w string) (prefix, digits string) {
	prefix = strings.TrimRight(w, "0123456789")
	return prefix, w[len(prefix):]
}
