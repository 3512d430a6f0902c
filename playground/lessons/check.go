package lessons

import (
	"errors"
	"slices"
	"strings"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
)

// The checks run while a teacher types, so their work is limited.
const (
	maxRunSteps    = 20_000
	maxLessonSteps = 2_000_000
)

var (
	errLongRun    = errors.New("the run has more than 20,000 steps; end it earlier with `until`")
	errLongLesson = errors.New("the lesson takes too long to check; split it, or shorten its runs")
)

const needsOpeningText = "the run must reach an `open here` line, where the learner joins it"

// A playthrough is the finished run of a script.
type playthrough struct {
	*scenario.Run
	script script
	// openingEvent is the event that the learner sees first, or -1.
	openingEvent int
}

// check runs every page of a document that has no errors so far, and reports the pages that do not
// behave as their text says.
func (d *document) check() {
	if len(d.errors) > 0 {
		return
	}
	for _, p := range d.pages {
		d.checkPage(p)
	}
}

func (d *document) checkPage(p *pageSource) {
	plain := d.playOrFail(p.run)
	if plain == nil {
		return
	}
	d.checkNames(p, plain)
	if p.isExercise() {
		return
	}
	if p.Goal == "" {
		d.fail(p.heading, "the page needs a `Goal:` that says what has happened")
	}
	if plain.openingEvent < 0 {
		d.fail(p.lines["run"], needsOpeningText+", after at least one event")
		return
	}
	if p.Deed == "" {
		d.checkEnding(plain, p.lines["run"], "this does not hold")
	} else {
		d.checkMove(p, plain)
	}
	for _, watch := range p.watches {
		if len(watch) == 0 {
			continue
		}
		if watched := d.playOrFail(watch); watched != nil {
			d.checkEnding(watched, watch[len(watch)-1].number, "this does not hold")
		}
	}
}

func (d *document) checkMove(p *pageSource, plain *playthrough) {
	move := line{p.lines["move"], p.Deed}
	if len(plain.unmet()) == 0 {
		d.fail(move.number, "the goal is met without this move; add an `expect` line that needs it")
		return
	}
	s, err := p.run.withMove(move, plain.openingEvent)
	if err != nil {
		d.reportScriptErrors(script{move}, err)
		return
	}
	moved := d.playOrFail(s)
	if moved == nil {
		return
	}
	for _, skipped := range moved.Verdict().Skipped {
		if s.origin(scenario.Pos{Line: skipped.Line}) == move.number {
			d.fail(move.number, "this move is impossible at `open here`: "+skipped.Reason)
			return
		}
	}
	d.checkEnding(moved, p.lines["run"], "this does not hold after the move")
	if len(moved.unmet()) == 0 {
		d.checkOtherMoves(p, plain, moved)
	}
}

// checkEnding checks that a run reaches a conclusion which its expectations support.
func (d *document) checkEnding(r *playthrough, block int, failure string) {
	unmet := r.unmet()
	for _, o := range unmet {
		d.fail(r.script.origin(o.Expect.Pos), strings.TrimSuffix(failure+": "+o.Detail, ": "))
	}
	if len(r.expectations()) == 0 {
		d.fail(block, "this block needs an `expect` line that confirms its conclusion")
	}
	if len(unmet) == 0 && !slices.ContainsFunc(r.Log.Records[r.openingEvent+1:], isWrittenNote) {
		d.fail(block, "this block must reach a later `note`, at which playback stops")
	}
}

func (d *document) checkNames(p *pageSource, r *playthrough) {
	known := r.Variables()
	for _, name := range p.variables() {
		if !slices.Contains(known, name) {
			d.fail(p.lines["Rows"], "unknown variable `"+name+"`; this run has "+
				strings.Join(known, ", "))
		}
	}
	for _, name := range p.Hidden {
		if !slices.Contains(r.Log.Nodes, name) {
			d.fail(p.lines["Hidden"], "the run has no node `"+name+"`")
		}
	}
}

// variables returns the names of the variables in the page's rows.
func (p Page) variables() (names []string) {
	for _, row := range p.Rows {
		if !strings.Contains(row, "{") {
			names = append(names, row)
		}
		for _, part := range strings.Split(row, "{")[1:] {
			name, _, _ := strings.Cut(part, "}")
			names = append(names, name)
		}
	}
	return names
}

// playOrFail is like play, but reports the error and returns nil.
func (d *document) playOrFail(s script) *playthrough {
	r, err := d.play(s)
	if err != nil {
		d.reportScriptErrors(s, err)
	}
	return r
}

func (d *document) play(s script) (*playthrough, error) {
	if d.steps > maxLessonSteps {
		return nil, errLongLesson
	}
	f, err := scenario.Parse("", s.text(), scenario.Known())
	if err != nil {
		return nil, err
	}
	expanded, err := f.Expand(0, 0)
	if err != nil {
		return nil, err
	}
	run, err := scenario.Begin(expanded, scenario.Setup{Rows: true})
	if err != nil {
		return nil, err
	}
	over := run.Advance(maxRunSteps)
	d.steps += len(s) + max(len(run.Log.Records), run.World.Events)
	if !over {
		return nil, errLongRun
	}
	if err := run.Err(); err != nil {
		return nil, err
	}
	r := &playthrough{run, s, run.OpenAt}
	// As in the playground, a note directly after `open here` is the caption of that moment.
	if rest := run.Log.Records[r.openingEvent+1:]; r.openingEvent >= 0 && len(rest) > 0 {
		if isWrittenNote(rest[0]) {
			r.openingEvent++
		}
	}
	return r, nil
}

func isWrittenNote(e trace.Record) bool {
	return e.Kind == trace.Note && e.Node == trace.NoNode && e.Line > 0
}

// expectations returns the outcomes of the `expect` lines. A verdict also lists the steps that
// never ran, but those may be waiting for a move.
func (r *playthrough) expectations() []scenario.Outcome {
	return slices.DeleteFunc(r.Verdict().Expectations, func(o scenario.Outcome) bool {
		return o.Expect.Claim == nil
	})
}

func (r *playthrough) unmet() []scenario.Outcome {
	return slices.DeleteFunc(r.expectations(), func(o scenario.Outcome) bool { return o.Met })
}
