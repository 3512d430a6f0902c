package protocols

import (
	"slices"
	"strconv"
)

// paxosRuleOptions are the options that replace a rule of Paxos. The first value of each is the
// correct rule.
//
// Introductions to Paxos state slightly different rules. The table compares five of them, by author
// and in each author's notation. Scenarios T-12, K-35, L-17 and E-41 show how some of these sets
// fail if they are followed literally, or if a node restarts.
//
//	              Karp           Lin             Marshall          Wattenhofer    Meling
//	prepare n is  n > n_h        n no smaller    nothing above n   t > T_max      rnd is higher
//	answered if                  than max        is accepted
//	accept n is   n ≥ n_h, and   n no smaller    no prepare above  t = T_max      rnd is no lower
//	obeyed if     n_h becomes n  than max        n was answered
//	and is sent   to those that  (to all)        (not stated)      to the same    to all
//	              answered                                         majority
//	numbers are   round and id   any ordered     n                 1, 2, 3, and   i mod N: 1 4 7,
//	              10 11 20       values                            not unique     2 5 8, 3 6 9
//	rejections    silent         sent, with max  sent              silent or      silent
//	are                                                            sent
//	who learns    the leader,    learners, from  learners          the client,    the leader, then
//	              then all (Q3)  the proposer                      then all       all; or all at
//	                             or acceptors                      (execute)      once
//	stored on     n_a, v_a       max, accepted   (not stated)      (no restarts)  (no restarts)
//	disk                         number, value
//
// These options select the rules of each author (Algorithm 1.13 is Wattenhofer's):
//
//	Karp            numbers=karp accept-to=responders answer=once disk=n_a,v_a
//	Lin             answer=at-least refuse=nack disk=n_h,n_a,v_a
//	Marshall        answer-against=accepted accept=literal
//	Algorithm 1.13  numbers=counter answer=once accept=equal accept-to=responders
var paxosRuleOptions = []Option{
	{
		Name:   "raises",
		Values: []string{"yes", "no"},
		Doc:    "whether accepting a number also promises it (B-14, T-12)",
	},
	{
		Name:   "count",
		Values: []string{"per-number", "across"},
		Doc:    "whether a learner counts the votes for each number separately (B-20)",
	},
	{
		Name:   "report",
		Values: []string{"yes", "no"},
		Doc:    "whether a promise reports the accepted value (M-44)",
	},
	{
		Name:   "answer",
		Values: []string{"above", "at-least", "once"},
		Doc:    "which prepares are answered: those above the promise, or also those equal to it; above also answers a repeated prepare, while once does not (B-18, E-30)",
	},
	{
		Name:   "answer-against",
		Values: []string{"promised", "accepted"},
		Doc:    "which number a prepare is compared with (T-06)",
	},
	{
		Name:   "accept",
		Values: []string{"at-least", "equal", "literal", "above", "any"},
		Doc:    "which numbers are accepted, compared with the promise; literal accepts any number unless a higher prepare was answered (T-07, T-12, B-18)",
	},
	{
		Name:   "keep",
		Values: []string{"last", "highest"},
		Doc:    "which accepted value is kept (T-12)",
	},
	{
		Name:   "ballots",
		Values: []string{"two", "one"},
		Doc:    "whether the promised and the accepted number are separate variables (B-19)",
	},
	{
		Name:   "disk",
		Values: []string{"all", "n_h", "n_a", "v_a", "n", "value", "none"},
		List:   true,
		Doc:    "which fields survive a restart (B-02 to B-04, K-34, K-35, L-17)",
	},
	{
		Name:   "recall",
		Values: []string{"both", "promise"},
		Doc:    "whether a restarted acceptor recovers its promise from both records, or only from the promise record (B-06)",
	},
	{
		Name:   "wiped",
		Values: []string{"learns", "votes"},
		Doc:    "what a node does when it restarts with an empty disk under its old name (B-11)",
	},
	{
		Name:   "adopt",
		Values: []string{"highest", "any", "lowest", "none"},
		Doc:    "which reported value is proposed; any takes the first that arrives (L-04, E-25)",
	},
	{
		Name:   "believe",
		Values: []string{"no", "yes"},
		Doc:    "whether a reported value is treated as chosen (B-25)",
	},
	{
		Name:   "prepare-quorum",
		Values: []string{"majority", "N"},
		Doc:    "the size of the phase 1 quorum; the same as quorum by default (L-15)",
	},
	{
		Name:   "quorum",
		Values: []string{"majority", "N"},
		Doc:    "how many acceptors must accept a value (M-50, B-50)",
	},
	{
		Name:   "tally",
		Values: []string{"acceptors", "messages"},
		Doc:    "what counts toward a quorum (B-17)",
	},
	{
		Name:   "stale",
		Values: []string{"dropped", "counted"},
		Doc:    "how promises for a different number are handled (B-16)",
	},
	{
		Name:   "echo",
		Values: []string{"yes", "no"},
		Doc:    "whether a reply identifies the incarnation that sent the request (L-17, E-41, B-21)",
	},
	{
		Name:   "count-nack",
		Values: []string{"no", "yes"},
		Doc:    "whether a rejection counts as a reply (E-31)",
	},
	{
		Name:   "refused",
		Values: []string{"unknown", "failed"},
		Doc:    "what a client is told after a rejected round: nothing, or that its command failed (B-22)",
	},
	{
		Name:   "answers",
		Values: []string{"durable", "early"},
		Doc:    "whether an acceptor syncs its disk before it replies (B-01)",
	},
	{
		Name:   "phase1",
		Values: []string{"run", "skip"},
		Doc:    "whether a proposer asks for promises, or sends its own value at once (B-63)",
	},
}

// paxosRules holds the parsed values of the paxosRuleOptions options for one run.
type paxosRules struct {
	acceptRaisesPromise         bool
	countsAcrossBallots         bool
	promiseReportsVote          bool
	prepareRule                 string
	comparesPrepareToAccepted   bool
	acceptRule                  string
	keepsHighestVote            bool
	promiseRaisesAcceptedBallot bool
	durableFields               [5]bool // written to disk or not, indexed like durableFieldNames
	restoresPromiseFromVote     bool
	votesAfterWipe              bool
	valueAdoptionRule           string
	learnsFromPromises          bool
	prepareQuorum               int
	acceptQuorum                int
	countsDuplicateReplies      bool
	countsStalePromises         bool
	checksIncarnation           bool
	countsNacksAsAcks           bool
	failsCommandOnNack          bool
	repliesBeforeSync           bool
	skipsPhase1                 bool
	nonUniqueBallots            bool
	ignoresLatePromises         bool // ignore promises that report a vote from this round or later
}

var durableFieldNames = [5]string{"n_h", "n_a", "v_a", "n", "value"}

// Indices of paxosRules.durableFields.
const (
	durableFieldPromised = iota
	durableFieldAccepted
	durableFieldAcceptedValue
	durableFieldUsedBallot
	durableFieldChosenValue
)

func parsePaxosRules(o Options, acceptors int) paxosRules {
	r := paxosRules{
		acceptRaisesPromise:         o.Word("raises") == "yes" && o.Word("accept") != "literal",
		countsAcrossBallots:         o.Word("count") == "across",
		promiseReportsVote:          o.Word("report") == "yes",
		prepareRule:                 o.Word("answer"),
		comparesPrepareToAccepted:   o.Word("answer-against") == "accepted",
		acceptRule:                  o.Word("accept"),
		keepsHighestVote:            o.Word("keep") == "highest",
		promiseRaisesAcceptedBallot: o.Word("ballots") == "one",
		restoresPromiseFromVote:     o.Word("recall") == "both",
		votesAfterWipe:              o.Word("wiped") == "votes",
		valueAdoptionRule:           o.Word("adopt"),
		learnsFromPromises:          o.Word("believe") == "yes",
		countsDuplicateReplies:      o.Word("tally") == "messages",
		countsStalePromises:         o.Word("stale") == "counted",
		checksIncarnation:           o.Word("echo") == "yes",
		countsNacksAsAcks:           o.Word("count-nack") == "yes",
		failsCommandOnNack:          o.Word("refused") == "failed",
		repliesBeforeSync:           o.Word("answers") == "early",
		skipsPhase1:                 o.Word("phase1") == "skip",
		nonUniqueBallots:            o.Word("numbers") == "counter",
	}

	r.prepareQuorum, r.acceptQuorum = parseQuorumSizes(o, acceptors)
	for i, word := range durableFieldNames {
		r.durableFields[i] = slices.Contains(o["disk"], word) || slices.Contains(o["disk"], "all")
	}
	r.ignoresLatePromises = r.acceptRaisesPromise && r.prepareRule != "at-least" &&
		!r.comparesPrepareToAccepted && !r.countsStalePromises &&
		r.durableFields == [5]bool{true, true, true, true, true}
	return r
}

// parseQuorumSizes returns how many acceptors must promise and how many must accept. Safety
// requires every prepare quorum to overlap every accept quorum (B-50).
func parseQuorumSizes(o Options, acceptors int) (prepare, accept int) {
	prepare = acceptors/2 + 1
	accept = acceptors/2 + 1
	if n, err := strconv.Atoi(o.Word("quorum")); err == nil {
		prepare = n
		accept = n
	}
	if n, err := strconv.Atoi(o.Word("prepare-quorum")); err == nil {
		prepare = n
	}
	return prepare, accept
}
