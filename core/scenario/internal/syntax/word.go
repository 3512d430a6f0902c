package syntax

import (
	"strconv"
	"strings"
	"unicode"
)

// maxListItems is the maximum number of words that one list may expand to.
const maxListItems = 10_000

// isValidName reports whether w is a valid name: either a letter followed by letters, digits, `_`,
// `-` and `'`, or digits only.
func isValidName(w string) bool {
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

// isValidLabel reports whether w is a valid case name. Unlike other names, it may begin with a
// digit.
func isValidLabel(w string) bool {
	return w != "" && isValidName("a"+w) && w[0] != '-' && w[0] != '\''
}

func isDigits(w string) bool {
	for i := range len(w) {
		if w[i] < '0' || w[i] > '9' {
			return false
		}
	}
	return w != ""
}

// isStateVarRef reports whether w is `NODE.ROW`.
func isStateVarRef(w string) bool {
	node, row, found := strings.Cut(w, ".")
	return found && (node == "*" || isValidName(node)) && isValidName(row)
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

// parseTimeRange parses a time, or a range of times whose ends are in order.
func parseTimeRange(w string) (Span, bool) {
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

// expandRange expands a range: `S1..S3` yields three words, and `S1..S0` yields none. Any other
// word yields itself. ok is false if the range has more than maxListItems words.
func expandRange(w string) (words []string, ok bool) {
	a, b, found := strings.Cut(w, "..")
	prefix, lo := cutTrailingDigits(a)
	other, hi := cutTrailingDigits(b)
	x, xOK := parseCount(lo)
	y, yOK := parseCount(hi)

	if !found || prefix != other || lo == "" || hi == "" || (prefix != "" && !isValidName(prefix)) {
		return []string{w}, true
	}
	if !xOK || !yOK { // a number is too large to parse
		return nil, false
	}
	if y < x {
		return nil, true
	}
	if y-x >= maxListItems {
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

// suggestedRange returns the range that a hyphenated word was probably meant to be, such as
// `A1..A3` for `A1-A3` or `A1-3`. It returns "" if w does not look like a range.
func suggestedRange(w string) string {
	a, b, found := strings.Cut(w, "-")
	if _, isTime := parseTimeRange(a + ".." + b); found && isTime {
		return a + ".." + b
	}
	prefix, lo := cutTrailingDigits(a)
	other, hi := cutTrailingDigits(b)
	x, xOK := parseCount(lo)
	y, yOK := parseCount(hi)
	if other == "" && prefix != "" && hi != "" {
		b = prefix + hi
		other = prefix
	}
	if !found || prefix != other || !xOK || !yOK || x >= y ||
		(prefix != "" && !isValidName(prefix)) {
		return ""
	}
	return a + ".." + b
}

// isNameOrRange reports whether w is a name, or a range of names.
func isNameOrRange(w string) bool {
	if isValidName(w) {
		return true
	}
	a, b, found := strings.Cut(w, "..")
	if !found || !isValidName(a) || !isValidName(b) {
		return false
	}
	prefix, lo := cutTrailingDigits(a)
	other, hi := cutTrailingDigits(b)
	return prefix == other && lo != "" && hi != ""
}

// cutTrailingDigits splits w into a prefix and its trailing digits.
func cutTrailingDigits(w string) (prefix, digits string) {
	prefix = strings.TrimRight(w, "0123456789")
	return prefix, w[len(prefix):]
}
