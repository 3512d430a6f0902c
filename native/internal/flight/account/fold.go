package account

import (
	"fmt"
	"slices"

	"github.com/synodlab/synod/native/internal/flight/events"
)

// minRepetitions is the number of similar facts from which one line can stand for all of them.
const minRepetitions = 3

// briefForms describe any fact of a topic.
var briefForms = [omissions]Form{
	emptyStarts:       "{nodes} {starts|start} without any data",
	starts:            "{nodes} {starts|start}",
	returns:           "{nodes} {regains|regain} contact",
	elections:         "the cluster elects a leader",
	membershipChanges: "the membership changes",
	reports:           "{nodes} {reports a health condition|report health conditions}",
	shutdowns:         ShutsDown,
	deaths:            "{nodes} {ends|end} without a shutdown",
	lastLines:         "the {recording|recordings} of {nodes} {ends|end}",
	pauses:            "{nodes} {pauses|pause}",
	disappearances:    "{nodes} {falls|fall} silent",
	cuts:              "{nodes} {loses|lose} contact with a peer",
	quorumLosses:      "the cluster loses its quorum",
	slowPeriods:       "commands become slow",
}

// unfoldedTopics have facts that differ too much for one line to stand for several. Health reports
// count their own repetitions.
var unfoldedTopics = []topic{membershipChanges, reports, lastLines, slowPeriods, observations}

// brief describes a fact without its details.
func (f *fact) brief() Form {
	if f.isKill || f.topic == observations {
		return f.claims[0].Form
	}
	return briefForms[f.topic]
}

// repetitions returns the groups of facts that say the same about the same nodes.
func repetitions(facts []*fact) (groups [][]*fact) {
	type subject struct {
		form             Form
		nodes, quotation string
	}
	index := map[subject]int{}
	for _, f := range facts {
		if slices.Contains(unfoldedTopics, f.topic) {
			continue
		}
		key := subject{form: f.brief(), quotation: f.quotation}
		// Elections are counted together, whoever has won them.
		if f.topic != elections {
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
		claims:    []Claim{{Form: first.brief()}},
		quotation: first.quotation,
		closing:   fmt.Sprintf(" %d times from here to {by}", len(group)),
		by:        group[len(group)-1].at,
		folded:    group,
	}
	// Only a shutdown has a quotation, which is its error.
	if first.quotation != "" {
		f.claims = first.claims
	}

	for _, member := range group {
		if member.leader != f.leader {
			f.leader = 0
		}
		f.elections += member.elections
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
