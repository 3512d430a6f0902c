package account

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/synodlab/synod/native/internal/flight/events"
	"github.com/synodlab/synod/native/internal/health"
)

// reportTolerance is how much the times of one condition may differ between nodes that share a line.
// Each node checks its conditions twice a second.
const reportTolerance = 750 * events.Millisecond

// A report holds the episodes of one condition at one node, which share a line of the account.
type report struct {
	episodes []*episode
	nodes    []uint8 // all nodes with about the same episodes
}

func (r *report) first() *episode { return r.episodes[0] }

func (r *report) last() *episode { return r.episodes[len(r.episodes)-1] }

func (r *report) resembles(other *report) bool {
	isNear := func(a, b Time) bool { return max(a-b, b-a) <= reportTolerance }
	return slices.EqualFunc(r.episodes, other.episodes, func(a, b *episode) bool {
		// Otherwise the shared line could let a node report something after its death.
		areBothRunning := max(a.from, b.from) <= min(a.recordedUntil, b.recordedUntil)
		return a.end == b.end && a.beganEarlier == b.beganEarlier && areBothRunning &&
			isNear(a.from, b.from) && isNear(a.to, b.to)
	})
}

// reportFacts returns a fact for each health condition. An account that begins at since counts only
// the episodes from then on.
func (h *History) reportFacts(since Time) (all []*fact) {
	type wording struct{ identity, message string }
	alike := map[wording][]*report{}
	var distinct []*report
	for _, r := range h.reportsOfEachNode(since) {
		key := wording{r.first().identity, r.first().message}
		i := slices.IndexFunc(alike[key], func(other *report) bool {
			return !slices.Contains(other.nodes, r.nodes[0]) && other.resembles(r)
		})
		if i >= 0 {
			alike[key][i].nodes = append(alike[key][i].nodes, r.nodes...)
			continue
		}
		alike[key] = append(alike[key], r)
		distinct = append(distinct, r)
	}

	for _, r := range distinct {
		all = append(all, h.reportFact(r))
	}
	return all
}

func (h *History) reportsOfEachNode(since Time) (all []*report) {
	type subject struct {
		node      uint8
		identity  string
		isEarlier bool
	}
	known := map[subject]*report{}
	for _, e := range h.episodes {
		key := subject{e.node, e.identity, e.to < since}
		if e.from < since && !key.isEarlier {
			rest := *e
			rest.from = since
			rest.beganEarlier = true
			e = &rest
		}

		if known[key] == nil {
			known[key] = &report{nodes: []uint8{e.node}}
			all = append(all, known[key])
		}
		known[key].episodes = append(known[key].episodes, e)
	}
	return all
}

func (h *History) reportFact(r *report) *fact {
	first := r.first()
	form := Form("{nodes} {reports|report}")
	if first.beganEarlier {
		form = "{nodes} still {reports|report}"
	}

	closing := h.extentOf(r)
	// The name leads to a remedy in the manual, and a recovery needs none.
	isRecovery := areRecovery(r.episodes)
	if first.name != "" && !isRecovery {
		closing = " (" + string(first.name) + ")" + closing
	}

	// The nodes of a new cluster wait for each other, which is no fault.
	isWaitForFounders := first.name == health.NotBootstrapped && r.last().end == cleared
	isFault := first.severity() != health.Note && !isWaitForFounders
	return &fact{
		at:         first.from,
		topic:      reports,
		nodes:      r.nodes,
		claims:     []Claim{{Form: form}},
		quotation:  first.message,
		closing:    closing,
		by:         r.last().to,
		count:      len(r.episodes),
		condition:  first.name,
		isFault:    isFault,
		isCritical: isFault && first.severity() == health.Critical && !isRecovery,
	}
}

// extentOf says how often and for how long a condition is reported, and whether it lasts.
func (h *History) extentOf(r *report) string {
	var total outage
	for _, e := range r.episodes {
		total.to += e.length()
		total.mayBeLonger = total.mayBeLonger || e.end == endUnrecorded
	}

	text := ""
	switch {
	case len(r.episodes) > 1:
		text = fmt.Sprintf(" %d times from here to {by}", len(r.episodes))
		if total.text() != "" {
			text += ", for " + total.text() + " in all"
		}
	case total.text() != "" && total.length() >= minEpisode:
		text = " for " + total.text()
	}

	switch last := r.last(); {
	case h.lastsToTheEnd(last):
		return text + ", and it lasts to the end of the trace"
	case last.end == outlastsRecording:
		return text + ", and it lasts to the end of the recording"
	case last.end == endsWithProcess:
		return text + pick(r.nodes, ", until its process ends", ", until their processes end")
	case last.end == endUnrecorded:
		return text + ". Its end is not recorded"
	}
	return text
}

// lastingConditions returns a claim for each condition that is in effect at the end of the trace.
func (h *History) lastingConditions() (claims []Claim) {
	const maxNames = 4
	var names []string
	reporters := map[string][]uint8{}
	for _, e := range h.episodes {
		if !h.lastsToTheEnd(e) || e.severity() == health.Note {
			continue
		}
		name := cmp.Or(string(e.name), UnnamedCondition)
		if reporters[name] == nil && len(names) >= maxNames {
			name = "further conditions"
		}

		if reporters[name] == nil {
			names = append(names, name)
		}
		if !slices.Contains(reporters[name], e.node) {
			reporters[name] = append(reporters[name], e.node)
		}
	}

	for _, name := range names {
		claims = append(claims, Claim{Form: "{nodes} {reports|report} " + Form(name), Nodes: reporters[name]})
	}
	return claims
}

// incompleteConditions names the nodes whose release has recorded only some conditions in a period.
func (h *History) incompleteConditions(period span) string {
	var nodes []uint8
	for _, n := range h.nodes {
		if n.omitsConditionsDuring(period) {
			nodes = append(nodes, n.Node)
		}
	}
	if len(nodes) == 0 {
		return ""
	}
	return "The release of " + nodesText(nodes, 0) +
		" did not record all health conditions, such as alarms. `synod status` shows the current ones."
}

func (n *node) omitsConditionsDuring(period span) bool {
	return slices.ContainsFunc(n.processes, func(p *process) bool {
		return !p.hasCurrentFormat && p.last >= period.from
	})
}
