package syntax

import (
	"slices"
	"strings"
)

// The keywords of version 1 of the language. Do not reserve a new keyword, because an existing text
// may use it as a node name.
var (
	// headerWords begin header lines, in canonical order.
	headerWords = []string{
		"synod", "title", "about", "cites", "protocol",
		"servers", "proposers", "acceptors", "learners", "clients", "coordinator", "participants",
		"spares", "machine", "words", "seed", "network", "link", "disk", "timeout", "detector",
		"retry", "schedule", "until",
	}
	roleWords = headerWords[5:13]

	// actionWords begin steps that do not begin with a node.
	actionWords = []string{
		"timeout", "crash", "restart", "wipe", "pause", "resume", "sync", "partition", "heal",
		"cut", "mend", "deliver", "lose", "duplicate", "hold", "release", "corrupt", "delay",
		"forge", "run", "step", "note", "open", "join", "leave", "members",
	}
	// nodeVerbs are the verbs that follow a node name, as in `C1 sends`.
	nodeVerbs = []string{"sends", "resends", "proposes", "leads", "suspects", "trusts", "votes"}

	whenWords = []string{"at", "after", "when", "whenever", "try"}

	// partWords begin the lines that are neither header lines nor steps.
	partWords = []string{"case", "each", "control", "expect", "measure", "explore"}

	checkWords = []string{
		"agree", "chosen-once", "valid", "learn", "stable", "promise", "unique", "safe-proposal",
		"order", "prefix", "once", "reply-durable", "lock", "one-primary", "atomic",
		"linearizable", "invariants", "decides", "no-progress", "livelock", "blocked",
		"all-execute",
	}
	// countedChecks may be followed by a number.
	countedChecks = []string{"decides", "no-progress", "livelock", "blocked", "all-execute"}

	messageMetrics = []string{"sent", "delivered", "lost"}
	metricWords    = []string{
		"sent", "delivered", "lost", "rounds", "preempted", "rolled-back", "latency", "events",
	}
	searchCounts = []string{"shortest", "states", "depth", "generated"}
	claimWords   = []string{
		"not", "nothing", "breaks", "leader", "same-state", "different-state", "same-chosen",
		"safe", "violation", "every", "some", "in", "by", "chosen", "quiet",
	}
	nodeClaims = []string{
		"executed", "accepted", "promised", "heard", "sent", "received", "leads", "suspects", "has",
	}
	linkWords = []string{
		"to", "with", "from", "before", "of", "into", "for", "all", "nobody", "at", "until",
		"losing", "sending",
	}

	machineNames = []string{"log", "register", "lock", "bank", "kv", "dice"}
	// machineCommands has sample commands for each of machineNames. The log and dice machines
	// accept any word.
	machineCommands = []string{
		"m1 m2", registerCommands, lockCommands, bankCommands, kvCommands, "m1 m2",
	}
	displayWords = []string{"lamport", "karp", "lin", "marshall", "eth", "meling"}
	boundWords   = []string{
		"numbers", "values", "attempts", "crashes", "losing", "restarts", "losses", "duplicates",
		"timeouts", "suspicions", "depth", "messages",
	}
	networkWords = []string{"delay", "loss", "duplicate", "self", "reorder"}
	// The keywords below are not reserved. If a node has one of them as its name, the word refers
	// to the node.
	reachWords  = []string{"reachable", "unreachable"}
	networkOnly = []string{"topology", "bandwidth"}
	Shapes      = []string{
		"chained", "quorum-loss", "constrained", "hub", "ring", "deaf", "mute",
	}
	diskFaultWords = []string{"sync", "lies", "behaves", "corrupts", "backup"}
	clockWords     = []string{"rate", "jumps"}
	crashWords     = []string{"keeping", "while"}
	faultWords     = []string{"disk", "clock", "topology", "calm", "rest", "transfer"}
	// recordWords are the kinds of records that the production replica writes to its log.
	recordWords = []string{"format", "promised", "accepted", "chosen", "snapshot"}
	stateWords  = []string{"is", "alarmed"}
	nodeStates  = []string{"up", "down", "paused"}

	detectorWords = []string{"accurate", "pings", "none"}
	retryWords    = []string{"same", "next", "all"}
	scheduleWords = []string{"timed", "by-hand"}
	kindSynonyms  = [][]string{
		{"prepare", "q1", "prep", "ask"},
		{"promise", "r1", "prom", "ok"},
		{"accept", "q2", "acc", "accept?", "propose", "store"},
		{"accepted", "r2", "lrn", "learn", "success"},
		{"chosen", "q3", "commit", "execute"},
		{"nack", "reject"},
		{"request"},
		{"reply"},
	}
)

const (
	registerCommands = "add(1) mul(2) set(5)"
	lockCommands     = "acquire release"
	bankCommands     = "deposit(A,5) transfer(A,B,5)"
	kvCommands       = "put(k,v) get(k) delete(k)"
)

// reserved is the set of keywords that cannot be node names.
var reserved = setOf(headerWords, actionWords, nodeVerbs, whenWords, partWords, checkWords,
	metricWords, searchCounts, claimWords, nodeClaims, linkWords, networkWords)

// unreservedCheck is the only property name that is not a reserved word, because older scenarios
// may use it as a node name.
const unreservedCheck = "invariants"

// Leader is the word by which a step refers to whichever node leads when the step runs.
const Leader = "leader"

func setOf(lists ...[]string) map[string]bool {
	set := map[string]bool{}
	for _, w := range slices.Concat(lists...) {
		set[w] = w != unreservedCheck
	}
	return set
}

// isReserved reports whether w is a reserved keyword, ignoring case.
func isReserved(w string) bool { return reserved[strings.ToLower(w)] }

// findFold returns the element of list that equals w when case is ignored, or "" if there is none.
func findFold(list []string, w string) string {
	for _, word := range list {
		if strings.EqualFold(word, w) {
			return word
		}
	}
	return ""
}

// SameKind reports whether word is the message type kind or one of its synonyms, ignoring case. A
// protocol's own names take precedence, so callers should look for an exact match among them before
// they call SameKind.
func SameKind(kind, word string) bool {
	if strings.EqualFold(kind, word) {
		return true
	}
	for _, sense := range kindSynonyms {
		if findFold(sense, kind) != "" && findFold(sense, word) != "" {
			return true
		}
	}
	return false
}
