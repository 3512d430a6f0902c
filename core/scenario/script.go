package scenario

import (
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
)

// script is when each statement of a run has its turn.
//
// The statements are cut into chains. A chain is a statement and those that follow it at once or
// `after` a time. It begins where a part of the text begins, or at a prefix that names a moment
// (`at`, `when`). `run` and `step` are barriers: no chain that begins below one starts before it is
// over.
type script struct {
	chains         []*chain
	barriersPassed int        // how many barriers are over
	handover       *handover  // the `run` or `step` that goes on; nil: none
	deliver        []delivery // deliveries to make once the event that is happening is over
	cut            *chain     // the `at event 57 rest` that waits; nil: none
}

// chain is a row of statements of which each follows the one before.
type chain struct {
	items         []Statement
	next          int        // index in items
	barriersAbove int        // it starts once so many are over
	armed         bool       // it has started
	waits         bool       // for its condition, its event, or its `rest`
	due           sim.Micros // when the next statement has its turn, unless the chain waits
	cond          *watch
	repeats       bool // it begins with `whenever`
	triggered     bool // its condition came true, once at least
	itemsPassed   int  // its first items have counted as barriers already
	series        *series
}

// handover is a `run` or `step` that goes on: the clock drives the run until it ends.
type handover struct {
	chain *chain
	step  *Step
	end   sim.Micros // of `run 100ms`; -1: no time is named
	left  int        // events of `step 3`; -1: no number is named
	until sim.Micros // when it ends at the latest
	cond  *watch     // of `run until`; nil: none
}

// prepare cuts the body into chains. common is how many statements belong to the common part, own
// where a control's own statements begin: a case and a control each begin a chain of their own. By
// hand, all lines without a prefix are one chain.
func (r *Run) prepare(common, own int) {
	r.World.Hooks = sim.Hooks{Cut: r.crashesAtSend, Loses: r.losesMessage, Sent: r.applyToSent,
		Copied: r.applyToCopy}
	byHand := r.Scenario.Header.ByHand
	var main *chain
	barriers, part := 0, 0
	for i, s := range r.body {
		if !byHand && (part == 0 && i >= common || part < 2 && i >= own) {
			main, part = nil, part+1
			if i >= own {
				part = 2
			}
		}
		if !r.inScript(s) {
			continue
		}
		// `rest` is a chain and a barrier: from there on the text is read as by hand.
		if syntax.IsRest(s) && (!byHand || isCut(s)) {
			c := &chain{items: r.body[i : i+1]}
			r.script.chains = append(r.script.chains, c)
			if isCut(s) && r.script.cut == nil {
				r.script.cut = c
			}
			main, byHand = nil, true
			barriers++
			continue
		}
		c := main
		// By hand a prefixed line is a chain of its own, and the lines around it go on as one.
		if beginsChain(s) || main == nil {
			c = &chain{barriersAbove: barriers}
			if x, ok := s.(*Step); ok && x.When.Kind == AtEvent && !byHand {
				c.barriersAbove = 0 // the event has its number wherever the line stands
			}
			r.script.chains = append(r.script.chains, c)
		}
		if !beginsChain(s) || !byHand {
			main = c
		}
		c.items = append(c.items, s)
		if isBarrier(s) && !byHand {
			barriers++
		}
	}
	r.arm()
}

// inScript reports whether s has its turn between the steps. An expectation without a moment of its
// own is judged at the end of the run, or where its search ends.
func (r *Run) inScript(s Statement) bool {
	switch x := s.(type) {
	case *Step:
		return true
	case *Expect:
		o := r.outcomeOf(x)
		r.outcomes = append(r.outcomes, o)
		if x.HasBy {
			r.deadlines = append(r.deadlines, o)
		}
		return x.HasAt || x.Here && !x.HasBy && !Searches(x.Claim)
	}
	return false
}

// beginsChain reports whether the prefix of s names a moment that does not depend on the statement
// above.
func beginsChain(s Statement) bool {
	switch x := s.(type) {
	case *Step:
		return x.When.Kind != Next && x.When.Kind != After
	case *Expect:
		return x.HasAt
	}
	return false
}

// isBarrier reports whether s holds back the chains that begin below it.
func isBarrier(s Statement) bool {
	x, ok := s.(*Step)
	if !ok {
		return false
	}
	switch x.Action.(type) {
	case *Proceed, *Advance:
		return true
	}
	return false
}

// arm starts the chains that no barrier holds back any more.
func (r *Run) arm() {
	for _, c := range r.script.chains {
		if !c.armed && c.barriersAbove <= r.script.barriersPassed {
			c.armed = true
			r.startChain(c)
		}
	}
}

// startChain sets when the first statement of a chain has its turn.
func (r *Run) startChain(c *chain) {
	c.due = r.World.Now
	switch x := c.items[0].(type) {
	case *Expect:
		if x.HasAt {
			c.due = sim.Micros(x.At)
		}
	case *Step:
		if c.waits = syntax.IsRest(x) && !r.manual(); c.waits {
			return
		}
		switch x.When.Kind {
		case At:
			c.due = sim.Micros(x.When.Time)
		case After:
			c.due += sim.Micros(x.When.Time)
		case Once, Whenever:
			c.waits, c.repeats = true, x.When.Kind == Whenever
			var err *Error
			if c.cond, err = r.watch(&x.When.Condition); err != nil {
				r.unknownWord(x, err)
				r.abandon(c)
			}
		case AtEvent:
			c.waits = true
		}
	}
}

// over reports whether no statement of the chain is left.
func (c *chain) over() bool { return c.next >= len(c.items) }

// dueChain returns the first chain whose next statement is due; nil: none is.
func (r *Run) dueChain() *chain {
	for _, c := range r.script.chains {
		if c.armed && !c.waits && !c.over() && c.due <= r.World.Now && !r.blocked(c) {
			return c
		}
	}
	return nil
}

// blocked reports whether a `run` or `step` keeps a chain waiting: its own, or one that would begin
// a second.
func (r *Run) blocked(c *chain) bool {
	g := r.script.handover
	return g != nil && (g.chain == c || !c.over() && isBarrier(c.items[c.next]))
}

// passBarrier counts the barrier of c that is over. In a chain that repeats, each statement counts
// once: its next round holds nothing back.
func (r *Run) passBarrier(c *chain) {
	if c.next > c.itemsPassed {
		c.itemsPassed = c.next
		r.script.barriersPassed++
	}
}

// nextDue returns when the next statement has its turn, or the next rule ends, by the clock.
func (r *Run) nextDue() (at sim.Micros, found bool) {
	at, found = r.nextExpiry()
	for _, c := range r.script.chains {
		if c.armed && !c.waits && !c.over() && !r.blocked(c) && (!found || c.due < at) {
			at, found = c.due, true
		}
	}
	return at, found
}

// execute gives the next statement of c its turn.
func (r *Run) execute(c *chain) {
	if c.series != nil {
		r.sendNext(c)
		return
	}
	s := c.items[c.next]
	c.next++
	switch x := s.(type) {
	case *Expect:
		r.judgeHere(x)
	case *Step:
		if isBarrier(s) {
			r.handOver(c, x)
			return
		}
		if syntax.IsRest(x) {
			r.rest(c)
		} else {
			r.act(x)
		}
		r.afterEvent()
	}
	r.scheduleNext(c)
}

// scheduleNext sets when the statement after the one just done has its turn.
func (r *Run) scheduleNext(c *chain) {
	c.due = r.World.Now
	if c.over() {
		if c.repeats {
			c.next, c.waits = 0, true
			// Asked now, since another step that is due may change the answer before the run looks
			// again.
			r.wakeChains()
		}
		return
	}
	if x, ok := c.items[c.next].(*Step); ok && x.When.Kind == After {
		c.due += sim.Micros(x.When.Time)
	}
}

// afterEvent is done after each event and each step: the checks read the trace, deliveries that
// waited are made, rules end, and deadlines may be met.
func (r *Run) afterEvent() {
	// The checks come first: what is chosen, and who leads, is known from them alone.
	r.runChecks()
	r.deliveries()
	r.World.Line = 0
	r.expireRules()
	r.watchDeadlines()
	// The trace holds no row of a table. A condition on one is true for a moment that only a look
	// after each event finds.
	for _, w := range r.sampled {
		if w.first < 0 && r.holds(w) {
			w.first = max(len(r.Log.Records)-1, 0)
		}
	}
}

// wakeChains ends the waiting of chains whose condition has come true, and reports whether there
// are any.
func (r *Run) wakeChains() bool {
	any := false
	for _, c := range r.script.chains {
		if c.armed && c.waits && !c.over() && r.conditionMet(c) {
			c.waits, c.triggered, any = false, true, true
			c.due = r.World.Now
		}
	}
	return any
}

// abandon ends a chain whose turn cannot come. Its barriers count as over, or all below them would
// wait for ever.
func (r *Run) abandon(c *chain) {
	for _, s := range c.items[c.next:] {
		if isBarrier(s) && !r.manual() {
			r.script.barriersPassed++
		}
	}
	c.next, c.waits, c.repeats = len(c.items), false, false
}

// conditionMet reports whether what a chain waits for has come.
func (r *Run) conditionMet(c *chain) bool {
	x := c.items[0].(*Step)
	if c.awaitsRest() {
		return r.script.handover == nil && !r.pending(c)
	}
	if x.When.Kind == AtEvent {
		if uint64(len(r.Log.Records)) <= x.When.Event {
			return false
		}
		// An `at event` line is a person's change to a recorded run. The steps below were written
		// for the run as it was before: one that can no longer be done is skipped, not an error.
		r.lenient = true
		return true
	}
	if c.repeats {
		return r.becameTrue(c.cond)
	}
	return r.holds(c.cond)
}
