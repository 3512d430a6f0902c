package account

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/synodlab/synod/native/internal/flight/events"
)

// maxQuoteRunes limits a quotation from a node, so that the whole account fits into a link.
const maxQuoteRunes = 140

// A clockFormat formats a time of day.
type clockFormat func(Time) string

// clockFor returns the format for the times of a period. It adds the date if there are several.
func clockFor(period span) clockFormat {
	layout := "15:04:05.0"
	if !isWithinOneDay(period) {
		layout = "Jan 2 " + layout
	}
	return func(at Time) string { return utc(at).Format(layout) }
}

func isWithinOneDay(s span) bool {
	return utc(s.from).Format(time.DateOnly) == utc(s.to).Format(time.DateOnly)
}

// durationText formats a duration, no more precisely than heartbeats can measure it.
func durationText(t Time) string {
	d := t.Duration()
	switch {
	case t < 100*events.Millisecond:
		return "less than 0.1 s"
	case d < 100*time.Second:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case d < 100*time.Minute:
		d = d.Round(time.Second)
		return fmt.Sprintf("%d min %d s", d/time.Minute, d%time.Minute/time.Second)
	}
	d = d.Round(time.Minute)
	return fmt.Sprintf("%d h %d min", d/time.Hour, d%time.Hour/time.Minute)
}

// bounds returns what the recordings show of the length of an outage.
func (o outage) bounds() Bounds {
	switch {
	case o.mayBeLonger && (o.mayBeShorter || o.length() < minPatience):
		return Bounds{0, Unlimited}
	case o.mayBeLonger:
		return Bounds{o.length(), Unlimited}
	case o.mayBeShorter && o.length() >= minPatience:
		return Bounds{0, o.length()}
	}
	return exactly(o.length())
}

func exactly(length Time) Bounds { return Bounds{length, length} }

func (o outage) text() string { return o.bounds().text() }

// text formats a length with its uncertainty. It returns "" if that leaves nothing worth saying.
func (b Bounds) text() string {
	switch {
	case b.Least == b.Most:
		return durationText(b.Least)
	case b.Least == 0 && b.Most == Unlimited:
		return ""
	case b.Most == Unlimited:
		return "at least " + durationText(b.Least)
	case b.Least == 0:
		return "up to " + durationText(b.Most)
	}
	return "between " + durationText(b.Least) + " and " + durationText(b.Most)
}

// listText joins items as in "a, b and c".
func listText(items []string) string {
	if len(items) <= 1 {
		return strings.Join(items, "")
	}
	last := len(items) - 1
	return strings.Join(items[:last], ", ") + " and " + items[last]
}

// clausesText joins clauses, which may contain lists of their own, as in "a, b, and c".
func clausesText(clauses []string) string {
	if len(clauses) <= 1 {
		return strings.Join(clauses, "")
	}
	last := len(clauses) - 1
	return strings.Join(clauses[:last], ", ") + ", and " + clauses[last]
}

// sentencesText joins the sentences that are not empty.
func sentencesText(sentences ...string) string {
	return strings.Join(slices.DeleteFunc(sentences, func(s string) bool { return s == "" }), " ")
}

// nodesText names nodes as in "nodes 2 (the leader) and 1". The leader, which may be 0, comes first,
// because the label could otherwise be read as applying to all of them.
func nodesText(nodes []uint8, leader uint8) string {
	var names []string
	for _, id := range slices.Sorted(slices.Values(nodes)) {
		name := strconv.Itoa(int(id))
		switch {
		case id != leader:
			names = append(names, name)
		case len(nodes) == 1:
			names = append(names, name+", the leader,")
		default:
			names = slices.Insert(names, 0, name+" (the leader)")
		}
	}
	return pick(nodes, "node ", "nodes ") + listText(names)
}

// NodesText names nodes in a sentence, as in "nodes 1, 2 and 3".
func NodesText(nodes []uint8) string { return nodesText(nodes, 0) }

func nodeText(id uint8) string { return nodesText([]uint8{id}, 0) }

// pick chooses between the singular and the plural.
func pick(nodes []uint8, singular, plural string) string {
	if len(nodes) == 1 {
		return singular
	}
	return plural
}

// sentence capitalizes a clause, and ends it with a period.
func sentence(clause string) string {
	clause = strings.TrimSuffix(clause, ",") // left by ", the leader,"
	return strings.ToUpper(clause[:1]) + clause[1:] + "."
}

// quote returns the beginning of a node's message, on one line and in quotation marks.
func quote(message string) string {
	runes := []rune(strings.Join(strings.FieldsFunc(message, func(r rune) bool {
		return unicode.IsSpace(r) || !unicode.IsGraphic(r)
	}), " "))
	if len(runes) > maxQuoteRunes {
		runes = append(runes[:maxQuoteRunes], '…')
	}
	return "“" + string(runes) + "”"
}
