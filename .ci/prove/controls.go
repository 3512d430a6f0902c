package main

import (
	"fmt"
	"slices"
	"strings"
)

// A modelMutation is a deliberate mistake in one action or lemma. z3 must find a counterexample to
// the named invariant, or to the lemma. That shows that the proof depends on the rule.
type modelMutation struct {
	description      string
	actionName       string
	oldText, newText string
	brokenInvariant  string // empty for a lemma
}

var modelMutations = []modelMutation{
	{
		"phase 1 in another configuration", "propose", "prepared(b, s, c, p, a)",
		`governs(c, s) and exists d Config, t Slot: t < s and governs(d, t) and
		prepareQuorum(p, d) and forall n Node: member(n, p) implies reportedEmpty(n, b, s)`,
		"proposalsAreSafe",
	},
	{
		"counting votes in another configuration", "learnFromQuorum", "governs(c, s)",
		"exists t Slot: t < s and governs(c, t)", "agreement",
	},
	{
		"leading on after the proposal lost", "advanceChosenPrefix", "learned(s, proposal(b, s))",
		"true", "prefixesCertify",
	},
	{
		"a hand-over with a later prefix", "announceChosenPrefix", "prefix(b)", "decided",
		"prefixesCertify",
	},
	{
		"a read index below the confirming configuration", "confirmRead", "acceptQuorum(q, c)",
		"exists d Config, t Slot: s < t and governs(d, t) and acceptQuorum(q, d)", "freshReads",
	},
	{"a read index below a reported vote", "confirmRead", "p, none)", "p, b)", "freshReads"},
	{
		"deriving a value without a quorum", "learnFromWitnessVote", "prepareQuorum(p, c)", "true",
		"agreement",
	},
	{
		"a grant that replaces the earlier ones", "grantLease", "grant(n, b) := true",
		"for g Ballot: grant(n, g) := g == b", "leasesBind",
	},

	{"using a ballot twice", "campaign", "promised(n) < b", "promised(n) <= b", "prefixesCertify"},
	{"ignoring a reported value", "propose", "v == proposal(a, s)", "true", "proposalsAreSafe"},
	{"voting below the promise", "accept", "promised(n) <= b", "true", "reportsStayTrue"},
	{
		"acknowledging before the sync", "acknowledgeVote", "discarded(n, s)", "true",
		"undecidedVotesAreDurable",
	},
	{
		"certifying a vote at another ballot", "learnFromLeaderPrefix", "a == b", "a <= b",
		"agreement",
	},
	{"taking an older vote for a lost entry", "recoverLostEntry", "a == b", "a <= b", "agreement"},
	{
		"reporting a slot in a snapshot as empty", "reportVote", "knowsOwnVote(n, s)",
		"lost(n, s) == none", "reportsStayTrue",
	},
	{
		"reporting a lost vote as absent", "reportVote", "knowsOwnVote(n, s)", "not discarded(n, s)",
		"reportsStayTrue",
	},
	{
		"deriving a value despite a lost vote", "learnFromWitnessVote", "lost(n, s) <= b", "true",
		"agreement",
	},
	{
		"a witness's vote from before the choice", "sendWitnessVote", "isDecided(s)", "true",
		"testimonyIsRecent",
	},
	{
		"a wiped disk that keeps its identity", "restart", "promised(n) <= b", "b == none",
		"joiningIsFinal",
	},
	{
		"a configuration that is not chosen", "applyConfigChange", "learned(s, v)", "true",
		"oneConfigPerSlot",
	},
	{
		"a configuration that takes effect early", "applyConfigChange", "windowApart(s, t)", "s < t",
		"oneConfigPerSlot",
	},
	{
		"a read that joins a running round", "beginRead", "asked(b) < k", "asked(b) <= k",
		"answersAreFresh",
	},
	{"a promise despite a grant", "answerPrepare", "owner(g) == owner(b)", "true", "leasesBind"},
	{
		"a restart that ends the grants", "restart", "leading(n) := none",
		"leading(n) := none for g Ballot: grant(n, g) := false", "leasesBind",
	},
	{
		"releasing the grant of another node", "releaseLease", "owner(g) == owner(b)", "true",
		"leasesBind",
	},
	{
		"a lease that outlives its ballot", "readUnderLease", "ballotIsActive(b)", "b != none",
		"freshReads",
	},
	{"a lease that starts with the reply", "leaseEndsFirst", "0 <= headStart", "true", ""},
	{
		"allowing for half of the drift", "driftCoversRates", "drift * fast",
		"(drift + drift) * fast", "",
	},

	{
		"sharing a vote before the sync", "shareLeaderVote", "voted(owner(b), b, s)",
		"proposal(b, s) != none", "sharedVotesAreDurable",
	},
	{
		"a pair with votes at two ballots", "learnFromSharedVote", "voted(n, b, s)",
		"(exists a Ballot: voted(n, a, s))", "agreement",
	},
	{"a pair that is no quorum", "learnFromSharedVote", "acceptQuorum(q, c)", "true", "agreement"},
	{
		"a pair of another configuration", "learnFromSharedVote", "governs(c, s)",
		"exists t Slot: t < s and governs(c, t)", "agreement",
	},
	{
		"a leader's read that ignores shared votes", "beginRead", ":= shared(b)", ":= prefix(b)",
		"readsSeeEarlierChoices",
	},
	{
		"a lease read that ignores shared votes", "readUnderLease", "readFloor(r)", "prefix(b)",
		"freshReads",
	},
	{
		"a follower's read that ignores shared votes", "confirmFollowerRead", "shared(b) <= index",
		"true", "freshReads",
	},
	{
		"vouching despite a higher promise", "checkPromiseForRead", "promised(n) <= readBallot(r)",
		"true", "vouchersAreFresh",
	},
	{
		"vouching before the read arrives", "confirmFollowerRead", "vouched(r, n)",
		"(exists old Read: vouched(old, n) and readBallot(old) == b)", "freshReads",
	},
	{
		"a read by a pair that is no quorum", "confirmFollowerRead", "acceptQuorum(q, c)", "true",
		"freshReads",
	},
}

// counterexampleGoal makes the mistake in the text of the model, and asks for a counterexample.
func (mm modelMutation) counterexampleGoal(text string) (proofGoal, error) {
	head := "\naction " + mm.actionName + "("
	if mm.brokenInvariant == "" {
		head = "\nlemma " + mm.actionName + "("
	}
	before, rest, _ := strings.Cut(text, head)
	if body, _, _ := strings.Cut(rest, "}"); strings.Count(body, mm.oldText) != 1 {
		return proofGoal{}, fmt.Errorf("%q must occur exactly once in %s", mm.oldText,
			mm.actionName)
	}

	m, err := parseModel(before + head + strings.Replace(rest, mm.oldText, mm.newText, 1))
	if err != nil {
		return proofGoal{}, err
	}

	all := slices.Concat(m.actions, m.lemmas)
	a := all[slices.IndexFunc(all, func(a *modelAction) bool { return a.name == mm.actionName })]
	broken := a.lemmaConclusion
	for _, invariant := range m.invariants {
		if invariant.name == mm.brokenInvariant {
			broken = invariant.formula
		}
	}
	if broken == nil {
		return proofGoal{}, fmt.Errorf("the model has no invariant %s", mm.brokenInvariant)
	}

	return proofGoal{
		mm.description + " breaks the proof",
		assertNegation(inductionStepScript(m, a, fourElementSorts), broken),
		"sat",
		nil,
	}, nil
}
