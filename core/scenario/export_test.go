package scenario

import (
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// Origin returns a simulation in the state from which s starts, its nodes, and the checks that s
// verifies. It reuses the memory of old, which may be nil. The oracle shares nothing else with s.
func (s *Search) Origin(old *sim.World) (*sim.World, *sim.Place, check.Config) {
	return s.initialSimulation(old), &s.run.cluster, s.modelConfig.Judge
}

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
