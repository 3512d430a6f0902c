package scenario

// A verdict refers to the searches of all its cases. Each may have used all the memory that the
// limit allows, so a finished one keeps only the facts that describe its result.

// modelSummary holds the facts about a model that the descriptions of a search need.
type modelSummary struct {
	unownedBallots    []int64  // the ballots in the search's range that no proposer may use
	vacuousProperties []string // the checks that had nothing to check in any state
}

// summarizeModel describes the model of the last search, even if that has been released.
func (s *Search) summarizeModel() *modelSummary {
	last := s.lastSearch()
	switch {
	case last.releasedModel != nil:
		return last.releasedModel
	case last.model == nil: // the search has not begun, or is about to start over
		return &modelSummary{vacuousProperties: last.modelConfig.Goals}
	}
	return &modelSummary{
		unownedBallots:    last.model.Unowned(),
		vacuousProperties: last.model.Broken(last.model.Moot()),
	}
}

// release frees the model and the graph. The run's expectations must have been evaluated.
func (s *Search) release() {
	last := s.lastSearch()
	last.releasedModel = s.summarizeModel()
	last.model = nil
	last.stateGraph = nil
}
