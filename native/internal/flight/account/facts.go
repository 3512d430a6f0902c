package account

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/synodlab/synod/native/internal/flight/events"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/internal/timeline"
)

// simultaneous is the time within which equal facts about several nodes share a line.
const simultaneous = 500 * events.Millisecond

// A topic is a kind of fact. Of facts with the same time, those of an earlier topic come first.
type topic uint8

const (
	emptyStarts topic = iota
	starts
	returns
	elections
	membershipChanges
	reports
	shutdowns
	deaths
	lastLines // the ends of recordings that may be copies
	pauses
	disappearances
	cuts
	quorumLosses
	slowPeriods
	observations
	omissions
)

// A fact is something that has happened at one time, to one or more nodes.
type fact struct {
	at     Time
	topic  topic
	nodes  []uint8
	leader uint8 // is named as the leader, if it is among the nodes
	// singular and plural are the clause about one node and about several. In them, {nodes} stands
	// for the nodes, and {by} for the time by.
	singular, plural string
	by               Time
	quotation        string // follows the clause, and is a node's own text
	closing          string // follows the quotation, and may contain {by}

	until     Time          // when a fault ends, if that is known
	count     int           // the number of episodes in a health report
	condition health.Name   // of a health report
	ends      timeline.Kind // the kind of band that a return ends, if any
	folded    []*fact       // the repetitions that it stands for

	isFault        bool // it is the onset of a fault, or a change, rather than a consequence
	isKill         bool // the parent process has seen a signal end the node
	isCritical     bool // it is a critical condition, or an error that has stopped a node
	beginsIncident bool
}

// bandsByTopic holds the kind of band that a fact announces.
var bandsByTopic = map[topic]timeline.Kind{
	shutdowns:      timeline.Down,
	deaths:         timeline.Down,
	pauses:         timeline.Paused,
	disappearances: timeline.Unheard,
	cuts:           timeline.Unheard,
	quorumLosses:   timeline.NoQuorum,
	slowPeriods:    timeline.Slow,
}

func (f *fact) line(clock clockFormat) Line {
	return Line{
		At:             f.at,
		Clock:          clock(f.at),
		Text:           f.sentence(clock),
		BeginsIncident: f.beginsIncident,
		Band:           cmp.Or(f.ends, bandsByTopic[f.topic]),
		EndsBand:       f.ends != "",
		Nodes:          f.nodes,
	}
}

func (f *fact) sentence(clock clockFormat) string {
	fill := strings.NewReplacer("{nodes}", nodesText(f.nodes, f.leader), "{by}", clock(f.by))
	clause := fill.Replace(pick(f.nodes, f.singular, cmp.Or(f.plural, f.singular)))
	return sentence(strings.ReplaceAll(clause, ",,", ",") + f.quotation + fill.Replace(f.closing))
}

func (f *fact) isStartOrEnd() bool {
	return slices.Contains([]topic{emptyStarts, starts, shutdowns, deaths}, f.topic)
}

// isInterruption reports whether a fact takes a node or a link out of service, up to the time until.
func (f *fact) isInterruption() bool { return shutdowns <= f.topic && f.topic <= cuts }

// fault returns the fact that a fault begins at a node.
func (h *History) fault(at Time, t topic, id uint8, singular, plural string) *fact {
	return &fact{
		at:       at,
		topic:    t,
		nodes:    []uint8{id},
		leader:   h.leaderAt(at),
		singular: singular,
		plural:   plural,
		isFault:  true,
	}
}

// comeback returns the fact that a node is back, and names the leader that it then follows.
func (h *History) comeback(at Time, t topic, id uint8, singular, plural string) *fact {
	if leader := h.leaderFollowedBy(id, at); leader != 0 {
		singular += ", and follows " + nodeText(leader)
		plural += ", and follow " + nodeText(leader)
	}
	return &fact{at: at, topic: t, nodes: []uint8{id}, singular: singular, plural: plural}
}

// facts returns all facts, in the order of their times. The account will begin at since.
func (h *History) facts(since Time) []*fact {
	all := slices.Concat(h.silenceFacts(), h.leaderFacts(), h.quorumFacts(), h.membershipFacts(),
		h.reportFacts(since), h.slowFacts(since))
	for _, n := range h.nodes {
		all = append(all, h.pauseFacts(n)...)
		all = append(all, n.remarkFacts()...)
		all = append(all, n.unrecordedExitFacts()...)
		for i, p := range n.processes {
			all = append(all, h.startFacts(n, p, i > 0)...)
			all = append(all, h.endFacts(n, p)...)
		}
	}

	sortByTime(all)
	h.placeQuorumLosses(all)
	sortByTime(all)
	return combine(all)
}

func sortByTime(all []*fact) { slices.SortStableFunc(all, byTimeAndTopic) }

func byTimeAndTopic(a, b *fact) int {
	return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.topic, b.topic))
}

// placeQuorumLosses moves each loss of the quorum behind its cause. It is dated by the last
// heartbeats, which can precede the fault that ends them.
func (h *History) placeQuorumLosses(all []*fact) {
	for i, loss := range all {
		if loss.topic != quorumLosses {
			continue
		}
		limit := loss.at + h.patience/2
		for _, f := range all[i+1:] {
			if f.at > limit {
				break
			}
			if f.isInterruption() {
				loss.at = f.at
			}
		}
	}
}

// combine joins the facts that say the same about different nodes at about the same time.
func combine(all []*fact) (combined []*fact) {
	type wording struct{ clause, quotation string }
	latest := map[wording]*fact{}
	lastChange := map[uint8]Time{} // when each node has last started, won an election or ended
	for _, f := range all {
		key := wording{f.plural, f.quotation}
		same := latest[key]
		// Moving a fact before the start, the election or the end of its process would reverse their order.
		isNear := same != nil && f.plural != "" && f.at-same.at < simultaneous &&
			lastChange[f.nodes[0]] <= same.at
		if f.isStartOrEnd() || f.topic == elections {
			lastChange[f.nodes[0]] = f.at
		}
		if !isNear || slices.Contains(same.nodes, f.nodes[0]) {
			latest[key] = f
			combined = append(combined, f)
			continue
		}

		same.nodes = append(same.nodes, f.nodes...)
		same.by = max(same.by, f.by)
		same.until = max(same.until, f.until)
	}
	return combined
}

func (h *History) startFacts(n *node, p *process, followsAnother bool) []*fact {
	isFounder := (h.isFounding(p.start) && h.isFounder(n.Node)) ||
		(!followsAnother && n.votesInFirstConfig(p))

	var f *fact
	switch {
	case p.beginning == beganEarlier:
		return nil
	case p.beginning == beganEmpty && isFounder:
		f = h.comeback(p.start, emptyStarts, n.Node,
			"{nodes} starts without any data, as in a new cluster",
			"{nodes} start without any data, as in a new cluster")
	case p.beginning == beganEmpty:
		f = h.comeback(p.start, emptyStarts, n.Node,
			"{nodes} starts without any data, as on a new disk",
			"{nodes} start without any data, as on new disks")
		f.isFault = true
	case followsAnother:
		f = h.comeback(p.start, starts, n.Node, "{nodes} starts again", "{nodes} start again")
	default:
		f = h.comeback(p.start, starts, n.Node,
			"{nodes} starts with its existing data", "{nodes} start with their existing data")
		f.isFault = true
	}
	return []*fact{f}
}

func (h *History) endFacts(n *node, p *process) []*fact {
	end := func(t topic, singular, plural string) *fact {
		return h.fault(p.endsAt, t, n.Node, singular, plural)
	}

	// An idle node records only one line a minute.
	when := ""
	switch {
	case p.endsBy == p.endsAt:
	case p.endsBy == forever:
		when = ". It happened at this time or later"
	case n.processAt(p.endsBy) != p:
		when = ". It happened between this time and the next start"
	default:
		when = ". It happened between this time and {by}"
	}

	var f *fact
	switch p.ending {
	case unknownEnding:
		return nil
	case stopped:
		f = end(shutdowns, "{nodes} shuts down", "{nodes} shut down")
		if p.stopError != "" {
			f = end(shutdowns, "{nodes} stops with the error ", "{nodes} stop with the error ")
			f.quotation = quote(p.stopError)
			f.isCritical = true
		}
	case killed:
		f = end(deaths, "{nodes} is killed", "{nodes} are killed")
		f.isKill = true
	case exited:
		f = end(deaths, "{nodes} exits without recording a shutdown",
			"{nodes} exit without recording a shutdown")
	case witnessed:
		f = end(deaths, "{nodes} falls silent without recording a shutdown, as if killed",
			"{nodes} fall silent without recording a shutdown, as if killed")
	case unwitnessed:
		how := " without a shutdown, as in a crash or a power cut" + when
		f = end(deaths, "the recording of {nodes} ends"+how, "the recordings of {nodes} end"+how)
	case superseded:
		// The peers have heard the node later, but perhaps a process whose recording is lost.
		how := " without a shutdown, as in a crash or a power cut. It happened between this time and the next start"
		f = h.fault(p.last, deaths, n.Node, "the recording of {nodes} ends"+how, "the recordings of {nodes} end"+how)
	case endedOrCopied:
		how := " without a shutdown. That means a crash or a power cut, unless the files are copies" + when
		f = end(lastLines, "the recording of {nodes} ends"+how, "the recordings of {nodes} end"+how)
		f.isFault = false
	case frozen:
		f = end(pauses, "{nodes} falls silent and records nothing more, as if paused",
			"{nodes} fall silent and record nothing more, as if paused")
	}
	f.by = p.endsBy
	f.until = p.returnsAt
	return []*fact{f}
}

func (h *History) pauseFacts(n *node) (all []*fact) {
	for _, pause := range n.pauses {
		how := " nothing for " + durationText(pause.length()) + ", as if paused"
		onset := h.fault(pause.from, pauses, n.Node, "{nodes} records"+how, "{nodes} record"+how)
		onset.until = pause.to
		all = append(all, onset)

		if n.hasExitedAt(pause.to) {
			continue
		}
		// After a pause that nobody has noticed, there is nothing to return from.
		if h.termAt(pause.from) != h.termAt(pause.to) || pause.length() > 2*h.patience {
			end := h.comeback(pause.to, returns, n.Node,
				"{nodes} continues without a restart", "{nodes} continue without a restart")
			end.ends = timeline.Paused
			all = append(all, end)
		}
	}
	return all
}

func (h *History) leaderFacts() (all []*fact) {
	for i, t := range h.terms {
		if i == 0 && !t.isDated {
			continue // the recordings begin during this term
		}

		clause := "{nodes} leads"
		outage, hadOutage := h.outageEndingAt(t.from)
		switch {
		case i > 0 && h.terms[i-1].leader() == t.leader():
			// A leader sometimes takes a higher ballot, which nobody notices.
			isSeamless := hadOutage && outage.length() < h.patience && !outage.mayBeLonger
			if isSeamless || t.from-h.terms[i-1].to < h.patience && !hadOutage {
				continue
			}
			clause += " again"
		case i > 0 && h.terms[i-1].isHandedTo(t):
			clause = nodeText(h.terms[i-1].leader()) + " hands over, and " + clause
		}

		if !t.isDated {
			// The evidence may be a stale message, so the node may have lost the leadership since.
			clause = "{nodes} became the leader at this time or earlier"
		} else if length := outage.textAtElection(); hadOutage && length != "" {
			clause += ", after " + length + " without a working leader"
		}
		all = append(all, &fact{
			at:       h.electionTime(t),
			topic:    elections,
			nodes:    []uint8{t.leader()},
			singular: clause,
			// After an outage, the fault that caused it begins the incident.
			isFault: !h.isFounding(t.from) && outage.length() < h.patience,
		})
	}
	return all
}

func (h *History) quorumFacts() (all []*fact) {
	for _, o := range h.quorumLosses() {
		clause := "the cluster has no quorum for " + o.text()
		if o.to == h.period.to {
			clause = "the cluster has no quorum from here to the end of the trace"
		}
		all = append(all, &fact{at: o.from, topic: quorumLosses, singular: clause, until: o.to, isFault: true})
	}
	return all
}

func (h *History) membershipFacts() (all []*fact) {
	for i, c := range h.configs {
		if !c.isChange {
			continue
		}

		clause := "the voters are now " + nodesText(c.voters, 0)
		if previous := &h.configs[i-1]; !previous.isGuessed && previous.era+1 == c.era {
			clause = describeChange(previous, &c)
		}
		all = append(all, &fact{at: c.from, topic: membershipChanges, singular: clause, isFault: true})
	}
	return all
}

func describeChange(old, now *config) string {
	var changes []string
	for _, id := range now.voters {
		if disk, wasVoter := old.disks[id]; !wasVoter {
			changes = append(changes, nodeText(id)+" becomes a voter")
		} else if disk != now.disks[id] {
			changes = append(changes, nodeText(id)+" gets its vote back, on a new disk")
		}
	}
	for _, id := range old.voters {
		if !slices.Contains(now.voters, id) {
			changes = append(changes, nodeText(id)+" is removed from the voters")
		}
	}

	if len(changes) == 0 {
		return fmt.Sprintf("the configuration changes, and a write needs %d of the same voters",
			now.accept)
	}
	return clausesText(changes)
}
