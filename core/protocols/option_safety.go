package protocols

import "slices"

// optionValue is one value of one option, such as adopt=lowest.
type optionValue struct{ option, value string }

// nonstandardPaxosOptions lists the options that make proposers or learners deviate from standard
// Paxos. A standard proposer only sends prepares, counts each acceptor's promise once, and sends
// accepts. An exhaustive search can represent such a proposer by the messages that it has sent.
// With any of these options, the search must track the proposer's full state.
var nonstandardPaxosOptions = []optionValue{
	{"leader", "elected"}, // the proposer may forward its value to another proposer
	{"believe", "yes"},    // it treats a value in a promise as chosen
	{"tally", "messages"}, // it counts duplicate promises and votes
	{"stale", "counted"},  // it counts promises for other numbers
	{"count-nack", "yes"}, // it counts rejections
	{"phase1", "skip"},    // it sends no prepares
}

// has reports whether an option has the given value.
func (o Options) has(option, value string) bool { return slices.Contains(o[option], value) }

// AsSpecified reports whether the options leave proposers and learners as they are in standard
// Paxos. It ignores the options that affect acceptors.
func (o Options) AsSpecified() bool {
	for _, x := range nonstandardPaxosOptions {
		if o.has(x.option, x.value) {
			return false
		}
	}
	return true
}

// stricterPaxosRules lists the options that only make an acceptor refuse more than Paxos requires.
// That is the same as losing messages, so they are safe in any combination.
var stricterPaxosRules = []optionValue{
	{"answer", "once"},  // it does not answer a repeated prepare
	{"accept", "equal"}, // it accepts only the number that it has promised
	{"accept", "above"}, // it refuses even that number
}

// Sound reports whether every rule of Paxos is the standard one or a stricter one, so that no order
// of events can violate a safety property. Some other combinations are safe too, so use
// [Protocol.Mistake] to learn whether the options are unsafe.
func (o Options) Sound() bool {
	for _, x := range paxosRuleOptions {
		given, ok := o[x.Name]
		isStandard := !ok || given[0] == x.Values[0]
		if !isStandard && !slices.Contains(stricterPaxosRules, optionValue{x.Name, given[0]}) {
			return false
		}
	}
	return true
}
