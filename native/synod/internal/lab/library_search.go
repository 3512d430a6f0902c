package lab

import (
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// searchLibrary returns the entries that contain every word of a query. Those with the most words
// in their ID or title come first. A word also matches longer words that begin with it.
func searchLibrary(entries []EntryJSON, query string) []EntryJSON {
	wanted := searchWords(query)
	found := []EntryJSON{} // JSON would encode nil as null
	titleMatches := map[string]int{}
	for _, e := range entries {
		if countMatches(searchableText(&e), wanted) == len(wanted) {
			found = append(found, e)
			titleMatches[e.ID] = countMatches(e.ID+" "+e.Title, wanted)
		}
	}

	slices.SortStableFunc(found, func(a, b EntryJSON) int {
		return titleMatches[b.ID] - titleMatches[a.ID]
	})
	return found
}

func searchableText(e *EntryJSON) string {
	return strings.Join([]string{e.ID, e.Topic, e.Document, e.Source, e.Place, e.Text}, " ")
}

// countMatches returns how many of the wanted words occur in a text.
func countMatches(text string, wanted []string) (count int) {
	// A hyphenated name is found by each of its parts too.
	words := searchWords(text + " " + strings.ReplaceAll(text, "-", " "))
	for _, w := range wanted {
		if slices.ContainsFunc(words, func(word string) bool { return strings.HasPrefix(word, w) }) {
			count++
		}
	}
	return count
}

// searchWords splits a text into words in lower case, without accents. It joins a hyphenated name
// into one word, so that a source's WaitForLearn is the same as the protocol wait-for-learn.
func searchWords(text string) []string {
	joined := strings.Map(func(r rune) rune {
		if r == '-' || unicode.Is(unicode.Mn, r) {
			return -1
		}
		return unicode.ToLower(r)
	}, norm.NFD.String(text))
	return strings.FieldsFunc(joined, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '_'
	})
}
