package protocols

import "github.com/synodlab/synod/core/sim"

// maxLearnerTallies is the number of proposals whose votes a learner remembers. It forgets the
// lowest-numbered one first.
const maxLearnerTallies = 4

// countVote counts a vote if this node is a learner, and learns the value once a quorum has voted
// for it.
func (t *textbookPaxosNode) countVote(m *sim.Message, out *sim.Out) {
	isLearner := t.runConfig.Roles[t.self]&sim.Learner != 0 || t.learnRule == "all"
	if !isLearner || m.N == sim.NoNumber || m.V == 0 ||
		t.runConfig.Roles[m.From]&sim.Acceptor == 0 {
		return
	}
	if v := t.addVote(m); v != nil && v.votes.hasQuorum(t.acceptQuorum, t.countsDuplicateReplies) {
		t.learn(v.value, out)
	}
}

// addVote adds m to the tally for its value and number, and returns that tally. It returns nil if
// the number is too low to be remembered.
func (t *textbookPaxosNode) addVote(m *sim.Message) *voteTally {
	for i := range t.voteTallies {
		x := &t.voteTallies[i]
		// Votes for the same value under different numbers must not be added up (B-20).
		if x.value == m.V && (x.ballot == m.N || t.countsAcrossBallots) {
			x.ballot = max(x.ballot, m.N)
			x.votes.add(m.From)
			return x
		}
	}

	if len(t.voteTallies) < maxLearnerTallies {
		t.voteTallies = append(t.voteTallies, voteTally{ballot: sim.NoNumber})
	}
	low := &t.voteTallies[0]
	for i := range t.voteTallies {
		if t.voteTallies[i].ballot < low.ballot {
			low = &t.voteTallies[i]
		}
	}
	if low.ballot > m.N {
		return nil
	}

	*low = voteTally{ballot: m.N, value: m.V}
	low.votes.add(m.From)
	return low
}

// learn records the chosen value in memory and on disk (L-20), and answers the waiting clients.
func (t *textbookPaxosNode) learn(v sim.Value, out *sim.Out) {
	if t.chosenValue != 0 || v == 0 {
		return
	}
	if t.durableFields[durableFieldChosenValue] {
		out.Write(diskFieldChosenValue, t.runConfig.Log.Names.Bytes(v))
	}
	t.setChosen(v, out)
}

// failWaitingCommands reports to the waiting clients that their commands failed. This is
// deliberately wrong, because the commands may still be chosen (B-22).
func (t *textbookPaxosNode) failWaitingCommands(out *sim.Out) {
	for _, w := range t.waitingCommands {
		if client, _ := t.runConfig.Command(w); client != sim.NoNode {
			m := sim.NewMessage(msgReply)
			m.V = w
			m.VA = t.runConfig.Log.Names.Of("failed")
			out.Send(client, m)
		}
	}
	t.waitingCommands = nil
}
