package syntax

import (
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/sim"
)

// validateHeader checks the header as a whole.
func (b *scenarioBuilder) validateHeader() {
	h := &b.header
	if b.headerInvalid {
		return
	}
	if h.Protocol.Name != "" {
		b.addErrorIfAny(ValidateProtocol(b.vocabulary, &h.Protocol))
	}
	b.validateNodeCount(&h.Protocol)
}

// validateNodeCount checks that the header declares no more nodes than the protocol supports.
func (b *scenarioBuilder) validateNodeCount(p *Protocol) {
	most := MaxNodes
	if words := b.vocabulary.findProtocol(p.Name); words != nil && words.MaxNodes > 0 {
		most = words.MaxNodes
	}
	if n := len(b.header.Nodes); n > most && !b.headerInvalid {
		b.addError(&Error{
			Pos:     p.errorPos(),
			Problem: "the scenario declares " + strconv.Itoa(n) + " nodes",
			Wanted:  "at most " + strconv.Itoa(most),
		})
	}
}

// errorPos returns the position of the protocol line, or the start of the text if there is none.
func (p *Protocol) errorPos() Pos {
	if p.Name == "" {
		return Pos{1, 1}
	}
	return p.Pos
}

// validateNameRef checks one name that a statement uses. words is nil if the protocol's vocabulary
// is unknown.
func (b *scenarioBuilder) validateNameRef(u nameRef, words *ProtocolWords) {
	switch u.category {
	case refToNode:
		b.validateNode(u)
		return
	case refToNodeOrTime:
		if !b.headerInvalid && !b.header.Has(u.text) {
			b.addError(&Error{Pos: u.pos, Problem: timeWithoutUnit, Wanted: timeoutExample})
		}
		return
	case refToCase:
		b.validateCaseBlockRef(u)
		return
	}

	if words == nil {
		return
	}
	switch u.category {
	case refToMessageKind:
		// Handle `ping` first, because the failure detector can send it in any protocol.
		if strings.EqualFold(u.text, sim.Ping) && !slices.Contains(words.Kinds, sim.Ping) {
			b.requirePingDetector(u, words)
			return
		}
		same := func(k string) bool { return SameKind(k, u.text) }
		if !slices.ContainsFunc(words.Kinds, same) {
			b.requireKnownName(u, words, words.Kinds, "message type")
		}
	case refToMessageField:
		b.requireKnownName(u, words, words.Fields, "message field")
	case refToTimer:
		b.requireKnownName(u, words, words.Timers, "timer")
	case refToStateVar:
		if !b.isStateMachineVar(u.text) {
			b.requireKnownName(u, words, words.Rows, "state variable")
		}
	case refToDurableField:
		b.requireKnownName(u, words, words.Disk, "durable field")
	case refToDiskRecord:
		b.requireKnownName(u, words, slices.Concat(words.Disk, logRecordKinds), "record")
	}
}

// requirePingDetector checks a use of `ping` in a protocol that has no such message. It is valid
// only if the failure detector sends pings.
func (b *scenarioBuilder) requirePingDetector(u nameRef, words *ProtocolWords) {
	if b.header.Detector.Kind != DetectorPings {
		b.addError(&Error{
			Pos:     u.pos,
			Problem: "no node sends a `ping` in `" + words.Name + "`",
			Wanted:  "a detector that sends pings: `detector pings 10ms`",
		})
	}
}

// requireKnownName checks that the name u is in list, unless list is empty. what describes the kind
// of name in the error.
func (b *scenarioBuilder) requireKnownName(
	u nameRef, words *ProtocolWords, list []string, what string,
) {
	if len(list) == 0 || slices.Contains(list, u.text) {
		return
	}
	b.addError(&Error{
		Pos:     u.pos,
		Problem: "`" + words.Name + "` has no " + what + " `" + u.text + "`",
		Wanted:  QuoteAll(list),
		Suggest: Nearest(u.text, list),
	})
}

// isStateMachineVar reports whether the state machine can have a state variable with that name.
func (b *scenarioBuilder) isStateMachineVar(row string) bool {
	m := &b.header.Machine
	switch m.Name {
	case "bank", "kv":
		return true
	case "lock":
		return row == "holder"
	case "dice":
		return row == "dice"
	}
	return (row == "x" && m.Name == "register") ||
		slices.ContainsFunc(m.Start, func(o Option) bool { return o.Key == row })
}

// validateNode checks that a role line declares the node u.
func (b *scenarioBuilder) validateNode(u nameRef) {
	if b.headerInvalid || b.header.Has(u.text) {
		return
	}

	wanted := "a role line, like `servers S1 S2 S3`"
	if len(b.header.Nodes) > 0 {
		wanted = QuoteAll(b.header.Nodes)
	}
	problem := "unknown node `" + u.text + "`"

	// `acceptors A1-A3` declares a single node. If u is A2, the real mistake is in that
	// declaration, so the error explains it.
	for _, n := range b.header.Nodes {
		meant := suggestedRange(n)
		if words, _ := expandRange(meant); meant != "" && slices.Contains(words, u.text) {
			b.addError(&Error{
				Pos: u.pos,
				Problem: problem + ": `" + n +
					"` is read as a single node name",
				Wanted: "`" + meant + "` instead",
			})
			return
		}
	}

	b.addError(&Error{
		Pos:     u.pos,
		Problem: problem,
		Wanted:  wanted,
		Suggest: Nearest(u.text, b.header.Nodes),
	})
}

// validateCaseBlockRef checks the name in an expectation such as `same-chosen with case a`. It must
// name an earlier `case` block, because later blocks have not run yet.
func (b *scenarioBuilder) validateCaseBlockRef(u nameRef) {
	if i := b.file.CaseIndex(u.text); i >= 0 && i < b.caseIndex {
		return
	}
	names := make([]string, 0, b.caseIndex)
	for i := range min(b.caseIndex, len(b.file.Cases)) {
		names = append(names, b.file.Cases[i].Name)
	}
	wanted := "a case above this one"
	if len(names) > 0 {
		wanted = QuoteAll(names)
	}
	b.addError(&Error{
		Pos:     u.pos,
		Problem: "no earlier case is named `" + u.text + "`",
		Wanted:  wanted,
		Suggest: Nearest(u.text, names),
	})
}

// validateStatement checks that a statement is allowed after the statements above it.
func (b *scenarioBuilder) validateStatement(s Statement, search **Explore) {
	switch s := s.(type) {
	case *Explore:
		*search = s
	case *Expect:
		if Searches(s.Claim) {
			b.addErrorIfAny(validateSearchClaim(s, *search))
		}
		if s.HasAt && b.manuallyScheduled {
			b.rejectTimedTrigger(s.Pos, "at")
		}
	case *Step:
		if name, timed := timedTriggerKeywords[s.When.Kind]; timed && b.manuallyScheduled {
			b.rejectTimedTrigger(s.Pos, name)
		}

		if IsRest(s) {
			b.manuallyScheduled = true
			if (s.When.Kind != Next && s.When.Kind != AtEvent) || s.Try {
				b.addError(&Error{
					Pos:     s.Pos,
					Wanted:  "no prefix, or `at event N`",
					Problem: "`rest` cannot have this prefix",
				})
			}
		}
	}
}

// validateSearchClaim checks that the `explore` line above an expectation can decide it.
func validateSearchClaim(x *Expect, search *Explore) *Error {
	c, isReachable := x.Claim.(*Reachable)
	isAboutVotes := isReachable && len(c.Parts) == 0
	switch {
	case search == nil:
		return &Error{
			Pos:     x.Pos,
			Problem: "this expectation needs a search above it",
			Wanted:  "an `explore` line above it",
		}
	case isAboutVotes && search.Votes == nil:
		return &Error{
			Pos:     x.Pos,
			Problem: "this expectation names no state",
			Wanted:  "a condition, like `chosen red`, or an `explore votes` line above it",
		}
	case !isAboutVotes && search.Votes != nil:
		return &Error{
			Pos:     x.Pos,
			Problem: "the `explore` line above this expectation asks only about its votes",
			Wanted:  "`expect reachable` or `expect unreachable`, without a condition",
		}
	}
	return nil
}

// timedTriggerKeywords maps the prefixes that need a timed schedule to their keywords.
var timedTriggerKeywords = map[WhenKind]string{At: "at", After: "after", Once: "when"}

// rejectTimedTrigger reports the error for a timed prefix in a run that is scheduled by hand.
func (b *scenarioBuilder) rejectTimedTrigger(pos Pos, word string) {
	if !b.headerInvalid {
		b.addError(&Error{
			Pos:     pos,
			Problem: "`" + word + "` needs a timed schedule",
			Wanted:  "no prefix under `schedule by-hand`, or `schedule timed`",
		})
	}
}
