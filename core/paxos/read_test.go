package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// read starts a read, drains the replica so that it sends its Read messages, and returns the round.
func (s *soloReplica) read() uint64 {
	round, ref := s.r.Read(s.now)
	require.Equal(s.t, Taken, ref)
	s.drain()
	return round
}

// readOK returns a ReadOK message for the given round at the replica's current ballot.
func (s *soloReplica) readOK(from NodeID, round uint64) Message {
	b := s.r.proposer.ballot
	return Message{Kind: ReadOK, From: from, To: s.r.Node(), Life: 1, Echo: 1, Era: 1, Ballot: b,
		VBallot: b, Round: round}
}

// readResults delivers m and returns the read results that it produces.
func (s *soloReplica) readResults(m Message) []Confirmed {
	s.step(m)
	return s.drain().Reads
}

// B-40: a read is confirmed only by a leadership check (a round of Read messages) that began after
// the read arrived. Another leader may have chosen an entry between an earlier round and the read.
func TestReadIsConfirmedOnlyByARoundBegunAfterIt(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.elect(1)
	first := s.read()
	require.Len(t, s.sent(Read, 1), 1)
	require.Equal(t, first, s.sent(Read, 1)[0].Round)
	second := s.read()
	require.Greater(t, second, first)
	require.Equal(t, []Confirmed{{first, 0, Never, Taken}}, s.readResults(s.readOK(1, first)))
	require.Empty(t, s.readResults(s.readOK(2, first)), "late answers to the first round")
	require.Empty(t, s.readResults(s.readOK(1, first)))
	require.Equal(t, []Confirmed{{second, 0, Never, Taken}}, s.readResults(s.readOK(2, second)))
}

// B-40, B-21: a ReadOK counts only if its ballot, its round and both incarnations match, and its
// sender has promised exactly that ballot.
func TestReadIgnoresRepliesOfAnotherRoundBallotOrIncarnation(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.elect(1)
	round := s.read()
	old := s.readOK(1, round)
	s.step(Message{Kind: Nack, From: 2, To: 0, Life: 1, Echo: 1, Ballot: s.r.Ballot(),
		VBallot: NewBallot(s.r.Ballot().Round()+1, 1, 2)})
	require.Equal(t, []Confirmed{{round, 0, 0, NotLeader}}, s.drain().Reads)
	s.elect(1)
	again := s.read()
	require.Greater(t, again, round, "a round's number is never used twice")
	require.Empty(t, s.readResults(old), "of the ballot before")
	for name, corrupt := range map[string]func(m *Message){
		"an older round":         func(m *Message) { m.Round = round },
		"a round never begun":    func(m *Message) { m.Round = again + 1 },
		"an older ballot":        func(m *Message) { m.Ballot, m.VBallot = old.Ballot, old.Ballot },
		"a higher promise":       func(m *Message) { m.VBallot += 1 << 24 },
		"a lower promise":        func(m *Message) { m.VBallot = old.Ballot },
		"another incarnation's":  func(m *Message) { m.Life = 2 },
		"to another incarnation": func(m *Message) { m.Echo = 2 },
		"of no member":           func(m *Message) { m.From = 7 },
		"at another node's ballot": func(m *Message) {
			m.Ballot = NewBallot(m.Ballot.Round(), 1, 2)
			m.VBallot = m.Ballot
		},
	} {
		m := s.readOK(1, again)
		corrupt(&m)
		require.Empty(t, s.readResults(m), name)
	}
	require.Equal(t, []Confirmed{{again, 0, Never, Taken}}, s.readResults(s.readOK(1, again)))
}

// B-40: a leader that steps down first fails all pending reads, including those whose round has not
// begun.
func TestLeaderFailsPendingReadsWhenSteppingDown(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.elect(1)
	asked := s.read()
	unasked, ref := s.r.Read(s.now)
	require.Equal(t, Taken, ref)
	b := s.r.Ballot()
	s.step(Message{Kind: Prepare, From: 2, To: 0, Life: 1, Span: Span{1, Forever},
		Ballot: NewBallot(b.Round()+1, 1, 2)})
	m := s.readOK(1, unasked)
	m.Ballot, m.VBallot = b, b
	s.step(m)
	s.drain()
	require.Greater(t, unasked, asked)
	require.Equal(t, []Confirmed{{unasked, 0, 0, NotLeader}}, s.out.Reads)
	require.Zero(t, s.countSent(Read))
	_, ref = s.r.Read(s.now)
	require.NotEqual(t, Taken, ref)
}

// B-39: a new leader serves no reads until the entries reported in phase 1 are chosen again. Before
// that, its chosen prefix may be too old to use as the read index.
func TestNewLeaderServesNoReadUntilAdoptedEntriesAreChosen(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.elect(1, Message{Span: Span{1, Forever}, VBallot: NewBallot(0, 1, 1),
		Entries: []Entry{value(9, 1, "old")}})
	_, ref := s.r.Read(s.now)
	require.Equal(t, Electing, ref)
	s.persist()
	_, ref = s.r.Read(s.now)
	require.Equal(t, Electing, ref)
	s.step(s.accepted(1, 1, 2))
	round := s.read()
	require.Equal(t, []Confirmed{{round, 1, Never, Taken}}, s.readResults(s.readOK(1, round)))
}

// B-41: each round of leadership checks has its own read index, which is the chosen prefix (commit
// index) at the start of the round.
func TestReadIndexIsTheCommitIndexAtTheStartOfItsRound(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.elect(1)
	first := s.read()
	s.propose(2)
	s.step(s.accepted(1, 1, 3))
	second := s.read()
	require.Equal(t, []Confirmed{{first, 0, Never, Taken}}, s.readResults(s.readOK(1, first)))
	require.Equal(t, []Confirmed{{second, 2, Never, Taken}}, s.readResults(s.readOK(1, second)))
}

// B-42, B-50: a read needs an accept quorum, because that overlaps every prepare quorum. A majority
// is not enough. Here a prepare quorum is 2 of 5 nodes, so even if three nodes confirm the read,
// the remaining two may have elected a new leader.
func TestReadNeedsAnAcceptQuorumAndNotAMajority(t *testing.T) {
	c := configOf(5, 0, smallLimits(), 1)
	c.Genesis.Prepare, c.Genesis.Accept = 2, 4
	s := soloOf(t, 5, c)
	s.elect(1)
	round := s.read()
	require.Empty(t, s.readResults(s.readOK(1, round)))
	require.Empty(t, s.readResults(s.readOK(2, round)), "three of five")
	require.Empty(t, s.readResults(s.readOK(2, round)), "again the same one")
	require.Len(t, s.readResults(s.readOK(3, round)), 1)
}

// B-01: a follower confirms a read only once its promise is durable, and rejects the read if it has
// promised a higher ballot.
func TestFollowerConfirmsAReadOnlyOnceItsPromiseIsDurable(t *testing.T) {
	s := newSolo(t, 3, 0)
	b := NewBallot(3, 1, 1)
	ask := Message{Kind: Read, From: 1, To: 0, Life: 1, Era: 1, Ballot: b, Round: 7}
	s.step(ask)
	s.drain()
	require.Equal(t, b, s.r.Promised())
	require.Zero(t, s.countSent(ReadOK))
	s.step(ask)
	require.Empty(t, s.drain().Send, "the repeated request waits too")
	s.persist()
	require.Equal(t, 2, s.countSent(ReadOK))
	m := s.sent(ReadOK, 1)[0]
	require.Equal(t, []uint64{uint64(b), uint64(b), 7}, []uint64{uint64(m.Ballot),
		uint64(m.VBallot), m.Round})
	low := ask
	low.From, low.Ballot = 2, NewBallot(2, 1, 2)
	s.step(low)
	s.drain()
	require.Zero(t, s.countSent(ReadOK))
	require.Equal(t, 1, s.countSent(Nack))
}

// B-44b: a new configuration suspends all reads, including pending ones, until phase 1 is complete
// in it. After that, a read needs accept quorums of both configurations. Otherwise a leader elected
// by the new members alone may already have chosen entries.
func TestNewConfigurationSuspendsReads(t *testing.T) {
	s := soloOf(t, 3, configOf(3, 0, largeLimits(), 1))
	s.elect(1)
	m := majorityOf(t, 0, 3, 4)
	_, ref := s.r.Reconfigure(1, &m)
	require.Equal(t, Taken, ref)
	s.persist()
	round := s.read()
	s.step(s.accepted(2, 1, 2))
	require.EqualValues(t, 2, s.r.Era().Era)
	_, ref = s.r.Read(s.now)
	require.Equal(t, Electing, ref)
	require.Empty(t, s.readResults(s.readOK(1, round)), "of the old configuration alone")
	require.Empty(t, s.readResults(s.readOK(3, round)), "phase 1 is not complete in the new one")
	s.promise(3, s.emptyPromise())
	require.Len(t, s.readResults(s.readOK(1, round)), 1)
	round = s.read()
	require.Empty(t, s.readResults(s.readOK(1, round)), "of the old configuration alone")
	require.Empty(t, s.readResults(s.readOK(2, round)))
	require.Len(t, s.readResults(s.readOK(4, round)), 1)
}

// B-38, B-44: a partitioned leader serves no stale read while the rest of the cluster elects
// another leader and replaces all members. Neither does any of the new leaders.
func TestLeaderServesNoStaleReadAcrossAConfigurationChange(t *testing.T) {
	w := newNetwork(t, 3, largeLimits(), 4)
	for range 3 {
		w.start(w.addNode(DiskID{byte(len(w.nodes) + 1)}))
	}
	old := w.awaitLeader()
	w.commit(5)
	w.cut = func(a, b NodeID) bool { return a == old.id || b == old.id }
	require.Equal(t, Taken, w.read(old))
	w.run(60 * millisecond)
	require.Equal(t, Leader, old.r.Role(), "it does not know yet")
	require.Equal(t, Taken, w.read(old))
	for lead := old; lead == nil || lead == old; w.run(10 * millisecond) {
		lead = w.leader()
	}
	require.Equal(t, Taken, w.reconfigure(w.leader(), 2, 2, 3, 4, 5))
	for w.nodes[3].r.Role()|w.nodes[4].r.Role()|w.nodes[5].r.Role() != Leader {
		w.run(millisecond)
		for _, nd := range w.nodes {
			if nd.r.Role() == Leader {
				w.propose(nd)
				w.read(nd) // network.completeReads checks the result
			}
		}
	}
	confirmed := w.reads
	w.cut = nil
	for range 300 {
		w.run(millisecond)
		for _, nd := range w.nodes {
			w.read(nd)
			w.propose(nd)
		}
	}
	require.Greater(t, w.reads, confirmed+100)
	require.Empty(t, old.pendingReads, "each of its reads ended")
	require.False(t, old.r.Votes())
}

// A driver may pass in messages while it is still answering the reads of the last Output.
func TestReadResultsSurviveLaterInput(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.elect(1)
	rounds := []uint64{s.read(), s.read(), s.read(), s.read()}
	s.step(s.readOK(1, rounds[0]))
	for i, next := range rounds[1:] {
		results := s.drain().Reads
		s.step(s.readOK(1, next))
		require.Equal(t, []Confirmed{{rounds[i], 0, Never, Taken}}, results)
	}

	// Losing the leadership also produces a result, which fails the read that is still pending.
	s.r.Read(s.now)
	results := s.drain().Reads
	s.step(Message{Kind: Nack, From: 2, To: 0, Life: 1, Echo: 1, Ballot: s.r.Ballot(),
		VBallot: NewBallot(s.r.Ballot().Round()+1, 1, 2)})
	require.Equal(t, []Confirmed{{rounds[3], 0, Never, Taken}}, results)
	require.Equal(t, []Confirmed{{rounds[3] + 1, 0, 0, NotLeader}}, s.drain().Reads)
}
