package scenario

import (
	"slices"

	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
)

// messageRule is a step that applies to future messages. It acts on every matching message, acts on
// the next matching message, or crashes a node when it sends one.
type messageRule struct {
	step            *Step
	matcher         messageMatcher
	sendCounter     sendCounter // counts matching messages, for #n
	action          syntax.Verb
	delay           sim.Micros // the duration of `delay … by`
	oneShot         bool       // the rule applies to only one message
	crashAfterSend  bool       // for a crash: it happens after sending instead of before
	expired         bool       // the rule is no longer active
	expiryKind      syntax.UntilKind
	expiresAt       sim.Micros          // the time at which the rule ends, for UntilTime
	expiryCondition *conditionTracker   // the condition that ends the rule, for UntilCondition
	heldMessages    []inFlightMessageID // the messages that the rule holds
}

// inFlightMessageID identifies a message in flight. The index alone is not enough, because a later
// message may reuse it.
type inFlightMessageID struct {
	index int
	id    uint32
}

// deferredDelivery is a message to deliver once the event that sent it is over. It is deferred
// because a node cannot receive a message in the middle of an event.
type deferredDelivery struct {
	inFlightMessageID
	rule *messageRule
}

// performMessageAction applies a step's verb to one matching message, to all that are in flight, or
// to all current and future ones.
func (r *Run) performMessageAction(s *Step, a *syntax.Move) {
	m, err := r.newMessageMatcher(&a.Message)
	if err != nil {
		r.recordStepResult(s, err.Problem+"; expected "+err.Wanted)
		return
	}

	switch a.Reach {
	case syntax.All:
		r.applyVerbToAllMessages(s, a, &m)
	case syntax.Every:
		x := &messageRule{
			step:       s,
			matcher:    m,
			action:     a.Verb,
			delay:      sim.Micros(a.By),
			expiryKind: a.Until,
			expiresAt:  sim.Micros(a.UntilTime),
		}
		if moved := r.applyVerbToAllMessages(s, a, &m); a.Verb == syntax.Hold {
			x.heldMessages = moved
		}
		r.addMessageRule(a, x)
	default:
		for _, pair := range r.matchersPerLink(a, m) {
			r.warnIfWildcardAmbiguous(s, a, &pair)
			r.applyVerbToOldestMessage(s, a, pair)
		}
	}
}

// matchersPerLink returns one matcher for each message that a step selects. Lists of nodes select
// one message for each pair of sender and receiver, whereas `*` selects a single message with any
// node.
func (r *Run) matchersPerLink(a *syntax.Move, m messageMatcher) []messageMatcher {
	sel := &a.Message
	if !sel.Ends || (sel.AnyFrom && sel.AnyTo) {
		return []messageMatcher{m}
	}
	froms := []uint64{allNodesMask}
	tos := []uint64{allNodesMask}
	if !sel.AnyFrom {
		froms = r.bitMaskPerNode(sel.From)
	}
	if !sel.AnyTo {
		tos = r.bitMaskPerNode(sel.To)
	}
	var all []messageMatcher
	for _, from := range froms {
		for _, to := range tos {
			one := m
			one.from, one.to = from, to
			all = append(all, one)
		}
	}
	return all
}

// bitMaskPerNode returns a one-element bit set for each named node.
func (r *Run) bitMaskPerNode(names []string) []uint64 {
	sets := make([]uint64, len(names))
	for i, n := range r.nodesByName(names) {
		sets[i] = 1 << n
	}
	return sets
}

// applyVerbToOldestMessage applies a step's verb to the oldest matching message in flight. If there
// is none, it adds a rule for the next matching message that is sent.
func (r *Run) applyVerbToOldestMessage(s *Step, a *syntax.Move, m messageMatcher) {
	i := r.oldestInFlight(&m, messageFilterForVerb(a.Verb))
	// `deliver` takes a held message only if no other message matches.
	if i < 0 && a.Verb == syntax.Deliver {
		i = r.oldestInFlight(&m, (*sim.Flight).Held)
	}

	if i >= 0 {
		refusal := r.actOnMessage(i, a.Verb, sim.Micros(a.By))
		if refusal != "" {
			refusal = r.endpointsErrorPrefix(s, &m) + refusal
		}
		r.recordStepResult(s, refusal)
		return
	}

	// Fail now, with a helpful message, if no matching message can appear later. That is the case
	// if the run is scheduled manually, if the verb is `release` (a new message is not held), or if
	// the message selected by #n has already been sent.
	if r.IsManuallyScheduled() || a.Verb == syntax.Release ||
		(m.ordinal > 0 && r.nthMessageID(&m) != 0) {
		reason := r.endpointsErrorPrefix(s, &m) + "no such message is in flight"
		if !s.Try && !r.maySkipStep(s) {
			reason += "; " + r.noMatchingMessageHint(&m, a.Verb)
		}
		r.recordStepResult(s, reason)
		return
	}

	r.messageRules = append(r.messageRules, &messageRule{
		step:    s,
		matcher: m,
		action:  a.Verb,
		delay:   sim.Micros(a.By),
		oneShot: true,
	})
}

// messageFilterForVerb returns a filter for the messages in flight that the verb can apply to.
func messageFilterForVerb(v syntax.Verb) func(*sim.Flight) bool {
	switch v {
	case syntax.Release:
		return (*sim.Flight).Held
	case syntax.Deliver, syntax.Hold:
		return func(f *sim.Flight) bool { return !f.Held() }
	}
	return func(*sim.Flight) bool { return true }
}

// applyVerbToAllMessages applies a step's verb to every matching message in flight, oldest first,
// and returns the affected messages.
func (r *Run) applyVerbToAllMessages(s *Step, a *syntax.Move,
	m *messageMatcher) (moved []inFlightMessageID) {
	want := messageFilterForVerb(a.Verb)
	if a.Verb == syntax.Deliver { // `deliver all` includes held messages
		want = func(*sim.Flight) bool { return true }
	}

	only := uint32(0)
	if m.ordinal > 0 {
		only = r.nthMessageID(m)
		if only == 0 {
			return nil
		}
	}

	var all []inFlightMessageID
	r.World.Flights(func(i int, f *sim.Flight) bool {
		r.evalCost += costPerConditionEval
		x := fieldsOfMessage(&f.Message)
		toSelf := a.Verb == syntax.Lose && x.from == x.to // a node's message to itself is never lost
		if want(f) && !toSelf && (only == 0 || f.Message.ID == only) && r.matchesMessage(m, &x) {
			all = append(all, inFlightMessageID{i, f.Message.ID})
		}
		return true
	})

	for _, f := range all {
		// A delivery makes its receiver act, so a listed message may no longer be in flight.
		if !r.World.InFlight(f.index, f.id) || r.exceedsEventLimit() {
			continue
		}
		refusal := r.actOnMessage(f.index, a.Verb, sim.Micros(a.By))
		if refusal == "" {
			moved = append(moved, f)
		} else if a.Reach == syntax.All {
			r.recordStepResult(s, refusal)
		}
	}

	return moved
}

// actOnMessage applies the verb to one message in flight. It returns the reason if that is
// impossible.
func (r *Run) actOnMessage(flight int, v syntax.Verb, by sim.Micros) (refusal string) {
	w := r.World
	switch v {
	case syntax.Deliver:
		return w.Deliver(flight)
	case syntax.Lose:
		return w.Lose(flight)
	case syntax.Duplicate:
		w.Copy(flight)
	case syntax.Hold:
		return w.Hold(flight)
	case syntax.Release:
		return w.Release(flight)
	case syntax.Corrupt:
		w.Corrupt(flight)
	case syntax.DelayBy:
		w.Delay(flight, by)
	}
	return ""
}

// addMessageRule activates a rule for the messages that are sent from now on.
func (r *Run) addMessageRule(a *syntax.Move, x *messageRule) {
	if x.expiryKind == syntax.UntilCondition {
		cond, err := r.trackCondition(&a.Condition)
		if err != nil {
			r.reportUnknownName(x.step, err)
			return
		}
		x.expiryCondition = cond
	}

	// `release every` ends each earlier `hold every` rule whose messages it all matches. If a
	// broader `hold every` remains, the release stays active as an exception to it. An example is
	// `hold every accept` followed by `release every accept S1 -> S2`.
	if x.action == syntax.Release {
		excepts := false
		for _, old := range r.messageRules {
			if old.action == syntax.Hold && !old.oneShot && !old.expired {
				old.expired = x.matcher.isSupersetOf(&old.matcher)
				excepts = excepts || !old.expired
			}
		}
		if !excepts {
			return
		}
	}

	r.messageRules = append(r.messageRules, x)
}

// isSupersetOf reports whether every message that matches m certainly matches mm too.
func (mm *messageMatcher) isSupersetOf(m *messageMatcher) bool {
	return m.kinds&^mm.kinds == 0 && m.from&^mm.from == 0 && m.to&^mm.to == 0 && mm.ordinal == 0 &&
		len(mm.fields) == 0
}

// shouldDropMessage implements sim.Hooks.Loses. It reports whether a `lose every` rule drops m as
// it is sent.
func (r *Run) shouldDropMessage(m *sim.Message) bool {
	for _, x := range r.messageRules {
		if x.action == syntax.Lose && !x.oneShot && r.ruleApplies(x, m) {
			return true
		}
	}
	return false
}

// ruleApplies reports whether rule x is active and matches m.
func (r *Run) ruleApplies(x *messageRule, m *sim.Message) bool {
	if x.expired {
		return false
	}
	r.evalCost += 2 * costPerConditionEval
	msg := fieldsOfMessage(m)
	if !r.matchesMessage(&x.matcher, &msg) {
		return false
	}
	if x.matcher.ordinal == 0 {
		return true
	}
	r.countSentMessages(&x.sendCounter, &x.matcher)
	return x.sendCounter.nthMessageID == m.ID
}

// applyMessageRulesOnSend applies the active rules to a message that was just sent. It first
// applies all rules such as `hold every accept`, and then the oldest rule that waits for a single
// matching message. Each message satisfies at most one such waiting rule.
func (r *Run) applyMessageRulesOnSend(flight int) {
	if len(r.messageRules) == 0 {
		return
	}
	id := r.World.Message(flight).ID
	r.applyRecurringMessageRules(flight, id, false)
	for _, x := range r.messageRules {
		if x.oneShot && r.World.InFlight(flight, id) && r.ruleApplies(x, r.World.Message(flight)) {
			x.expired = true
			r.applyMessageRule(x, flight, id)
			break
		}
	}
	r.messageRules = slices.DeleteFunc(r.messageRules, func(x *messageRule) bool {
		return x.expired && x.oneShot
	})
}

// applyRulesToDuplicate applies rules such as `hold every accept` to a duplicate that the network
// created at random. Rules that wait for a single message ignore duplicates.
func (r *Run) applyRulesToDuplicate(flight int) {
	if len(r.messageRules) > 0 {
		r.applyRecurringMessageRules(flight, r.World.Message(flight).ID, true)
	}
}

// applyRecurringMessageRules applies the rules that cover all matching messages, such as `hold
// every accept`, in the order of their lines.
func (r *Run) applyRecurringMessageRules(flight int, id uint32, copied bool) {
	released := -1 // the last matching `release` rule, which overrides earlier `hold` rules
	for i, x := range r.messageRules {
		if x.action == syntax.Release && r.ruleApplies(x, r.World.Message(flight)) {
			released = i
		}
	}
	for i, x := range r.messageRules {
		// `duplicate every` applies only to messages that a node sent, not to random duplicates.
		// `lose` rules were already applied by shouldDropMessage.
		skip := x.oneShot || x.action == syntax.Lose || x.action == syntax.Release ||
			(x.action == syntax.Hold && i < released) || (x.action == syntax.Duplicate && copied)
		if !skip && r.World.InFlight(flight, id) && r.ruleApplies(x, r.World.Message(flight)) {
			r.applyMessageRule(x, flight, id)
		}
	}
}

// applyMessageRule applies the verb of rule x to a message.
func (r *Run) applyMessageRule(x *messageRule, flight int, id uint32) {
	if x.action == syntax.Deliver {
		r.scheduler.deferredDeliveries = append(r.scheduler.deferredDeliveries,
			deferredDelivery{inFlightMessageID{flight, id}, x})
		return
	}
	line := r.World.Line
	r.World.Line = uint32(x.step.Pos.Line)
	refusal := r.actOnMessage(flight, x.action, x.delay)
	r.World.Line = line
	switch {
	case x.oneShot && refusal != "":
		r.recordStepResult(x.step, r.endpointsErrorPrefix(x.step, &x.matcher)+refusal)
	case x.oneShot:
		r.markStepPartlyDone(x.step)
	case x.action == syntax.Hold && refusal == "":
		x.heldMessages = append(x.heldMessages, inFlightMessageID{flight, id})
	}
}

// deliverDeferredMessages performs the deliveries that were deferred until the end of an event,
// including any that they cause in turn.
func (r *Run) deliverDeferredMessages() {
	for next := 0; next < len(r.scheduler.deferredDeliveries) && !r.exceedsEventLimit(); next++ {
		d := r.scheduler.deferredDeliveries[next]
		if !r.World.InFlight(d.index, d.id) {
			continue
		}
		r.World.Line = uint32(d.rule.step.Pos.Line)
		refusal := r.World.Deliver(d.index)
		if d.rule.oneShot {
			r.recordStepResult(d.rule.step, refusal)
		}
		r.World.Line = 0
		r.runChecks()
	}
	r.scheduler.deferredDeliveries = r.scheduler.deferredDeliveries[:0]
}

// shouldCrashOnSend implements sim.Hooks.Cut. It reports whether the sender of m crashes at this
// point. sent is false just before the message is sent, and true just after.
func (r *Run) shouldCrashOnSend(m *sim.Message, sent bool) bool {
	r.evalCost += costPerConditionEval * len(r.crashesOnSend)
	for _, x := range r.crashesOnSend {
		// A proposer that is an acceptor too also sends to itself. `crash P1 after sending accept`
		// means a message to another node.
		if x.expired || x.crashAfterSend != sent ||
			(m.From == m.To && !x.matcher.matchesOnlyLoopbackMessages()) {
			continue
		}
		if msg := fieldsOfMessage(m); !r.matchesMessage(&x.matcher, &msg) {
			continue
		}

		if n := x.matcher.ordinal; n > 0 {
			before := r.countSentMessages(&x.sendCounter, &x.matcher)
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

// expireMessageRules ends the rules whose `until` time or condition has been reached, and releases
// the messages that they hold.
func (r *Run) expireMessageRules() {
	var over []*messageRule
	for _, x := range r.messageRules {
		if x.oneShot || x.expired {
			continue
		}
		if (x.expiryKind == syntax.UntilTime && r.World.Now >= x.expiresAt) ||
			(x.expiryCondition != nil && r.conditionHolds(x.expiryCondition)) {
			x.expired = true
			over = append(over, x)
		}
	}

	for _, x := range over {
		for _, f := range x.heldMessages {
			// If two rules hold the same message, only the first one records it in heldMessages.
			// Hand the message to the other rule instead of releasing it.
			if r.World.InFlight(f.index, f.id) && !r.handOverHeldMessage(f) {
				r.World.Release(f.index)
			}
		}
	}

	if over != nil {
		r.messageRules = slices.DeleteFunc(r.messageRules, func(x *messageRule) bool {
			return x.expired
		})
	}
}

// handOverHeldMessage passes a held message to another matching `hold` rule, and reports whether
// there is one.
func (r *Run) handOverHeldMessage(f inFlightMessageID) bool {
	for _, x := range r.messageRules {
		if x.action == syntax.Hold && !x.oneShot && r.ruleApplies(x, r.World.Message(f.index)) {
			x.heldMessages = append(x.heldMessages, f)
			return true
		}
	}
	return false
}

// nextRuleExpiry returns the earliest time at which a rule with `until TIME` ends.
func (r *Run) nextRuleExpiry() (sim.Micros, bool) {
	var next sim.Micros
	found := false
	for _, x := range r.messageRules {
		if !x.expired && !x.oneShot && x.expiryKind == syntax.UntilTime &&
			(!found || x.expiresAt < next) {
			next = x.expiresAt
			found = true
		}
	}
	return next, found
}
