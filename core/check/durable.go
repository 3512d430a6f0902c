package check

import "github.com/synodlab/synod/core/trace"

// checkReplyDurable checks the property "reply-durable" when a server executes a command: a state
// that a client has seen in a reply is never lost. A state is a sequence of executed commands.
// Every state that a server reaches later must either extend the one in the reply or be a prefix of
// it. A prefix is allowed because a lagging server can still catch up. Replies without a state are
// not checked. See scenarios M-20, M-34, M-44, M-51, K-05 and K-40.
func (j *Judge) checkReplyDurable(i int, r *trace.Record, state trace.History) {
	if j.repliedHistory.len() == 0 || !j.markApplicable(propReplyDurable) ||
		j.arePrefixConsistent(j.repliedHistory.fullSequence(), state) {
		return
	}
	j.reportReplyNotDurable(i, r.Node, state)
}

// checkReplyDurableAtRunEnd checks "reply-durable" at the end of the run. It checks the state of
// every server that is up, even one that has executed nothing since the client's reply. A server
// that is down has an empty state.
func (j *Judge) checkReplyDurableAtRunEnd() {
	if j.repliedHistory.len() == 0 {
		return
	}
	for n := range trace.Node(trace.MaxNodes) {
		s := &j.servers[n]
		if j.markApplicable(propReplyDurable) &&
			!j.arePrefixConsistent(j.repliedHistory.fullSequence(), s.history) {
			j.reportReplyNotDurable(int(s.lastHistoryChangeEvent), n, s.history)
		}
	}
}

// reportReplyNotDurable reports that the state of node n contradicts a state that a client was
// shown.
func (j *Judge) reportReplyNotDurable(event int, n trace.Node, state trace.History) {
	answer, client := j.repliedHistory.findDivergence(&j.traceLog.Histories, state)
	j.addViolation(propReplyDurable, event, answer, Finding{
		Kind:   ReplyNotExecuted,
		First:  Party{Node: client, History: j.repliedHistory.fullSequence()},
		Second: Party{Node: n, History: state},
	})
}
