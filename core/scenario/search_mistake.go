package scenario

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/sim"
)

// "Safe" must mean that the search could have found the fault. If an option breaks a rule, the
// search therefore adds the disk faults that expose it, which no bound can ask for. If it still
// finds no violation, its bounds leave out something that the failure needs, and its answer is
// "unknown". Every interface takes that answer from Search.Unknown.

// The duration of the writes that a search slows down. Any duration would do, because no time passes
// in a search.
const (
	slowWrite     = sim.Micros(1000)
	slowWriteText = "1ms"
)

// addExposingFaults adds the disk faults without which an option would have no effect. Both show
// only in a restart, so a search without one stays as small as it is.
func (s *Search) addExposingFaults() {
	if !s.mayRestart() {
		return
	}
	s.modelConfig.Wipes = s.run.wipedNodesVote()

	// A reply can overtake a write only if the write takes time.
	if s.optionValue("answers") == "early" {
		s.slowedDisks = s.nodesWithInstantWrites()
	}
}

// wipedNodesVote reports whether a node that has lost its disk votes as if it had not.
func (r *Run) wipedNodesVote() bool { return slices.Contains(r.protocolOptions["wiped"], "votes") }

// slowDownDisks applies s.slowedDisks to a simulation in which the search is about to begin.
func (s *Search) slowDownDisks(w *sim.World) {
	for _, name := range s.slowedDisks {
		w.SetSync(s.run.nodeByName(name), slowWrite)
	}
}

// slowDisksLine returns the line that reproduces s.slowedDisks in a scenario. A setup line would
// also slow down any steps before the search's path, so it serves only if there are none.
func (s *Search) slowDisksLine() string {
	if len(s.stepsAbove()) == 0 && !s.hasRandomFaults() {
		return "disk sync " + slowWriteText
	}
	return "disk " + strings.Join(s.slowedDisks, " ") + " sync " + slowWriteText
}

// Unknown returns the reason why a search that has ended without a violation does not show that
// the protocol is safe, even if it is complete. It returns "" unless the protocol has a known mistake.
func (s *Search) Unknown() string {
	asksAboutSafety := len(s.modelConfig.Goals) > 0 ||
		slices.ContainsFunc(s.unreachedClaims(), choosesTwoValues)
	if !s.Over || s.mistake == nil || !asksAboutSafety || s.exposedMistake() {
		return ""
	}

	text := "`" + s.mistake.Option + "` breaks a rule"
	if s.mistake.Option == s.run.Protocol.Name {
		text = "`" + s.mistake.Option + "` is flawed by design"
	}
	if s.mistake.Needs != "" {
		text += ", and goes wrong with " + s.mistake.Needs
	}
	return text + " (see scenario " + s.mistake.Scenario + ")"
}

// exposedMistake reports whether any search of the same `explore` line has found a violation. Its
// bounds are then wide enough, and the other properties may well hold within them.
func (s *Search) exposedMistake() bool {
	return slices.ContainsFunc(s.run.searches, func(other *Search) bool {
		return other.Explore == s.Explore && len(other.Breaks) > 0
	})
}

// unknownText describes a complete search whose answer is unknown.
func (s *Search) unknownText() string {
	return "unknown: " + s.Unknown() + ", but no violation lies within " + s.Bounds()
}

// unansweredOutcome returns a failed outcome for an `explore` line whose answer is unknown, if no
// expectation reports that. Without one, the scenario would pass as if it were safe.
func (s *Search) unansweredOutcome() (o Outcome, ok bool) {
	var detail string
	switch {
	case s.Unknown() != "":
		detail = "unknown: " + s.Unknown()
	case s.Over && !s.Complete() && s.Full != stopReasonUser && !s.exposedMistake() &&
		!s.reachedAllGoals():
		// A violation may lie beyond the limit that has ended the search.
		detail = s.summaryText()
	}
	if detail == "" || len(s.expectationOutcomes()) > 0 {
		return Outcome{}, false
	}
	line := &Expect{Origin: s.Explore.Origin}
	return Outcome{Expect: line, Judged: true, Detail: detail}, true
}
