package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/synodlab/synod/core/diagram"
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/playground/links"
)

const (
	maxRunEvents   = 100_000 // the longest run whose layout fits in the Worker's memory
	maxDrawnEvents = 2000    // the most events that one diagram shows
)

var errTooLargeToDraw = errors.New("too large to draw")

// A traceDiagram holds the events of a run and the options needed to draw them.
type traceDiagram struct {
	events          *trace.Log
	layoutOptions   diagram.Options
	svgOptions      diagram.SVG // svgOptions.To is the link's position plus 1, or 0 if it has none
	firstShownEvent int         // the index of the event at the scenario's `open here` line, or -1
}

// diagramFromURLFragment returns the picture for a link's fragment. The picture's title links to
// target.
func diagramFromURLFragment(fragment, target string) (*traceDiagram, error) {
	l, err := links.Read(fragment)
	if err != nil {
		return nil, err
	}
	return diagramFromLink(l, target)
}

// diagramFromLink returns the picture for l, by running its scenario or reading its trace.
func diagramFromLink(l links.Target, target string) (*traceDiagram, error) {
	from := diagramFromScenario
	if l.Events {
		from = diagramFromTrace
	}
	words, detail := parseViewOptions(l.View.Name)
	p, err := from(l.Link, words)
	if err != nil {
		return nil, err
	}
	p.layoutOptions.Detail = detail
	p.svgOptions.Link = target
	p.svgOptions.Max = maxDrawnEvents
	// Position -1 is before the first event, where there is nothing to draw, so at=-1 is treated
	// like a link without a position.
	if l.View.HasAt {
		p.svgOptions.To = int(min(l.View.At, int64(len(p.events.Records)-1))) + 1
		p.svgOptions.From = max(0, p.svgOptions.To-maxDrawnEvents)
	}
	return p, nil
}

// parseViewOptions parses the view field of a link. The field holds a tab's name and a hyphen,
// followed by a vocabulary (one author's names for messages), a level of detail, or both. An
// unknown vocabulary may come from a newer playground, and is replaced by the scenario's default.
func parseViewOptions(view string) (words string, detail diagram.Detail) {
	_, words, _ = strings.Cut(view, "-")
	detail = diagram.Story
	if before, found := strings.CutSuffix(words, "messages"); found {
		words = before
		detail = diagram.Messages
	} else if before, found := strings.CutSuffix(words, "events"); found {
		words = before
		detail = diagram.All
	}
	if !slices.Contains(protocols.Vocabularies, words) {
		words = ""
	}
	return words, detail
}

func diagramFromScenario(l link.Link, words string) (*traceDiagram, error) {
	r, err := startScenario(l)
	if err != nil {
		return nil, err
	}

	// Stop before the searches, because they add no events to the diagram.
	for !r.Ended() && !r.Searching() {
		r.Advance(256)
		if len(r.Log.Records) > maxRunEvents {
			return nil, fmt.Errorf("%w: the run has more than %d events", errTooLargeToDraw,
				maxRunEvents)
		}
	}
	if err := r.Err(); err != nil {
		return nil, err
	}

	isVariation := links.CorrectHeading(&r.Scenario.Header, l.Text, l.View.HasControl)
	p := &traceDiagram{
		events:          r.Log,
		svgOptions:      *r.Picture(""),
		firstShownEvent: r.OpenAt,
		layoutOptions:   diagram.Options{Words: r.Words(words), Beats: r.Beats()},
	}

	p.svgOptions.Title = cmp.Or(p.svgOptions.Title, "A run of "+r.Protocol.Name)
	p.svgOptions.About = cmp.Or(p.svgOptions.About, p.summary())
	if isVariation {
		p.svgOptions.About += " It has " + p.summary()
	}
	if r.Searching() {
		p.svgOptions.About += " Open the playground to run its search."
	}
	if l.View.Hash != "" && !r.IsOf(l.View.Hash) {
		p.svgOptions.About = "This scenario ran differently when the link was made. " +
			p.svgOptions.About
	}

	return p, nil
}

// startScenario starts a link's scenario. If the scenario defines several runs, the link selects
// one.
func startScenario(l link.Link) (*scenario.Run, error) {
	file, err := scenario.Parse("", l.Text, scenario.Known())
	if err != nil {
		return nil, err
	}
	if l.View.Case >= file.CaseCount() || l.View.Run >= file.RunsOf(l.View.Case) {
		return nil, errors.New("link: the scenario has no such case or run")
	}
	s, err := file.Expand(l.View.Case, l.View.Run)
	if err != nil {
		return nil, err
	}
	setup := scenario.Setup{Drawn: true}
	if l.View.HasControl {
		setup.Control = l.View.Control + 1
		if setup.Control > len(s.Controls) {
			return nil, errors.New("link: the scenario has no such control")
		}
	}
	return scenario.Begin(s, setup)
}

func diagramFromTrace(l link.Link, words string) (*traceDiagram, error) {
	r := trace.NewReader()
	r.Take([]byte(l.Text))
	r.Finish()
	if len(r.Log.Records) == 0 {
		return nil, errors.New("link: the trace has no events; each line must be a JSON object")
	}
	p := &traceDiagram{
		events:          r.Log,
		firstShownEvent: -1,
		layoutOptions: diagram.Options{
			Words: scenario.WordsOfTrace(r, words),
			Beats: scenario.BeatsOfTrace(r),
		},
	}
	p.svgOptions.Title, p.svgOptions.About = "A recorded run", p.summary()
	return p, nil
}

// summary returns a one-sentence description for a run that has no `about` line.
func (t *traceDiagram) summary() string {
	text := pluralize(len(t.events.Records), "event") + " at " +
		pluralize(len(t.events.Nodes), "node")
	if i := t.firstViolation(); i >= 0 {
		text += fmt.Sprintf("; %s is violated at event %d",
			t.events.Names.Text(t.events.Records[i].Note), i)
	}
	return text + "."
}

func pluralize(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// firstViolation returns the index of the first event that violates a check, or -1 if there is
// none.
func (t *traceDiagram) firstViolation() int {
	return slices.IndexFunc(t.events.Records,
		func(r trace.Record) bool { return r.Kind == trace.Violation })
}

func (t *traceDiagram) renderSVG() []byte {
	return diagram.AppendSVG(nil, &diagram.Diagram{}, t.events, &t.layoutOptions, &t.svgOptions)
}
