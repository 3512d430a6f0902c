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
	runEventsMax   = 100_000 // of a run that is laid out: it fits the worker's memory
	drawnEventsMax = 2000
)

var errTooLarge = errors.New("too large for a picture")

// A picture is the run of a link, ready to be drawn.
type picture struct {
	log     *trace.Log
	options diagram.Options
	sheet   diagram.SVG // To is behind the link's position; 0 if it has none
	openAt  int         // the event of `open here`; -1: none
}

// pictureOf runs what a link holds. A click on its title leads to target.
func pictureOf(fragment, target string) (*picture, error) {
	l, err := links.Read(fragment)
	if err != nil {
		return nil, err
	}
	return draw(l, target)
}

// draw runs a scenario, or reads a trace.
func draw(l links.Target, target string) (*picture, error) {
	from := fromScenario
	if l.Events {
		from = fromEvents
	}
	words, detail := reading(l.View.Name)
	p, err := from(l.Link, words)
	if err != nil {
		return nil, err
	}
	p.options.Detail = detail
	p.sheet.Link, p.sheet.Max, p.sheet.Uncut = target, drawnEventsMax, true
	// Before the first event there is nothing to see: at=-1 shows the run, as no position does.
	if l.View.HasAt {
		p.sheet.To = int(min(l.View.At, int64(len(p.log.Records)-1))) + 1
		p.sheet.From = max(0, p.sheet.To-drawnEventsMax)
	}
	return p, nil
}

// reading reads a link's view as the page writes it: `TAB-` and a vocabulary, a detail or both.
// A vocabulary of a newer page is the run's own here.
func reading(view string) (words string, detail diagram.Detail) {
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

func fromScenario(l link.Link, words string) (*picture, error) {
	r, err := begin(l)
	if err != nil {
		return nil, err
	}
	// Searches add no event, so none is begun.
	for !r.Ended() && !r.Searching() {
		r.Advance(256)
		if len(r.Log.Records) > runEventsMax {
			return nil, fmt.Errorf("%w: the run has more than %d events", errTooLarge, runEventsMax)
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
		p.sheet.About += " Its search runs in the playground."
	}
	if l.View.Hash != "" && !r.IsOf(l.View.Hash) {
		p.sheet.About = "This text ran differently where the link was made. " + p.sheet.About
	}
	return p, nil
}

// begin opens the one run of a text that a link means.
func begin(l link.Link) (*scenario.Run, error) {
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

func fromEvents(l link.Link, words string) (*picture, error) {
	r := trace.NewReader()
	r.Take([]byte(l.Text))
	r.Finish()
	if len(r.Log.Records) == 0 {
		return nil, errors.New("link: no events in it; expected one JSON object a line")
	}
	p := &picture{log: r.Log, openAt: -1, options: diagram.Options{
		Words: scenario.WordsOfTrace(r, words), Beats: scenario.BeatsOfTrace(r)}}
	p.sheet.Title, p.sheet.About = "A recorded run", p.summary()
	return p, nil
}

// summary is the sentence of a run that has none of its own.
func (p *picture) summary() string {
	said := counted(len(p.log.Records), "event") + " at " + counted(len(p.log.Nodes), "node")
	if i := p.violation(); i >= 0 {
		said += fmt.Sprintf("; %s is violated at event %d",
			p.log.Names.Text(p.log.Records[i].Note), i)
	}
	return said + "."
}

func counted(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// violation returns the first event at which a check breaks; -1: none.
func (p *picture) violation() int {
	return slices.IndexFunc(p.log.Records,
		func(r trace.Record) bool { return r.Kind == trace.Violation })
}

func (p *picture) svg() []byte {
	return diagram.AppendSVG(nil, &diagram.Diagram{}, p.log, &p.options, &p.sheet)
}
