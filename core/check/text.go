package check

import (
	"strconv"

	"github.com/synodlab/synod/core/trace"
)

// noOp is the text of a command that does nothing, with which a leader fills gaps in the log
// (B-26). It needs no proposer, and may be chosen and executed any number of times. Value 0 is
// treated in the same way.
const noOp = "no-op"

func (j *Judge) isNoOp(v trace.Value) bool {
	return v == 0 || string(j.log.Names.Bytes(v)) == noOp
}

// onNote handles the Note records that affect the checks.
func (j *Judge) onNote(i int, r *trace.Record) {
	switch string(j.log.Names.Bytes(r.Note)) {
	case trace.Proposes:
		j.commands.issue(i, r, j.shownStates.len())
	case trace.Round:
		j.rounds.begin(i, r, j.decisions())
	case trace.Refuses:
		j.rounds.markPreempted(r, j.decisions())
	case trace.Waits:
		j.waits.begin(i, r)
	case trace.Settled:
		j.waits.end(r)
	case trace.Commits:
		j.checkAtomic(i, r, true)
	case trace.Aborts:
		j.checkAtomic(i, r, false)
	case trace.Violates:
		j.checkInvariants(i, r)
	case trace.Hopeless:
		j.waits.stuck = true
	case trace.Cuts:
		j.rounds.setLinkCut(r, true)
	case trace.Mends:
		j.rounds.setLinkCut(r, false)
		j.waits.stuck = false
	case trace.Wiped:
		j.votes.wiped = j.votes.wiped.With(r.Node)
		j.rounds.countFault()
	case trace.Pauses, trace.Corrupts:
		j.rounds.countFault()
	}
}

// sentence joins words, names of nodes, texts of values, numbers and states.
func (j *Judge) sentence(parts ...any) string {
	var text []byte
	for _, part := range parts {
		switch p := part.(type) {
		case string:
			text = append(text, p...)
		case trace.Node:
			text = append(text, j.nodeName(p)...)
		case trace.Value:
			text = append(text, j.valueText(p)...)
		case trace.History:
			text = append(text, j.stateText(p)...)
		case int64:
			text = strconv.AppendInt(text, p, 10)
		}
	}
	return string(text)
}

func (j *Judge) nodeName(n trace.Node) string {
	if int(n) < len(j.log.Nodes) {
		return j.log.Nodes[n]
	}
	return "node " + strconv.Itoa(int(n))
}

func (j *Judge) valueText(v trace.Value) string {
	if v == 0 {
		return "nothing"
	}
	return j.log.Names.Text(v)
}

func (j *Judge) stateText(h trace.History) string {
	if h == 0 {
		return "nothing"
	}
	return j.log.StateText(h)
}

// withNumber returns word followed by the number n, or "" if n is NoNumber.
func withNumber(word string, n int64) string {
	if n == trace.NoNumber {
		return ""
	}
	return word + strconv.FormatInt(n, 10)
}
