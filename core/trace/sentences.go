package trace

import "strconv"

// Sentences holds a template for each kind of event, which the playground fills in to describe the
// event. The templates have no final period. A name in braces is replaced by that field of the
// record: nodes and texts by their names, {message} by the arrow's label, and {state} by the reply
// or else the executed commands. Text in brackets is omitted if a field in it is absent, and
// {value|nothing} falls back to "nothing".
//
// The templates for a Note, and for a Crash or Restart that has a note, are in [NoteSentences].
var Sentences = [numEventKinds]string{
	Send:      "{from} sends {message} to {to}",
	Deliver:   "{to} receives {message} from {from}",
	Lose:      "{message} from {from} to {to} is lost",
	Duplicate: "{message} from {from} to {to} is duplicated",
	Timer:     "{node}'s[ {note}] timer fires",
	Write:     "{node} starts to write[ {note}] to its disk",
	Sync:      "The disk of {node} reports a write as durable",
	Crash:     "{node} crashes",
	Restart:   "{node} restarts from its disk",
	Promise:   "{node} promises ballot {ballot}",
	Accept:    "{node} accepts {value|no value}[ for slot {slot}][ in ballot {ballot}]",
	Chosen:    "{node} learns that {value|nothing} is chosen[ in slot {slot}]",
	Execute:   "{node} executes {value}[ ({state})]",
	Reply:     "{node} receives the reply to {value}[ ({state})]",
	Lead:      "{node} becomes the leader[ with ballot {ballot}]",
	StepDown:  "{node} stops leading",
	Configure: "{node} learns that the members are {value}[ from slot {slot} on]",
	Violation: "The property “{note}” is violated[: {value}]",
}

// NoteSentences holds the sentence templates for records that are described by the text in their
// Note field. The key is that text. The key `*` matches any other text at a node, and uses the
// text as a verb. A record without a node needs no template, because its text is already a
// sentence, and a [Fact] has its own.
var NoteSentences = map[string]string{
	Round:    "{node} starts ballot {ballot}",
	Refuses:  "{node} rejects ballot {ballot} from {to}[, because it has promised {vBallot}]",
	Doubts:   "{node} gives up on its silent leader, {to}",
	Waits:    "{node} waits[ for {value}]",
	Settled:  "{node} no longer waits[ for {value}]",
	Alarm:    "{node} raises an alarm[: {value}]",
	Violates: "{node} {value}[ (invariant “{vValue}”)]",
	Vanishes: "{node} stops responding",
	Returns:  "{node} responds again",
	Wiped:    "{node} loses everything on its disk",
	Cuts:     "The link from {from} to {to} is cut",
	Mends:    "The link from {from} to {to} works again",
	Holds:    "{message} from {from} to {to} is held back",
	Releases: "{message} from {from} to {to} is released",
	Corrupts: "{message} from {from} to {to} is corrupted in transit",
	"*":      "{node} {note}[ {to}][ {value}][ with ballot {ballot}]",
}

// Sentence returns the template that describes f, in the form of [Sentences].
func (f Fact) Sentence() string {
	part, predicate := f.words()
	if part == "" {
		return "{node} " + predicate
	}
	return "The " + part + " of {node} " + predicate
}

// label returns the short description of f that a diagram shows beside its node.
func (f Fact) label() string {
	part, predicate := f.words()
	if part == "" {
		return predicate
	}
	return part + " " + predicate
}

// words returns the part of the node that f is about, or "" for the whole node, and what it does.
func (f Fact) words() (part, predicate string) {
	amount := strconv.FormatInt(f.Amount, 10)
	share := amount + " of " + strconv.FormatInt(f.Total, 10)
	switch f.Kind {
	case TornWrite:
		return "disk", "tears a record"
	case DiskKeeps:
		return "disk", "keeps " + share + " records"
	case DiskCorrupts:
		return "disk", "corrupts " + share + " records"
	case DiskForgets:
		return "disk", "forgets " + amount + " records"
	case DiskSync:
		return "disk", "syncs in " + amount + "us"
	case DiskStalls:
		return "disk", "stalls"
	case DiskLies:
		return "disk", "lies"
	case DiskBehaves:
		return "disk", "behaves"
	case DiskCopied:
		return "disk", "is copied"
	case DiskRestored:
		return "disk", "is the backup"
	case ClockRate:
		return "clock", "runs at " + amount + "%"
	case ClockJump:
		if f.Amount < 0 {
			return "clock", "jumps back " + strconv.FormatInt(-f.Amount, 10) + "us"
		}
		return "clock", "jumps " + amount + "us"
	case LogRestored:
		return "", "has its log up to slot " + amount
	case VoteLost:
		return "", "has lost its vote in slot " + amount
	case DiskRepaired:
		return "", "has repaired its disk"
	case Batch:
		return "", amount + " slots"
	}
	return "", ""
}
