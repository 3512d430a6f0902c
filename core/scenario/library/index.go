package library

import (
	"slices"

	"github.com/synodlab/synod/core/scenario"
)

// Card is the index entry of one scenario.
type Card struct {
	Entry
	Title    string
	About    []string
	Protocol string
	Cites    []string
	Topic    string   // the title of its topic
	Rank     int      // its position in teaching order, from 1; sorting by Rank groups the topics
	Source   string   // a description of the paper or lecture that it follows
	Place    string   // the heading of its section in the document
	Checks   []string // the checks that its expectations mention, in order of first mention
	Breaks   []string // the checks that at least one of its runs violates
	Next     []string // the ids of the scenarios that fix its failure
	Previous []string // the ids of the failures that it fixes
	// Control reports whether it repeats its steps with another protocol, for comparison.
	Control bool
	Outcome Outcome
	// Canonical is its text in the form that links use.
	Canonical string
}

// Outcome summarizes what a scenario demonstrates.
type Outcome string

// The outcomes are that a check is violated, that progress stops, or that every check holds. If a
// scenario has several `case` blocks with different outcomes, the earliest outcome in this list
// wins.
const (
	Breaks Outcome = "breaks"
	Stops  Outcome = "stops"
	Holds  Outcome = "holds"
)

// noProgressCheckNames lists the checks that hold when a run makes no progress.
var noProgressCheckNames = []string{"no-progress", "livelock", "blocked"}

// Index returns the card of every scenario, in the order of All. It fails if a text is invalid.
func Index() ([]Card, error) {
	entries := All()
	cards := make([]Card, len(entries))
	for i, e := range entries {
		f, err := scenario.Parse(e.ID+".synod", e.Text, scenario.Known())
		if err != nil {
			return nil, err
		}
		if cards[i], err = summarizeScenario(e, f); err != nil {
			return nil, err
		}
	}
	return cards, nil
}

func summarizeScenario(e Entry, f *scenario.File) (Card, error) {
	c := Card{Entry: e, Canonical: scenario.Format(f), Outcome: Holds}
	c.Topic, c.Rank = topicOfScenario(e.ID)
	c.Source, c.Place = sectionOfScenario(e.ID)
	c.Next, c.Previous = Repairs(e.ID)
	for i := range f.CaseCount() {
		s, err := f.Expand(i, 0)
		if err != nil {
			return c, err
		}
		if h := &s.Header; i == 0 {
			c.Title = h.Title
			c.About = h.About
			c.Protocol = h.Protocol.Name
			c.Cites = h.Cites
		}
		c.addExpectedProperties(s.Body)
		c.Control = c.Control || len(s.Controls) > 0
	}
	return c, nil
}

// addExpectedProperties records the checks that the expectations in body refer to.
func (c *Card) addExpectedProperties(body []scenario.Statement) {
	for _, s := range body {
		x, ok := s.(*scenario.Expect)
		if !ok {
			continue
		}
		switch claim := x.Claim.(type) {
		case *scenario.CheckIs:
			c.addExpectedProperty(claim.Check, claim.Breaks && x.Runs.Kind != scenario.NoRun)
		case *scenario.Violation:
			c.addExpectedProperty(claim.Check, x.Runs.Kind != scenario.NoRun)
		}
	}
}

func (c *Card) addExpectedProperty(name string, breaks bool) {
	if !slices.Contains(c.Checks, name) {
		c.Checks = append(c.Checks, name)
	}
	switch {
	case breaks:
		c.Outcome = Breaks
		if !slices.Contains(c.Breaks, name) {
			c.Breaks = append(c.Breaks, name)
		}
	case c.Outcome == Holds && slices.Contains(noProgressCheckNames, name):
		c.Outcome = Stops
	}
}
