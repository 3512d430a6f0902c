package explore

import (
	"math/bits"
	"slices"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// histories numbers the values of a history variable: what happened up to a state, as far as checks
// need it. A history is a set of facts, each a record of the trace without its time, with the
// checks that they break and what the judge remembers of their order (check.Judge.AppendMemory). It
// is judged once for each of these and what is added to it, on a chain of facts by which it first
// came about.
//
// That is exact for every safety check: whatever comes is judged alike after each chain of the same
// number. What is judged where a run ends is judged in every state, for a run may end there.
type histories struct {
	facts         []trace.Record
	index         map[trace.Record]uint32
	chains        sets // of facts in order: what one event tells; not sorted
	sets          sets
	list          []history
	byMemory      pairs             // (set, memory number)
	firstOf       pairs             // (set, 0): the first one that has it
	memoryNumbers pairs             // (broken, memory)
	memories      map[string]uint32 // what a judge remembers, numbered
	memory        []byte
	memo          pairs // (history, chain)

	log            *trace.Log
	config         *check.Config
	conditions     conditions
	base           *check.Judge // what happened before the search
	judge          *check.Judge
	names          []string
	goals          uint32
	unjudged       uint32 // goals for which there was nothing to judge yet
	factKinds      uint32 // kinds of records that are facts, a bit each
	orderKinds     uint32 // kinds of records that the judge remembers alone
	notes          []trace.Value
	learnerMatters bool // it matters who learns a value
	path           []uint32
}

// history is one history: that of its parent, and then the facts of one more event, a chain.
type history struct {
	parent, chain uint32
	set           uint32
	broken, ends  uint32 // checks; ends: all that are broken if the run ends here
	decided       bool
	shared        bool   // another one has the same set
	holds         uint64 // parts of conditions
	uniqueAfter   uint64 // bit c: after chain c no other history has the same facts
}

// need is what a check judges: kinds of records that are facts, kinds that act through what the
// judge remembers alone, and notes that are facts.
type need struct {
	check      string
	kept, told uint32
	notes      []string
}

const (
	downtimes = 1<<trace.Crash | 1<<trace.Restart
	decisions = 1<<trace.Chosen | 1<<trace.Execute
	leads     = 1<<trace.Lead | 1<<trace.StepDown | downtimes
	services  = 1<<trace.Reply | 1<<trace.Lead | 1<<trace.StepDown | 1<<trace.Promise |
		1<<trace.Note | 1<<trace.Send | downtimes | decisions
)

var proposes = []string{trace.Proposes}

// needs are those of each check, beside accepts and configurations.
var needs = [...]need{
	{"agree", decisions, 0, nil},
	{"chosen-once", 0, 0, nil},
	{"valid", decisions, 0, proposes},
	{"learn", 1 << trace.Chosen, 0, nil},
	{"stable", decisions, downtimes, nil},
	{"promise", 1 << trace.Promise, 0, nil},
	{"unique", 1 << trace.Send, 0, nil},
	{"safe-proposal", 1 << trace.Send, 0, nil},
	{"order", 1 << trace.Execute, downtimes, nil},
	{"prefix", 1 << trace.Reply, 0, nil},
	{"once", 1 << trace.Execute, downtimes, nil},
	{"reply-durable", 1<<trace.Reply | 1<<trace.Execute, downtimes, nil},
	{"lock", 1 << trace.Reply, 1 << trace.Send, proposes},
	{"one-primary", 1 << trace.Lead, downtimes | 1<<trace.StepDown, nil},
	{"atomic", 0, 0, []string{trace.Commits, trace.Aborts}},
	{"linearizable", 1 << trace.Reply, 0, proposes},
	{"invariants", 0, 0, []string{trace.Violates}},
}

func newHistories(s *Scene, log *trace.Log) *histories {
	g := &histories{log: log, names: check.Names(), index: map[trace.Record]uint32{},
		list: make([]history, 1), memories: map[string]uint32{}, config: &s.Judge,
		conditions: newConditions(s.Conditions),
		factKinds:  1<<trace.Accept | 1<<trace.Configure, orderKinds: decisions,
		base: check.New(s.Judge), judge: check.New(s.Judge)}
	if g.conditions.judged != 0 {
		g.orderKinds |= leads
	}
	for i := range needs {
		if slices.Contains(s.Judge.Checks, needs[i].check) {
			g.needs(&needs[i], s.Wide)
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
			g.list[0].holds |= g.conditions.fact(&facts[i])
			g.list[0].decided = g.list[0].decided || decisions>>facts[i].Kind&1 == 1
			n++
		}
	}
	g.unjudged = g.goals
	g.judge.CopyFrom(g.base)
	part := g.judgeNow(&g.list[0])
	g.byMemory.put(0, part, 0)
	g.firstOf.put(0, 0, 0)
	return g
}

// needs takes in what a check needs; if wide, one that is about more than decrees needs all that a
// service tells.
func (g *histories) needs(n *need, wide bool) {
	g.factKinds, g.orderKinds = g.factKinds|n.kept, g.orderKinds|n.told
	for _, note := range n.notes {
		g.notes = append(g.notes, g.log.Names.Of(note))
	}
	switch n.check {
	case "stable":
		g.learnerMatters = true
	case "reply-durable", "lock", "one-primary", "atomic", "linearizable":
		if wide {
			g.factKinds |= services
		}
	}
}

// judgeNow adds to x what the judge finds. It returns the number that tells x apart from other
// histories of the same facts.
func (g *histories) judgeNow(x *history) (part uint32) {
	x.broken |= g.broke()
	x.decided = x.decided || len(g.judge.Chosen()) > 0
	x.holds = g.conditions.judge(x.holds, g.judge)
	// Before End, which judges as if the run ended here. The search goes on, and what only an end
	// breaks must not tell two states apart.
	part = g.memoryNumber(x)
	g.judge.End(0, false)
	x.ends = x.broken | g.broke()
	g.noteJudged()
	return part
}

// broke returns the checks that the judge found broken since it was asked last.
func (g *histories) broke() (set uint32) {
	for _, v := range g.judge.Violations() {
		for i, name := range g.names {
			if name == v.Name {
				set |= 1 << i
			}
		}
	}
	return set
}

// noteJudged notes the goals for which there was something to judge.
func (g *histories) noteJudged() {
	for rest := g.unjudged; rest != 0; rest &= rest - 1 {
		i := bits.TrailingZeros32(rest)
		if g.judge.Result(g.names[i]).Status != check.NotApplicable {
			g.unjudged &^= 1 << i
		}
	}
}

// chain numbers what an event told in records, as far as it matters.
func (g *histories) chain(records []trace.Record, node trace.Node) (chain uint32) {
	for i := range records {
		r := &records[i]
		if r.Node != node || !g.concerns(r) {
			continue
		}
		f := *r
		f.At, f.Message, f.Line, f.Cause = 0, 0, 0, 0
		// Where no check asks who learnt a value, telling learners apart only multiplies states.
		if f.Kind == trace.Chosen && !g.learnerMatters && g.conditions.fact(r) == 0 {
			f.Node = trace.NoNode
		}
		chain = g.chains.cons(chain, g.fact(&f))
	}
	return chain
}

// fact returns the number of a fact.
func (g *histories) fact(f *trace.Record) uint32 {
	n, ok := g.index[*f]
	if !ok {
		n = uint32(len(g.facts))
		g.index[*f] = n
		g.facts = append(g.facts, *f)
	}
	return n
}

// concerns reports whether a record is told to the judge.
func (g *histories) concerns(r *trace.Record) bool {
	// Of all that is sent, judges remember only what clients ask for.
	return g.keeps(r) || g.orderKinds>>r.Kind&1 == 1 &&
		(r.Kind != trace.Send || g.config.Clients.Has(r.Node))
}

// keeps reports whether a record is a fact.
func (g *histories) keeps(r *trace.Record) bool {
	if g.conditions.fact(r) != 0 {
		return true
	}
	switch r.Kind {
	case trace.Send:
		return g.factKinds>>trace.Send&1 == 1 && r.Type != 0 && r.Type == g.config.AcceptKind
	case trace.Note:
		return g.factKinds>>trace.Note&1 == 1 || slices.Contains(g.notes, r.Note)
	}
	return g.factKinds>>r.Kind&1 == 1
}

// tellsNothing reports whether nothing in a chain is a fact, nor decides anything.
func (g *histories) tellsNothing(chain uint32) bool {
	for c := chain; c != 0; c = g.chains.list[c-1].rest {
		f := &g.facts[g.chains.list[c-1].top]
		if g.keeps(f) || decisions>>f.Kind&1 == 1 {
			return false
		}
	}
	return true
}

// after returns the history in which chain was told after at.
func (g *histories) after(at, chain uint32) uint32 {
	if next, ok := g.memo.get(at, chain); ok {
		return next
	}
	g.tell(chain, g.replay(at))
	x := history{parent: at, chain: chain, set: g.list[at].set, broken: g.list[at].broken,
		holds: g.list[at].holds, decided: g.list[at].decided}
	for c := chain; c != 0; c = g.chains.list[c-1].rest {
		top := g.chains.list[c-1].top
		if g.keeps(&g.facts[top]) {
			x.set = g.sets.add(x.set, top, false)
			x.holds |= g.conditions.fact(&g.facts[top])
		}
		x.decided = x.decided || decisions>>g.facts[top].Kind&1 == 1
	}
	part := g.judgeNow(&x)
	// Another order may have led to the same facts and the same memory: from here on both are one.
	next, ok := g.byMemory.get(x.set, part)
	if !ok {
		next = uint32(len(g.list))
		g.byMemory.put(x.set, part, next)
		x.shared = g.sharesFacts(x.set, next)
		g.list = append(g.list, x)
	}
	// Noted for this pair too, if next is an old one: no pair is judged twice.
	g.memo.put(at, chain, next)
	// The set has a bit for 64 chains. Later ones are looked up each time.
	if chain < 64 && !g.list[next].shared {
		g.list[at].uniqueAfter |= 1 << chain
	}
	return next
}

// sharesFacts reports whether history n is not the first of its set.
func (g *histories) sharesFacts(set, n uint32) bool {
	first, ok := g.firstOf.get(set, 0)
	if !ok {
		g.firstOf.put(set, 0, n)
		return false
	}
	if g.list[first].shared {
		return true
	}
	g.list[first].shared = true
	// What was unique when it was noted may now be one of two.
	for i := range g.list {
		g.list[i].uniqueAfter = 0
	}
	return true
}

// replay brings the judge to where it is in a history, and returns the number of the next record.
func (g *histories) replay(at uint32) int {
	// From the beginning: a judge kept for each history would take far more memory.
	g.judge.CopyFrom(g.base)
	g.path = g.path[:0]
	for p := at; p != 0; p = g.list[p].parent {
		g.path = append(g.path, p)
	}
	// Above the numbers of all records from before the search, which the judge has seen already.
	n := 1 << 20
	for i := len(g.path) - 1; i >= 0; i-- {
		n = g.tell(g.list[g.path[i]].chain, n)
	}
	return n
}

// memoryNumber numbers what tells histories of the same facts apart: which checks are broken, what
// the judge remembers, and whether anything is decided, where that is no fact.
func (g *histories) memoryNumber(x *history) uint32 {
	g.memory = g.judge.AppendMemory(g.memory[:0])
	if x.decided && g.factKinds&decisions != decisions {
		g.memory = append(g.memory, 1)
	}
	at, ok := g.memories[string(g.memory)]
	if !ok {
		at = uint32(len(g.memories))
		g.memories[string(g.memory)] = at
	}
	part, ok := g.memoryNumbers.get(x.broken, at)
	if !ok {
		part = uint32(g.memoryNumbers.used)
		g.memoryNumbers.put(x.broken, at, part)
	}
	return part
}

// tell lets the judge observe a chain, first to last.
func (g *histories) tell(chain uint32, n int) int {
	if chain == 0 {
		return n
	}
	c := g.chains.list[chain-1]
	n = g.tell(c.rest, n)
	g.judge.Observe(n, &g.facts[c.top])
	return n + 1
}

// violation returns the goals that are broken in a history, a bit each.
func (g *histories) violation(at uint32) uint32 { return g.list[at].ends & g.goals }
