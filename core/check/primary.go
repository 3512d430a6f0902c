package check

import "github.com/synodlab/synod/core/trace"

// leaderTracker tracks the nodes that act as leader or primary.
type leaderTracker struct {
	current        Set
	electionEvents [trace.MaxNodes]int32
	leaderByTerm   intPairMap // by view or ballot: its first leader, and the record that shows it
}

func (t *leaderTracker) reset() {
	t.current = 0
	t.leaderByTerm.reset()
}

func (t *leaderTracker) copyFrom(o *leaderTracker) {
	t.current = o.current
	t.electionEvents = o.electionEvents
	t.leaderByTerm.copyFrom(&o.leaderByTerm)
}

// onBecomeLeader checks the property "one-primary": no two nodes act as primary of the same view
// (term), whose number is r.Ballot. If the protocol has no views, no two nodes may act as primary
// at the same time. A node then counts as primary until it steps down or crashes, even while it is
// paused or partitioned. See scenarios K-07 to K-10, K-14, K-39, T-03 and L-01.
func (j *Judge) onBecomeLeader(i int, r *trace.Record) {
	if r.Node >= trace.MaxNodes {
		return
	}

	others := j.leaders.current.Without(r.Node)
	j.leaders.current = j.leaders.current.With(r.Node)
	j.leaders.electionEvents[r.Node] = int32(i)
	if !j.markApplicable(propOnePrimary) {
		return
	}

	if r.Ballot == trace.NoNumber {
		if others != 0 {
			n := others.lowestNode()
			j.addViolation(propOnePrimary, i, int(j.leaders.electionEvents[n]), Finding{
				Kind:   TwoPrimaries,
				First:  Party{Node: n},
				Second: Party{Node: r.Node},
			})
		}
		return
	}

	term := j.leaders.leaderByTerm.get(r.Ballot, 0)
	if term == nil {
		j.leaders.leaderByTerm.add(r.Ballot, 0,
			intPairMapEntry{value: int64(r.Node), eventIndex: int32(i)})
		return
	}
	if n := trace.Node(term.value); n != r.Node {
		j.addViolation(propOnePrimary, i, int(term.eventIndex), Finding{
			Kind:   TwoPrimariesOfView,
			First:  Party{Node: n},
			Second: Party{Node: r.Node},
			Slot:   r.Ballot,
		})
	}
}

// Leaders returns the nodes that act as leader or primary now.
func (j *Judge) Leaders() Set { return j.leaders.current }
