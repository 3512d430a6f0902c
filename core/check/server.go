package check

import "github.com/synodlab/synod/core/trace"

// server is the state that a Judge tracks for one node.
type server struct {
	down      bool
	state     trace.History // commands executed since it booted, including those it booted with
	stateAt   int32         // index of the record that set state
	longest   trace.History // the longest sequence that it has ever executed
	longestAt int32
}

// execute records that, as of record i, the server has executed the sequence of commands in state.
func (s *server) execute(i int, state trace.History) {
	s.state, s.stateAt = state, int32(i)
}

// updateLongest updates s.longest if state is the longest sequence that the server has executed so
// far.
func (s *server) updateLongest(t *trace.Histories, i int, state trace.History) {
	if t.Len(state) > t.Len(s.longest) {
		s.longest, s.longestAt = state, int32(i)
	}
}

// isPrefix reports whether a is a prefix of b. If both are prefixes of the longest executed
// sequence, it only has to compare their lengths.
func (j *Judge) isPrefix(a, b trace.History) bool {
	t := &j.log.Histories
	if j.executed.has(t, a) && j.executed.has(t, b) {
		return t.Len(a) <= t.Len(b)
	}
	return t.Prefix(a, b)
}

// comparable reports whether one of a and b is a prefix of the other.
func (j *Judge) comparable(a, b trace.History) bool { return j.isPrefix(a, b) || j.isPrefix(b, a) }

// onCrash records that node n has crashed and lost everything that is not on its disk.
func (j *Judge) onCrash(n trace.Node) {
	j.rounds.countFault()
	if n >= trace.MaxNodes {
		return
	}
	s := &j.servers[n]
	s.down, s.state = true, 0
	j.leaders.acting = j.leaders.acting.Without(n)
	j.rounds.down = j.rounds.down.With(n)
	j.waits.drop(n)
}

// onRestart records that node n starts from its disk. It need not have been down.
func (j *Judge) onRestart(n trace.Node) {
	j.rounds.countFault()
	if n >= trace.MaxNodes {
		return
	}
	s := &j.servers[n]
	s.down, s.state = false, 0
	j.waits.stuck = false
	j.leaders.acting = j.leaders.acting.Without(n)
	j.rounds.down = j.rounds.down.Without(n)
	j.waits.drop(n)
}
