package explore

import (
	"math/bits"
	"slices"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// histories assigns an ID to each distinct history. A history is the part of the past that the
// checks need. It has three parts:
//
//   - a set of "facts", which are trace records without timestamps
//   - the checks that have failed
//   - the part of the checker's state that depends on the order of the facts, as encoded by
//     check.Judge.AppendMemory
//
// The checker runs once for each pair of a history and a new event, by replaying the facts that
// first led to that history.
//
// This is exact for every safety check, because all sequences of facts with the same history ID
// give the same verdicts on any later events. End-of-run checks are evaluated in every state,
// because a run could end there.
type histories struct {
	records       []trace.Record
	index         map[trace.Record]uint32
	recordLists   setInterner // the trace records of each event, in order
	sets          setInterner
	list          []history
	byMemory      pairMap           // maps (record set ID, result of memoryNumber) to a history
	firstOf       pairMap           // maps (record set ID, 0) to the first history with that set
	memoryNumbers pairMap           // maps (failed checks, ID in memories) to a unique number
	memories      map[string]uint32 // IDs of the results of Judge.AppendMemory
	memory        []byte
	memo          pairMap // maps (history, ID of a list of records) to the next history

	log            *trace.Log
	config         *check.Config
	conditions     conditions
	base           *check.Judge // the checker's state at the start of the search
	checker        *check.Judge
	names          []string
	goals          uint32
	unexercised    uint32 // checks among the goals that have not been applicable in any state yet
	storedKinds    uint32 // set of record kinds that a history stores
	orderKinds     uint32 // set of record kinds that the checker sees but a history need not store
	notes          []trace.Value
	learnerMatters bool // the checks depend on which node learns a value
	path           []uint32
}

// history is the past of a state, as far as the checks need it. It is stored as a parent history
// plus the trace records of one more event. The field recordList is the ID of that list of records.
type history struct {
	parent, recordList  uint32
	set                 uint32
	failed, failedAtEnd uint32 // sets of failed checks, without and with the end-of-run checks
	decided             bool
	shared              bool   // another history has the same set of trace records
	predicates          uint64 // bit set of the condition predicates that hold
	uniqueAfter         uint64 // bit c: appending record list c gives an unshared history
}

// checkInputs lists the trace records that one check must see. The field stored holds the record
// kinds that a history must store, and notes holds the texts of the Note records that it must
// store. The field observed holds the kinds that are passed to the checker without being stored.
type checkInputs struct {
	check            string
	stored, observed uint32
	notes            []string
}

const (
	downtimeKinds = 1<<trace.Crash | 1<<trace.Restart
	decisionKinds = 1<<trace.Chosen | 1<<trace.Execute
	leaderKinds   = 1<<trace.Lead | 1<<trace.StepDown | downtimeKinds
	serviceKinds  = 1<<trace.Reply | 1<<trace.Lead | 1<<trace.StepDown | 1<<trace.Promise |
		1<<trace.Note | 1<<trace.Send | downtimeKinds | decisionKinds
)

var proposeNotes = []string{trace.Proposes}

// inputsByCheck lists the trace records that each check must see. It omits Accept and Configure
// records, which are always tracked.
var inputsByCheck = [...]checkInputs{
	{"agree", decisionKinds, 0, nil},
	{"chosen-once", 0, 0, nil},
	{"valid", decisionKinds, 0, proposeNotes},
	{"learn", 1 << trace.Chosen, 0, nil},
	{"stable", decisionKinds, downtimeKinds, nil},
	{"promise", 1 << trace.Promise, 0, nil},
	{"unique", 1 << trace.Send, 0, nil},
	{"safe-proposal", 1 << trace.Send, 0, nil},
	{"order", 1 << trace.Execute, downtimeKinds, nil},
	{"prefix", 1 << trace.Reply, 0, nil},
	{"once", 1 << trace.Execute, downtimeKinds, nil},
	{"reply-durable", 1<<trace.Reply | 1<<trace.Execute, downtimeKinds, nil},
	{"lock", 1 << trace.Reply, 1 << trace.Send, proposeNotes},
	{"one-primary", 1 << trace.Lead, downtimeKinds | 1<<trace.StepDown, nil},
	{"atomic", 0, 0, []string{trace.Commits, trace.Aborts}},
	{"linearizable", 1 << trace.Reply, 0, proposeNotes},
	{"invariants", 0, 0, []string{trace.Violates}},
}

func newHistories(s *Scene, log *trace.Log) *histories {
	g := &histories{log: log, names: check.Names(), index: map[trace.Record]uint32{},
		list: make([]history, 1), memories: map[string]uint32{}, config: &s.Judge,
		conditions:  newConditions(s.Conditions),
		storedKinds: 1<<trace.Accept | 1<<trace.Configure, orderKinds: decisionKinds,
		base: check.New(s.Judge), checker: check.New(s.Judge)}
	if g.conditions.onChecker != 0 {
		g.orderKinds |= leaderKinds
	}
	for i := range inputsByCheck {
		if slices.Contains(s.Judge.Checks, inputsByCheck[i].check) {
			g.trackInputs(&inputsByCheck[i], s.Wide)
		}
	}
	for i, name := range g.names {
		for _, goal := range s.Goals {
			if goal == name {
				g.goals |= 1 << i
			}
		}
	}
	n := 0
	for _, facts := range [][]trace.Record{log.Records, s.proposed(log)} {
		for i := range facts {
			g.base.Observe(n, &facts[i])
			g.list[0].predicates |= g.conditions.evalRecord(&facts[i])
			g.list[0].decided = g.list[0].decided || decisionKinds>>facts[i].Kind&1 == 1
			n++
		}
	}
	g.unexercised = g.goals
	g.checker.CopyFrom(g.base)
	part := g.storeVerdicts(&g.list[0])
	g.byMemory.put(0, part, 0)
	g.firstOf.put(0, 0, 0)
	return g
}

// trackInputs makes g track the trace records that one check must see. For some checks of a
// replicated service, listed below, setting wide makes g track every kind of record that a service
// produces.
func (g *histories) trackInputs(n *checkInputs, wide bool) {
	g.storedKinds, g.orderKinds = g.storedKinds|n.stored, g.orderKinds|n.observed
	for _, note := range n.notes {
		g.notes = append(g.notes, g.log.Names.Of(note))
	}
	switch n.check {
	case "stable":
		g.learnerMatters = true
	case "reply-durable", "lock", "one-primary", "atomic", "linearizable":
		if wide {
			g.storedKinds |= serviceKinds
		}
	}
}

// storeVerdicts stores the checker's current verdicts in history x. It returns an ID that
// distinguishes x from other histories with the same set of trace records.
func (g *histories) storeVerdicts(x *history) (part uint32) {
	x.failed |= g.newFailures()
	x.decided = x.decided || len(g.checker.Chosen()) > 0
	x.predicates = g.conditions.evalChecker(x.predicates, g.checker)
	// Compute the ID before calling End, which evaluates the checks as if the run ended here. The
	// search continues, so end-of-run failures must not distinguish two states.
	part = g.memoryNumber(x)
	g.checker.End(0, false)
	x.failedAtEnd = x.failed | g.newFailures()
	g.noteExercised()
	return part
}

// newFailures returns the set of checks that have failed since the previous call.
func (g *histories) newFailures() (set uint32) {
	for _, v := range g.checker.Violations() {
		for i, name := range g.names {
			if name == v.Name {
				set |= 1 << i
			}
		}
	}
	return set
}

// noteExercised updates g.unexercised, the set of requested checks that have had nothing to check
// so far. It removes those that have become applicable.
func (g *histories) noteExercised() {
	for rest := g.unexercised; rest != 0; rest &= rest - 1 {
		i := bits.TrailingZeros32(rest)
		if g.checker.Result(g.names[i]).Status != check.NotApplicable {
			g.unexercised &^= 1 << i
		}
	}
}

// internRecords selects the trace records of the given node that the checks need, and returns an ID
// for that list. All the records come from a single event.
func (g *histories) internRecords(records []trace.Record, node trace.Node) (chain uint32) {
	for i := range records {
		r := &records[i]
		if r.Node != node || !g.isRelevant(r) {
			continue
		}
		f := *r
		f.At, f.Message, f.Line, f.Cause = 0, 0, 0, 0
		// Unless a check depends on which node learned a value, keeping the node only multiplies
		// states.
		if f.Kind == trace.Chosen && !g.learnerMatters && g.conditions.evalRecord(r) == 0 {
			f.Node = trace.NoNode
		}
		chain = g.recordLists.cons(chain, g.internRecord(&f))
	}
	return chain
}

// internRecord returns the ID of trace record f, whose timestamp must have been cleared. It assigns
// an ID if f is new.
func (g *histories) internRecord(f *trace.Record) uint32 {
	n, ok := g.index[*f]
	if !ok {
		n = uint32(len(g.records))
		g.index[*f] = n
		g.records = append(g.records, *f)
	}
	return n
}

// isRelevant reports whether the checker needs to observe r.
func (g *histories) isRelevant(r *trace.Record) bool {
	// Of all Send records, only those from clients affect the checker's order-dependent state.
	return g.storesRecord(r) || g.orderKinds>>r.Kind&1 == 1 &&
		(r.Kind != trace.Send || g.config.Clients.Has(r.Node))
}

// storesRecord reports whether histories store trace record r in their sets of records.
func (g *histories) storesRecord(r *trace.Record) bool {
	if g.conditions.evalRecord(r) != 0 {
		return true
	}
	switch r.Kind {
	case trace.Send:
		return g.storedKinds>>trace.Send&1 == 1 && r.Type != 0 && r.Type == g.config.AcceptKind
	case trace.Note:
		return g.storedKinds>>trace.Note&1 == 1 || slices.Contains(g.notes, r.Note)
	}
	return g.storedKinds>>r.Kind&1 == 1
}

// isIgnorable reports whether the list of trace records with the given ID can be ignored. That is
// the case if histories store none of the records, and none of them learns or executes a value.
func (g *histories) isIgnorable(chain uint32) bool {
	for c := chain; c != 0; c = g.recordLists.list[c-1].rest {
		f := &g.records[g.recordLists.list[c-1].top]
		if g.storesRecord(f) || decisionKinds>>f.Kind&1 == 1 {
			return false
		}
	}
	return true
}

// extend appends a list of trace records to a history, and returns the ID of the resulting history.
// at is the ID of the history, and chain is the ID of the list.
func (g *histories) extend(at, chain uint32) uint32 {
	if next, ok := g.memo.get(at, chain); ok {
		return next
	}
	g.feedChecker(chain, g.replay(at))
	x := history{parent: at, recordList: chain, set: g.list[at].set, failed: g.list[at].failed,
		predicates: g.list[at].predicates, decided: g.list[at].decided}
	for c := chain; c != 0; c = g.recordLists.list[c-1].rest {
		top := g.recordLists.list[c-1].top
		if g.storesRecord(&g.records[top]) {
			x.set = g.sets.add(x.set, top, false)
			x.predicates |= g.conditions.evalRecord(&g.records[top])
		}
		x.decided = x.decided || decisionKinds>>g.records[top].Kind&1 == 1
	}
	part := g.storeVerdicts(&x)
	// Reuse an existing history if another order of events led to the same records and the same
	// checker state.
	next, ok := g.byMemory.get(x.set, part)
	if !ok {
		next = uint32(len(g.list))
		g.byMemory.put(x.set, part, next)
		x.shared = g.sharesRecords(x.set, next)
		g.list = append(g.list, x)
	}
	// Cache the result even if the history already existed, so that the checker never runs twice
	// for the same arguments.
	g.memo.put(at, chain, next)
	// uniqueAfter has bits only for the first 64 record lists. The others are looked up each time.
	if chain < 64 && !g.list[next].shared {
		g.list[at].uniqueAfter |= 1 << chain
	}
	return next
}

// sharesRecords reports whether an earlier history has the same set of trace records as the new
// history n. If so, it sets the shared flag of that earlier history.
func (g *histories) sharesRecords(set, n uint32) bool {
	first, ok := g.firstOf.get(set, 0)
	if !ok {
		g.firstOf.put(set, 0, n)
		return false
	}
	if g.list[first].shared {
		return true
	}
	g.list[first].shared = true
	// The first history is no longer unique, so the cached uniqueAfter bits may be wrong.
	for i := range g.list {
		g.list[i].uniqueAfter = 0
	}
	return true
}

// replay restores the checker to the state that it has after the given history, and returns the
// index of the next record.
func (g *histories) replay(at uint32) int {
	// Replay from the start, because storing a checker for each history would take far more memory.
	g.checker.CopyFrom(g.base)
	g.path = g.path[:0]
	for p := at; p != 0; p = g.list[p].parent {
		g.path = append(g.path, p)
	}
	// Start above the index of any record that the checker observed before the search.
	n := 1 << 20
	for i := len(g.path) - 1; i >= 0; i-- {
		n = g.feedChecker(g.list[g.path[i]].recordList, n)
	}
	return n
}

// memoryNumber returns an ID that distinguishes histories with the same set of trace records. The
// ID covers the failed checks and the checker's order-dependent state. It also covers whether a
// value has been decided, unless the stored records already show that.
func (g *histories) memoryNumber(x *history) uint32 {
	g.memory = g.checker.AppendMemory(g.memory[:0])
	if x.decided && g.storedKinds&decisionKinds != decisionKinds {
		g.memory = append(g.memory, 1)
	}
	at, ok := g.memories[string(g.memory)]
	if !ok {
		at = uint32(len(g.memories))
		g.memories[string(g.memory)] = at
	}
	part, ok := g.memoryNumbers.get(x.failed, at)
	if !ok {
		part = uint32(g.memoryNumbers.used)
		g.memoryNumbers.put(x.failed, at, part)
	}
	return part
}

// feedChecker passes the list of trace records with the given ID to the checker. It numbers the
// records in order, starting at n, and returns the next number.
func (g *histories) feedChecker(chain uint32, n int) int {
	if chain == 0 {
		return n
	}
	c := g.recordLists.list[chain-1]
	n = g.feedChecker(c.rest, n)
	g.checker.Observe(n, &g.records[c.top])
	return n + 1
}

// violation returns the bit set of the checks in Scene.Goals that fail in the given history.
func (g *histories) violation(at uint32) uint32 { return g.list[at].failedAtEnd & g.goals }
