package check

import "github.com/synodlab/synod/core/trace"

// maxReportedPairs is the maximum number of conflicting pairs of replies that "prefix" reports.
// Scenario M-05 needs two to show what went wrong.
const maxReportedPairs = 8

// answers holds the replies that showed a state to a client.
type answers struct {
	list     []answer
	count    []int32 // by state: the number of replies that showed it
	diverged bool    // there are two states of which neither is a prefix of the other
}

type answer struct {
	state trace.History
	event int32
	to    trace.Node
}

func (s *answers) reset() { *s = answers{list: s.list[:0], count: s.count[:0]} }

func (s *answers) copyFrom(o *answers) {
	s.list, s.count = copyInto(s.list, o.list), copyInto(s.count, o.count)
	s.diverged = o.diverged
}

// checkPrefix checks the property "prefix". A reply may show a state, which is the sequence of
// commands executed so far. Of any two such states, one must be a prefix of the other (scenarios
// M-05, M-20, M-27). A conflict between them also violates "reply-durable". Replies without a state
// are not checked.
func (j *Judge) checkPrefix(i int, r *trace.Record, straight bool) {
	a := answer{state: r.State, event: int32(i), to: r.Node}
	j.answers.diverged = j.answers.diverged || !straight
	judged := j.isEnabled(propPrefix)
	if judged {
		j.verdicts[propPrefix].applicable = true
	}
	seen := j.markApplicable(propReplyDurable)
	if j.answers.diverged &&
		(judged && j.verdicts[propPrefix].violations < maxReportedPairs || seen) {
		j.failPrefix(i, &a)
	}
	j.answers.list = append(j.answers.list, a)
	*elementAt(&j.answers.count, int(r.State))++
}

// failPrefix records a violation between reply a and an earlier reply that conflicts with it. It
// prefers the latest conflicting reply to the same client, and otherwise uses the first conflicting
// reply to any client.
func (j *Judge) failPrefix(i int, a *answer) {
	was := j.answers.contradictedBy(&j.log.Histories, a)
	if was == nil {
		return
	}
	if j.isEnabled(propPrefix) && j.verdicts[propPrefix].violations < maxReportedPairs {
		j.addViolation(propPrefix, i, int(was.event),
			was.to, " was shown ", was.state, ", ", a.to, " is shown ", a.state)
	}
	if j.markApplicable(propReplyDurable) {
		j.addViolation(propReplyDurable, i, int(was.event), was.to, " was shown ", was.state,
			", and the service now shows ", a.state)
	}
}

func (s *answers) contradictedBy(t *trace.Histories, a *answer) *answer {
	var found *answer
	for k := range s.list {
		was := &s.list[k]
		if (found == nil || was.to == a.to) && !t.Comparable(was.state, a.state) {
			found = was
		}
	}
	return found
}

// RolledBack returns the minimum number of replies that would have to be withdrawn so that all
// remaining replies fit a single order of commands (M-28). The states that the replies show form a
// tree of prefixes. The replies that can stay lie on one path from the root, namely the path with
// the most replies.
func (j *Judge) RolledBack() int {
	t := &j.log.Histories
	counts := j.answers.count
	best := make([]int32, len(counts)) // by state: replies that show it or a prefix of it
	heaviest := int32(0)
	for h := range counts {
		if h > 0 {
			_, parent := t.Last(trace.History(h)) // parents have lower numbers
			best[h] = best[parent] + counts[h]
		}
		heaviest = max(heaviest, best[h])
	}
	return len(j.answers.list) - int(heaviest)
}
