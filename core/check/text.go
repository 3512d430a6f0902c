package check

import (
	"strconv"

	"github.com/synodlab/synod/core/trace"
)

// noOpCommand is the text of a command that does nothing, with which a leader fills gaps in the log
// (B-26). It needs no proposer, and may be chosen and executed any number of times. Value 0 is
// treated in the same way.
const noOpCommand = "no-op"

func (j *Judge) isNoOp(v trace.Value) bool {
	return v == 0 || string(j.traceLog.Names.Bytes(v)) == noOpCommand
}

// onTraceAnnotation handles the Note records that affect the checks.
func (j *Judge) onTraceAnnotation(i int, r *trace.Record) {
	switch string(j.traceLog.Names.Bytes(r.Note)) {
	case trace.Proposes:
		j.commands.recordIssued(i, r, j.repliedHistory.len())
	case trace.Round:
		j.rounds.begin(i, r, j.decisionCount())
	case trace.Refuses:
		j.rounds.markPreempted(r, j.decisionCount())
	case trace.Waits:
		j.waitingNodes.beginWait(i, r)
	case trace.Settled:
		j.waitingNodes.endWait(r)
	case trace.Commits:
		j.checkAtomicCommit(i, r, true)
	case trace.Aborts:
		j.checkAtomicCommit(i, r, false)
	case trace.Violates:
		j.checkInvariants(i, r)
	case trace.Hopeless:
		j.waitingNodes.blockedForever = true
	case trace.Cuts:
		j.rounds.setLinkCut(r, true)
	case trace.Mends:
		j.rounds.setLinkCut(r, false)
		j.waitingNodes.blockedForever = false
	case trace.Wiped:
		j.votes.wipedNodes = j.votes.wipedNodes.With(r.Node)
		if j.cfg.Witnesses.Has(r.Node) {
			j.votes.witnessDisk++
		}
		j.rounds.countInterferingFault()
	case trace.Pauses, trace.Corrupts:
		j.rounds.countInterferingFault()
	}
}

// formatResultDetail joins words, names of nodes, texts of values, numbers and states.
func (j *Judge) formatResultDetail(parts ...any) string {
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
			text = append(text, j.historyText(p)...)
		case int64:
			text = strconv.AppendInt(text, p, 10)
		}
	}
	return string(text)
}

func (j *Judge) nodeName(n trace.Node) string {
	if int(n) < len(j.traceLog.Nodes) {
		return j.traceLog.Nodes[n]
	}
	return "node " + strconv.Itoa(int(n))
}

func (j *Judge) valueText(v trace.Value) string {
	if v == 0 {
		return "nothing"
	}
	return j.traceLog.Names.Text(v)
}

func (j *Judge) historyText(h trace.History) string {
	if h == 0 {
		return "nothing"
	}
	return j.traceLog.StateText(h)
}

// formatLabeledNumber returns word followed by the number n, or "" if n is NoNumber.
func formatLabeledNumber(word string, n int64) string {
	if n == trace.NoNumber {
		return ""
	}
	return word + strconv.FormatInt(n, 10)
}
