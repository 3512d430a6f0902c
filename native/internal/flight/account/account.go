// Package account says in plain sentences what the flight recordings of a cluster show, and lays
// out the same history as a timeline.
//
// It claims only what the recordings show, which rules out some tempting sentences:
//
//   - It does not say that a cluster was healthy or kept working. The recordings hold no answers
//     to clients, and an older release leaves out some conditions.
//   - It does not say that writes paused. An idle cluster chooses nothing, and a busy one records
//     only a sample. It reports the time without a working leader or a quorum instead.
//   - It does not say that a node crashed, unless its parent process has seen that (observations.go).
//     A recording also ends if it was copied. A node without a recording can only fall silent,
//     because it may have been cut off.
//   - It does not repeat every suspicion. A node that has just started, or was paused, suspects
//     healthy peers. A suspicion counts only if heartbeats are missing too, and they give its time.
//   - It does not rely on the event of a new leader, which is lost with that node's recording. The
//     ballots in the messages show the leader too.
//
// The work has three steps. The first reconstructs the history of the processes (processes.go,
// endings.go), the links (silences.go), the voters (voters.go), the leaders (signs.go, leaders.go,
// silentleaders.go), the outages (outages.go), the health conditions (conditions.go) and the commands (slow.go). The
// second derives a list of facts (facts.go, cuts.go, reports.go), which claims.go puts into words.
// The third shortens that list, and adds remarks about the whole period (fold.go, shorten.go,
// remarks.go).
//
// The timeline (bands.go, layout.go, labels.go) and the replay of an election (elections.go) also
// come from the result of the first step. The whole-node simulation checks all three against the
// faults that it has caused.
//
// # Precision
//
// Times follow the clock of the lowest node that has a recording. The account corrects the other
// clocks, and says so if one is off by 0.1 s or more. If a clock was set during the recording, it
// says so, and trusts the newest setting.
//
// Heartbeats date a fault. The simulation checks that a time is right to within half of the
// election timeout, plus a round trip and 0.7 s. It allows another 0.5 s for a pause or an
// unwitnessed death, and the delay of a slow link. It requires every pause of over 1.1 s, and every
// cut that lasts for 2.5 election timeouts and at least 2 s. It also requires every death that the
// node's shutdown, its next start or a listening peer reveals.
//
// If all nodes die while they are idle, only their last marks date that. The accounts of `synod
// play` have the exact times, because that command sees each process start and exit. They also say
// what a step has done to a node's files.
//
// # What is left out
//
//   - A silent leader can be replaced after a far shorter silence. The line of the election then
//     says for how long it had been silent, as its followers have measured. If they give up on it
//     but elect nobody, as after a hiccup or with one broken link, the account says nothing of
//     that.
//   - The time without a working leader is given only if the nodes that have no recording could not
//     have formed a quorum.
//   - A health condition is listed once, with its duration and the number of its repetitions. One
//     that ends within a second is left out, unless a process has it ten times. So is no_leader
//     while the whole cluster is known to have no leader.
//   - A few isolated slow commands are left out (slow.go). Only the leader's recording shows a slow
//     command, and a single node does not record how long its disk takes.
//   - If an account would exceed 30 lines, it folds repetitions, and sums up the least important
//     events in one line. It keeps the longest outage and the critical conditions.
//
// # Bands
//
// Dense bands are merged with a count. The timeline holds the names of conditions, but none of
// their details.
//
// A terminal draws each kind of band with its own character:
//
//   - A dash is no band. The time between an idle node's marks counts as recorded.
//   - "?" means that the recordings do not show this time.
//   - "=" marks the leader. If only its peers show that, it is "seen to lead".
//   - "X" marks a node that has died or shut down, and "P" one whose process exists but does not
//     run.
//   - "U" means that the named peers hear nothing from the node, and that no recorded death or
//     pause explains that. It also marks the silence of a leader that was replaced before the
//     election timeout.
//   - "!" is a critical condition, and "w" a less severe one. One about the whole cluster, such as
//     an alarm, is in the cluster's lane, which also repeats the leader's critical ones. One that
//     names a peer is in that peer's lane.
//   - "N" means no working leader, and "Q" no quorum. The moment of a planned hand-over is drawn as
//     "w".
//   - "S" marks slow commands.
package account

import (
	"slices"
	"time"

	"github.com/synodlab/synod/native/internal/flight/events"
	"github.com/synodlab/synod/native/internal/timeline"
)

// Time is a number of microseconds.
type Time = events.Time

// MaxLines limits an account. It has room for every event of three or four outages.
const MaxLines = 30

// A Recording holds the events of one node, after events.Align.
type Recording struct {
	*events.Stream
	// Dead says that the files are not those of a running process. They may be copies of such files.
	Dead     bool
	Observed Observations // empty unless the node's parent process asks for the account
}

// A Line is one line of an account.
type Line struct {
	At             Time
	Clock          string // the time of day in UTC; empty in a remark about the whole period
	Text           string
	BeginsIncident bool
	// MentionsEarlierFault is set in a heading that names a fault from before the account's period.
	MentionsEarlierFault bool

	// The remaining fields state the text as facts, which the simulation checks.
	Claims    []Claim
	Nodes     []uint8 // the subjects of a line with a time
	Leader    uint8   // is called the leader wherever a claim names it
	Quotation string  // a text of the subjects
	Elections int     // how many the line reports or counts
	// Band is the kind of band whose beginning or end the line announces, if any.
	Band     timeline.Kind
	EndsBand bool

	clock clockFormat
}

// A History is everything that can be concluded from the recordings of a cluster.
type History struct {
	period   span // of all recordings together
	nodes    []*node
	clocks   events.Clocks
	patience Time // the longest patience of any process

	silences    []silence
	byLink      map[link]spans   // the same silences
	unexplained []silence        // their parts that no death or pause explains
	gone        []*disappearance // of nodes without a recording
	broken      []silence        // the unexplained silences that belong to no disappearance
	configs     []config
	terms       []*term
	led         spans
	leaderless  []outage
	noQuorum    []outage
	episodes    []*episode
	commands    []timedCommand
}

// Reconstruct analyzes the recordings, which must be those of different nodes.
func Reconstruct(recordings []Recording, clocks events.Clocks) *History {
	h := &History{clocks: clocks, period: span{forever, 0}, patience: minPatience}
	for _, r := range recordings {
		if len(r.Events) == 0 {
			continue
		}
		n := readNode(r)
		h.nodes = append(h.nodes, n)
		h.period.to = max(h.period.to, r.Observed.Until-r.Ahead)
		for _, p := range n.processes {
			h.period.from = min(h.period.from, p.start)
			h.period.to = max(h.period.to, p.last)
			h.patience = max(h.patience, p.patience)
		}
	}
	if len(h.nodes) == 0 {
		return h
	}

	h.explainEndings()
	h.findConfigs()
	h.findTerms()
	h.findSilences()
	h.findSilentLeaders()
	h.findOutages()
	h.findEpisodes()
	h.timeCommands()
	return h
}

// End returns the time of the newest event, or the end of the observations if that is later.
func (h *History) End() Time { return h.period.to }

// Deaths returns the last known moments of a node's processes that have not recorded their own end.
func (h *History) Deaths(id uint8) (times []Time) {
	n := h.node(id)
	if n == nil {
		return nil
	}
	for i, p := range n.processes {
		hasEnded := p.isKnownToEnd() || p.ending == endedOrCopied || i+1 < len(n.processes)
		if hasEnded && p.ending != stopped && len(p.events) > 0 {
			times = append(times, p.endsAt)
		}
	}
	return times
}

// Account returns at most maxLines lines about the time from since on. The first line and the last
// few are remarks, and the others are in the order of their times.
func (h *History) Account(since Time, maxLines int) []Line {
	if len(h.nodes) == 0 {
		return nil
	}
	period := h.periodFrom(since)

	isEarlier := func(f *fact) bool { return f.at < period.from }
	facts := slices.DeleteFunc(h.facts(period.from), isEarlier)
	// The heading names a line of the whole account, which groups conditions and commands differently.
	var earlier []*fact
	if period.from > h.period.from {
		earlier = slices.DeleteFunc(h.facts(h.period.from), func(f *fact) bool { return !isEarlier(f) })
	}
	markIncidents(facts)

	clock := clockFor(period)
	lines := []Line{h.heading(period, earlier)}
	remarks := h.closingRemarks(period, facts)
	for _, f := range h.shorten(facts, maxLines-len(lines)-len(remarks), period) {
		lines = append(lines, f.line(clock))
	}
	return append(lines, remarks...)
}

// periodFrom returns the period that an account or a timeline covers.
func (h *History) periodFrom(since Time) span { return span{h.firstKnownMoment(since), h.period.to} }

// firstKnownMoment returns the first time from since on about which the recordings say something.
// The files of a node that died long ago can be much older than those of the others.
func (h *History) firstKnownMoment(since Time) Time {
	first := h.period.to
	for _, n := range h.nodes {
		for _, p := range n.processes {
			if p.endsBy >= since {
				first = min(first, max(p.start, since))
			}
		}
	}
	if since > h.period.from && since < first && h.serviceAt(since) != unknownService {
		return since
	}
	return first
}

// node returns the node with the given number, or nil if it has no recording.
func (h *History) node(id uint8) *node {
	for _, n := range h.nodes {
		if n.Node == id {
			return n
		}
	}
	return nil
}

// covers reports whether a recording shows what a node is doing at the given time.
func (h *History) covers(id uint8, at Time) bool {
	n := h.node(id)
	return n != nil && n.covered.contains(at)
}

// coversOnset is like covers, for the time that it takes to miss a node after the given moment.
func (h *History) coversOnset(id uint8, at Time) bool {
	n := h.node(id)
	return n != nil && n.covered.includes(span{at, at + h.patience})
}

// isAbsent reports whether a node's recording shows it to be down or paused.
func (h *History) isAbsent(id uint8, at Time) bool {
	n := h.node(id)
	return n != nil && n.absent.contains(at)
}

func utc(at Time) time.Time { return time.UnixMicro(int64(at)).UTC() }
