package paxos

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// soloWithWitness returns node 0 of a cluster with two replicas and the witness 2.
func soloWithWitness(t *testing.T, lease Time) *soloReplica {
	c := configOf(3, 0, smallLimits(), 1)
	c.Genesis.Founders[2], c.Lease = WitnessDisk(7), lease
	return soloOf(t, 3, c)
}

// witnessTable is the storage of a witness that is reopened for each message.
type witnessTable struct {
	t    *testing.T
	rows [64][]byte
	puts int
}

func (w *witnessTable) Next(s Slot) (Slot, []byte) {
	for ; s < Slot(len(w.rows)); s++ {
		if w.rows[s] != nil {
			return s, w.rows[s]
		}
	}
	return 0, nil
}

func (w *witnessTable) Put(s Slot, row []byte) { w.rows[s], w.puts = slices.Clone(row), w.puts+1 }

const threeVotesBytes = 3 * (RecordHeaderBytes + EntryHeaderBytes + 1)

func (w *witnessTable) deliver(m Message) (answers []Message) {
	witness, err := OpenWitness(smallLimits(), threeVotesBytes, w)
	require.NoError(w.t, err)
	m.From, m.To, m.Life = m.Ballot.Node(), 2, 1
	witness.Step(0, defaultElectionTimeout, &m, func(m *Message) { answers = append(answers, *m) })
	return answers
}

func oneAccept(b Ballot, s Slot) Message {
	return Message{Kind: Accept, Ballot: b, Span: Span{s, s + 1}, Chosen: s - 1,
		Entries: []Entry{value(1, uint64(s), "x")}}
}

func TestWitnessPersistsAndHonorsEachVote(t *testing.T) {
	low, high := NewBallot(1, 1, 0), NewBallot(2, 1, 1)
	for answer, m := range map[Kind]Message{Accepted: oneAccept(high, 1),
		Promise: {Kind: Prepare, Ballot: high, Span: Span{1, Forever}},
		ReadOK:  {Kind: Read, Ballot: high, Round: 1}} {
		w := &witnessTable{t: t}
		for range 2 {
			w.puts = 0
			require.Equal(t, answer, w.deliver(m)[0].Kind)
			require.Positive(t, w.puts)
		}
		require.Equal(t, Nack, w.deliver(oneAccept(low, 1))[0].Kind)
		require.Equal(t, Nack, w.deliver(Message{Kind: Read, Ballot: low})[0].Kind)
	}
}

func TestWitnessLimitsItsStorageAndNeverReportsDeletedVotes(t *testing.T) {
	w := &witnessTable{t: t}
	for s := Slot(30); s < 40; s++ {
		require.Equal(t, Span{s, s + 1}, w.deliver(oneAccept(NewBallot(1, 1, 0), s))[0].Span)
		require.LessOrEqual(t, len(slices.Concat(w.rows[1:]...)), threeVotesBytes)
	}
	require.Empty(t, w.deliver(Message{Kind: Fetch, Span: Span{36, 50}}))
	require.Equal(t, Span{37, 39}, w.deliver(Message{Kind: Fetch, Span: Span{37, 50}})[0].Span)
	prepare := func(prefix Slot) []Message {
		return w.deliver(Message{Kind: Prepare, Ballot: NewBallot(2, 1, 1), Chosen: prefix,
			Span: Span{prefix + 1, Forever}})
	}
	require.Empty(t, prepare(35))
	require.Zero(t, prepare(36)[0].Span.Len())
	require.Len(t, prepare(38)[0].Entries, 1)

	w.rows[39] = w.rows[39][:9]
	_, err := OpenWitness(smallLimits(), threeVotesBytes, w)
	require.ErrorIs(t, err, errCorruptWitnessStorage)
}

func TestWitnessKeepsUndecidedVotesBeyondItsSizeLimit(t *testing.T) {
	w := &witnessTable{t: t}
	for s := Slot(1); s <= 4; s++ {
		m := oneAccept(NewBallot(1, 1, 0), s)
		m.Chosen = 0
		w.deliver(m)
	}
	require.Greater(t, len(slices.Concat(w.rows[1:]...)), threeVotesBytes)

	answers := w.deliver(Message{Kind: Prepare, Ballot: NewBallot(2, 1, 1), Span: Span{1, Forever}})
	require.NotEmpty(t, answers, "the surviving replica needs this promise")
	require.EqualValues(t, 1, answers[0].Span.Lo)
	require.NotEmpty(t, answers[0].Entries)
}

func TestReplicaLearnsTheHigherBallotOfItsOwnAndTheWitnessVote(t *testing.T) {
	for round, want := range map[uint64]string{1: "own", 3: "its"} {
		s := soloWithWitness(t, 0)
		s.step(s.accept(1, NewBallot(2, 1, 1), 1, 0, "own", "gap"))
		s.persist()
		s.step(Message{Kind: Promise, From: 2, Life: 1, Echo: 1, VBallot: NewBallot(round, 1, 1),
			Span: Span{1, 4}, Chosen: 3, Entries: []Entry{value(1, 1, "its")}})
		chosen := s.drain().Chosen
		require.Len(t, chosen, 2, "neither has a vote in slot 3")
		require.Equal(t, want, string(chosen[0].Data))
		require.Equal(t, "gap", string(chosen[1].Data))
	}
}

func TestWipedNodeCannotCatchUpFromWitnessVotes(t *testing.T) {
	c := soloWithWitness(t, 0).r.config
	c.Disk, c.Life = DiskID{99}, 0
	s := soloOf(t, 3, c)
	s.step(Message{Kind: Promise, From: 2, Life: 1, VBallot: NewBallot(1, 1, 1),
		Span: Span{1, 2}, Chosen: 1, Entries: []Entry{value(1, 1, "old")}})
	require.Zero(t, s.r.Prefix(), "the two machines may have chosen another value since")
}

func TestWitnessNeitherLeadsNorGrantsALeaseNorDecidesAlone(t *testing.T) {
	s := soloWithWitness(t, 200*millisecond)
	s.elect(1)
	require.Equal(t, Malformed, s.r.Transfer(2))

	round, _ := s.r.Read(s.now)
	s.drain()
	s.step(Message{Kind: ReadOK, From: 2, Life: 1, Echo: 1, Ballot: s.r.Ballot(),
		VBallot: s.r.Ballot(), Round: round})
	require.Len(t, s.drain().Reads, 1)
	require.False(t, s.r.holdsLease())

	alone, err := Majority(s.r.Voter(2, WitnessDisk(7)))
	require.NoError(t, err)
	_, refusal := s.r.Reconfigure(1, &alone)
	require.Equal(t, Malformed, refusal)
}

func TestWitnessIsUsedWhenALiveReplicaStopsVoting(t *testing.T) {
	s := soloWithWitness(t, 0)
	s.elect(1)
	s.propose(1)
	began := s.now
	for len(s.sent(Accept, 2)) == 0 {
		s.now += s.r.config.Beat
		s.step(s.heartbeat(1, statusDiskBusy))
		s.r.Tick(s.now)
		s.drain()
		require.Less(t, s.now-began, s.r.config.Election)
	}
	require.Greater(t, s.now-began, s.r.config.Election/2)
}

// Each read round costs the witness a write, and could not earn the leader a lease.
func TestIdleLeaderWithAWitnessDoesNotRequestALease(t *testing.T) {
	s := soloWithWitness(t, 200*millisecond)
	s.elect(1)
	s.persist()
	s.step(s.accepted(1, 1, 2))
	s.persist()
	require.True(t, s.r.knowsAllChosenEntries())
	s.wait(s.r.config.Election, 0, func() {})
	require.Equal(t, Leader, s.r.Role())
	require.Zero(t, s.r.readRounds.lastRound)
}

// A witness answers each Prepare with all of its votes, which could fill a slow link.
func TestCandidateBacksOffPreparesToAWitness(t *testing.T) {
	s := soloWithWitness(t, 0)
	s.campaign()
	var askedAt []Time
	for end := s.now + 4*s.r.config.Election; s.now < end; s.now += s.r.config.Beat {
		s.heartbeats(0)
		s.r.Tick(s.now)
		s.drain()
		if len(s.sent(Prepare, 2)) > 0 {
			askedAt = append(askedAt, s.now)
		}
	}
	require.Equal(t, Candidate, s.r.Role())
	n := len(askedAt)
	require.GreaterOrEqual(t, n, 2)
	require.GreaterOrEqual(t, askedAt[n-1]-askedAt[n-2], s.r.config.Election)
}

// A replica with a new disk cannot use the witness's votes, and so repeats its Fetch forever. That
// must not keep the other replica from catching up.
func TestWitnessThrottlesRepliesPerReplica(t *testing.T) {
	table := &witnessTable{t: t}
	table.deliver(oneAccept(NewBallot(1, 1, 0), 1))
	table.deliver(oneAccept(NewBallot(1, 1, 0), 2))
	w, err := OpenWitness(smallLimits(), threeVotesBytes, table)
	require.NoError(t, err)
	var answered []NodeID
	for _, from := range []NodeID{1, 0, 1, 0} {
		w.Step(0, defaultElectionTimeout,
			&Message{Kind: Fetch, From: from, To: 2, Span: Span{1, 2}},
			func(m *Message) { answered = append(answered, m.To) })
	}
	require.Equal(t, []NodeID{1, 0}, answered)
}

// witnessRecovery starts node 0 and the witness of a cluster whose other replica has failed as the
// leader. The witness has a full batch in each of the slots 15 to 28, which fills its memory. Node
// 0 has such votes in the slots up to own. witnessRecovery returns how long node 0 takes to become
// the leader, and then to get those slots chosen.
func witnessRecovery(t *testing.T, rules uint8, own Slot) (phase1, phase2 Time) {
	limits := Limits{Window: 32, EntryBytes: 1 << 10, WindowBytes: 15 << 10, BatchEntries: 4,
		BatchBytes: 1 << 10}
	w := newScriptedCluster(t, 3, 2, limits, func(c *Config) {
		c.Genesis.Founders[2] = WitnessDisk(7)
		c.setRulesVersion(rules)
	})
	var err error
	w.witness, err = OpenWitness(limits, 1<<20, memWitnessStore{})
	require.NoError(t, err)
	w.witnessID, w.nodes[1].down = 2, true
	accept := func(to NodeID, first, last Slot) {
		for s := first; s <= last; s++ {
			m := oneAccept(NewBallot(1, 1, 1), s)
			m.From, m.To, m.Life, m.Era, m.Chosen = 1, to, 1, 1, 0
			m.Entries[0].Data = make([]byte, limits.EntryBytes)
			w.inFlight = append(w.inFlight, m)
		}
	}
	accept(0, 1, own)
	accept(2, 15, 28)
	r := w.nodes[0].r
	until := func(done func() bool) Time {
		began := w.now
		for ; !done(); w.run(1) {
			require.Less(t, w.now, 100*r.config.Election)
		}
		return w.now - began
	}
	until(func() bool { return r.Role() == Candidate })
	return until(func() bool { return r.Role() == Leader }),
		until(func() bool { return r.Prefix() >= own })
}

func TestCandidateDoesNotBackOffFromAWitnessThatReportsNewVotes(t *testing.T) {
	slow, _ := witnessRecovery(t, 0, 0)
	fast, _ := witnessRecovery(t, 1, 0)
	t.Logf("%d ms with rules 0, %d ms with rules 1", slow/millisecond, fast/millisecond)
	require.Greater(t, slow, 1000*millisecond, "nearly an election timeout for each batch")
	require.LessOrEqual(t, fast, 140*millisecond, "a heartbeat interval for each batch")
}

func TestRecoveryIsNotSlowedByAWitnessWithFullStorage(t *testing.T) {
	_, slow := witnessRecovery(t, 0, 14)
	_, fast := witnessRecovery(t, 1, 14)
	t.Logf("%d ms with rules 0, %d ms with rules 1", slow/millisecond, fast/millisecond)
	require.Greater(t, slow, 130*millisecond, "a retransmission for each slot")
	require.Less(t, fast, 10*millisecond)
}
