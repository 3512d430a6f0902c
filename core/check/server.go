package check

import "github.com/synodlab/synod/core/trace"

// serverExecutionState is the state that a Judge tracks for one node.
type serverExecutionState struct {
	down                   bool
	history                trace.History // commands executed, including those it booted with
	lastHistoryChangeEvent int32         // index of the record that set history
	longestHistory         trace.History // the longest sequence that it has ever executed
	longestHistoryEvent    int32
}

// setExecutedCommands records that, as of record i, the server has executed the sequence of
// commands in state.
func (s *serverExecutionState) setExecutedCommands(i int, state trace.History) {
	s.history = state
	s.lastHistoryChangeEvent = int32(i)
}

// updateLongestExecuted updates s.longestHistory if state is the longest sequence that the
// server has executed so far.
func (s *serverExecutionState) updateLongestExecuted(
	t *trace.Histories, i int, state trace.History,
) {
	if t.Len(state) > t.Len(s.longestHistory) {
		s.longestHistory = state
		s.longestHistoryEvent = int32(i)
	}
}

// isHistoryPrefixOf reports whether a is a prefix of b. If both are prefixes of the longest
// executed sequence, it only has to compare their lengths.
func (j *Judge) isHistoryPrefixOf(a, b trace.History) bool {
	t := &j.traceLog.Histories
	if j.executedHistory.hasPrefix(t, a) && j.executedHistory.hasPrefix(t, b) {
		return t.Len(a) <= t.Len(b)
	}
	return t.Prefix(a, b)
}

// arePrefixConsistent reports whether one of a and b is a prefix of the other.
func (j *Judge) arePrefixConsistent(a, b trace.History) bool {
	return j.isHistoryPrefixOf(a, b) || j.isHistoryPrefixOf(b, a)
}

// onCrash records that node n has crashed and lost everything that is not on its disk.
func (j *Judge) onCrash(n trace.Node) {
	j.rounds.countInterferingFault()
	if n >= trace.MaxNodes {
		return
	}
	s := &j.servers[n]
	s.down = true
	s.history = 0
	j.leaders.current = j.leaders.current.Without(n)
	j.rounds.downNodes = j.rounds.downNodes.With(n)
	j.waitingNodes.dropNode(n)
}

// onRestart records that node n starts from its disk. It need not have been down.
func (j *Judge) onRestart(n trace.Node) {
	j.rounds.countInterferingFault()
	if n >= trace.MaxNodes {
		return
	}
	s := &j.servers[n]
	s.down = false
	s.history = 0
	j.waitingNodes.blockedForever = false
	j.leaders.current = j.leaders.current.Without(n)
	j.rounds.downNodes = j.rounds.downNodes.Without(n)
	j.waitingNodes.dropNode(n)
}
