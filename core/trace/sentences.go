package trace

// Sentences tell a reader what an event is, by its kind, without a full stop. The page fills them
// in. A name in braces stands for what the record holds under it: nodes and texts by their names,
// {message} as the label of the arrow, {state} as the answer or else the commands. What stands in
// brackets is left out if nothing is known of a name in it, and {value|nothing} is "nothing" then.
//
// A Note has its sentence in [NoteSentences], and so have a Crash and a Restart with a note from
// there.
var Sentences = [kinds]string{
	Send:      "{from} sends {message} to {to}",
	Deliver:   "{to} receives {message} from {from}",
	Lose:      "{message} from {from} to {to} is lost",
	Duplicate: "{message} from {from} to {to} is duplicated",
	Timer:     "{node}'s[ {note}] timer fires",
	Write:     "{node} starts to write[ {note}] to its disk",
	Sync:      "The disk of {node} reports a write as durable",
	Crash:     "{node} crashes",
	Restart:   "{node} restarts from its disk",
	Promise:   "{node} promises number {ballot}",
	Accept:    "{node} accepts {value|no value}[ with number {ballot}][ in slot {slot}]",
	Chosen:    "{node} learns that {value|nothing} is chosen[ in slot {slot}]",
	Execute:   "{node} executes {value}[ ({state})]",
	Reply:     "{node} receives the reply to {value}[ ({state})]",
	Lead:      "{node} becomes the leader[ with number {ballot}]",
	StepDown:  "{node} stops leading",
	Configure: "{node} learns that the members are {value}[ from slot {slot} on]",
	Violation: "{note} is violated",
}

// NoteSentences are the sentences of notes, by their texts. `disk *` is for every note that begins
// so, with its other words in {*}; `*` is for any other note of a node, whose text is a verb. A
// note of no node is a sentence already.
var NoteSentences = map[string]string{
	Round:     "{node} starts round {ballot}",
	Refuses:   "{node} rejects number {ballot} from {to}[, because it has promised {vBallot}]",
	Waits:     "{node} waits[ for {value}]",
	Settled:   "{node} no longer waits[ for {value}]",
	Alarm:     "{node} raises an alarm[: {value}]",
	Vanishes:  "{node} stops responding",
	Returns:   "{node} responds again",
	Wiped:     "{node} loses everything on its disk",
	Cuts:      "The link from {from} to {to} is cut",
	Mends:     "The link from {from} to {to} works again",
	Holds:     "{message} from {from} to {to} is held back",
	Releases:  "{message} from {from} to {to} is released",
	Corrupts:  "{message} from {from} to {to} is corrupted in transit",
	"*":       "{node} {note}[ {to}][ {value}][ with number {ballot}]",
	"disk *":  "The disk of {node} {*}",
	"clock *": "The clock of {node} {*}",
}
