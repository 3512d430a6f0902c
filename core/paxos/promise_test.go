package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// B-24: a promise that is split into several messages counts only when they cover all requested
// slots. The first message says nothing about later slots, where the acceptor may hold a chosen
// value.
func TestMultipartPromiseIsNotCountedUntilItsLastPartArrives(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.campaign()
	b := NewBallot(0, 1, 2)
	first := Message{Span: Span{1, 2}, VBallot: b, Entries: []Entry{value(9, 1, "a")}}
	second := Message{Span: Span{2, 5}}
	last := Message{Span: Span{5, Forever}, VBallot: b, Entries: []Entry{value(9, 5, "e")}}
	for _, part := range []Message{first, second, first, second} {
		s.promise(1, part)
		require.Equal(t, Candidate, s.r.Role())
	}
	s.promise(2, last)
	require.Equal(t, Candidate, s.r.Role(), "parts from different nodes do not add up")
	s.promise(1, last)
	require.Equal(t, Leader, s.r.Role())
	s.drain()
	accept := s.sent(Accept, 1)
	require.Len(t, accept, 2, "four entries fill a batch")
	require.Equal(t, "e", string(accept[1].Entries[0].Data))
}

// B-24: if one message of a promise is missing, the later ones do not complete the promise.
func TestMultipartPromiseIsIncompleteWhileAnEarlierPartIsMissing(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.campaign()
	s.promise(1, Message{Span: Span{3, Forever}})
	require.Equal(t, Candidate, s.r.Role())
	s.promise(1, Message{Span: Span{1, 3}})
	require.Equal(t, Candidate, s.r.Role(), "the later part did not count, and is asked for again")
	s.now += 20 * millisecond
	s.r.Tick(s.now)
	s.drain()
	require.Equal(t, Span{3, Forever}, s.sent(Prepare, 1)[0].Span)
	s.promise(1, Message{Span: Span{3, Forever}})
	require.Equal(t, Leader, s.r.Role())
}

// A promise may be split into several messages. If some are missing when the last one arrives, the
// candidate immediately asks for them. It asks again only if more of the promise has arrived since.
func TestMissingPromisePartsAreRequestedImmediately(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.campaign()
	asked := func() (spans []Span) {
		s.drain()
		require.Empty(t, s.sent(Prepare, 2))
		for _, m := range s.sent(Prepare, 1) {
			spans = append(spans, m.Span)
		}
		return spans
	}
	first, second, last := Span{1, 3}, Span{3, 6}, Span{6, Forever}
	for _, x := range []struct {
		part Span
		asks []Span
	}{
		{last, []Span{{1, Forever}}},
		{last, nil}, // the promise has not grown
		{first, []Span{{3, Forever}}},
		{first, nil},
		{second, nil}, // the following parts may still be in flight
		{second, nil},
	} {
		s.promise(1, Message{Span: x.part})
		require.Equal(t, Candidate, s.r.Role())
		require.Equal(t, x.asks, asked(), x.part)
	}
	s.promise(1, Message{Span: last})
	require.Equal(t, Leader, s.r.Role())
}

// A promise may report an entry that is too far ahead for the candidate to store. That entry is
// never silently dropped: the promise counts only after the candidate has caught up far enough.
func TestPromiseWithAVoteTooFarAheadCountsOnlyAfterCatchUp(t *testing.T) {
	s := newSolo(t, 3, 0) // it can hold slots 1 to 16
	s.campaign()
	far := Message{Span: Span{17, Forever}, VBallot: NewBallot(0, 1, 1),
		Entries: []Entry{value(9, 17, "q")}}
	s.promise(1, Message{Span: Span{1, 17}})
	s.promise(1, far)
	require.Equal(t, Candidate, s.r.Role())
	s.stepChosen(1, value(9, 1, "a"))
	s.drain()
	s.promise(1, far)
	require.Equal(t, Leader, s.r.Role())
	s.persist()
	var e Entry
	require.Equal(t, s.r.Ballot(), s.r.Accepted(17, &e))
	require.Equal(t, "q", string(e.Data))
}

// B-16, B-17, B-21: a promise counts only if it comes from a voter and replies to exactly the
// current Prepare.
func TestPromiseForAnotherPrepareDoesNotCount(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.campaign()
	first := s.r.Ballot()
	s.step(Message{Kind: Nack, From: 2, To: 0, Life: 1, Echo: 1, Ballot: first,
		VBallot: NewBallot(first.Round()+3, 1, 2)})
	s.campaign()
	require.Greater(t, s.r.Ballot(), first)
	for name, corrupt := range map[string]func(m *Message){
		"of the ballot before":     func(m *Message) { m.Ballot = first },
		"to another incarnation":   func(m *Message) { m.Echo = 2 },
		"from another incarnation": func(m *Message) { m.Life = 2 },
		"of no member":             func(m *Message) { m.From = 5 },
		"of itself":                func(m *Message) { m.From = 0 },
		"above its own ballot": func(m *Message) {
			m.VBallot, m.Entries = m.Ballot+1, []Entry{value(9, 1, "x")}
		},
		"at its own ballot, at which nothing was proposed": func(m *Message) {
			m.VBallot, m.Entries = m.Ballot, []Entry{value(9, 1, "x")}
		},
	} {
		m := s.emptyPromise()
		m.Kind, m.From, m.To, m.Life, m.Echo, m.Ballot, m.Era = Promise, 1, 0, 1, 1, s.r.Ballot(), 1
		corrupt(&m)
		s.step(m)
		require.Equal(t, Candidate, s.r.Role(), name)
	}
	s.promise(1, s.emptyPromise())
	require.Equal(t, Leader, s.r.Role())
}

// B-18, B-13: a repeated Prepare gets an identical reply until an entry is accepted at its ballot,
// and no reply afterwards. It also gets no reply while the first one may still be in flight, unless
// the candidate reports a lost part.
func TestRepeatedPrepareNeverGetsADifferentPromise(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.step(s.accept(1, NewBallot(1, 1, 1), 1, 0, "a", "b"))
	s.persist()
	b := NewBallot(2, 1, 2)
	ask := Message{Kind: Prepare, From: 2, To: 0, Life: 1, Era: 1, Ballot: b,
		Span: Span{1, Forever}}
	promised := func() (bytes []byte) {
		for _, m := range s.drain().Send {
			require.Equal(t, Promise, m.Kind)
			bytes = AppendMessage(bytes, &m)
		}
		return bytes
	}
	s.step(ask)
	s.step(ask)
	require.Empty(t, promised(), "a repeated request also waits for the record")
	s.step(ask)
	require.Empty(t, promised())
	s.r.Persisted(s.r.Written())
	first := promised()
	require.NotEmpty(t, first)
	s.step(ask)
	require.Empty(t, promised(), "the first reply may be in flight")
	lost := ask
	lost.Round = flagPromiseIncomplete
	s.step(lost)
	require.Equal(t, first, promised())
	s.now += s.r.config.Election
	s.step(ask)
	require.Equal(t, first, promised())
	s.step(s.accept(2, b, 1, 0, "a"))
	s.persist()
	s.step(ask)
	require.Zero(t, len(s.drain().Send))
	require.EqualValues(t, 4, s.r.Counter(DropRepeated), "three while the reply was in flight")
}

// B-15: a restarted leader remembers its old ballot only as a promise. It ignores replies to that
// ballot, and campaigns with a higher one.
func TestRestartedLeaderDoesNotResumeItsBallot(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.elect(1)
	old := s.r.Ballot()
	c := configOf(3, 0, smallLimits(), 2)
	r, err := Open(&c)
	require.NoError(t, err)
	format := Record{Kind: Format, LSN: 1, Entries: s.r.journal.diskIdentityAsEntries()}
	require.NoError(t, r.Replay(&format))
	require.NoError(t, r.Replay(&Record{Kind: Promised, LSN: 2, Ballot: old}))
	r.Start(0)
	again := &soloReplica{t: t, clusterSize: 3, r: r}
	again.persist()
	require.Equal(t, Follower, r.Role())
	late := again.emptyPromise()
	late.Kind, late.From, late.To, late.Life, late.Echo, late.Ballot = Promise, 1, 0, 1, 1, old
	again.step(late)
	require.Equal(t, Follower, r.Role())
	again.step(Message{Kind: Accepted, From: 1, To: 0, Life: 1, Echo: 1, Era: 1, Ballot: old,
		Span: Span{1, 2}})
	require.Zero(t, r.Prefix())
	again.campaign()
	require.Equal(t, Candidate, r.Role())
	require.Greater(t, r.Ballot(), old)
}

// An Accepted reply covers only consecutive slots at exactly its ballot. Acknowledging slots 1 to
// 16 while slot 7 has an older ballot would let the leader count a vote that was never cast.
func TestAcknowledgmentStopsAtASlotWithAnOlderBallot(t *testing.T) {
	limits := smallLimits()
	limits.BatchEntries = 16
	s := soloOf(t, 3, configOf(3, 0, limits, 1))
	old, b := NewBallot(1, 1, 1), NewBallot(2, 1, 2)
	x := []string{"x", "x", "x", "x", "x", "x", "x", "x", "x"}
	s.step(s.accept(1, old, 7, 0, "old"))
	s.step(s.accept(2, b, 1, 0, x[:6]...))
	s.step(s.accept(2, b, 8, 0, x...))
	s.persist()
	got := s.sent(Accepted, 2)
	require.Len(t, got, 1)
	require.Equal(t, Span{1, 7}, got[0].Span)
	s.step(s.accept(2, b, 7, 0, "new"))
	s.persist()
	require.Equal(t, Span{1, 17}, s.sent(Accepted, 2)[0].Span)
}

// The leader counts an acknowledgment only if its slots directly follow those that the acceptor has
// already acknowledged, or start at the first undecided slot. An acknowledgment of slots 3 and 4
// says nothing about slots 1 and 2.
func TestLeaderIgnoresAnAcknowledgmentThatSkipsSlots(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.elect(1)
	s.propose(4)
	s.step(s.accepted(1, 3, 5))
	require.Zero(t, s.r.Prefix())
	s.step(s.accepted(1, 1, 3))
	require.EqualValues(t, 2, s.r.Prefix())
	s.step(s.accepted(1, 3, 5))
	require.EqualValues(t, 4, s.r.Prefix())
	s.step(s.accepted(2, 1, 99))
	require.EqualValues(t, 4, s.r.Prefix(), "nor one of slots that were never proposed")
}

// B-28: when a leader announces its chosen prefix (commit index), a follower marks as chosen only
// the consecutive entries that it accepted at exactly that leader's ballot.
func TestCommitIndexConfirmsOnlyEntriesOfTheLeadersBallot(t *testing.T) {
	s := newSolo(t, 3, 0)
	old, b := NewBallot(1, 1, 1), NewBallot(2, 1, 2)
	s.step(s.accept(1, old, 2, 0, "old"))
	s.step(s.accept(2, b, 1, 0, "a"))
	s.step(s.accept(2, b, 3, 0, "c"))
	s.persist()
	s.step(Message{Kind: Chosen, From: 2, To: 0, Life: 1, Era: 1, Ballot: b, Chosen: 3})
	require.EqualValues(t, 1, s.r.Prefix())
	s.step(s.accept(2, b, 2, 3, "b"))
	require.EqualValues(t, 3, s.r.Prefix())
	require.Equal(t, "b", string(s.drain().Chosen[1].Data))
}

// A candidate that must catch up first asks about the same slots until it has done so.
func TestAcceptorIgnoresALaggingCandidatesImmediatePrepareRetry(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.stepChosen(1, value(1, 1, "a"))
	s.persist()
	ask := Message{Kind: Prepare, From: 2, To: 0, Life: 1, Era: 1, Ballot: NewBallot(2, 1, 2),
		Span: Span{1, Forever}}
	replies := func() int {
		s.step(ask)
		s.drain()
		n := s.countSent(Promise)
		s.r.Persisted(s.r.Written())
		s.drain()
		return n + s.countSent(Promise)
	}
	require.Equal(t, 1, replies())
	require.Zero(t, replies())
	s.now += 300 * millisecond
	require.Equal(t, 1, replies(), "the first reply may have been lost")
}
