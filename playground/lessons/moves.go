package lessons

import (
	"slices"

	"github.com/synodlab/synod/core/trace"
)

// checkAlternativeSolutions tries every move that a learner can make in place of the page's own.
// Any move that meets the expectations shows the conclusion, so it should end in the same picture.
func (pl *parsedLesson) checkAlternativeSolutions(p *pageSource, plain, intended *finishedRun) {
	wanted := intended.finalState(p.Page)
	for _, offered := range plain.menuOffers() {
		move := offered.statement
		// Leave enough steps for the checks that every page has to pass.
		if pl.simStepsUsed > maxSimStepsPerLesson/2 {
			pl.addWarning(p.lineByField["move"],
				"the lesson is too long to try every other move on this page")
			return
		}
		other, err := pl.simulateStudentAction(plain, move)
		if err != nil || len(other.unmetExpectations()) > 0 {
			continue
		}
		found := other.finalState(p.Page)
		for _, fact := range wanted {
			if !slices.Contains(found, fact) {
				pl.addWarning(p.lineByField["move"],
					"`"+move+"` also shows the conclusion, although it does not end with `"+
						fact+"`; add an `expect` line to rule it out")
				return
			}
		}
	}
}

func (pl *parsedLesson) simulateStudentAction(plain *finishedRun,
	move string) (*finishedRun, error) {
	s, err := plain.script.withStudentAction(sourceLine{text: move}, plain.firstShownEvent)
	if err != nil {
		return nil, err
	}
	return pl.simulate(s)
}

// finalState describes the end of the run as the page draws it: which nodes are up, and the
// variables beside those nodes.
func (r *finishedRun) finalState(p Page) (all []string) {
	for node, name := range r.Log.Nodes {
		if !r.World.Up(trace.Node(node)) {
			all = append(all, name+" is down")
			continue
		}
		all = append(all, name+" is up")
		for _, variable := range p.shownVariables() {
			if value := r.finalValueOf(trace.Node(node), variable); value != "" {
				all = append(all, name+"."+variable+" = "+value)
			}
		}
	}
	return all
}

func (r *finishedRun) finalValueOf(node trace.Node, variable string) string {
	row := slices.Index(r.Variables(), variable)
	for _, change := range slices.Backward(r.Log.Changes) {
		if change.Node == node && int(change.Row) == row {
			return r.Log.CellText(change.Cell)
		}
	}
	return ""
}
