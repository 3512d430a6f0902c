package syntax

import (
	"slices"
	"strings"
)

// Nearest returns the word in list that w is most likely a misspelling of, or "" if none is similar
// enough. It allows one edit plus one for every three letters of w, and prefers the earlier word in
// a tie.
func Nearest(w string, list []string) string {
	if slices.Contains(list, w) { // w is spelled correctly, so there is nothing to suggest
		return ""
	}
	best := ""
	limit := len(w)/3 + 1
	if len(w) < 3 {
		limit = 1
	}
	if len(w) > 40 { // the cost is quadratic, and no keyword is this long
		return ""
	}
	for _, word := range list {
		d := editDistance(strings.ToLower(w), strings.ToLower(word))
		if d <= limit && d < len(word) {
			best = word
			limit = d - 1
		}
	}
	return best
}

// editDistance returns the edit distance between a and b, counting insertions, deletions,
// substitutions and swaps of adjacent bytes.
func editDistance(a, b string) int {
	before := make([]int, len(b)+1)
	last := make([]int, len(b)+1)
	row := make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := range len(a) {
		row[0] = i + 1
		for j := range len(b) {
			change := 1
			if a[i] == b[j] {
				change = 0
			}
			d := min(row[j]+1, last[j+1]+1, last[j]+change)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				d = min(d, before[j-1]+1)
			}
			row[j+1] = d
		}
		before, last, row = last, row, before
	}
	return last[len(b)]
}
