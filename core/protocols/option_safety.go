package protocols

import "slices"

// nonstandardPaxosOptions lists the options that make proposers or learners deviate from standard
// Paxos. A standard proposer only sends prepares, counts each acceptor's promise once, and sends
// accepts. An exhaustive search can represent such a proposer by the messages that it has sent.
// With any of these options, the search must track the proposer's full state.
var nonstandardPaxosOptions = [...]struct{ option, word string }{
	{"leader", "elected"}, // the proposer may forward its value to another proposer
	{"believe", "yes"},    // it treats a value in a promise as chosen
	{"tally", "messages"}, // it counts duplicate promises and votes
	{"stale", "counted"},  // it counts promises for other numbers
	{"count-nack", "yes"}, // it counts rejections
	{"phase1", "skip"},    // it sends no prepares
}

// AsSpecified reports whether the options leave proposers and learners as they are in standard
// Paxos. It ignores the options that affect acceptors.
func (o Options) AsSpecified() bool {
	for _, x := range nonstandardPaxosOptions {
		if slices.Contains(o[x.option], x.word) {
			return false
		}
	}
	return true
}

// safePaxosRuleVariants lists the non-default option values that are as safe as the default:
// accept=equal, accept=above and answer=once. Each only makes an acceptor refuse more requests.
var safePaxosRuleVariants = []string{"equal", "above", "once"}

// Sound reports whether the options select only correct rules of Paxos, so that no order of events
// can violate a safety property.
func (o Options) Sound() bool {
	for _, x := range paxosRuleOptions {
		word := x.Values[0]
		given, ok := o[x.Name]
		if ok && given[0] != word && !slices.Contains(safePaxosRuleVariants, given[0]) {
			return false
		}
	}
	return true
}
