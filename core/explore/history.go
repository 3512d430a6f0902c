package explore

import (
	"math/bits"
	"slices"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// traceHistoryTable assigns an ID to each distinct history. A history is the part of the past that
// the checks need. It has three parts:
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
type traceHistoryTable struct {
	traceRecords       []trace.Record
	recordIDs          map[trace.Record]uint32
	recordLists        intSetInterner // the trace records of each event, in order
	recordSets         intSetInterner
	byID               []traceHistoryEntry
	bySetAndCheckerKey uint32PairMap     // maps (record set ID, checkerStateID result) to a history
	firstByRecordSet   uint32PairMap     // maps (record set ID, 0) to that set's first history
	checkerKeys        uint32PairMap     // maps (failed checks, checker state ID) to a unique key
	checkerStateIDs    map[string]uint32 // IDs of the results of Judge.AppendMemory
	checkerStateBuf    []byte
	nextHistoryCache   uint32PairMap // maps (history, ID of a list of records) to the next history

	traceLog              *trace.Log
	checkerConfig         *check.Config
	goalConditions        goalConditions
	initialChecker        *check.Judge // the checker's state at the start of the search
	checker               *check.Judge
	checkNames            []string
	requestedChecks       uint32
	unexercisedChecks     uint32 // requested checks that have not been applicable in any state yet
	storedRecordKinds     uint32 // set of record kinds that a history stores
	orderSensitiveKinds   uint32 // record kinds that the checker sees but a history need not store
	storedAnnotations     []trace.Value
	distinguishesLearners bool // the checks depend on which node learns a value
	replayPath            []uint32
}

// traceHistoryEntry is the past of a state, as far as the checks need it. It is stored as a parent
// history plus the trace records of one more event. The field addedRecordListID is the ID of that
// list of records.
type traceHistoryEntry struct {
	parent, addedRecordListID       uint32
	traceRecordSetID                uint32
	failedChecks, failedChecksAtEnd uint32 // bit sets, without and with the end-of-run checks
	valueDecided                    bool
	sharesRecordSet                 bool   // another history has the same set of trace records
	truePredicates                  uint64 // bit set of the condition predicates that hold
	uniqueExtensionMask             uint64 // bit c: adding record list c gives an unshared history
}

// requiredRecords lists the trace records that one check must see. The field storedRecordKinds
// holds the record kinds that a history must store, and annotations holds the texts of the Note
// records that it must store. The field observedRecordKinds holds the kinds that are passed to the
// checker without being stored.
type requiredRecords struct {
	checkName                              string
	storedRecordKinds, observedRecordKinds uint32
	annotations                            []string
}

const (
	crashRecordKinds    = 1<<trace.Crash | 1<<trace.Restart
	decisionRecordKinds = 1<<trace.Chosen | 1<<trace.Execute
	leaderRecordKinds   = 1<<trace.Lead | 1<<trace.StepDown | crashRecordKinds
	serviceRecordKinds  = 1<<trace.Reply | 1<<trace.Lead | 1<<trace.StepDown | 1<<trace.Promise |
		1<<trace.Note | 1<<trace.Send | crashRecordKinds | decisionRecordKinds
)

var proposalAnnotations = []string{trace.Proposes}

// requiredRecordsByCheck lists the trace records that each check must see. It omits Accept and
// Configure records, which are always tracked.
var requiredRecordsByCheck = [...]requiredRecords{
	{"agree", decisionRecordKinds, 0, nil},
	{"chosen-once", 0, 0, nil},
	{"valid", decisionRecordKinds, 0, proposalAnnotations},
	{"learn", 1 << trace.Chosen, 0, nil},
	{"stable", decisionRecordKinds, crashRecordKinds, nil},
	{"promise", 1 << trace.Promise, 0, nil},
	{"unique", 1 << trace.Send, 0, nil},
	{"safe-proposal", 1 << trace.Send, 0, nil},
	{"order", 1 << trace.Execute, crashRecordKinds, nil},
	{"prefix", 1 << trace.Reply, 0, nil},
	{"once", 1 << trace.Execute, crashRecordKinds, nil},
	{"reply-durable", 1<<trace.Reply | 1<<trace.Execute, crashRecordKinds, nil},
	{"lock", 1 << trace.Reply, 1 << trace.Send, proposalAnnotations},
	{"one-primary", 1 << trace.Lead, crashRecordKinds | 1<<trace.StepDown, nil},
	{"atomic", 0, 0, []string{trace.Commits, trace.Aborts}},
	{"linearizable", 1 << trace.Reply, 0, proposalAnnotations},
	{"invariants", 0, 0, []string{trace.Violates}},
}

func newTraceHistoryTable(s *Scene, log *trace.Log) *traceHistoryTable {
	g := &traceHistoryTable{
		traceLog:            log,
		checkNames:          check.Names(),
		recordIDs:           map[trace.Record]uint32{},
		byID:                make([]traceHistoryEntry, 1),
		checkerStateIDs:     map[string]uint32{},
		checkerConfig:       &s.Judge,
		goalConditions:      newGoalConditions(s.Conditions),
		storedRecordKinds:   1<<trace.Accept | 1<<trace.Configure,
		orderSensitiveKinds: decisionRecordKinds,
		initialChecker:      check.New(s.Judge),
		checker:             check.New(s.Judge),
	}

	if g.goalConditions.checkerPredicates != 0 {
		g.orderSensitiveKinds |= leaderRecordKinds
	}
	for i := range requiredRecordsByCheck {
		if slices.Contains(s.Judge.Checks, requiredRecordsByCheck[i].checkName) {
			g.addRequiredRecordKinds(&requiredRecordsByCheck[i], s.Wide)
		}
	}

	for i, name := range g.checkNames {
		for _, goal := range s.Goals {
			if goal == name {
				g.requestedChecks |= 1 << i
			}
		}
	}

	n := 0
	for _, facts := range [][]trace.Record{log.Records, s.proposalTraceRecords(log)} {
		for i := range facts {
			g.initialChecker.Observe(n, &facts[i])
			g.byID[0].truePredicates |= g.goalConditions.evalOnRecord(&facts[i])
			g.byID[0].valueDecided = g.byID[0].valueDecided || g.isDecision(&facts[i])
			n++
		}
	}

	g.unexercisedChecks = g.requestedChecks
	g.checker.CopyFrom(g.initialChecker)
	part := g.storeVerdicts(&g.byID[0])
	g.bySetAndCheckerKey.put(0, part, 0)
	g.firstByRecordSet.put(0, 0, 0)
	return g
}

// addRequiredRecordKinds makes t track the trace records that one check must see. For some checks
// of a replicated service, listed below, setting wide makes t track every kind of record that a
// service produces.
func (t *traceHistoryTable) addRequiredRecordKinds(n *requiredRecords, wide bool) {
	t.storedRecordKinds |= n.storedRecordKinds
	t.orderSensitiveKinds |= n.observedRecordKinds
	for _, note := range n.annotations {
		t.storedAnnotations = append(t.storedAnnotations, t.traceLog.Names.Of(note))
	}
	switch n.checkName {
	case "stable":
		t.distinguishesLearners = true
	case "reply-durable", "lock", "one-primary", "atomic", "linearizable":
		if wide {
			t.storedRecordKinds |= serviceRecordKinds
		}
	}
}

// storeVerdicts stores the checker's current verdicts in history x. It returns an ID that
// distinguishes x from other histories with the same set of trace records.
func (t *traceHistoryTable) storeVerdicts(x *traceHistoryEntry) (part uint32) {
	x.failedChecks |= t.newlyFailedChecks()
	x.valueDecided = x.valueDecided || len(t.checker.Chosen()) > 0
	x.truePredicates = t.goalConditions.evalOnCheckerState(x.truePredicates, t.checker)
	// Compute the ID before calling End, which evaluates the checks as if the run ended here. The
	// search continues, so end-of-run failures must not distinguish two states.
	part = t.checkerStateID(x)
	t.checker.End(0, false)
	x.failedChecksAtEnd = x.failedChecks | t.newlyFailedChecks()
	t.updateUnexercisedChecks()
	return part
}

// newlyFailedChecks returns the set of checks that have failed since the previous call.
func (t *traceHistoryTable) newlyFailedChecks() (set uint32) {
	for _, v := range t.checker.Violations() {
		for i, name := range t.checkNames {
			if name == v.Name {
				set |= 1 << i
			}
		}
	}
	return set
}

// updateUnexercisedChecks updates t.unexercisedChecks, the set of requested checks that have had
// nothing to check so far. It removes those that have become applicable.
func (t *traceHistoryTable) updateUnexercisedChecks() {
	for rest := t.unexercisedChecks; rest != 0; rest &= rest - 1 {
		i := bits.TrailingZeros32(rest)
		if t.checker.Result(t.checkNames[i]).Status != check.NotApplicable {
			t.unexercisedChecks &^= 1 << i
		}
	}
}

// internRecords selects the trace records of the given node that the checks need, and returns an ID
// for that list. All the records come from a single event.
func (t *traceHistoryTable) internRecords(records []trace.Record, node trace.Node) (chain uint32) {
	for i := range records {
		r := &records[i]
		if r.Node != node || !t.propertyCheckerNeedsRecord(r) {
			continue
		}
		f := *r
		f.At = 0
		f.Message = 0
		f.Line = 0
		f.Cause = 0
		// Unless a check depends on which node learned a value, keeping the node only multiplies
		// states.
		if f.Kind == trace.Chosen && !t.distinguishesLearners &&
			t.goalConditions.evalOnRecord(r) == 0 {
			f.Node = trace.NoNode
		}
		chain = t.recordLists.internCell(chain, t.internRecord(&f))
	}
	return chain
}

// internRecord returns the ID of trace record f, whose timestamp must have been cleared. It assigns
// an ID if f is new.
func (t *traceHistoryTable) internRecord(f *trace.Record) uint32 {
	n, ok := t.recordIDs[*f]
	if !ok {
		n = uint32(len(t.traceRecords))
		t.recordIDs[*f] = n
		t.traceRecords = append(t.traceRecords, *f)
	}
	return n
}

// propertyCheckerNeedsRecord reports whether the checker needs to observe r.
func (t *traceHistoryTable) propertyCheckerNeedsRecord(r *trace.Record) bool {
	// Of all Send records, only those from clients affect the checker's order-dependent state.
	return t.shouldStoreTraceRecord(r) || (t.orderSensitiveKinds>>r.Kind&1 == 1 &&
		(r.Kind != trace.Send || t.checkerConfig.Clients.Has(r.Node)))
}

// shouldStoreTraceRecord reports whether histories store trace record r in their sets of records.
func (t *traceHistoryTable) shouldStoreTraceRecord(r *trace.Record) bool {
	if t.goalConditions.evalOnRecord(r) != 0 {
		return true
	}
	switch r.Kind {
	case trace.Send:
		return t.storedRecordKinds>>trace.Send&1 == 1 && r.Type != 0 &&
			r.Type == t.checkerConfig.AcceptKind
	case trace.Note:
		return t.storedRecordKinds>>trace.Note&1 == 1 ||
			slices.Contains(t.storedAnnotations, r.Note)
	}
	return t.storedRecordKinds>>r.Kind&1 == 1
}

// recordsIrrelevantToChecks reports whether the list of trace records with the given ID can be
// ignored. That is the case if histories store none of the records, and none of them learns or
// executes a value.
func (t *traceHistoryTable) recordsIrrelevantToChecks(chain uint32) bool {
	for c := chain; c != 0; c = t.recordLists.cells[c-1].tail {
		f := &t.traceRecords[t.recordLists.cells[c-1].head]
		if t.shouldStoreTraceRecord(f) || decisionRecordKinds>>f.Kind&1 == 1 {
			return false
		}
	}
	return true
}

// extendWithRecords appends a list of trace records to a history, and returns the ID of the
// resulting history. at is the ID of the history, and chain is the ID of the list.
func (t *traceHistoryTable) extendWithRecords(at, chain uint32) uint32 {
	if next, ok := t.nextHistoryCache.get(at, chain); ok {
		return next
	}

	t.passRecordsToChecker(chain, t.replayIntoChecker(at))
	x := traceHistoryEntry{
		parent:            at,
		addedRecordListID: chain,
		traceRecordSetID:  t.byID[at].traceRecordSetID,
		failedChecks:      t.byID[at].failedChecks,
		truePredicates:    t.byID[at].truePredicates,
		valueDecided:      t.byID[at].valueDecided,
	}

	for c := chain; c != 0; c = t.recordLists.cells[c-1].tail {
		top := t.recordLists.cells[c-1].head
		if t.shouldStoreTraceRecord(&t.traceRecords[top]) {
			x.traceRecordSetID = t.recordSets.add(x.traceRecordSetID, top, false)
			x.truePredicates |= t.goalConditions.evalOnRecord(&t.traceRecords[top])
		}
		x.valueDecided = x.valueDecided || t.isDecision(&t.traceRecords[top])
	}
	part := t.storeVerdicts(&x)

	// Reuse an existing history if another order of events led to the same records and the same
	// checker state.
	next, ok := t.bySetAndCheckerKey.get(x.traceRecordSetID, part)
	if !ok {
		next = uint32(len(t.byID))
		t.bySetAndCheckerKey.put(x.traceRecordSetID, part, next)
		x.sharesRecordSet = t.markIfRecordSetShared(x.traceRecordSetID, next)
		t.byID = append(t.byID, x)
	}

	// Cache the result even if the history already existed, so that the checker never runs twice
	// for the same arguments.
	t.nextHistoryCache.put(at, chain, next)

	// uniqueExtensionMask has bits only for the first 64 record lists. The others are looked up
	// each time.
	if chain < 64 && !t.byID[next].sharesRecordSet {
		t.byID[at].uniqueExtensionMask |= 1 << chain
	}
	return next
}

// isDecision reports whether r learns or executes a value, or ends a transaction.
func (t *traceHistoryTable) isDecision(r *trace.Record) bool {
	return decisionRecordKinds>>r.Kind&1 == 1 || t.endsTransaction(*r)
}

// endsTransaction reports whether r is a commit or an abort.
func (t *traceHistoryTable) endsTransaction(r trace.Record) bool {
	if r.Kind != trace.Note {
		return false
	}
	note := t.traceLog.Names.Bytes(r.Note)
	return string(note) == trace.Commits || string(note) == trace.Aborts
}

// markIfRecordSetShared reports whether an earlier history has the same set of trace records as the
// new history n. If so, it sets the shared flag of that earlier history.
func (t *traceHistoryTable) markIfRecordSetShared(set, n uint32) bool {
	first, ok := t.firstByRecordSet.get(set, 0)
	if !ok {
		t.firstByRecordSet.put(set, 0, n)
		return false
	}
	if t.byID[first].sharesRecordSet {
		return true
	}
	t.byID[first].sharesRecordSet = true
	// The first history is no longer unique, so the cached uniqueExtensionMask bits may be wrong.
	for i := range t.byID {
		t.byID[i].uniqueExtensionMask = 0
	}
	return true
}

// replayIntoChecker restores the checker to the state that it has after the given history, and
// returns the index of the next record.
func (t *traceHistoryTable) replayIntoChecker(at uint32) int {
	// Replay from the start, because storing a checker for each history would take far more memory.
	t.checker.CopyFrom(t.initialChecker)
	t.replayPath = t.replayPath[:0]
	for p := at; p != 0; p = t.byID[p].parent {
		t.replayPath = append(t.replayPath, p)
	}
	// Start above the index of any record that the checker observed before the search.
	n := 1 << 20
	for i := len(t.replayPath) - 1; i >= 0; i-- {
		n = t.passRecordsToChecker(t.byID[t.replayPath[i]].addedRecordListID, n)
	}
	return n
}

// checkerStateID returns an ID that distinguishes histories with the same set of trace records. The
// ID covers the failed checks and the checker's order-dependent state. It also covers whether a
// value has been decided, unless the stored records already show that.
func (t *traceHistoryTable) checkerStateID(x *traceHistoryEntry) uint32 {
	t.checkerStateBuf = t.checker.AppendMemory(t.checkerStateBuf[:0])
	if x.valueDecided && t.storedRecordKinds&decisionRecordKinds != decisionRecordKinds {
		t.checkerStateBuf = append(t.checkerStateBuf, 1)
	}
	at, ok := t.checkerStateIDs[string(t.checkerStateBuf)]
	if !ok {
		at = uint32(len(t.checkerStateIDs))
		t.checkerStateIDs[string(t.checkerStateBuf)] = at
	}
	part, ok := t.checkerKeys.get(x.failedChecks, at)
	if !ok {
		part = uint32(t.checkerKeys.usedCells)
		t.checkerKeys.put(x.failedChecks, at, part)
	}
	return part
}

// passRecordsToChecker passes the list of trace records with the given ID to the checker. It
// numbers the records in order, starting at n, and returns the next number.
func (t *traceHistoryTable) passRecordsToChecker(chain uint32, n int) int {
	if chain == 0 {
		return n
	}
	c := t.recordLists.cells[chain-1]
	n = t.passRecordsToChecker(c.tail, n)
	t.checker.Observe(n, &t.traceRecords[c.head])
	return n + 1
}

// violatedChecks returns the bit set of the checks in Scene.Goals that fail in the given history.
func (t *traceHistoryTable) violatedChecks(at uint32) uint32 {
	return t.byID[at].failedChecksAtEnd & t.requestedChecks
}
