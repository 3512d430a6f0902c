package address

import (
	"strconv"
	"strings"
)

// traceHashDigits is the number of hex digits of the trace hash in a link.
const traceHashDigits = 8

// View holds the fields of a link that select a run and say how to show it. The zero value has no
// fields.
type View struct {
	HasAt      bool
	At         int64 // the event at which the page opens; -1 is before the first event
	Run        int   // the index among the runs of the selected case; 0 is omitted
	Case       int   // the index of the scenario's `case` block; 0 is omitted
	HasControl bool
	Control    int    // the index of the `control` block (a run with another protocol) to show
	Name       string // the page's view, made of letters, digits, `-` and `_`; may be empty
	Hash       string // the first 8 hex digits of the trace hash; may be empty
}

// parseViewFields parses fields such as `at=57`, `run=2` and `e=0123abcd`. They may come in any
// order, but each at most once.
func parseViewFields(fields []string) (View, error) {
	var v View
	seen := map[string]bool{}
	for _, field := range fields {
		key, value, found := strings.Cut(field, "=")
		if !found || seen[key] || !v.setField(key, value) {
			return View{}, ErrView
		}
		seen[key] = true
	}
	return v, nil
}

// setField stores one field in v, and reports whether the field is valid.
func (v *View) setField(key, value string) bool {
	switch key {
	case "at":
		n, err := strconv.ParseInt(value, 10, 64)
		v.HasAt = true
		v.At = n
		return err == nil && (containsOnlyChars(value, digits) || value == "-1")
	case "run":
		return parseCount(value, &v.Run) && v.Run > 0
	case "case":
		return parseCount(value, &v.Case) && v.Case > 0
	case "control":
		v.HasControl = true
		return parseCount(value, &v.Control)
	case "view":
		v.Name = value
		return len(value) <= 64 && containsOnlyChars(value, letters+digits+"-_")
	case "e":
		v.Hash = value
		return len(value) == traceHashDigits && containsOnlyChars(value, digits+"abcdef")
	}
	// This also ignores `h`, the hash in links of release 0.13 and earlier, which covered sentences.
	return containsOnlyChars(key, letters) && !strings.Contains(value, "=") && !isMistypedKey(key)
}

// isMistypedKey reports whether an unknown key is one edit away from a key that selects the run.
// Such a key is rejected as damage, whereas other unknown keys may come from a newer version.
func isMistypedKey(key string) bool {
	for _, known := range [...]string{"run", "case", "control"} {
		a, b := key, known
		for a != "" && b != "" && a[0] == b[0] {
			a, b = a[1:], b[1:]
		}
		for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
			a, b = a[:len(a)-1], b[:len(b)-1]
		}
		if len(a) <= 1 && len(b) <= 1 {
			return true
		}
	}
	return false
}

// parseCount parses a whole number below 2^31 into n, and reports whether value is valid.
func parseCount(value string, n *int) bool {
	x, err := strconv.ParseUint(value, 10, 31)
	*n = int(x)
	return err == nil && containsOnlyChars(value, digits)
}

// String returns the fields that are set, in the form `&at=…&run=…&case=…&control=…&view=…&e=…`.
func (v View) String() string {
	var b strings.Builder
	add := func(key, value string) { b.WriteString("&" + key + "=" + value) }
	if v.HasAt {
		add("at", strconv.FormatInt(v.At, 10))
	}
	if v.Run > 0 {
		add("run", strconv.Itoa(v.Run))
	}
	if v.Case > 0 {
		add("case", strconv.Itoa(v.Case))
	}
	if v.HasControl {
		add("control", strconv.Itoa(v.Control))
	}
	if v.Name != "" {
		add("view", v.Name)
	}
	if v.Hash != "" {
		add("e", v.Hash)
	}
	return b.String()
}
