package check

import (
	"strconv"

	"github.com/synodlab/synod/core/trace"
)

// tickMicros is the unit of time in which [Judge.NoProgress] counts, in microseconds.
const tickMicros = 10_000

// livenessTracker tracks when a value was last chosen or executed, a transaction was last decided,
// or a client last received a reply.
type livenessTracker struct {
	lastProgressAt        int64
	lastEvent             int32 // 1 + index of the latest such record; 0 if none
	lastProgressAtByNode  [trace.MaxNodes]int64
	progressedNodes       Set
	decisionCount         int   // records that chose, learned, executed or decided something
	firstDecisionEvent    int32 // the first such record, plus 1
	roundsToFirstDecision int   // number of rounds started before that first record
}

// noteProgress records r as progress: a value is chosen, learned or executed, a transaction is
// decided, or a client receives a reply.
func (j *Judge) noteProgress(i int, r *trace.Record) {
	p := &j.progress
	p.lastProgressAt = r.At
	p.lastEvent = int32(i) + 1
	if r.Node < trace.MaxNodes {
		p.lastProgressAtByNode[r.Node] = r.At
		p.progressedNodes = p.progressedNodes.With(r.Node)
	}
	// A reply only reports an earlier decision, so it does not count as one.
	if r.Kind == trace.Reply {
		return
	}
	if p.decisionCount == 0 {
		p.firstDecisionEvent = int32(i) + 1
		p.roundsToFirstDecision = len(j.rounds.all)
	}
	p.decisionCount++
}

// decisionCount returns the number of records so far that chose, learned, executed or decided
// something.
func (j *Judge) decisionCount() int { return j.progress.decisionCount }

// Decides reports whether a value is chosen within the first n rounds, or in any round if n is 0.
// Chosen means accepted by a quorum or, in a protocol without accepts, learned, executed, committed
// or aborted (K-21, L-10, M-47). The result is NotApplicable if no command was issued and no round
// was started. Event is the deciding record.
func (j *Judge) Decides(n int) Result {
	r := Result{
		Name:   propertyNames[propTermination],
		Status: Breaks,
		Event:  int(j.progress.firstDecisionEvent) - 1,
		Other:  -1,
	}
	rounds := j.progress.roundsToFirstDecision
	switch {
	case j.progress.decisionCount == 0 && len(j.commands.list)+len(j.rounds.all) == 0:
		r.Status = NotApplicable
	case j.progress.decisionCount == 0:
		r.Detail = "nothing is chosen after " + strconv.Itoa(len(j.rounds.all)) + " rounds"
	case n > 0 && rounds > n:
		r.Detail = "something is chosen only in round " + strconv.Itoa(rounds)
	default:
		r.Status = Holds
		r.Detail = "something is chosen in round " + strconv.Itoa(rounds)
	}
	return r
}

// NoProgress reports whether the run is stuck. That is the case if a request is outstanding and
// there has been no progress for ticks * 10 ms. Time before the request was issued does not count.
// If nothing more can happen in the run, it is stuck for any number of ticks (scenarios M-02, L-02,
// E-36).
//
// Progress means that something was chosen, learned, executed, decided or answered at one of the
// given nodes, or at any node if the set is empty. An outstanding request is a client's command
// without a reply, or a proposer's value while nothing is chosen. If any of the given nodes issued
// commands, only their commands count. The result is NotApplicable if nothing was issued. Its Event
// is the record that issued the outstanding request.
func (j *Judge) NoProgress(ticks int, nodes Set) Result {
	r := Result{Name: propertyNames[propNoProgress], Event: -1, Other: -1}
	if len(j.commands.list) == 0 {
		return r
	}

	r.Status = Breaks
	waiting := j.oldestUnanswered(nodes)
	if waiting == nil {
		r.Detail = "every request has been answered"
		return r
	}

	since := max(j.lastProgressAt(nodes), waiting.issuedAt)
	r.Event = int(waiting.issueEvent)
	switch {
	case j.clusterIdle:
		r.Status = Holds
		r.Detail = "a request is unanswered, and nothing more can happen"
	case j.now-since >= int64(ticks)*tickMicros:
		r.Status = Holds
		r.Detail = numberText("no progress for ", (j.now-since)/tickMicros) + " ticks"
	default:
		r.Detail = numberText("the last progress was ", (j.now-since)/tickMicros) + " ticks ago"
	}
	return r
}

// oldestUnanswered returns the oldest outstanding command, or nil if there is none. If any of the
// given nodes has issued a command, only the commands of those nodes are considered.
func (j *Judge) oldestUnanswered(nodes Set) *issuedCommand {
	var issuers Set
	for k := range j.commands.list {
		issuers |= j.commands.list[k].issuers
	}
	if nodes&issuers != 0 {
		issuers &= nodes
	}
	for k := range j.commands.list {
		c := &j.commands.list[k]
		if c.issuers&issuers != 0 && !j.isRequestComplete(c) {
			return c
		}
	}
	return nil
}

// isRequestComplete reports whether the node that issued command c has stopped waiting for it. A
// client waits for a reply. A proposer gets no reply, even if it is also a client, so it waits only
// until any value is chosen.
func (j *Judge) isRequestComplete(c *issuedCommand) bool {
	if c.answered {
		return true
	}
	client := c.issuers & j.cfg.Clients &^ j.cfg.Proposers
	return client == 0 && j.progress.decisionCount > 0
}

// lastProgressAt returns the time of the latest progress at one of nodes, or at any node if nodes
// is empty.
func (j *Judge) lastProgressAt(nodes Set) int64 {
	if nodes == 0 {
		return j.progress.lastProgressAt
	}
	last := int64(0)
	for moved := nodes & j.progress.progressedNodes; moved != 0; moved &= moved - 1 {
		last = max(last, j.progress.lastProgressAtByNode[moved.lowestNode()])
	}
	return last
}
