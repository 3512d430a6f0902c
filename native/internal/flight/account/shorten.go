package account

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/synodlab/synod/native/internal/flight/events"
)

const (
	// incidentGap is the time without any fact after which a fault begins another incident.
	incidentGap = 10 * events.Second
	// maxCauses limits the faults that explain an outage, which leaves lines for critical conditions.
	maxCauses = 3
)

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

// An importance orders the facts of an account that cannot list them all, the lowest first.
type importance uint8

const (
	explainsLongestOutage importance = iota
	isFirstCriticalOfItsKind
	isWorstOfItsKind // the longest slow period, or a fault that has repeated itself
	isOtherCritical
	isOtherFact
)

// shorten returns at most limit facts. If there are more, it first folds repetitions. If that is not
// enough, it keeps the most important facts, and adds one that counts the others.
func (h *History) shorten(facts []*fact, limit int, period span) []*fact {
	if len(facts) <= limit {
		return facts
	}

	// These stay listed even if a folded line counts them too.
	ofOutage := h.factsOfLongestOutage(facts, period)
	facts = h.foldAll(facts, ofOutage)
	if len(facts) <= limit {
		return facts
	}

	// Of equally important facts, the newest are kept.
	importances := rank(facts, ofOutage)
	ranked := slices.Clone(facts)
	slices.Reverse(ranked)
	slices.SortStableFunc(ranked, func(a, b *fact) int {
		return cmp.Compare(importances[a], importances[b])
	})

	omitted := ranked[limit-1:]
	sortByTime(omitted)
	isOmitted := setOf(omitted)
	facts = slices.DeleteFunc(facts, func(f *fact) bool { return isOmitted[f] })
	return insertByTime(facts, h.omission(omitted, ofOutage))
}

// foldAll replaces each group of repetitions with one fact, but leaves the facts in keep.
func (h *History) foldAll(facts []*fact, keep map[*fact]bool) []*fact {
	facts = slices.Clone(facts)
	for _, group := range repetitions(facts) {
		isFolded := setOf(group)
		facts = slices.DeleteFunc(facts, func(f *fact) bool { return isFolded[f] && !keep[f] })
		facts = insertByTime(facts, h.fold(group))
	}
	return facts
}

// factsOfLongestOutage returns the faults that were in effect during the longest time without a
// working leader, its loss of the quorum, and the election that ended it.
func (h *History) factsOfLongestOutage(facts []*fact, period span) map[*fact]bool {
	var longest span
	for _, o := range h.certainOutages() {
		if part := o.clip(period); part.length() > longest.length() {
			longest = part
		}
	}
	if longest.length() == 0 {
		return nil
	}

	var causes, effects []*fact
	var longestLoss *fact
	for _, f := range facts {
		switch {
		case f.isInterruption() && f.at < longest.to && f.until > longest.from:
			causes = append(causes, f)
		case f.topic == elections && longest.from < f.at && f.at <= longest.to:
			effects = []*fact{f}
		case f.topic == quorumLosses && longest.contains(f.at):
			if longestLoss == nil || f.until-f.at > longestLoss.until-longestLoss.at {
				longestLoss = f
			}
		}
	}
	if longestLoss != nil {
		effects = append(effects, longestLoss)
	}

	return setOf(slices.Concat(mainCauses(causes, longest), effects))
}

// mainCauses returns the fault that is closest to the beginning of an outage, and those that cover
// most of it.
func mainCauses(faults []*fact, outage span) []*fact {
	if len(faults) <= maxCauses {
		return faults
	}
	distance := func(f *fact) Time { return max(f.at-outage.from, outage.from-f.at) }
	trigger := slices.MinFunc(faults, func(a, b *fact) int { return cmp.Compare(distance(a), distance(b)) })

	share := func(f *fact) Time { return span{f.at, f.until}.clip(outage).length() }
	others := slices.DeleteFunc(faults, func(f *fact) bool { return f == trigger })
	slices.SortStableFunc(others, func(a, b *fact) int { return cmp.Compare(share(b), share(a)) })
	return append(others[:maxCauses-1], trigger)
}

func rank(facts []*fact, ofOutage map[*fact]bool) map[*fact]importance {
	var slowest *fact
	for _, f := range facts {
		if f.topic == slowPeriods && (slowest == nil || f.until-f.at > slowest.until-slowest.at) {
			slowest = f
		}
	}

	importances := map[*fact]importance{}
	isListed := map[string]bool{}
	for _, f := range facts {
		kind := cmp.Or(string(f.condition), f.quotation)
		switch {
		case ofOutage[f]:
			importances[f] = explainsLongestOutage
		case f.isCritical && !isListed[kind]:
			importances[f] = isFirstCriticalOfItsKind
			isListed[kind] = true
		case f == slowest || (f.folded != nil && f.isFault):
			importances[f] = isWorstOfItsKind
		case f.isCritical:
			importances[f] = isOtherCritical
		default:
			importances[f] = isOtherFact
		}
	}
	return importances
}

// omission returns the fact that counts the omitted ones, apart from the listed members of a fold.
func (h *History) omission(omitted []*fact, listed map[*fact]bool) *fact {
	summary := newFact(omitted[0].at, omissions, nil, "this line sums up other events from here to {by}: ")
	var counted []*fact
	for _, f := range omitted {
		summary.beginsIncident = summary.beginsIncident || f.beginsIncident
		if f.folded == nil {
			counted = append(counted, f)
		}
		for _, member := range f.folded {
			if !listed[member] {
				counted = append(counted, member)
			}
		}
	}
	for _, f := range counted {
		summary.by = max(summary.by, f.at)
		summary.elections += f.elections
	}

	summary.closing = sumUp(counted)
	if names := criticalNames(counted); len(names) > 0 {
		summary.closing += ". The reports include " + listText(names)
	}
	summary.closing += h.leaderlessShare(span{summary.at, summary.by})
	return summary
}

// leaderlessShare returns a further sentence for a line that sums up a span, or "" if a leader
// worked for nearly all of it.
func (h *History) leaderlessShare(during span) string {
	total := h.timeWithoutLeader(during)
	if total.length() <= h.patience || total.text() == "" {
		return ""
	}
	return ". There is no working leader for " + total.text() + " of that time"
}

// sumUp describes some facts with a clause for each kind, which names its nodes.
func sumUp(facts []*fact) string {
	facts = slices.Clone(facts)
	slices.SortStableFunc(facts, func(a, b *fact) int { return cmp.Compare(a.topic, b.topic) })

	var clauses []string
	for len(facts) > 0 {
		kind := facts[0].brief()
		var alike, others []*fact
		for _, f := range facts {
			if f.brief() == kind {
				alike = append(alike, f)
			} else {
				others = append(others, f)
			}
		}
		clauses = append(clauses, sumUpAlike(alike))
		facts = others
	}
	return clausesText(clauses)
}

func sumUpAlike(facts []*fact) string {
	var nodes []uint8
	count := 0
	for _, f := range facts {
		nodes = append(nodes, f.nodes...)
		count += max(len(f.nodes), 1) * max(f.count, 1)
	}
	slices.Sort(nodes)
	nodes = slices.Compact(nodes)

	clause := string(facts[0].brief())
	switch {
	case facts[0].topic == elections && count == 1:
		clause = "{nodes} wins 1 election"
	case facts[0].topic == elections:
		clause = fmt.Sprintf("{nodes} {wins|win} %d elections", count)
	case len(nodes) > 1 && count > len(nodes):
		clause += fmt.Sprintf(" %d times in all", count)
	case len(nodes) <= 1 && count > 1:
		clause += fmt.Sprintf(" %d times", count)
	}
	return new(Line).say(Claim{Form: Form(clause), Nodes: nodes})
}

// criticalNames returns the names of the critical conditions among some facts.
func criticalNames(facts []*fact) (names []string) {
	for _, f := range facts {
		if f.isCritical && f.condition != "" {
			names = append(names, string(f.condition))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func setOf(facts []*fact) map[*fact]bool {
	set := map[*fact]bool{}
	for _, f := range facts {
		set[f] = true
	}
	return set
}

// insertByTime inserts a fact before the first one that is not earlier.
func insertByTime(facts []*fact, f *fact) []*fact {
	i, _ := slices.BinarySearchFunc(facts, f, byTimeAndTopic)
	return slices.Insert(facts, i, f)
}
