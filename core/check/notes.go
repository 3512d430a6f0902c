package check

import "github.com/synodlab/synod/core/trace"

// noOpCommand is the text of a command that does nothing, with which a leader fills gaps in the log
// (B-26). It needs no proposer, and may be chosen and executed any number of times. Value 0 is
// treated in the same way.
const noOpCommand = trace.NoOp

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
