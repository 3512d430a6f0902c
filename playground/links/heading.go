package links

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/library"
)

// The page applies the rules of this file in src/state/origin.ts, because its WebAssembly program
// does not contain the library. Both are tested with testdata/headings.json.

// minTellingLine is the length from which two equal `about` lines are no coincidence.
const minTellingLine = 50

// CorrectHeading removes a library scenario's title and explanation from the header of a run that
// differs from that scenario, because they may be false. An author's own text stays. The run's
// scenario is text, and otherProtocol says whether it runs on another protocol, as a control does.
// CorrectHeading reports whether the run is such a variation.
func CorrectHeading(h *scenario.Header, text string, otherProtocol bool) bool {
	original, found := describedScenario(h)
	if !found || (!otherProtocol && slices.Equal(stepsOf(text), stepsOf(original.Text))) {
		return false
	}
	if h.Title == "" || h.Title == proseOf(original.Text, "title ") {
		h.Title = "A variation of " + original.ID
	}
	inherited := proseOf(original.Text, "about ")
	var own []string
	for _, sentence := range strings.SplitAfter(strings.Join(h.About, " "), ". ") {
		sentence = strings.TrimSpace(sentence)
		if !strings.Contains(inherited, sentence) {
			own = append(own, sentence)
		}
	}
	h.About = append(own, "This run differs from scenario "+original.ID+" of the library.")
	return true
}

// describedScenario returns the library scenario whose title or explanation a header has.
func describedScenario(h *scenario.Header) (library.Entry, bool) {
	all := library.All()
	for _, e := range all {
		if proseOf(e.Text, "title ") == h.Title {
			return e, true
		}
	}
	for _, line := range h.About {
		for _, e := range all {
			if len(line) >= minTellingLine && strings.Contains(e.Text, "\nabout "+line+"\n") {
				return e, true
			}
		}
	}
	return library.Entry{}, false
}

// proseOf joins the lines that begin with a prefix, without that prefix.
func proseOf(text, prefix string) string {
	var parts []string
	for line := range strings.SplitSeq(text, "\n") {
		if rest, found := strings.CutPrefix(line, prefix); found {
			parts = append(parts, rest)
		}
	}
	return strings.Join(parts, " ")
}

// stepsOf returns the lines that decide what happens in a run, in canonical form.
func stepsOf(text string) []string {
	// A text with an error has no run, so the caller has already reported it.
	if file, err := scenario.Parse("", text, nil); err == nil {
		text = scenario.Format(file)
	}
	return scenario.Effects(text)
}
