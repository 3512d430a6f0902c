package check

import "github.com/synodlab/synod/core/trace"

// txnOutcomeTable keeps the first commit and the first abort of each transaction.
type txnOutcomeTable struct {
	byTxn    []txnOutcome // indexed by the transaction's trace.Value
	nonEmpty bool
}

type txnOutcome struct {
	firstEvents [2]int32 // record of the first abort and of the first commit, plus 1
	firstNodes  [2]trace.Node
}

func (t *txnOutcomeTable) reset() { *t = txnOutcomeTable{byTxn: t.byTxn[:0]} }

func (t *txnOutcomeTable) copyFrom(o *txnOutcomeTable) {
	t.byTxn = cloneSliceInto(t.byTxn, o.byTxn)
	t.nonEmpty = o.nonEmpty
}

// checkAtomicCommit checks the property "atomic": no site commits a transaction that any site
// aborts (two- and three-phase commit; K-02, T-02, E-18).
func (j *Judge) checkAtomicCommit(i int, r *trace.Record, commit bool) {
	j.txnOutcomes.nonEmpty = true
	j.noteProgress(i, r)
	j.commands.noteChosen(r.Value, r.At)
	mine := 0
	theirs := 1
	kind := AbortedAfterCommit
	if commit {
		mine = 1
		theirs = 0
		kind = CommittedAfterAbort
	}
	o := growToIndex(&j.txnOutcomes.byTxn, int(r.Value))
	if o.firstEvents[mine] == 0 {
		o.firstEvents[mine] = int32(i) + 1
		o.firstNodes[mine] = r.Node
	}
	if j.markApplicable(propAtomicCommit) && o.firstEvents[theirs] != 0 {
		j.addViolation(propAtomicCommit, i, int(o.firstEvents[theirs])-1, Finding{
			Kind:   kind,
			First:  Party{Node: o.firstNodes[theirs]},
			Second: Party{Node: r.Node, Value: r.Value},
		})
	}
}
