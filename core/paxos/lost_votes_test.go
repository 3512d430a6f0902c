package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	lowBallot  = NewBallot(1, 1, 2)
	lostBallot = NewBallot(2, 1, 1)
)

// withLostVote returns a replica that voted in slots 1 to 3, and has lost its vote in slot 2.
func withLostVote(t *testing.T, n int, c Config) *soloReplica {
	var format Record
	soloOf(t, n, c).r.Header(&format)
	r, err := Open(&c)
	require.NoError(t, err)
	for _, rec := range []Record{format,
		{Kind: Accepted, Ballot: lowBallot, Span: Span{1, 4},
			Entries: []Entry{value(9, 1, "a"), value(9, 2, "outdated"), value(9, 3, "c")}},
		{Kind: Unreadable, Ballot: lostBallot, Span: Span{2, 3}},
	} {
		require.NoError(t, r.Replay(&rec))
		r.Drain()
	}
	r.Start(0)
	s := &soloReplica{t: t, clusterSize: n, r: r}
	s.persist()
	return s
}

func damagedSolo(t *testing.T, n int) *soloReplica {
	return withLostVote(t, n, configOf(n, 0, smallLimits(), 1))
}

// promisedSpans sends a Prepare, and returns the slots that the parts of the promise cover.
func (s *soloReplica) promisedSpans(b Ballot) (spans []Span) {
	s.step(Message{Kind: Prepare, From: b.Node(), To: s.r.Node(), Life: 1, Era: 1, Ballot: b,
		Span: Span{s.r.Prefix() + 1, Forever}})
	for s.persist(); s.countSent(Promise) > 0; s.drain() {
		for _, m := range s.sent(Promise, b.Node()) {
			spans = append(spans, m.Span)
		}
	}
	return spans
}

func TestPromiseOmitsASlotWhoseVoteWasLostToDiskDamage(t *testing.T) {
	s := damagedSolo(t, 3)
	require.Equal(t, lostBallot, s.r.Promised(), "a lost vote still implies its promise")
	require.Equal(t, []Span{{1, 2}, {3, Forever}}, s.promisedSpans(NewBallot(3, 1, 1)))
}

func TestPromiseCoversEverySlotOnceAnUnreadableVoteIsReplaced(t *testing.T) {
	voted := damagedSolo(t, 3)
	voted.step(voted.accept(1, lostBallot, 2, 0, "b"))
	require.Len(t, voted.persist().Send, 1, "the replica still accepts entries")
	require.Equal(t, []Span{{1, 2}, {2, 3}, {3, Forever}}, voted.promisedSpans(NewBallot(3, 1, 1)))

	learned := damagedSolo(t, 3)
	learned.stepChosen(1, value(9, 1, "a"), value(9, 2, "b"))
	require.Equal(t, []Span{{3, Forever}}, learned.promisedSpans(NewBallot(3, 1, 1)))
}

// promiseWithVote returns the parts of a complete promise with one vote, which is in slot 2.
func promiseWithVote(b Ballot, v string) []Message {
	return []Message{{Span: Span{1, 2}},
		{Span: Span{2, Forever}, VBallot: b, Entries: []Entry{value(9, 2, v)}}}
}

func TestCandidateWithAnUnreadableVoteNeedsPeersToReportThatSlot(t *testing.T) {
	empty := []Message{{Span: Span{1, Forever}}}
	gap := func(s Slot) []Message {
		return []Message{{Span: Span{1, s}}, {Span: Span{s + 1, Forever}}}
	}
	for name, tc := range map[string]struct {
		nodes    int
		promises [][]Message // from nodes 1, 2 and so on
		leads    bool
		proposes string // in slot 2
	}{
		"a peer has no vote": {3, [][]Message{empty}, false, ""},
		"a peer has an older vote": {3,
			[][]Message{promiseWithVote(lowBallot, "old")}, false, ""},
		"a peer has the same vote": {3,
			[][]Message{promiseWithVote(lostBallot, "b")}, true, "b"},
		"no peer has a vote":             {3, [][]Message{empty, empty}, true, ""},
		"the only peer has no vote":      {2, [][]Message{empty}, true, ""},
		"the only peer has lost another": {2, [][]Message{gap(1)}, true, ""},
		"both nodes have lost the slot":  {2, [][]Message{gap(2)}, false, ""},
		"a peer has lost the same slot":  {3, [][]Message{gap(2), empty}, false, ""},
		"the peers have lost other ones": {3, [][]Message{gap(1), gap(3)}, true, ""},
		"a peer has lost the last slot": {3, [][]Message{{{Span: Span{1, 2}},
			{Span: Span{2, 16}, VBallot: lostBallot, Entries: []Entry{value(9, 2, "b")}},
			{Span: Span{17, Forever}}}}, false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := damagedSolo(t, tc.nodes)
			s.campaign()
			for i, parts := range tc.promises {
				for _, m := range parts {
					s.promise(NodeID(i+1), m)
				}
			}
			require.Equal(t, tc.leads, s.r.Role() == Leader)
			var e Entry
			s.r.Accepted(2, &e)
			require.Equal(t, tc.proposes, string(e.Data))
		})
	}
}

func TestCandidateWithAnUnreadableVoteOutbidsARivalWithAHigherID(t *testing.T) {
	s := damagedSolo(t, 3)
	s.campaign()
	require.Greater(t, s.r.Ballot(), NewBallot(lostBallot.Round()+1, 1, 2))
}

func TestCandidateWithAnUnreadableVoteIgnoresOutdatedPromises(t *testing.T) {
	s := damagedSolo(t, 3)
	s.campaign()
	s.promise(1, Message{Span: Span{1, 3}})
	late := Message{Kind: Promise, From: 1, Life: 1, Echo: 1, Era: 1, Ballot: s.r.Ballot(),
		Span: Span{1, 3}}
	require.Equal(t, Taken, s.r.Campaign())
	s.persist()
	s.step(late)
	s.promise(2, s.emptyPromise())
	require.Equal(t, Candidate, s.r.Role(), "node 1 may have voted since it reported slot 2")
}

func TestCandidateWithAnUnreadableVoteIsNotElectedByDiscardedReplies(t *testing.T) {
	s := damagedSolo(t, 2)
	s.campaign()
	s.promise(1, Message{Span: Span{2, Forever}, Chosen: 1, VBallot: lostBallot,
		Entries: []Entry{value(9, 2, "b")}})
	s.stepChosen(1, value(9, 1, "a"))
	s.promise(1, Message{Span: Span{3, Forever}, Chosen: 1})
	require.Equal(t, Candidate, s.r.Role(), "it would propose a no-op in slot 2")
}

func TestWitnessVoteDoesNotReplaceAHigherUnreadableVote(t *testing.T) {
	for b, prefix := range map[Ballot]Slot{lowBallot: 1, lostBallot: 2} {
		s := withLostVote(t, 3, soloWithWitness(t, 0).r.config)
		s.step(Message{Kind: Promise, From: 2, Life: 1, Echo: 1, VBallot: b, Span: Span{1, 3},
			Chosen: 2, Entries: []Entry{value(9, 1, "a"), value(9, 2, "its")}})
		require.Equal(t, prefix, s.r.Prefix())
	}
}

func TestFetchOfLostEntriesMarksOnlyVotesOfItsBallotAsChosen(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.step(s.accept(2, lowBallot, 3, 0, "outdated"))
	s.persist()
	s.step(s.accept(1, lostBallot, 1, 0, "a", "b"))
	s.persist()
	fetch := Message{Kind: Fetch, From: 1, Life: 1, VBallot: lostBallot, Span: Span{2, 4}}
	s.step(fetch)
	s.drain()
	require.Zero(t, s.r.Prefix(), "the sender says nothing about slot 1")
	require.Equal(t, Span{1, 2}, s.sent(Fetch, 1)[0].Span)

	s.stepChosen(1, value(9, 1, "a"))
	s.now += 100 * millisecond
	s.step(fetch)
	s.drain()
	require.Equal(t, Span{2, 3}, s.sent(Chosen, 1)[0].Span)
}

func TestLogReplayRefusesAMalformedRecordOfLostVotes(t *testing.T) {
	for _, rec := range []Record{
		{Span: Span{1, 2}},
		{Ballot: Certain, Span: Span{1, 2}},
		{Ballot: lostBallot, Span: Span{1, 18}},
		{Ballot: lostBallot, Span: Span{1, 2}, Entries: []Entry{{Kind: Noop}}},
	} {
		s := newSolo(t, 3, 0)
		var format Record
		s.r.Header(&format)
		r, err := Open(&s.r.config)
		require.NoError(t, err)
		require.NoError(t, r.Replay(&format))
		rec.Kind = Unreadable
		require.Error(t, r.Replay(&rec), "%+v", rec)
	}
}

// loseVotes crashes a node, and restarts it without a random part of its undecided votes. It
// returns how many it has lost.
func (w *network) loseVotes(nd *simNode) (lost int) {
	return w.loseVotesIf(nd, func(Slot) bool { return w.rng.Intn(2) == 0 })
}

func (w *network) loseVotesIf(nd *simNode, isLost func(Slot) bool) (lost int) {
	w.crash(nd)
	w.start(nd)
	w.crash(nd)
	var e Entry
	for s := nd.r.Prefix() + 1; s <= nd.r.Prefix()+Slot(w.limits.Window); s++ {
		if b := nd.r.Accepted(s, &e); b != 0 && isLost(s) {
			nd.log = append(nd.log, Record{Kind: Unreadable, LSN: nd.log[len(nd.log)-1].LSN + 1,
				Ballot: b, Span: Span{s, s + 1}})
			lost++
		}
	}
	nd.durableRecords = len(nd.log)
	w.start(nd)
	return lost
}

// TestNodesAgreeDespiteVotesLostToDiskDamage lets one node lose votes in half of the runs, and any
// node in the others. Only the former must recover, because the latter can lose every copy of a
// vote.
func TestNodesAgreeDespiteVotesLostToDiskDamage(t *testing.T) {
	lost := 0
	for seed := range int64(300) {
		w := newNetwork(t, 2+int(seed/2%4), smallLimits(), seed)
		w.oldRules = ^NodeSet(w.rng.Intn(64)) // from the next restart on
		w.commit(1)
		w.lossPercent = 15
		for range 60 {
			isolated := NodeID(w.rng.Intn(w.initialSize + 1))
			w.cut = func(from, to NodeID) bool { return from == isolated || to == isolated }
			for _, nd := range w.nodes {
				for range w.rng.Intn(4) {
					w.propose(nd)
				}
			}
			w.run(w.randomDelay(4 * millisecond))
			if w.rng.Intn(3) == 0 {
				lost += w.loseVotes(w.nodes[w.rng.Intn(w.initialSize)*int(seed%2)])
			}
			if nd := w.nodes[w.rng.Intn(w.initialSize)]; w.rng.Intn(3) == 0 {
				nd.r.Campaign()
				w.drain(nd)
			}
			w.run(w.randomDelay(10 * millisecond))
		}
		if seed%2 == 0 {
			w.heal()
		}
		w.requireAckedInLog()
	}
	require.Greater(t, lost, 1000)
}

func TestReplicaRecordingPreservesWhichVotesAreUnreadable(t *testing.T) {
	s := damagedSolo(t, 3)
	s.campaign()
	s.promise(1, s.emptyPromise())
	s.drain()
	var x Excerpt
	x.Resume(s.r, 7)
	p := NewPlayer(1 << 20)
	_, err := p.Play(x.Take())
	require.NoError(t, err)
	require.Equal(t, s.r.acceptor.unreadableVotes, p.Replica().acceptor.unreadableVotes)
}
