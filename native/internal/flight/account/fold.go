package account

import (
	"fmt"
	"slices"

	"github.com/synodlab/synod/native/internal/flight/events"
)

// minRepetitions is the number of similar facts from which one line can stand for all of them.
const minRepetitions = 3

// briefClauses holds the singular and the plural that describe any fact of a topic.
var briefClauses = [omissions][2]string{
	emptyStarts:       {"{nodes} starts without any data", "{nodes} start without any data"},
	starts:            {"{nodes} starts", "{nodes} start"},
	returns:           {"{nodes} regains contact", "{nodes} regain contact"},
	elections:         {"the cluster elects a leader", ""},
	membershipChanges: {"the membership changes", ""},
	reports:           {"{nodes} reports a health condition", "{nodes} report health conditions"},
	shutdowns:         {"{nodes} shuts down", "{nodes} shut down"},
	deaths:            {"{nodes} ends without a shutdown", "{nodes} end without a shutdown"},
	lastLines:         {"the recording of {nodes} ends", "the recordings of {nodes} end"},
	pauses:            {"{nodes} pauses", "{nodes} pause"},
	disappearances:    {"{nodes} falls silent", "{nodes} fall silent"},
	cuts:              {"{nodes} loses contact with a peer", "{nodes} lose contact with a peer"},
	quorumLosses:      {"the cluster loses its quorum", ""},
	slowPeriods:       {"commands become slow", ""},
}

// unfoldedTopics have facts that differ too much for one line to stand for several. Health reports
// count their own repetitions.
var unfoldedTopics = []topic{membershipChanges, reports, lastLines, slowPeriods, observations}

// brief returns the singular and the plural that describe a fact without its details.
func (f *fact) brief() [2]string {
	if f.isKill || f.topic == observations {
		return [2]string{f.singular, f.plural}
	}
	return briefClauses[f.topic]
}

// repetitions returns the groups of facts that say the same about the same nodes.
func repetitions(facts []*fact) (groups [][]*fact) {
	type subject struct {
		clause, nodes, quotation string
	}
	index := map[subject]int{}
	for _, f := range facts {
		if slices.Contains(unfoldedTopics, f.topic) {
			continue
		}
		clauses := f.brief()
		key := subject{clause: clauses[0], quotation: f.quotation}
		// A clause without a plural is about the whole cluster.
		if clauses[1] != "" {
			key.nodes = nodesText(f.nodes, 0)
		}

		i, isKnown := index[key]
		if !isKnown {
			i = len(groups)
			index[key] = i
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], f)
	}

	return slices.DeleteFunc(groups, func(g []*fact) bool { return len(g) < minRepetitions })
}

// fold returns one fact for a group of repetitions.
func (h *History) fold(group []*fact) *fact {
	first := group[0]
	f := &fact{
		at:        first.at,
		topic:     first.topic,
		nodes:     first.nodes,
		leader:    first.leader,
		singular:  first.brief()[0],
		plural:    first.brief()[1],
		quotation: first.quotation,
		closing:   fmt.Sprintf(" %d times from here to {by}", len(group)),
		by:        group[len(group)-1].at,
		folded:    group,
	}
	// Only a shutdown has a quotation, which is its error.
	if first.quotation != "" {
		f.singular = first.singular
		f.plural = first.plural
	}

	for _, member := range group {
		if member.leader != f.leader {
			f.leader = 0
		}
		f.isFault = f.isFault || member.isFault
		f.isCritical = f.isCritical || member.isCritical
		f.beginsIncident = f.beginsIncident || member.beginsIncident
	}

	// A count alone would hide one long fault among many short ones.
	if f.isInterruption() || f.topic == quorumLosses {
		var longest Time
		for _, member := range group {
			end := min(member.until, h.period.to)
			longest = max(longest, end-member.at)
			f.by = max(f.by, end)
		}
		f.closing += ", for up to " + durationText(max(longest, 100*events.Millisecond)) + " at a time"
	}

	// The faults of a leader have caused outages, which would otherwise have no line.
	if f.isInterruption() && slices.Contains(f.nodes, f.leader) {
		f.closing += h.leaderlessShare(span{f.at, f.by})
	}
	return f
}
