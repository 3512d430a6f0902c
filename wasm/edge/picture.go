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

var errTooLarge = errors.New("too large to draw")

// A picture holds the events of a run and the options needed to draw them.
type picture struct {
	log     *trace.Log
	options diagram.Options
	sheet   diagram.SVG // sheet.To is the link's position plus 1, or 0 if it has none
	openAt  int         // the index of the event at the scenario's `open here` line, or -1
}

// pictureOf returns the picture for a link's fragment. The picture's title links to target.
func pictureOf(fragment, target string) (*picture, error) {
	l, err := links.Read(fragment)
	if err != nil {
		return nil, err
	}
	return pictureFromLink(l, target)
}

// pictureFromLink returns the picture for l, by running its scenario or reading its trace.
func pictureFromLink(l links.Target, target string) (*picture, error) {
	from := pictureFromScenario
	if l.Events {
		from = pictureFromTrace
	}
	words, detail := parseView(l.View.Name)
	p, err := from(l.Link, words)
	if err != nil {
		return nil, err
	}
	p.options.Detail = detail
	p.sheet.Link, p.sheet.Max, p.sheet.Uncut = target, maxDrawnEvents, true
	// Position -1 is before the first event, where there is nothing to draw, so at=-1 is treated
	// like a link without a position.
	if l.View.HasAt {
		p.sheet.To = int(min(l.View.At, int64(len(p.log.Records)-1))) + 1
		p.sheet.From = max(0, p.sheet.To-maxDrawnEvents)
	}
	return p, nil
}

// parseView parses the view field of a link. The field holds a tab's name and a hyphen, followed by
// a vocabulary (one author's names for messages), a level of detail, or both. An unknown vocabulary
// may come from a newer playground, and is replaced by the scenario's default.
func parseView(view string) (words string, detail diagram.Detail) {
	_, words, _ = strings.Cut(view, "-")
	detail = diagram.Story
	if before, found := strings.CutSuffix(words, "messages"); found {
		words, detail = before, diagram.Messages
	} else if before, found := strings.CutSuffix(words, "events"); found {
		words, detail = before, diagram.All
	}
	if !slices.Contains(protocols.Vocabularies, words) {
		words = ""
	}
	return words, detail
}

func pictureFromScenario(l link.Link, words string) (*picture, error) {
	r, err := startScenario(l)
	if err != nil {
		return nil, err
	}
	// Stop before the searches, because they add no events to the diagram.
	for !r.Ended() && !r.Searching() {
		r.Advance(256)
		if len(r.Log.Records) > maxRunEvents {
			return nil, fmt.Errorf("%w: the run has more than %d events", errTooLarge, maxRunEvents)
		}
	}
	if err := r.Err(); err != nil {
		return nil, err
	}
	p := &picture{log: r.Log, sheet: *r.Picture(""), openAt: r.OpenAt,
		options: diagram.Options{Words: r.Words(words), Beats: r.Beats()}}
	p.sheet.Title = cmp.Or(p.sheet.Title, "A run of "+r.Protocol.Name)
	p.sheet.About = cmp.Or(p.sheet.About, p.summary())
	if r.Searching() {
		p.sheet.About += " Open the playground to run its search."
	}
	if l.View.Hash != "" && !r.IsOf(l.View.Hash) {
		p.sheet.About = "This scenario ran differently when the link was made. " + p.sheet.About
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
	var setup scenario.Setup
	if l.View.HasControl {
		if setup.Control = l.View.Control + 1; setup.Control > len(s.Controls) {
			return nil, errors.New("link: the scenario has no such control")
		}
	}
	return scenario.Begin(s, setup)
}

func pictureFromTrace(l link.Link, words string) (*picture, error) {
	r := trace.NewReader()
	r.Take([]byte(l.Text))
	r.Finish()
	if len(r.Log.Records) == 0 {
		return nil, errors.New("link: the trace has no events; each line must be a JSON object")
	}
	p := &picture{log: r.Log, openAt: -1, options: diagram.Options{
		Words: scenario.WordsOfTrace(r, words), Beats: scenario.BeatsOfTrace(r)}}
	p.sheet.Title, p.sheet.About = "A recorded run", p.summary()
	return p, nil
}

// summary returns a one-sentence description for a run that has no `about` line.
func (p *picture) summary() string {
	text := pluralize(len(p.log.Records), "event") + " at " + pluralize(len(p.log.Nodes), "node")
	if i := p.firstViolation(); i >= 0 {
		text += fmt.Sprintf("; %s is violated at event %d",
			p.log.Names.Text(p.log.Records[i].Note), i)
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
func (p *picture) firstViolation() int {
	return slices.IndexFunc(p.log.Records,
		func(r trace.Record) bool { return r.Kind == trace.Violation })
}

func (p *picture) svg() []byte {
	return diagram.AppendSVG(nil, &diagram.Diagram{}, p.log, &p.options, &p.sheet)
}
