package scenario

import (
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/core/internal/votes"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// Origin returns a simulation in the state from which s starts, its nodes, and the checks that s
// verifies. It reuses the memory of old, which may be nil. The oracle shares nothing else with s.
func (s *Search) Origin(old *sim.World) (*sim.World, *sim.Place, check.Config) {
	return s.initialSimulation(old), &s.run.cluster, s.modelConfig.Judge
}

// Graph returns the model and the states of a search that has not been released.
func (s *Search) Graph() (explore.Real, *explore.Search, *explore.Kinds) {
	return s.model, s.stateGraph, s.modelConfig.Kinds
}

// ValueName returns the name of a value in the messages of the search's model.
func (s *Search) ValueName(v sim.Value) string { return s.modelConfig.Judge.Log.Names.Text(v) }

// Future returns the values that can be chosen after the votes of an `explore votes` line, or nil.
func (s *Search) Future() *votes.Future { return s.voteQuestions[0].future }

// UsedVotes reports whether the votes alone have answered the search.
func (s *Search) UsedVotes() bool { return s.purpose == forVotes }

// DiskFields returns the names of the records that the nodes of s keep on disk.
func (s *Search) DiskFields() []string { return s.run.Protocol.Fields }

// AppendTrace appends the run's events as lines of JSON.
func (r *Run) AppendTrace(dst []byte) []byte {
	for i := range r.Log.Records {
		dst = r.Log.AppendJSON(dst, i)
	}
	return dst
}

// AppendJSON appends the search's progress and its findings so far as a JSON object.
func (s *Search) AppendJSON(dst []byte) []byte {
	w := &trace.JSONWriter{Buf: dst}
	s.writeJSON(w)
	return w.Buf
}
