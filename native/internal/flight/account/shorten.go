package account

import (
	"slices"
	"strconv"

	"github.com/synodlab/synod/native/internal/flight/events"
)

const (
	// incidentGap is the time without any fact after which a fault begins another incident.
	incidentGap = 10 * events.Second
	// linesBeforeOmission is the number of facts that a shortened account keeps from its beginning.
	// The other lines go to the newest facts.
	linesBeforeOmission = 3
)

// topicNouns holds the singular and the plural by which each topic is counted.
var topicNouns = [omissions][2]string{
	shutdowns:         {"shutdown", "shutdowns"},
	deaths:            {"end without a shutdown", "ends without a shutdown"},
	lastLines:         {"end of a recording", "ends of recordings"},
	pauses:            {"pause", "pauses"},
	disappearances:    {"silence of a node", "silences of a node"},
	cuts:              {"network cut", "network cuts"},
	quorumLosses:      {"loss of the quorum", "losses of the quorum"},
	emptyStarts:       {"start without data", "starts without data"},
	starts:            {"restart", "restarts"},
	returns:           {"return of a node", "returns of a node"},
	elections:         {"election", "elections"},
	membershipChanges: {"change of membership", "changes of membership"},
	reports:           {"health report", "health reports"},
}

// markIncidents marks the first fault, and each fault that follows a time without news.
func markIncidents(facts []*fact) {
	hasIncident := false
	for i, f := range facts {
		if f.isFault && (!hasIncident || f.at-facts[i-1].at > incidentGap) {
			f.beginsIncident = true
			hasIncident = true
		}
	}
}

// shorten returns at most limit facts. If there are more, it replaces those in the middle with one
// that counts them.
func (h *History) shorten(facts []*fact, limit int, clock clockFormat) []*fact {
	if len(facts) <= limit {
		return facts
	}
	end := len(facts) - (limit - linesBeforeOmission - 1)
	omitted := facts[linesBeforeOmission:end]
	during := span{omitted[0].at, omitted[len(omitted)-1].at}

	clause := "from here to " + clock(during.to) + ", the account only counts " + countFacts(omitted)
	if total := h.timeWithoutLeader(during); total.length() > h.patience && total.text() != "" {
		clause += ". There is no working leader for " + total.text() + " of that time"
	}

	summary := &fact{
		at:             during.from,
		topic:          omissions,
		singular:       clause,
		beginsIncident: slices.ContainsFunc(omitted, func(f *fact) bool { return f.beginsIncident }),
	}
	return slices.Concat(facts[:linesBeforeOmission], []*fact{summary}, facts[end:])
}

func countFacts(facts []*fact) string {
	var counts [omissions]int
	for _, f := range facts {
		if f.topic == cuts {
			counts[f.topic]++
		} else {
			counts[f.topic] += max(len(f.nodes), 1)
		}
	}

	var items []string
	for t, count := range counts {
		if count > 0 {
			items = append(items, strconv.Itoa(count)+" "+topicNouns[t][min(count, 2)-1])
		}
	}
	return listText(items)
}
