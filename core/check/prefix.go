package check

import "github.com/synodlab/synod/core/trace"

// maxReportedConflicts is the maximum number of conflicting pairs of replies that "prefix" reports.
// Scenario M-05 needs two to show what went wrong.
const maxReportedConflicts = 8

// replyLog holds the replies that showed a state to a client.
type replyLog struct {
	all            []clientReply
	countByHistory []int32 // by state: the number of replies that showed it
	diverged       bool    // there are two states of which neither is a prefix of the other
}

type clientReply struct {
	history    trace.History
	eventIndex int32
	client     trace.Node
}

func (l *replyLog) reset() {
	*l = replyLog{all: l.all[:0], countByHistory: l.countByHistory[:0]}
}

func (l *replyLog) copyFrom(o *replyLog) {
	l.all = cloneSliceInto(l.all, o.all)
	l.countByHistory = cloneSliceInto(l.countByHistory, o.countByHistory)
	l.diverged = o.diverged
}

// checkPrefixConsistency checks the property "prefix". A reply may show a state, which is the
// sequence of commands executed so far. Of any two such states, one must be a prefix of the other
// (scenarios M-05, M-20, M-27). A conflict between them also violates "reply-durable". Replies
// without a state are not checked.
func (j *Judge) checkPrefixConsistency(i int, r *trace.Record, straight bool) {
	a := clientReply{history: r.State, eventIndex: int32(i), client: r.Node}
	j.replies.diverged = j.replies.diverged || !straight
	judged := j.isPropertyEnabled(propPrefixConsistency)
	if judged {
		j.verdicts[propPrefixConsistency].applicable = true
	}
	seen := j.markApplicable(propReplyDurable)
	if j.replies.diverged &&
		((judged && j.verdicts[propPrefixConsistency].violations < maxReportedConflicts) || seen) {
		j.reportConflictingReplies(i, &a)
	}
	j.replies.all = append(j.replies.all, a)
	*growToIndex(&j.replies.countByHistory, int(r.State))++
}

// reportConflictingReplies records a violation between reply a and an earlier reply that conflicts
// with it. It prefers the latest conflicting reply to the same client, and otherwise uses the first
// conflicting reply to any client.
func (j *Judge) reportConflictingReplies(i int, a *clientReply) {
	was := j.replies.findConflicting(&j.traceLog.Histories, a)
	if was == nil {
		return
	}
	first := Party{Node: was.client, History: was.history}
	second := Party{Node: a.client, History: a.history}
	if j.isPropertyEnabled(propPrefixConsistency) &&
		j.verdicts[propPrefixConsistency].violations < maxReportedConflicts {
		j.addViolation(propPrefixConsistency, i, int(was.eventIndex),
			Finding{Kind: ConflictingReplies, First: first, Second: second})
	}
	if j.markApplicable(propReplyDurable) {
		j.addViolation(propReplyDurable, i, int(was.eventIndex),
			Finding{Kind: ReplyRetracted, First: first, Second: second})
	}
}

func (l *replyLog) findConflicting(t *trace.Histories, a *clientReply) *clientReply {
	var found *clientReply
	for k := range l.all {
		was := &l.all[k]
		if (found == nil || was.client == a.client) && !t.Comparable(was.history, a.history) {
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
	t := &j.traceLog.Histories
	counts := j.replies.countByHistory
	best := make([]int32, len(counts)) // by state: replies that show it or a prefix of it
	heaviest := int32(0)
	for h := range counts {
		if h > 0 {
			_, parent := t.Last(trace.History(h)) // parents have lower numbers
			best[h] = best[parent] + counts[h]
		}
		heaviest = max(heaviest, best[h])
	}
	return len(j.replies.all) - int(heaviest)
}
