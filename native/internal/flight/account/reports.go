package account

import (
	"strings"
	"unicode"

	"github.com/synodlab/synod/native/internal/flight/events"
)

// repeatedReportTime is the time within which a process's health condition is listed only once.
const repeatedReportTime = 600 * events.Second

// reportFacts returns the health conditions of a process. A node repeats a condition whenever one
// of its details changes, but it is listed again only after a long time, or from since on.
func reportFacts(n *node, p *process, since Time) (all []*fact) {
	listedAt := map[string]Time{}
	for i := range p.events {
		e := &p.events[i]
		message, isNew := strings.CutPrefix(n.Note(e), events.Says)
		message, persists := strings.CutPrefix(message, events.StillSays)
		if !isNew && !persists {
			continue
		}

		message = withoutAdvice(message)
		at, isListed := listedAt[gistOf(message)]
		isVisible := isListed && (at >= since || e.At < since)
		if isVisible && (persists || e.At-at < repeatedReportTime) {
			continue
		}
		listedAt[gistOf(message)] = e.At

		f := &fact{
			at:        e.At,
			topic:     reports,
			nodes:     []uint8{n.Node},
			singular:  "{nodes} reports ",
			plural:    "{nodes} report ",
			quotation: quote(message),
			isFault:   true,
		}
		if persists {
			f.singular = "{nodes} still reports "
			f.plural = "{nodes} still report "
		}
		all = append(all, f)
	}
	return all
}

// withoutAdvice cuts a health condition at the semicolon before its remedy. A remedy is in the
// imperative, so a part that begins with "this" still belongs to the description.
func withoutAdvice(message string) string {
	parts := strings.Split(message, "; ")
	end := 1
	for end < len(parts) && strings.HasPrefix(parts[end], "this ") {
		end++
	}
	return strings.Join(parts[:end], "; ")
}

// gistOf returns the first words of a message, without any numbers other than those of nodes.
func gistOf(message string) string {
	const words = 6
	var kept []string
	previous := ""
	for word := range strings.FieldsSeq(message) {
		if previous == "node" || !strings.ContainsFunc(word, unicode.IsDigit) {
			kept = append(kept, word)
		}
		previous = word
	}
	return strings.Join(kept[:min(len(kept), words)], " ")
}
