package scenario

import (
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
)

// Break is a violation of a check, as found by a search.
type Break struct {
	Check    string
	Shortest int            // the length of the shortest path to the violation, in transitions
	Path     []string       // that path, as the lines of a manually scheduled scenario
	Then     explore.Result // the statistics of the search when it found the violation

	parentSearch *Search
	quick        bool // a run that the search left out may be shorter
}

// addFindings processes the search's new findings. It adds violations to s.Breaks, and states that
// a `reachable` expectation asked for to s.Reached.
func (s *Search) addFindings() {
	if s.model.Full() != "" {
		return // a limit was exceeded, so paths can no longer be reconstructed
	}
	for ; s.numHandledFindings < len(s.stateGraph.Findings()); s.numHandledFindings++ {
		f := &s.stateGraph.Findings()[s.numHandledFindings]
		if len(s.reachabilityClaims) > 0 {
			s.addReachedState(f)
			continue
		}
		b := Break{Shortest: len(s.stateGraph.Path(f.At)), Then: f.Then, parentSearch: s}
		b.quick = s.takenShortcuts()&ballotShortcuts != 0 &&
			s.settingArguments()&independentBallots == 0
		way, shown := s.pathAsScenarioLines(f.At)
		b.Path = way
		for i, name := range s.model.Broken(f.Violation) {
			if shown == nil || (s.mayFindImpossibleRun() && !shown.violatesCheck(name)) {
				s.spuriousFindings++
				continue
			}
			b.Check = name
			if i == 0 || s.Named {
				s.Breaks = append(s.Breaks, b)
			}
		}
	}
}

// findViolation returns the violation of the named check, or the first violation if check is "". It
// returns nil if there is none.
func (s *Search) findViolation(check string) *Break {
	for i := range s.Breaks {
		if check == "" || s.Breaks[i].Check == check {
			return &s.Breaks[i]
		}
	}
	return nil
}

// Outcome says which check is violated, and after how many transitions.
func (b *Break) Outcome() string {
	return b.Check + " is violated " + pathLengthText(b.Shortest, b.quick)
}

// pathLengthText says after how many transitions a search found a state. quick is set if the search
// left out runs that may be shorter.
func pathLengthText(length int, quick bool) string {
	text := "after " + strconv.Itoa(length) + " actions, and no sooner"
	if quick {
		text += " in the quick search"
	}
	return text
}

// Text returns Outcome followed by the size of the search at the time of the finding.
func (b *Break) Text() string {
	return b.Outcome() + "; " + b.parentSearch.stateCountText(&b.Then) + " by then"
}

// Counterexample returns the text of a manually scheduled scenario that reproduces the violation.
func (b *Break) Counterexample() string {
	return b.parentSearch.scenarioReachingState("break "+b.Check, b.Shortest, b.Path) +
		"expect breaks " + b.Check + "\n"
}

// scenarioReachingState returns the text of a manually scheduled scenario that follows path to a
// state that the search found. The caller appends the expectations.
func (s *Search) scenarioReachingState(what string, shortest int, path []string) string {
	source := s.Explore.Text
	if title := s.run.Scenario.Header.Title; title != "" {
		source += ", in: " + title
	}
	heading := syntax.FindingHeading(what, shortest, s.purpose != forVotes, source)
	return heading + s.scenarioFromPath(path) + "open here\n"
}

// scenarioFromPath returns a scenario that consists of the steps before the `explore` line,
// followed by the lines in way.
func (s *Search) scenarioFromPath(way []string) string {
	steps := s.precedingSteps()
	timed := !s.run.Scenario.Header.ByHand && len(steps) > 0
	lines := append(s.scenarioHeaderLines(timed), steps...)
	// The search began without random faults or pending steps, and so must this scenario. The step
	// `calm` turns off random faults, and `rest` cancels pending steps.
	if s.hasRandomFaults() {
		lines = append(lines, "calm")
	}
	if len(steps) > 0 && s.startsWithRunInProgress() {
		lines = append(lines, "rest")
	}
	if len(s.slowedDisks) > 0 {
		lines = append(lines, s.slowDisksLine())
	}
	return strings.Join(append(lines, way...), "\n") + "\n"
}

// scenarioHeaderLines returns the header lines for a scenario that reproduces the start of the
// search.
func (s *Search) scenarioHeaderLines(timed bool) []string {
	r := s.run
	words := []string{"protocol " + r.protocolSpec.Name}
	for _, o := range r.protocolSpec.Options {
		words = append(words, o.Key+"="+strings.Join(o.Values, ","))
	}
	lines := []string{strings.Join(words, " ")}

	for _, l := range syntax.HeaderLines(r.Scenario) {
		word, _, _ := strings.Cut(l, " ")
		switch word {
		case "synod", "title", "about", "cites", "protocol", "seed", "schedule":
		case "until":
			if timed {
				lines = append(lines, l)
			}
		default:
			lines = append(lines, l)
		}
	}

	if seed := r.Scenario.Header.Seed; seed != 1 {
		lines = append(lines, "seed "+strconv.FormatUint(seed, 10))
	}
	if !timed {
		lines = append(lines, "schedule by-hand")
	}

	return lines
}

// precedingSteps returns the text of the steps that precede the search's `explore` line.
func (s *Search) precedingSteps() (texts []string) {
	for _, step := range s.stepsAbove() {
		texts = append(texts, s.run.standaloneText(step))
	}
	return texts
}

// stepsAbove returns the steps that precede the search's `explore` line.
func (s *Search) stepsAbove() (steps []*Step) {
	for _, x := range s.run.statements {
		if x == s.Explore {
			break
		}
		if step := statementAsReplayStep(x); step != nil && !actionHasEmptyNodeList(step.Action) {
			steps = append(steps, step)
		}
	}
	return steps
}

// hasRandomFaults reports whether the run loses or duplicates messages at random, which the search
// does not do.
func (s *Search) hasRandomFaults() bool {
	h := &s.run.Scenario.Header
	return h.Network.Loss > 0 || h.Network.Duplicate > 0 ||
		slices.ContainsFunc(h.Links, func(l syntax.Link) bool { return l.Loss > 0 || l.Duplicate > 0 })
}

// startsWithRunInProgress reports whether the run would continue on its own from the point where
// the search begins. It would if the clock drives it, or if a step is still waiting for a
// condition, a message or a disk write.
func (s *Search) startsWithRunInProgress() bool {
	sub, err := s.replaySetupSteps(nil)
	return err == nil && (!sub.IsManuallyScheduled() || sub.hasUnfinishedStepsBefore(nil) ||
		len(sub.messageRules)+len(sub.crashesOnSend)+len(sub.crashesOnWrite) > 0)
}
