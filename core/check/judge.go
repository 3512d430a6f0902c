package check

import "github.com/synodlab/synod/core/trace"

// Config describes a run to a Judge: the roles of the nodes and the size of a quorum.
type Config struct {
	Log *trace.Log // only Event reads its Records; all methods may read its other tables

	Servers, Proposers, Acceptors, Learners, Clients Set

	// Witnesses holds at most one acceptor, which does not know the configuration. A witness whose
	// disk was wiped still responds, but its votes count only in the slots whose configuration
	// lists the new disk.
	Witnesses Set

	// Quorum is the number of Acceptors that must accept a value under one proposal number to
	// choose it. A Configure record with a slot replaces both Quorum and Acceptors from that slot
	// on. 0 means that the protocol has no accept events, so the chosen values cannot be checked.
	Quorum int

	// AcceptKind is the Record.Type of the message that proposes a value to the acceptors, or 0 if
	// there is none. The properties "unique" and "safe-proposal" are checked when it is sent.
	AcceptKind uint8

	// AcceptPromises means that an acceptor that accepts a proposal also raises its promise to that
	// proposal's number. If it is false, only Promise records count as promises (scenarios T-12,
	// B-14).
	AcceptPromises bool

	TimeoutHi int64    // the protocol's longest timeout in microseconds; the unit of Blocked
	Checks    []string // the properties to check, or nil for all; unknown names are ignored
}

// Judge checks the properties of one run. It is not safe for concurrent use.
type Judge struct {
	cfg               Config
	traceLog          *trace.Log
	enabledProperties uint32 // bit set of the properties to check
	now               int64  // virtual time of the last record or End
	lastEvent         int    // number of the last record, -1 before the first
	clusterIdle       bool   // the quiet argument of the last End

	verdicts              [numProperties]propertyVerdict
	violations            []Violation
	numReportedViolations int // number of violations that Violations has returned

	servers            [trace.MaxNodes]serverExecutionState
	promisedBallots    [trace.MaxNodes]promisedBallot
	commands           commandTable
	instances          instanceTable
	votes              voteTable
	proposals          proposalTable
	executedHistory    longestCommandSequence // the longest sequence that the servers have executed
	orderDiverged      bool                   // executions diverged while "order" was being checked
	executionsDiverged bool                   // executions diverged at any time
	repliedHistory     longestCommandSequence // states that clients were shown
	sawStaleRead       bool                   // checkReadValue has found a violation
	reversedRead       propertyVerdict        // the result of checkReadOrder; see verdict
	unexecutedSource   propertyVerdict        // the result of checkSourceWasExecuted; see verdict
	replies            replyLog
	learnedValues      intPairMap
	slotPromises       intPairMap // per-slot promises, by slot and acceptor
	lockHolders        lockHolders
	leaders            leaderTracker
	txnOutcomes        txnOutcomeTable
	rounds             proposerRoundTracker
	waitingNodes       blockedNodeTracker
	executions         executedCommandTable
	progress           livenessTracker
}

// propertyVerdict is the current result for one property.
type propertyVerdict struct {
	applicable bool // the property applied to some event of the run
	violations int  // number of violations
	first      int  // index of the first one in Judge.violations
}

// promisedBallot is a proposal number together with the record that set it.
type promisedBallot struct {
	number     int64
	eventIndex int32
	valid      bool
}

// New returns a Judge of a run that has not begun.
func New(c Config) *Judge {
	j := new(Judge)
	j.Reset(c)
	return j
}

// Reset prepares j to check another run, reusing its memory.
func (j *Judge) Reset(c Config) {
	j.cfg = c
	j.traceLog = c.Log
	j.enabledProperties = 0
	if c.Acceptors == 0 {
		j.cfg.Acceptors = ^Set(0)
	}

	for _, name := range c.Checks {
		if p := findProperty(name); p < numProperties {
			j.enabledProperties |= 1 << p
		}
	}
	if c.Checks == nil {
		j.enabledProperties = 1<<numProperties - 1
	}

	j.now = 0
	j.lastEvent = -1
	j.clusterIdle = false
	j.verdicts = [numProperties]propertyVerdict{}
	j.servers = [trace.MaxNodes]serverExecutionState{}
	j.promisedBallots = [trace.MaxNodes]promisedBallot{}
	j.violations = j.violations[:0]
	j.numReportedViolations = 0
	j.orderDiverged = false
	j.executionsDiverged = false
	j.lockHolders = lockHolders{}
	j.leaders.current = 0
	j.progress = livenessTracker{}
	j.sawStaleRead = false
	j.reversedRead = propertyVerdict{}
	j.unexecutedSource = propertyVerdict{}
	j.resetTables()
}

func (j *Judge) resetTables() {
	j.commands.reset()
	j.instances.reset()
	j.votes.reset()
	j.proposals.reset()
	j.executedHistory.reset()
	j.repliedHistory.reset()
	j.replies.reset()
	j.learnedValues.reset()
	j.slotPromises.reset()
	j.leaders.reset()
	j.txnOutcomes.reset()
	j.rounds.reset()
	j.waitingNodes.reset()
	j.executions.reset()
}

// CopyFrom makes j a copy of o, reusing the memory of j, so that a search can continue from one
// state in several directions. Both judges share the same log.
func (j *Judge) CopyFrom(o *Judge) {
	j.cfg = o.cfg
	j.traceLog = o.traceLog
	j.enabledProperties = o.enabledProperties
	j.now = o.now
	j.lastEvent = o.lastEvent
	j.clusterIdle = o.clusterIdle
	j.verdicts = o.verdicts
	j.servers = o.servers
	j.promisedBallots = o.promisedBallots
	j.violations = cloneSliceInto(j.violations, o.violations)
	j.numReportedViolations = o.numReportedViolations
	j.orderDiverged = o.orderDiverged
	j.executionsDiverged = o.executionsDiverged
	j.sawStaleRead = o.sawStaleRead
	j.reversedRead = o.reversedRead
	j.unexecutedSource = o.unexecutedSource
	j.lockHolders = o.lockHolders
	j.progress = o.progress

	j.commands.copyFrom(&o.commands)
	j.instances.copyFrom(&o.instances)
	j.votes.copyFrom(&o.votes)
	j.proposals.copyFrom(&o.proposals)
	j.executedHistory.copyFrom(&o.executedHistory)
	j.repliedHistory.copyFrom(&o.repliedHistory)
	j.replies.copyFrom(&o.replies)
	j.learnedValues.copyFrom(&o.learnedValues)
	j.slotPromises.copyFrom(&o.slotPromises)
	j.leaders.copyFrom(&o.leaders)
	j.txnOutcomes.copyFrom(&o.txnOutcomes)
	j.rounds.copyFrom(&o.rounds)
	j.waitingNodes.copyFrom(&o.waitingNodes)
	j.executions.copyFrom(&o.executions)
}

// Event checks record i of the log. Call it once for each record, in order, right after appending
// the record. If the record is the accept that makes a value chosen, Event sets its Note field to
// "chosen", unless that field is already set.
func (j *Judge) Event(i int) {
	r := &j.traceLog.Records[i]
	if j.Observe(i, r) && r.Note == 0 {
		r.Note = j.traceLog.Names.Of("chosen")
	}
}

// Observe checks r as record i, without reading the log's records. It reports whether r is an
// accept that made its value chosen in its slot, which happens once for each slot and value.
func (j *Judge) Observe(i int, r *trace.Record) (chosen bool) {
	j.now = max(j.now, r.At)
	j.lastEvent = i
	if (r.Kind == trace.Promise || r.Kind == trace.Accept) &&
		(j.cfg.Witnesses & j.votes.wipedNodes).Has(r.Node) {
		return false
	}

	switch r.Kind {
	case trace.Send:
		j.onSend(i, r)
	case trace.Promise:
		j.onPromise(i, r)
	case trace.Accept:
		return j.onAccept(i, r)
	case trace.Chosen:
		j.onChosen(i, r)
	case trace.Execute:
		j.onExecute(i, r)
	case trace.Reply:
		j.onReply(i, r)
	case trace.Lead:
		j.onBecomeLeader(i, r)
	case trace.Configure:
		j.onConfigure(i, r)
	case trace.Note:
		j.onTraceAnnotation(i, r)
	case trace.StepDown, trace.Crash, trace.Restart, trace.Lose:
		j.onFaultOrStepDown(r)
	}
	return false
}

// onSend handles a Send record.
func (j *Judge) onSend(i int, r *trace.Record) {
	numbered := r.Ballot != trace.NoNumber && r.Value != 0
	if numbered && j.cfg.AcceptKind != 0 && r.Type == j.cfg.AcceptKind {
		j.onPropose(i, r)
	}
	if j.cfg.Clients.Has(r.Node) {
		j.onLockRelease(r)
	}
}

// onAccept checks and counts an accept. It reports whether the accept made its value chosen.
func (j *Judge) onAccept(i int, r *trace.Record) (chosen bool) {
	j.checkValidity(i, r)
	j.checkPromise(i, r)
	j.markApplicable(propInvariants)
	if j.cfg.Quorum == 0 {
		return false
	}
	vote, fresh := j.votes.add(&j.cfg, i, r)
	// A vote that completes no quorum chooses nothing, and cannot contradict a choice.
	if vote == nil {
		return false
	}
	j.checkOneValueChosenPerSlot(i, vote)
	j.checkProposalsOnChosen(i, vote)
	if fresh {
		j.noteProgress(i, r)
		j.commands.noteChosen(r.Value, r.At)
	}
	return fresh
}

// onChosen runs the checks for a node that learns a value.
func (j *Judge) onChosen(i int, r *trace.Record) {
	j.checkValidity(i, r)
	j.checkLearnedIsChosen(i, r)
	j.checkAgreement(i, r, keyedBySlot)
	j.checkLearnedValueUnchanged(i, r)
	j.noteProgress(i, r)
	j.commands.noteChosen(r.Value, r.At)
}

// onExecute runs the checks for a server that executes a command.
func (j *Judge) onExecute(i int, r *trace.Record) {
	if r.Node >= trace.MaxNodes {
		return
	}

	s := &j.servers[r.Node]
	state := r.State
	// If the record has no state, derive it from the server's previous state.
	if state == 0 {
		state = j.traceLog.Histories.Then(s.history, r.Value)
	}

	straight := j.executedHistory.extend(&j.traceLog.Histories, state, i, r.Node)
	j.executionsDiverged = j.executionsDiverged || !straight

	j.checkValidity(i, r)
	if r.Slot != trace.NoNumber {
		j.checkAgreement(i, r, keyedBySlot)
	} else {
		j.checkSlotlessAgreement(i, r, straight, state)
	}
	j.checkExecutionOrder(i, r, straight, state)
	j.checkExecutionAppendOnly(i, r, s, state)
	j.checkAtMostOnce(i, r, s, straight, state)
	j.checkReplyDurable(i, r, state)

	// Update the server last, because the checks compare state with its previous state.
	s.setExecutedCommands(i, state)
	j.noteExecution(i, r)
	j.noteProgress(i, r)
}

// onReply runs the checks for a client that receives a reply.
func (j *Judge) onReply(i int, r *trace.Record) {
	c := j.commands.get(r.Value)
	j.checkMutualExclusion(i, r, c)
	j.recordFirstReplyToCommand(i, r, c)
	// A reply that shows no state reveals nothing about the order of commands.
	if r.State != 0 {
		straight := j.repliedHistory.extend(&j.traceLog.Histories, r.State, i, r.Node)
		j.checkPrefixConsistency(i, r, straight)
		j.checkLinearizable(i, r, straight, c)
		if t := &j.traceLog.Histories; c != nil && j.executedHistory.hasPrefix(t, r.State) {
			c.observe(i, int(t.Len(r.State)))
		}
	} else {
		j.checkReadValue(i, r, c)
	}
	j.noteProgress(i, r)
}

// onFaultOrStepDown tracks step-downs, lost messages, crashes and restarts.
func (j *Judge) onFaultOrStepDown(r *trace.Record) {
	switch r.Kind {
	case trace.StepDown:
		j.leaders.current = j.leaders.current.Without(r.Node)
	case trace.Lose:
		j.rounds.countInterferingFault()
	case trace.Crash:
		j.onCrash(r.Node)
	case trace.Restart:
		j.onRestart(r.Node)
	}
}

// End runs the checks that apply at the end of a run. now is the time in microseconds, and quiet
// reports whether nothing more can happen without outside input. The run may continue afterwards,
// and End may be called again.
func (j *Judge) End(now int64, quiet bool) {
	j.now = max(j.now, now)
	j.clusterIdle = quiet
	j.checkReplyDurableAtRunEnd()
}

// Violations returns the violations found since the previous call, in order. Each property reports
// only its first violation, except "prefix", which reports up to eight, and "linearizable", which
// may report the value of an unexecuted write, then a read that goes backwards, then a stale value,
// and then a stale state. The slice is valid until the next call of any method.
func (j *Judge) Violations() []Violation {
	fresh := j.violations[j.numReportedViolations:]
	j.numReportedViolations = len(j.violations)
	return fresh
}

// Result returns the verdict on one property, as of the latest record and the latest call to End. A
// property that is not checked in this run is NotApplicable. A property that takes a parameter,
// such as a number of rounds, is evaluated with the parameter's smallest value.
func (j *Judge) Result(name string) Result {
	p := findProperty(name)
	if p == numProperties || !j.isPropertyEnabled(p) {
		return Result{Name: name, Event: -1, Other: -1}
	}
	switch p {
	case propTermination:
		return j.Decides(0)
	case propNoProgress:
		return j.NoProgress(1, 0)
	case propLivelock:
		return j.Livelock(1)
	case propBlocked:
		return j.Blocked(1)
	case propAllExecute:
		return j.checkAllServersExecutedAll()
	}
	return j.safetyResult(p)
}

// Results appends to dst the verdicts on the safety properties that are checked in this run. It
// includes "invariants" only if that is violated, because it concerns the implementation rather
// than the scenario.
func (j *Judge) Results(dst []Result) []Result {
	for p := range lastSafetyProperty + 1 {
		if j.isPropertyEnabled(p) && (p != propInvariants || j.verdicts[p].violations > 0) {
			dst = append(dst, j.safetyResult(p))
		}
	}
	return dst
}

// verdict returns the verdict on a safety property. Two kinds of stale reads are kept apart, so that
// they hide no later violation, whose record is part of a link's trace hash.
func (j *Judge) verdict(p property) *propertyVerdict {
	if p != propLinearizable || j.verdicts[p].violations > 0 {
		return &j.verdicts[p]
	}
	if j.reversedRead.violations > 0 {
		return &j.reversedRead
	}
	if j.unexecutedSource.violations > 0 {
		return &j.unexecutedSource
	}
	return &j.verdicts[p]
}

func (j *Judge) safetyResult(p property) Result {
	v := j.verdict(p)
	r := Result{Name: propertyNames[p], Event: -1, Other: -1}
	switch {
	case v.violations > 0:
		first := &j.violations[v.first]
		r.Status = Breaks
		r.Event = first.Event
		r.Other = first.Other
		r.Finding = first.Finding
		r.Detail = first.Finding.Describe(j.traceLog, nil)
	case v.applicable:
		r.Status = Holds
	}
	return r
}

// isPropertyEnabled reports whether p is checked in this run.
func (j *Judge) isPropertyEnabled(p property) bool { return j.enabledProperties>>p&1 == 1 }

// markApplicable marks p as applicable to this run, and reports whether p still needs checking.
// Once a record has violated a property, later records are not checked against it.
func (j *Judge) markApplicable(p property) bool {
	if !j.isPropertyEnabled(p) {
		return false
	}
	j.verdicts[p].applicable = true
	return j.verdicts[p].violations == 0
}

// addViolation records a violation of property p. event is the index of the violating record, and
// other is the index of the record that it conflicts with, or -1.
func (j *Judge) addViolation(p property, event, other int, f Finding) {
	j.reportViolation(&j.verdicts[p], p, event, other, f)
}

// reportViolation adds a violation to verdict v, and to the next result of Violations.
func (j *Judge) reportViolation(v *propertyVerdict, p property, event, other int, f Finding) {
	if v.violations == 0 {
		v.first = len(j.violations)
	}
	v.violations++
	j.violations = append(j.violations,
		Violation{Name: propertyNames[p], Event: event, Other: other, Finding: f})
}
