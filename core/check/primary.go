package check

import "github.com/synodlab/synod/core/trace"

// leaders are the nodes that act as leader or primary.
type leaders struct {
	acting Set
	since  [trace.MaxNodes]int32
	terms  pairMap // by view or ballot: its first leader, and the record that shows it
}

func (s *leaders) reset() {
	s.acting = 0
	s.terms.reset()
}

func (s *leaders) copyFrom(o *leaders) {
	s.acting, s.since = o.acting, o.since
	s.terms.copyFrom(&o.terms)
}

// onLead checks the property "one-primary": no two nodes act as primary of the same view (term),
// whose number is r.Ballot. If the protocol has no views, no two nodes may act as primary at the
// same time. A node then counts as primary until it steps down or crashes, even while it is paused
// or partitioned. See scenarios K-07 to K-10, K-14, K-39, T-03 and L-01.
func (j *Judge) onLead(i int, r *trace.Record) {
	if r.Node >= trace.MaxNodes {
		return
	}
	others := j.leaders.acting.Without(r.Node)
	j.leaders.acting = j.leaders.acting.With(r.Node)
	j.leaders.since[r.Node] = int32(i)
	if !j.markApplicable(propOnePrimary) {
		return
	}
	if r.Ballot == trace.NoNumber {
		if others != 0 {
			n := others.first()
			j.addViolation(propOnePrimary, i, int(j.leaders.since[n]),
				n, " and ", r.Node, " both act as primary")
		}
		return
	}
	term := j.leaders.terms.get(r.Ballot, 0)
	if term == nil {
		j.leaders.terms.add(r.Ballot, 0, pairEntry{number: int64(r.Node), event: int32(i)})
		return
	}
	if n := trace.Node(term.number); n != r.Node {
		j.addViolation(propOnePrimary, i, int(term.event),
			n, " and ", r.Node, " both act as primary of ", r.Ballot)
	}
}

// Leaders returns the nodes that act as leader or primary now.
func (j *Judge) Leaders() Set { return j.leaders.acting }
