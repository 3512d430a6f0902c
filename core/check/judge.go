package check

import "github.com/synodlab/synod/core/trace"

// Config is what a Judge must know of a run: the roles of the nodes, and the size of a quorum.
type Config struct {
	Log *trace.Log // its Names and Histories are read, its Records by Event alone

	Servers, Proposers, Acceptors, Learners, Clients Set

	// Witnesses are acceptors that know no configuration. One whose disk was wiped still answers,
	// but nobody counts its answers until a configuration names it again.
	Witnesses Set

	// Quorum is how many of Acceptors must accept a value under one number to make it chosen; a
	// Configure record with a slot changes both from that slot on. 0: the protocol has no accept
	// events, and what is chosen cannot be judged.
	Quorum int

	// AcceptKind is the Record.Type of the message that proposes a value to the acceptors, on whose
	// sendings unique and safe-proposal are judged; 0: there is none.
	AcceptKind uint8

	// AcceptPromises says that accepting a number promises it, too, as Karp's n_h = n and Lin's
	// rule do. Without it only Promise records promise (T-12, B-14).
	AcceptPromises bool

	TimeoutHi int64    // longest wait of the protocol, in microseconds: the unit of blocked
	Checks    []string // the properties to judge; nil: all. Unknown names are ignored
}

// Judge judges one run. It is not safe for use by several goroutines.
type Judge struct {
	cfg     Config
	log     *trace.Log
	judging uint32 // properties to judge, a bit each
	now     int64  // virtual time of the last record or End
	last    int    // number of the last record, -1 before the first
	quiet   bool   // as of the last End: nothing can happen any more

	verdicts [properties]verdict
	found    []Violation
	reported int // how many of found the caller has taken

	servers       [trace.MaxNodes]server
	promised      [trace.MaxNodes]mark
	commands      commands
	instances     instances
	votes         votes
	proposals     proposals
	executed      prefixChain // sequences of the servers
	orderDiverged bool        // a server's sequence left executed while order was judged
	diverged      bool        // the same, whether or not order was judged
	shown         prefixChain // states that clients were shown
	answers       answers
	learnt        learnings
	promises      learnings // of acceptors that promise slot by slot
	holders       holders
	leaders       leaders
	outcomes      outcomes
	rounds        rounds
	waits         waits
	coverage      coverage
	progress      progress
}

// verdict is what is known of one property.
type verdict struct {
	judged       bool // there was something to judge
	broken       int  // how often it broke
	event, other int32
	detail       string
}

// mark is a number that a record set.
type mark struct {
	number int64
	event  int32
	set    bool
}

// New returns a Judge of a run that has not begun.
func New(c Config) *Judge {
	j := new(Judge)
	j.Reset(c)
	return j
}

// Reset begins to judge another run, and reuses the memory of the last one.
func (j *Judge) Reset(c Config) {
	j.cfg, j.log, j.judging = c, c.Log, 0
	if c.Acceptors == 0 {
		j.cfg.Acceptors = ^Set(0)
	}
	for _, name := range c.Checks {
		if p := find(name); p < properties {
			j.judging |= 1 << p
		}
	}
	if c.Checks == nil {
		j.judging = 1<<properties - 1
	}
	j.now, j.last, j.quiet = 0, -1, false
	j.verdicts = [properties]verdict{}
	j.servers, j.promised = [trace.MaxNodes]server{}, [trace.MaxNodes]mark{}
	j.found, j.reported, j.orderDiverged, j.diverged = j.found[:0], 0, false, false
	j.holders, j.leaders.acting, j.progress = holders{}, 0, progress{}
	j.resetTables()
}

func (j *Judge) resetTables() {
	j.commands.reset()
	j.instances.reset()
	j.votes.reset()
	j.proposals.reset()
	j.executed.reset()
	j.shown.reset()
	j.answers.reset()
	j.learnt.reset()
	j.promises.reset()
	j.leaders.reset()
	j.outcomes.reset()
	j.rounds.reset()
	j.waits.reset()
	j.coverage.reset()
}

// CopyFrom makes j judge what o has judged so far, in j's own memory: a search goes on from one
// state in several directions. Both read the same log tables.
func (j *Judge) CopyFrom(o *Judge) {
	j.cfg, j.log, j.judging = o.cfg, o.log, o.judging
	j.now, j.last, j.quiet = o.now, o.last, o.quiet
	j.verdicts, j.servers, j.promised = o.verdicts, o.servers, o.promised
	j.found, j.reported = refill(j.found, o.found), o.reported
	j.orderDiverged, j.diverged = o.orderDiverged, o.diverged
	j.holders, j.progress = o.holders, o.progress
	j.commands.copyFrom(&o.commands)
	j.instances.copyFrom(&o.instances)
	j.votes.copyFrom(&o.votes)
	j.proposals.copyFrom(&o.proposals)
	j.executed.copyFrom(&o.executed)
	j.shown.copyFrom(&o.shown)
	j.answers.copyFrom(&o.answers)
	j.learnt.copyFrom(&o.learnt)
	j.promises.copyFrom(&o.promises)
	j.leaders.copyFrom(&o.leaders)
	j.outcomes.copyFrom(&o.outcomes)
	j.rounds.copyFrom(&o.rounds)
	j.waits.copyFrom(&o.waits)
	j.coverage.copyFrom(&o.coverage)
}

// Event judges record i of the log: each record once, in order, right after it was appended. An
// accept that makes its value chosen, and says nothing else, gets the Note "chosen".
func (j *Judge) Event(i int) {
	r := &j.log.Records[i]
	if j.Observe(i, r) && r.Note == 0 {
		r.Note = j.log.Names.Of("chosen")
	}
}

// Observe judges r as record i, without a look at the log's records. It reports whether r is an
// accept that made its value chosen in its slot: true once for each slot and value.
func (j *Judge) Observe(i int, r *trace.Record) (chosen bool) {
	j.now, j.last = max(j.now, r.At), i
	if (r.Kind == trace.Promise || r.Kind == trace.Accept) &&
		(j.cfg.Witnesses & j.votes.wiped).Has(r.Node) {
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
		j.onLead(i, r)
	case trace.Configure:
		j.onConfigure(i, r)
	case trace.Note:
		j.onNote(i, r)
	case trace.StepDown, trace.Crash, trace.Restart, trace.Lose:
		j.onChange(r)
	}
	return false
}

// onSend judges a message that leaves a node.
func (j *Judge) onSend(i int, r *trace.Record) {
	numbered := r.Ballot != trace.NoNumber && r.Value != 0
	if numbered && j.cfg.AcceptKind != 0 && r.Type == j.cfg.AcceptKind {
		j.onPropose(i, r)
	}
	if j.cfg.Clients.Has(r.Node) {
		j.onRelease(r)
	}
}

// onAccept judges an accept and counts it. It reports whether the accept made its value chosen.
func (j *Judge) onAccept(i int, r *trace.Record) (chosen bool) {
	j.checkValid(i, r)
	j.checkPromise(i, r)
	j.applies(invariants)
	if j.cfg.Quorum == 0 {
		return false
	}
	vote, fresh := j.votes.add(j.cfg.Acceptors, j.cfg.Quorum, i, r)
	// A vote that completes no quorum chooses nothing, and cannot contradict a choice.
	if vote == nil {
		return false
	}
	j.checkChosenOnce(i, vote)
	j.checkEarlierProposals(i, vote)
	if fresh {
		j.noteProgress(i, r)
		j.commands.noteChosen(r.Value, r.At)
	}
	return fresh
}

// onChosen judges that a node learns a value.
func (j *Judge) onChosen(i int, r *trace.Record) {
	j.checkValid(i, r)
	j.checkLearn(i, r)
	j.checkAgree(i, r, slotKey)
	j.checkStableValue(i, r)
	j.noteProgress(i, r)
	j.commands.noteChosen(r.Value, r.At)
}

// onExecute judges that a server executes a command.
func (j *Judge) onExecute(i int, r *trace.Record) {
	if r.Node >= trace.MaxNodes {
		return
	}
	s := &j.servers[r.Node]
	state := r.State
	// The record does not say what the server has executed. It follows from the records before.
	if state == 0 {
		state = j.log.Histories.Then(s.state, r.Value)
	}
	straight := j.executed.add(&j.log.Histories, state, i, r.Node)
	j.diverged = j.diverged || !straight
	j.checkValid(i, r)
	if r.Slot != trace.NoNumber {
		j.checkAgree(i, r, slotKey)
	} else {
		j.checkAgreeByPosition(i, r, straight, state)
	}
	j.checkOrder(i, r, straight, state)
	j.checkStableState(i, r, s, state)
	j.checkOnce(i, r, s, straight, state)
	j.checkReplyDurable(i, r, state)
	// After the checks: they compare state with what the server had before.
	s.execute(i, state)
	j.noteExecution(i, r)
	j.noteProgress(i, r)
}

// onReply judges that a client hears an answer.
func (j *Judge) onReply(i int, r *trace.Record) {
	c := j.commands.of(r.Value)
	j.checkLock(i, r, c)
	j.noteAnswer(r, c)
	// An answer without a state says nothing of the order of commands.
	if r.State != 0 {
		straight := j.shown.add(&j.log.Histories, r.State, i, r.Node)
		j.checkPrefix(i, r, straight)
		j.checkLinearizable(i, r, straight, c)
	}
	j.noteProgress(i, r)
}

// onChange notes what happens to nodes and to messages.
func (j *Judge) onChange(r *trace.Record) {
	switch r.Kind {
	case trace.StepDown:
		j.leaders.acting = j.leaders.acting.Without(r.Node)
	case trace.Lose:
		j.rounds.fault()
	case trace.Crash:
		j.onCrash(r.Node)
	case trace.Restart:
		j.onRestart(r.Node)
	}
}

// End says that the run is judged as of now, in microseconds, and whether it is quiet: whether
// nothing can happen any more by itself. The run may go on, and be judged again. A check that needs
// the end says so in its comment.
func (j *Judge) End(now int64, quiet bool) {
	j.now, j.quiet = max(j.now, now), quiet
	j.checkReplyDurableAtEnd()
}

// Violations returns the violations that were found since it was last called, in order. Each
// property reports its first one only, but for prefix, which reports up to eight. The slice is
// borrowed until the next call of any method.
func (j *Judge) Violations() []Violation {
	fresh := j.found[j.reported:]
	j.reported = len(j.found)
	return fresh
}

// Result returns the verdict on one property as of the last record and the last End. One that is
// not judged in this run is NotApplicable. Where a property has a parameter, this is its least.
func (j *Judge) Result(name string) Result {
	p := find(name)
	if p == properties || !j.isJudged(p) {
		return Result{Name: name, Event: -1, Other: -1}
	}
	switch p {
	case decides:
		return j.Decides(0)
	case noProgress:
		return j.NoProgress(1, 0)
	case livelock:
		return j.Livelock(1)
	case blocked:
		return j.Blocked(1)
	case allExecute:
		return j.allExecute()
	}
	return j.verdicts[p].result(name)
}

// Results appends the verdicts on the safety properties that are judged in this run to dst. It
// lists the invariants only if one is broken: they are about the code, not about the scenario.
func (j *Judge) Results(dst []Result) []Result {
	for p := range lastSafety + 1 {
		if j.isJudged(p) && (p != invariants || j.verdicts[p].broken > 0) {
			dst = append(dst, j.verdicts[p].result(names[p]))
		}
	}
	return dst
}

func (v *verdict) result(name string) Result {
	r := Result{Name: name, Event: -1, Other: -1}
	switch {
	case v.broken > 0:
		r.Status, r.Event, r.Other, r.Detail = Breaks, int(v.event), int(v.other), v.detail
	case v.judged:
		r.Status = Holds
	}
	return r
}

// isJudged reports whether p is judged in this run.
func (j *Judge) isJudged(p property) bool { return j.judging>>p&1 == 1 }

// applies notes that the run has something to judge for p, and reports whether p is judged and
// unbroken. The first record that breaks a property is its witness; later ones are not judged.
func (j *Judge) applies(p property) bool {
	if !j.isJudged(p) {
		return false
	}
	j.verdicts[p].judged = true
	return j.verdicts[p].broken == 0
}

// breaks records that p breaks at record event, together with record other, -1 if there is none.
// The parts of why make the sentence that explains it.
func (j *Judge) breaks(p property, event, other int, why ...any) {
	v, detail := &j.verdicts[p], j.sentence(why...)
	if v.broken == 0 {
		v.event, v.other, v.detail = int32(event), int32(other), detail
	}
	v.broken++
	j.found = append(j.found, Violation{Name: names[p], Event: event, Other: other, Detail: detail})
}
