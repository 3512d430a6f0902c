package scenario

import (
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// rule is a step that applies to future messages. It acts on every matching message, acts on the
// next matching message, or crashes a node when it sends one.
type rule struct {
	step        *Step
	match       matcher
	count       sendCounter // counts matching messages, for #n
	verb        Verb
	delay       sim.Micros // the duration of `delay … by`
	once        bool       // the rule applies to only one message
	afterSend   bool       // for a crash: it happens after sending instead of before
	expired     bool       // the rule is no longer active
	until       UntilKind
	expiresAt   sim.Micros // the time at which the rule ends, for UntilTime
	cond        *watch     // the condition that ends the rule, for UntilCondition
	heldFlights []flightID // the messages that the rule holds
}

// flightID identifies a message in flight. The index alone is not enough, because a later message
// may reuse it.
type flightID struct {
	index int
	id    uint32
}

// delivery is a message to deliver once the event that sent it is over. It is deferred because a
// node cannot receive a message in the middle of an event.
type delivery struct {
	flightID
	rule *rule
}

// moveMessages applies a step's verb to one matching message, to all that are in flight, or to all
// current and future ones.
func (r *Run) moveMessages(s *Step, a *Move) {
	m, err := r.matcher(&a.Message)
	if err != nil {
		r.recordAttempt(s, err.Problem+"; expected "+err.Wanted)
		return
	}
	switch a.Reach {
	case All:
		r.moveAll(s, a, &m)
	case Every:
		x := &rule{step: s, match: m, verb: a.Verb, delay: sim.Micros(a.By), until: a.Until,
			expiresAt: sim.Micros(a.UntilTime)}
		if moved := r.moveAll(s, a, &m); a.Verb == Hold {
			x.heldFlights = moved
		}
		r.addRule(a, x)
	default:
		for _, pair := range r.matchersOf(a, m) {
			r.warnOfWildcard(s, a, &pair)
			r.moveOne(s, a, pair)
		}
	}
}

// matchersOf returns one matcher for each message that a step selects. Lists of nodes select one
// message for each pair of sender and receiver, whereas `*` selects a single message with any node.
func (r *Run) matchersOf(a *Move, m matcher) []matcher {
	sel := &a.Message
	if !sel.Ends || sel.AnyFrom && sel.AnyTo {
		return []matcher{m}
	}
	froms, tos := []uint64{anyNode}, []uint64{anyNode}
	if !sel.AnyFrom {
		froms = r.singletons(sel.From)
	}
	if !sel.AnyTo {
		tos = r.singletons(sel.To)
	}
	var all []matcher
	for _, from := range froms {
		for _, to := range tos {
			one := m
			one.from, one.to = from, to
			all = append(all, one)
		}
	}
	return all
}

// singletons returns a one-element bit set for each named node.
func (r *Run) singletons(names []string) []uint64 {
	sets := make([]uint64, len(names))
	for i, n := range r.nodes(names) {
		sets[i] = 1 << n
	}
	return sets
}

// moveOne applies a step's verb to the oldest matching message in flight. If there is none, it adds
// a rule for the next matching message that is sent.
func (r *Run) moveOne(s *Step, a *Move, m matcher) {
	i := r.oldestInFlight(&m, flightFilter(a.Verb))
	// `deliver` takes a held message only if no other message matches.
	if i < 0 && a.Verb == Deliver {
		i = r.oldestInFlight(&m, (*sim.Flight).Held)
	}
	if i >= 0 {
		refusal := r.moveFlight(i, a.Verb, sim.Micros(a.By))
		if refusal != "" {
			refusal = r.pairPrefix(s, &m) + refusal
		}
		r.recordAttempt(s, refusal)
		return
	}
	// Fail now, with a helpful message, if no matching message can appear later. That is the case
	// if the run is scheduled manually, if the verb is `release` (a new message is not held), or if
	// the message selected by #n has already been sent.
	if r.isManual() || a.Verb == Release || m.n > 0 && r.nthMessageID(&m) != 0 {
		reason := r.pairPrefix(s, &m) + "no such message is in flight"
		if !s.Try && !r.maySkip(s) {
			reason += "; " + r.describeInFlight(&m, a.Verb)
		}
		r.recordAttempt(s, reason)
		return
	}
	r.rules = append(r.rules, &rule{step: s, match: m, verb: a.Verb, delay: sim.Micros(a.By),
		once: true})
}

// flightFilter returns a filter for the messages in flight that the verb can apply to.
func flightFilter(v Verb) func(*sim.Flight) bool {
	switch v {
	case Release:
		return (*sim.Flight).Held
	case Deliver, Hold:
		return func(f *sim.Flight) bool { return !f.Held() }
	}
	return func(*sim.Flight) bool { return true }
}

// moveAll applies a step's verb to every matching message in flight, oldest first, and returns the
// affected messages.
func (r *Run) moveAll(s *Step, a *Move, m *matcher) (moved []flightID) {
	want := flightFilter(a.Verb)
	if a.Verb == Deliver { // `deliver all` includes held messages
		want = func(*sim.Flight) bool { return true }
	}
	only := uint32(0)
	if m.n > 0 {
		if only = r.nthMessageID(m); only == 0 {
			return nil
		}
	}
	var all []flightID
	r.World.Flights(func(i int, f *sim.Flight) bool {
		r.cost += costOfCondition
		x := messageFromFlight(&f.Message)
		toSelf := a.Verb == Lose && x.from == x.to // a node's message to itself is never lost
		if want(f) && !toSelf && (only == 0 || f.Message.ID == only) && r.matches(m, &x) {
			all = append(all, flightID{i, f.Message.ID})
		}
		return true
	})
	for _, f := range all {
		// A delivery makes its receiver act, so a listed message may no longer be in flight.
		if !r.World.InFlight(f.index, f.id) || r.overEventLimit() {
			continue
		}
		refusal := r.moveFlight(f.index, a.Verb, sim.Micros(a.By))
		if refusal == "" {
			moved = append(moved, f)
		} else if a.Reach == All {
			r.recordAttempt(s, refusal)
		}
	}
	return moved
}

// moveFlight applies the verb to one message in flight. It returns the reason if that is
// impossible.
func (r *Run) moveFlight(flight int, v Verb, by sim.Micros) (refusal string) {
	w := r.World
	switch v {
	case Deliver:
		return w.Deliver(flight)
	case Lose:
		return w.Lose(flight)
	case Duplicate:
		w.Copy(flight)
	case Hold:
		return w.Hold(flight)
	case Release:
		return w.Release(flight)
	case Corrupt:
		w.Corrupt(flight)
	case DelayBy:
		w.Delay(flight, by)
	}
	return ""
}

// addRule activates a rule for the messages that are sent from now on.
func (r *Run) addRule(a *Move, x *rule) {
	if x.until == UntilCondition {
		cond, err := r.newWatch(&a.Condition)
		if err != nil {
			r.unknownWord(x.step, err)
			return
		}
		x.cond = cond
	}
	// `release every` ends each earlier `hold every` rule whose messages it all matches. If a
	// broader `hold every` remains, the release stays active as an exception to it. An example is
	// `hold every accept` followed by `release every accept S1 -> S2`.
	if x.verb == Release {
		excepts := false
		for _, old := range r.rules {
			if old.verb == Hold && !old.once && !old.expired {
				old.expired = x.match.covers(&old.match)
				excepts = excepts || !old.expired
			}
		}
		if !excepts {
			return
		}
	}
	r.rules = append(r.rules, x)
}

// covers reports whether every message that matches m certainly matches s too.
func (s *matcher) covers(m *matcher) bool {
	return m.kinds&^s.kinds == 0 && m.from&^s.from == 0 && m.to&^s.to == 0 && s.n == 0 &&
		len(s.fields) == 0
}

// losesMessage implements sim.Hooks.Loses. It reports whether a `lose every` rule drops m as it is
// sent.
func (r *Run) losesMessage(m *sim.Message) bool {
	for _, x := range r.rules {
		if x.verb == Lose && !x.once && r.ruleApplies(x, m) {
			return true
		}
	}
	return false
}

// ruleApplies reports whether rule x is active and matches m.
func (r *Run) ruleApplies(x *rule, m *sim.Message) bool {
	if x.expired {
		return false
	}
	r.cost += 2 * costOfCondition
	msg := messageFromFlight(m)
	if !r.matches(&x.match, &msg) {
		return false
	}
	if x.match.n == 0 {
		return true
	}
	r.countSent(&x.count, &x.match)
	return x.count.id == m.ID
}

// applyToSent applies the active rules to a message that was just sent. It first applies all rules
// such as `hold every accept`, and then the oldest rule that waits for a single matching message.
// Each message satisfies at most one such waiting rule.
func (r *Run) applyToSent(flight int) {
	if len(r.rules) == 0 {
		return
	}
	id := r.World.Message(flight).ID
	r.applyEveryRules(flight, id, false)
	for _, x := range r.rules {
		if x.once && r.World.InFlight(flight, id) && r.ruleApplies(x, r.World.Message(flight)) {
			x.expired = true
			r.applyRule(x, flight, id)
			break
		}
	}
	r.rules = slices.DeleteFunc(r.rules, func(x *rule) bool { return x.expired && x.once })
}

// applyToDuplicate applies rules such as `hold every accept` to a duplicate that the network
// created at random. Rules that wait for a single message ignore duplicates.
func (r *Run) applyToDuplicate(flight int) {
	if len(r.rules) > 0 {
		r.applyEveryRules(flight, r.World.Message(flight).ID, true)
	}
}

// applyEveryRules applies the rules that cover all matching messages, such as `hold every accept`,
// in the order of their lines.
func (r *Run) applyEveryRules(flight int, id uint32, copied bool) {
	released := -1 // the last matching `release` rule, which overrides earlier `hold` rules
	for i, x := range r.rules {
		if x.verb == Release && r.ruleApplies(x, r.World.Message(flight)) {
			released = i
		}
	}
	for i, x := range r.rules {
		// `duplicate every` applies only to messages that a node sent, not to random duplicates.
		// `lose` rules were already applied by losesMessage.
		skip := x.once || x.verb == Lose || x.verb == Release || x.verb == Hold && i < released ||
			x.verb == Duplicate && copied
		if !skip && r.World.InFlight(flight, id) && r.ruleApplies(x, r.World.Message(flight)) {
			r.applyRule(x, flight, id)
		}
	}
}

// applyRule applies the verb of rule x to a message.
func (r *Run) applyRule(x *rule, flight int, id uint32) {
	if x.verb == Deliver {
		r.script.deferredDeliveries = append(r.script.deferredDeliveries,
			delivery{flightID{flight, id}, x})
		return
	}
	line := r.World.Line
	r.World.Line = uint32(x.step.Pos.Line)
	refusal := r.moveFlight(flight, x.verb, x.delay)
	r.World.Line = line
	switch {
	case x.once && refusal != "":
		r.recordAttempt(x.step, r.pairPrefix(x.step, &x.match)+refusal)
	case x.once:
		r.markDone(x.step)
	case x.verb == Hold && refusal == "":
		x.heldFlights = append(x.heldFlights, flightID{flight, id})
	}
}

// deliverDeferred performs the deliveries that were deferred until the end of an event, including
// any that they cause in turn.
func (r *Run) deliverDeferred() {
	for next := 0; next < len(r.script.deferredDeliveries) && !r.overEventLimit(); next++ {
		d := r.script.deferredDeliveries[next]
		if !r.World.InFlight(d.index, d.id) {
			continue
		}
		r.World.Line = uint32(d.rule.step.Pos.Line)
		refusal := r.World.Deliver(d.index)
		if d.rule.once {
			r.recordAttempt(d.rule.step, refusal)
		}
		r.World.Line = 0
		r.runChecks()
	}
	r.script.deferredDeliveries = r.script.deferredDeliveries[:0]
}

// crashesAtSend implements sim.Hooks.Cut. It reports whether the sender of m crashes at this point.
// sent is false just before the message is sent, and true just after.
func (r *Run) crashesAtSend(m *sim.Message, sent bool) bool {
	r.cost += costOfCondition * len(r.sendCrashes)
	for _, x := range r.sendCrashes {
		// A proposer that is an acceptor too also sends to itself. `crash P1 after sending accept`
		// means a message to another node.
		if x.expired || x.afterSend != sent || m.From == m.To && !x.match.toSelf() {
			continue
		}
		if msg := messageFromFlight(m); !r.matches(&x.match, &msg) {
			continue
		}
		if n := x.match.n; n > 0 {
			before := r.countSent(&x.count, &x.match)
			// A message that is about to be sent is not in the trace yet, so add it to the count.
			if !sent {
				before++
			}
			if before != n {
				continue
			}
		}
		x.expired = true
		r.World.Line = uint32(x.step.Pos.Line)
		return true
	}
	return false
}

// expireRules ends the rules whose `until` time or condition has been reached, and releases the
// messages that they hold.
func (r *Run) expireRules() {
	var over []*rule
	for _, x := range r.rules {
		if x.once || x.expired {
			continue
		}
		if x.until == UntilTime && r.World.Now >= x.expiresAt ||
			x.cond != nil && r.conditionHolds(x.cond) {
			x.expired = true
			over = append(over, x)
		}
	}
	for _, x := range over {
		for _, f := range x.heldFlights {
			// If two rules hold the same message, only the first one records it in heldFlights.
			// Hand the message to the other rule instead of releasing it.
			if r.World.InFlight(f.index, f.id) && !r.holdAgain(f) {
				r.World.Release(f.index)
			}
		}
	}
	if over != nil {
		r.rules = slices.DeleteFunc(r.rules, func(x *rule) bool { return x.expired })
	}
}

// holdAgain passes a held message to another matching `hold` rule, and reports whether there is
// one.
func (r *Run) holdAgain(f flightID) bool {
	for _, x := range r.rules {
		if x.verb == Hold && !x.once && r.ruleApplies(x, r.World.Message(f.index)) {
			x.heldFlights = append(x.heldFlights, f)
			return true
		}
	}
	return false
}

// nextExpiry returns the earliest time at which a rule with `until TIME` ends.
func (r *Run) nextExpiry() (sim.Micros, bool) {
	var next sim.Micros
	found := false
	for _, x := range r.rules {
		if !x.expired && !x.once && x.until == UntilTime && (!found || x.expiresAt < next) {
			next, found = x.expiresAt, true
		}
	}
	return next, found
}
