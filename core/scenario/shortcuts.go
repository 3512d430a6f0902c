package scenario

import (
	"slices"
	"strconv"

	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
)

// Every search begins as a quick search, which leaves out some runs. This file decides whether one
// of those runs could matter. If so, the quick search can still find a violation, but the full
// search of confirm.go must follow before anything is called safe or unreachable.
//
// The lists below name everything that keeps a shortcut sound. Any other protocol, option, bound or
// step allows none. Add an entry only with a reason, and then run `make soak PART=search`.

// shortcuts is a set of the ways in which a quick search leaves out runs.
type shortcuts uint8

const (
	// The numbers are dealt to the proposers in turn, so a proposer may never get to retry.
	dealsBallots shortcuts = 1 << iota
	// No two proposers use the same number, even if the protocol lets them.
	neverSharesBallots
	// A restarted proposer cannot fully repeat a ballot that it has forgotten.
	limitsBallotReuse
	// Proposers receive no votes, and so never learn a value.
	skipsVotes

	ballotShortcuts = dealsBallots | neverSharesBallots | limitsBallotReuse
	allShortcuts    = ballotShortcuts | skipsVotes
)

// arguments is a set of arguments for why shortcuts hide no violation. An argument applies to a
// search only if the protocol and all its options, links, bounds, steps and goals preserve it.
type arguments uint8

const (
	// correctRules allows every shortcut. Each ballot has at most one value, acceptors keep their
	// promises and votes, and proposers adopt the highest vote of a quorum that overlaps every
	// quorum of votes. Those are all the premises of Paxos's proof, so no run has a violation to
	// hide. The shortcuts only decide which proposer has which ballot, and who hears the result.
	correctRules arguments = 1 << iota

	// independentBallots allows every shortcut, but only in the graph of explore.Soup, where all
	// ballots can be in progress at once. Each ballot is used once, and its proposer acts only on
	// the promises for that ballot. Its owner therefore makes no difference, however wrong the
	// acceptors are. This argument includes soundLearning.
	independentBallots

	// soundLearning allows skipsVotes. A node learns a value only from a quorum of votes for one
	// ballot. If each ballot has one value and only one value is chosen, which the search checks
	// without delivering any vote, then every node learns that value. Nor can a vote make a
	// proposer send anything new, because no proposer picks a number by itself.
	soundLearning

	everyArgument = correctRules | independentBallots | soundLearning
)

// protocolArguments lists the arguments that hold for a protocol with its default options.
var protocolArguments = map[string]arguments{
	"paxos":    everyArgument,
	"textbook": everyArgument,
	// By default an acceptor votes only once, so two majorities cannot differ (L-02).
	"vote": correctRules,
}

// optionArguments lists the arguments that an option's other values preserve. An entry without
// values applies to all of them. See also quorumArguments and diskArguments.
var optionArguments = []struct {
	option    string
	values    []string
	preserves arguments
}{
	// These change the numbers, the recipients or the proposed value, but no rule.
	{"numbers", []string{"karp", "modular"}, everyArgument},
	{"refuse", []string{"nack"}, everyArgument},
	{"accept-to", []string{"responders"}, everyArgument},
	{"learn", []string{"acceptors", "all"}, everyArgument},
	{"value", []string{"view"}, everyArgument},

	// These only set timers. It is always safe to start a ballot, and no timer fires without the
	// bound `timeouts`.
	{"backoff", nil, everyArgument},
	{"restart", []string{"timeout"}, everyArgument},
	{"start-delay", nil, everyArgument},

	// The leader picks a number for each value that is forwarded to it.
	{"leader", []string{"elected"}, correctRules},

	// Proposers compete for each number, but only one can complete phase 1 (E-28, E-29, E-33).
	// quorumArguments checks the conditions for that.
	{"numbers", []string{"counter"}, correctRules | soundLearning},

	// The acceptor refuses more than Paxos requires, which is the same as losing messages (T-12).
	{"answer", []string{"once"}, everyArgument},
	{"accept", []string{"equal", "above"}, everyArgument},

	// The acceptor also answers a prepare that is not above its promise. The answer is still true:
	// it reports the last vote, and the acceptor accepts no lower ballot afterwards (T-06).
	{"answer", []string{"at-least"}, everyArgument},
	{"answer-against", []string{"accepted"}, everyArgument},

	// Under correct rules, an acceptor's last vote is its highest.
	{"keep", []string{"highest"}, everyArgument},

	// These break a rule, but change only what acceptors do.
	{"raises", []string{"no"}, independentBallots | soundLearning},
	{"report", []string{"no"}, independentBallots | soundLearning},
	{"accept", []string{"literal", "any"}, independentBallots | soundLearning},
	{"ballots", []string{"one"}, independentBallots | soundLearning},
	{"recall", []string{"promise"}, independentBallots | soundLearning},
	{"wiped", []string{"votes"}, independentBallots | soundLearning},
	{"answers", []string{"early"}, independentBallots | soundLearning},

	// The proposer picks the wrong value, but still only from the promises for its ballot.
	{"adopt", []string{"any", "lowest", "none"}, independentBallots | soundLearning},

	// The proposer counts replies to its earlier requests, but only votes for its current ballot.
	{"stale", []string{"counted"}, soundLearning},
	{"echo", []string{"no"}, soundLearning},

	// The sizes matter only to correctRules, for which quorumArguments checks them.
	{"quorum", nil, everyArgument},
	{"prepare-quorum", nil, everyArgument},
}

// boundArguments lists the arguments that each bound of an `explore` line preserves.
var boundArguments = map[string]arguments{
	"numbers":    everyArgument,
	"values":     everyArgument,
	"crashes":    everyArgument,
	"restarts":   everyArgument,
	"losses":     everyArgument,
	"duplicates": everyArgument,
	"depth":      everyArgument,
	"messages":   everyArgument,

	// With these, a proposer picks a number above those in the messages that it has received.
	"attempts":   correctRules,
	"timeouts":   correctRules,
	"suspicions": correctRules,

	// See lostFieldArguments.
	"losing": everyArgument,
}

// lostFieldArguments lists the arguments that hold if a restart loses a field. The reasons are
// those of diskArguments.
var lostFieldArguments = map[string]arguments{
	"n":        soundLearning,
	"promised": independentBallots | soundLearning,
	"accepted": independentBallots | soundLearning,
	"value":    everyArgument,
}

// networkArguments returns the arguments that the header's network preserves. Its delays and random
// faults do not apply in a search, but its topology does.
func (s *Search) networkArguments() arguments {
	world := s.initialSimulation(nil)
	nodes := sim.Node(len(s.run.cluster.Nodes))
	for from := range nodes {
		for to := range nodes {
			// A cut link only loses messages, but it makes the owner of a ballot matter.
			if from != to && !world.Linked(from, to) {
				return everyArgument &^ independentBallots
			}
		}
	}
	return everyArgument
}

// stepArguments returns the arguments that a step above the `explore` line preserves. None
// preserves independentBallots, because a step can make the proposers differ from each other.
func (s *Search) stepArguments(action syntax.Action) arguments {
	// Paxos tolerates these events.
	const tolerated = correctRules | soundLearning

	switch a := action.(type) {
	case *syntax.Propose, *syntax.Lead, *syntax.Fire, *syntax.Suspect, *syntax.Crash,
		*syntax.Pause, *syntax.Resume, *syntax.Sync, *syntax.Partition, *syntax.Heal, *syntax.Cut,
		*syntax.Mend, *syntax.Move, *syntax.Proceed, *syntax.Advance, *syntax.Note, *syntax.Open,
		*syntax.Clock, *syntax.Topology, *syntax.Calm, *syntax.Rest:
		return tolerated
	case *syntax.Restart:
		if !a.Backup && a.Last == 0 && len(a.Losing) == 0 {
			return tolerated
		}
	case *syntax.Wear:
		if a.Does == syntax.DiskSyncs || a.Does == syntax.DiskStalls || a.Does == syntax.DiskBehaves {
			return tolerated
		}
	case *syntax.Send, *syntax.Resend:
		// A proposer picks a number for each command.
		return correctRules
	case *syntax.Wipe:
		// In Paxos, a node never votes again after it has lost its disk.
		if s.run.Protocol.Decree != nil {
			return correctRules
		}
	}

	return 0
}

// propertiesOfBallots are the properties that depend only on prepares, promises, accepts and votes,
// and not on what any node learns.
var propertiesOfBallots = []string{"chosen-once", "safe-proposal", "promise", "unique"}

// goalArguments returns the arguments that apply to whatever the search has not found.
func (s *Search) goalArguments() arguments {
	holding := everyArgument
	open := s.unviolatedProperties()
	for _, name := range open {
		switch {
		case !slices.Contains(s.run.Protocol.Checks, name):
			// Even correct Paxos violates some properties, such as one-primary.
			return 0
		case !s.Named, slices.Contains(propertiesOfBallots, name):
		case slices.Contains(open, "unique") && slices.Contains(open, "chosen-once"):
			// This property follows from those two, but a full search could still refute them.
			holding &^= soundLearning
		default:
			holding &= correctRules
		}
	}

	// The arguments concern safety, so they say nothing about any other state.
	for _, claim := range s.unreachedClaims() {
		// One command can have two names, such as m1 and C1:m1.
		if !choosesTwoValues(claim) || len(s.run.issuedCommands) > 0 {
			return 0
		}
		holding &= correctRules
	}
	return holding
}

// choosesTwoValues reports whether a claim describes only states in which two values are chosen.
func choosesTwoValues(claim *syntax.Reachable) bool {
	chosen := map[string]bool{}
	for i := range claim.Parts {
		if part := &claim.Parts[i]; !part.Not && part.Condition.Kind == syntax.Chosen {
			chosen[part.Condition.Value] = true
		}
	}
	return len(chosen) > 1
}

// argumentsOfOption returns the arguments that the given values of an option preserve.
func argumentsOfOption(option string, values []string) arguments {
	if option == "disk" {
		return diskArguments(values)
	}
	for _, entry := range optionArguments {
		hasValue := entry.values == nil || slices.Contains(entry.values, values[0])
		if entry.option == option && hasValue {
			return entry.preserves
		}
	}
	return 0
}

// diskArguments returns the arguments that hold if nodes store only the given fields.
func diskArguments(fields []string) arguments {
	stores := func(field string) bool {
		return slices.Contains(fields, field) || slices.Contains(fields, "all")
	}
	switch {
	case !stores("n"):
		// A restarted proposer may use a ballot again (L-17).
		return soundLearning
	case !stores("n_h") || !stores("n_a") || !stores("v_a"):
		// Only acceptors forget something that matters.
		return independentBallots | soundLearning
	}
	// A node that forgets the chosen value can only learn the same one again.
	return everyArgument
}

// quorumArguments returns the arguments that the sizes of Paxos's quorums preserve.
func (s *Search) quorumArguments() arguments {
	acceptors := len(s.run.cluster.With(sim.Acceptor))
	promises, votes := s.run.quorumSizes()

	correct := promises+votes > acceptors
	if s.sharesBallots() {
		// Only one proposer can complete phase 1 with a number if any two quorums of promises
		// overlap, and no acceptor promises the number to two proposers (E-30).
		promisesOnce := s.optionValue("answer") != "at-least" &&
			s.optionValue("answer-against") != "accepted"
		correct = correct && 2*promises > acceptors && promisesOnce
	}
	if !correct {
		return everyArgument &^ correctRules
	}
	return everyArgument
}

// quorumSizes returns the numbers of promises and of votes that a ballot needs.
func (r *Run) quorumSizes() (promises, votes int) {
	votes = r.checkerConfig(r.protocolOptions).Quorum
	if promises, err := strconv.Atoi(r.ChangedOption("prepare-quorum")); err == nil {
		return promises, votes
	}
	return votes, votes
}

// optionValue returns the value of an option, or "" if the protocol does not have it.
func (s *Search) optionValue(name string) string {
	if values := s.run.protocolOptions[name]; len(values) > 0 {
		return values[0]
	}
	return ""
}

// sharesBallots reports whether the protocol lets several proposers use the same number.
func (s *Search) sharesBallots() bool { return s.optionValue("numbers") == "counter" }

// optionArguments returns the arguments that the protocol and its options preserve.
func (r *Run) optionArguments() arguments {
	holding := protocolArguments[r.Protocol.Name]
	for _, option := range r.Protocol.Options {
		if values := r.protocolOptions[option.Name]; !slices.Equal(values, option.Values[:1]) {
			holding &= argumentsOfOption(option.Name, values)
		}
	}
	return holding
}

// settingArguments returns the arguments that apply to s, whatever it looks for.
func (s *Search) settingArguments() arguments {
	protocol := s.run.Protocol
	holding := s.run.optionArguments() & s.quorumArguments() & s.networkArguments()
	for _, bound := range describeSearchBounds(s.Explore) {
		holding &= boundArguments[bound[0]]
	}
	for _, field := range s.modelConfig.Losing {
		holding &= lostFieldArguments[protocol.Fields[field]]
	}
	for _, step := range s.stepsAbove() {
		holding &= s.stepArguments(step.Action)
	}
	if s.Actors {
		holding &^= independentBallots
	}
	return holding
}

// soundShortcuts returns the shortcuts that are known not to affect the result of s.
func (s *Search) soundShortcuts() shortcuts {
	switch holding := s.settingArguments() & s.goalArguments(); {
	case holding&(correctRules|independentBallots) != 0:
		return allShortcuts
	case holding&soundLearning != 0:
		return skipsVotes
	}
	return 0
}

// takenShortcuts returns the shortcuts that may have left a run out of s.
func (s *Search) takenShortcuts() (taken shortcuts) {
	scene := s.modelConfig
	if scene.FreeBallots {
		return 0
	}
	// The graph of explore.Soup has them all built in.
	if !s.Actors {
		return allShortcuts
	}

	if s.usesNumbers() && len(scene.Place.With(sim.Proposer)) > 1 {
		taken |= dealsBallots
		if s.sharesBallots() {
			taken |= neverSharesBallots
		}
	}

	if s.mayRestart() && (s.usesNumbers() || (scene.Attempts > 0 && scene.Once)) {
		taken |= limitsBallotReuse
	}

	if scene.Kinds != nil && !scene.Whole && len(scene.Place.With(sim.Learner)) == 0 {
		taken |= skipsVotes
	}
	return taken
}
