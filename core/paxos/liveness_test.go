package paxos

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// recoveryTime returns R, the time that the disks and links need for one election and one commit. R
// is the time for four disk writes and four message delays, plus the time that the slowest link
// needs for the undecided and the queued data. After a fault, a cluster should recover within a few
// election timeouts plus R.
func (w *network) recoveryTime() Time {
	open, queued := 0, Time(0)
	for _, nd := range w.nodes {
		open = max(open, nd.r.log.unreleasedBytes)
		for n := range w.nodes {
			queued = max(queued, w.linkBusyUntil[nd.id][n]-w.now)
		}
	}
	r := 4*w.maxSyncTime + 4*w.maxLatency + queued
	if w.linkRate > 0 {
		r += Time(uint64(open) * 1_000_000_000 / w.linkRate)
	}
	return r
}

// failOver crashes the leader of a random cluster under load. The cluster may be so slow that one
// disk write, or the transfer of the undecided entries, takes several election timeouts. failOver
// returns the estimate from network.recoveryTime, and the actual time until the next entry was
// chosen.
func failOver(t *testing.T, seed int64) (r, took Time) {
	limits := Limits{Window: 64, EntryBytes: 4096, WindowBytes: 64 << 10, BatchEntries: 16,
		BatchBytes: 8 << 10}
	w := newNetwork(t, []int{3, 3, 5, 1}[seed%4], limits, seed)
	w.maxCommandBytes, w.fifo = 4096, true
	w.maxSyncTime = []Time{1, 20, 130, 300}[w.rng.Intn(4)] * millisecond
	w.maxLatency = []Time{1, 10, 30}[w.rng.Intn(3)] * millisecond
	w.linkRate = []uint64{0, 1 << 20, 100 << 10, 25 << 10}[w.rng.Intn(4)]
	for range 40 + w.rng.Intn(100) {
		w.run(w.randomDelay(20 * millisecond))
		if lead := w.leader(); lead != nil {
			for n := w.rng.Intn(8); n > 0 && w.propose(lead) == Taken; n-- {
			}
		}
	}
	if lead := w.leader(); lead != nil {
		w.crash(lead)
		if w.initialSize == 1 || w.rng.Intn(2) == 0 {
			w.start(lead)
		}
	}
	r, began, was := w.recoveryTime(), w.now, len(w.log)
	for len(w.log) == was {
		w.must(w.now-began < 10*100*millisecond+3*r, "nothing is chosen, R is %v ms: %s",
			r/millisecond, w.describe())
		w.run(millisecond)
		if lead := w.leader(); lead != nil {
			w.propose(lead)
		}
	}
	took = w.now - began
	w.heal()
	w.requireAckedInLog()
	return r, took
}

// A cluster recovers from the loss of its leader however slow its disks and links are. Let R be the
// time that they need for one election and one commit. Every run must recover within 10 election
// timeouts + 3R, and 90% of the runs within 3 election timeouts + R.
func TestClusterElectsANewLeaderOnSlowDisksAndLinks(t *testing.T) {
	first, seeds := seedRange(120)
	soon := 0
	for seed := first; seed < first+seeds; seed++ {
		if r, took := failOver(t, int64(seed)); took <= 300*millisecond+r {
			soon++
		}
	}
	t.Logf("%d of %d runs within 3 timeouts + R", soon, seeds)
	require.GreaterOrEqual(t, soon*10, seeds*9)
}

// After the leader is partitioned, another node takes over within 1.25 election timeouts on
// average. If the old leader can still send but not receive, the average may be up to 2.3 timeouts,
// because the followers keep following it until it steps down.
func TestPartitionedLeaderIsReplacedQuickly(t *testing.T) {
	const runs = 100
	for heard, limit := range map[bool]Time{false: 125 * millisecond, true: 230 * millisecond} {
		sum := Time(0)
		for seed := range int64(runs) {
			w := newNetwork(t, 3, smallLimits(), seed)
			old := w.awaitLeader()
			w.run(100*millisecond + w.randomDelay(20*millisecond))
			w.cut = func(from, to NodeID) bool { return to == old.id || (from == old.id && !heard) }
			began := w.now
			for !slices.ContainsFunc(w.nodes, func(nd *simNode) bool {
				return nd != old && nd.r.Role() == Leader
			}) {
				w.run(millisecond)
			}
			sum += w.now - began
		}
		require.Less(t, sum/runs, limit, "the leader is heard: %v", heard)
	}
}

// A disk that needs more than an election timeout for a write does not cause repeated elections.
// The candidate keeps its ballot until the promise is durable, and then becomes leader.
func TestSlowDiskCausesNoRepeatedElections(t *testing.T) {
	for _, n := range []int{1, 3} {
		for seed := range int64(20) {
			w := newNetwork(t, n, smallLimits(), seed)
			w.maxSyncTime = 500 * millisecond
			w.timeToCommit(5000 * millisecond)
			w.run(3000 * millisecond)
			begun := uint64(0)
			for _, nd := range w.nodes {
				begun += nd.r.Counter(Campaigns)
			}
			require.LessOrEqual(t, begun, uint64(n), "seed %d", seed)
			require.Zero(t, w.abdications())
		}
	}
}

// Each reported entry crosses a slow link only once, however often the candidate repeats its
// Prepare.
func TestPromisedEntriesAreSentOnceOverASlowLink(t *testing.T) {
	first, seeds := seedRange(20)
	for seed := first; seed < first+seeds; seed++ {
		limits := Limits{Window: 64, EntryBytes: 4096, WindowBytes: 64 << 10, BatchEntries: 16,
			BatchBytes: 8 << 10}
		w := newNetwork(t, 3, limits, int64(seed))
		w.fifo, w.maxCommandBytes = true, 4096
		lead := w.awaitLeader()
		w.commit(3)
		w.cut = func(from, to NodeID) bool { return to == lead.id } // prevent any more commits
		for w.propose(lead) == Taken {
		}
		w.run(10 * millisecond)
		w.crash(lead)
		w.cut, w.linkRate = nil, 20<<10 // the whole window takes more than thirty timeouts
		open := lead.r.log.unreleasedBytes
		type part struct {
			from NodeID
			b    Ballot
			s    Slot
		}
		sent := map[part]bool{}
		w.onSend = func(m *Message) {
			for i := range m.Entries {
				p := part{m.From, m.Ballot, m.Span.Lo + Slot(i)}
				w.must(m.Kind != Promise || !sent[p], "%+v was reported twice", p)
				sent[p] = m.Kind == Promise
			}
		}
		for w.leader() == nil {
			w.must(w.now < 20_000*millisecond, "nobody leads: %s", w.describe())
			w.run(millisecond)
		}
		require.Greater(t, open, 20_000)
	}
}

// A leader takes only as many commands as its links can transfer in half an election timeout, but
// always at least one. If the link speed is unknown, only the cluster's fixed Limits apply.
func TestLeaderLimitsProposalsToLinkBandwidth(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.elect(1)
	taken := func() (n int) {
		for {
			s.seq++
			e := value(1, s.seq, "0123456789")
			if _, ref := s.r.Propose(&e); ref != Taken {
				require.Equal(t, Full, ref)
				return n
			}
			n++
		}
	}
	choose := func() {
		s.persist()
		s.step(s.accepted(1, 1, s.r.proposer.nextSlot))
		s.step(s.accepted(2, 1, s.r.proposer.nextSlot))
		s.drain()
		s.execute()
	}
	s.heartbeats(0)
	s.r.Carries(1, 1000, 0) // in 50 ms: 50 bytes
	s.r.Carries(2, 600, 0)
	require.Equal(t, 5, taken(), "the faster link sets the limit")
	choose()
	s.r.Carries(1, 1, 0)
	s.r.Carries(2, 1, 0)
	require.Equal(t, 1, taken())
	choose()
	s.r.Carries(1, 0, 0)
	require.Equal(t, 16, taken())
}

// A promise that arrives after phase 1 is complete may report a different entry. The leader must
// still send the entry that it has already proposed.
func TestLatePromiseDoesNotChangeTheLeadersProposal(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.campaign()
	s.promise(1, Message{Span: Span{1, Forever}, VBallot: NewBallot(0, 1, 1),
		Entries: []Entry{value(9, 1, "old")}})
	require.Equal(t, Leader, s.r.Role())
	s.promise(2, Message{Span: Span{1, Forever}, VBallot: NewBallot(0, 1, 2),
		Entries: []Entry{value(9, 1, "later")}})
	s.drain()
	require.Len(t, s.sent(Accept, 1), 1)
	require.Equal(t, "old", string(s.sent(Accept, 1)[0].Entries[0].Data))
}

// B-23: a node accepts an implausibly high ballot if a quorum uses it, or if one peer keeps sending
// it while there is no leader. A single message is not enough, and neither is a single peer while
// there is a leader.
func TestVeryHighBallotIsAcceptedIfPeersAreUsingIt(t *testing.T) {
	far := NewBallot(5*maxBallotRoundJump, 1, 1)
	s := newSolo(t, 3, 0)
	heartbeat := func(from NodeID, b Ballot) {
		m := s.heartbeat(from, statusHasLeader|statusLeaderExpected)
		m.Ballot = b
		s.step(m)
	}
	heartbeat(1, far)
	require.EqualValues(t, 1, s.r.Counter(DropJump))
	require.Equal(t, NoNode, s.r.Leader())
	heartbeat(2, far) // node 2 follows node 1
	heartbeat(1, far)
	require.Equal(t, NodeID(1), s.r.Leader())

	s = newSolo(t, 3, 0)
	ask := Message{Kind: Prepare, From: 1, To: 0, Life: 1, Ballot: far, Span: Span{1, Forever}}
	for range 11 {
		s.step(ask)
		require.Zero(t, s.r.Promised())
		s.now += 10 * millisecond
	}
	s.step(ask)
	require.Equal(t, far, s.r.Promised())

	s = newSolo(t, 3, 0)
	for range 50 {
		heartbeat(2, NewBallot(3, 1, 2))
		s.step(ask)
		s.now += 10 * millisecond
	}
	require.Equal(t, NodeID(2), s.r.Leader(), "a quorum uses another ballot")
}

// A node whose disk was restored from an old copy may propose a different value at the same ballot.
// An acceptor that holds the first value counts the contradiction and does not acknowledge.
func TestAnotherValueAtTheSameBallotIsRefused(t *testing.T) {
	s := newSolo(t, 3, 0)
	b := NewBallot(1, 1, 1)
	s.step(s.accept(1, b, 1, 0, "a", "b"))
	s.persist()
	require.Len(t, s.sent(Accepted, 1), 1)
	s.step(s.accept(1, b, 1, 0, "a", "x"))
	s.persist()
	require.Empty(t, s.sent(Accepted, 1))
	require.EqualValues(t, 1, s.r.Counter(Contradictions))
	var e Entry
	s.r.Accepted(2, &e)
	require.Equal(t, "b", string(e.Data))

	a, err := NewAcceptor(0, 1, smallLimits())
	require.NoError(t, err)
	var out Message
	m := s.accept(1, b, 1, 0, "a")
	require.True(t, a.Accept(&m, &out))
	m = s.accept(1, b, 1, 0, "x")
	require.False(t, a.Accept(&m, &out))
}

// wait advances the time by up to long, in steps of 10 ms. In each step it delivers heartbeats with
// the given flags, and then calls each. It returns the time at which the replica became a
// candidate, or 0 if it did not.
func (s *soloReplica) wait(long Time, flags peerStatus, each func()) (campaigned Time) {
	for end := s.now + long; s.now < end; {
		s.now += 10 * millisecond
		s.heartbeats(flags)
		s.r.Tick(s.now)
		s.persist()
		if s.r.Role() == Candidate {
			return s.now
		}
		each()
	}
	return 0
}

// After promising to a candidate, a node postpones its own election only for as long as the promise
// needs to cross the link. It does not wait for the link to become idle, which may never happen.
func TestNodeDelaysItsElectionOnlyWhileItsPromiseIsInFlight(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.step(s.accept(1, NewBallot(1, 1, 1), 1, 0, "a", "b"))
	s.persist()
	busy := func() { s.r.Carries(2, 100, 25) } // the queue takes 250 ms to send
	busy()
	s.step(Message{Kind: Prepare, From: 2, To: 0, Life: 1, Ballot: NewBallot(2, 1, 2),
		Span: Span{1, Forever}})
	s.persist()
	require.Len(t, s.sent(Promise, 2), 1)
	campaigned := s.wait(3000*millisecond, 0, busy)
	require.Greater(t, campaigned, 250*millisecond)
	require.Less(t, campaigned, 700*millisecond)
}

// A candidate that lacks chosen entries is told so once, and not in reply to every Prepare. Other
// nodes do not postpone their elections for it.
func TestLaggingCandidateDoesNotDelayOtherElections(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.stepChosen(1, value(9, 1, "a"), value(9, 2, "b"))
	sent := 0
	ask := func() {
		s.r.Carries(2, 100, 25)
		s.step(Message{Kind: Prepare, From: 2, To: 0, Life: 1, Ballot: NewBallot(2, 1, 2),
			Span: Span{1, Forever}})
		s.persist()
		sent += len(s.sent(Promise, 2))
	}
	ask()
	require.Equal(t, 1, sent)
	campaigned := s.wait(3000*millisecond, 0, ask)
	require.Positive(t, campaigned)
	require.Less(t, campaigned, 300*millisecond)
	require.Less(t, sent, 3)
}

// A leader restarts its progress timeout whenever another peer accepts the first undecided slot,
// because the remaining replies may be queued on slower links.
func TestLeaderWaitsForSlowQuorumMembers(t *testing.T) {
	s := newSolo(t, 5, 0)
	s.campaign()
	s.promise(1, s.emptyPromise())
	s.promise(2, s.emptyPromise())
	require.Equal(t, Leader, s.r.Role())
	s.propose(1)
	s.wait(90*millisecond, 0, func() {})
	s.step(s.accepted(1, 1, 2))
	s.wait(90*millisecond, 0, func() {})
	require.Zero(t, s.r.Counter(Abdications))
	s.wait(200*millisecond, 0, func() { s.step(s.accepted(1, 1, 2)) })
	require.EqualValues(t, 1, s.r.Counter(Abdications), "nobody else accepts")
}

// A request is not repeated while the previous one is still queued on the link.
func TestPrepareOrFetchIsNotResentWhileStillQueued(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.campaign()
	count := func(kind Kind) (slow, quick int) {
		for range 20 {
			s.now += 25 * millisecond
			s.heartbeats(0)
			s.r.Carries(1, 1000, 1000)
			s.r.Tick(s.now)
			s.drain()
			slow, quick = slow+len(s.sent(kind, 1)), quick+len(s.sent(kind, 2))
		}
		return slow, quick
	}
	slow, quick := count(Prepare)
	require.Equal(t, 1, slow)
	require.Greater(t, quick, 10)

	s = newSolo(t, 3, 0)
	ahead := s.heartbeat(1, statusLeaderExpected)
	ahead.Chosen = 9
	s.step(ahead)
	slow, _ = count(Fetch)
	require.Equal(t, 1, slow)
}

// A learner is not reminded that it is behind while its link is busy, because the entries that it
// has fetched need the bandwidth.
func TestLaggingLearnerIsNotToldToCatchUpOverABusyLink(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.stepChosen(1, value(9, 1, "a"))
	for queued, sent := range []int{1, 0} {
		s.r.Carries(5, 1000, queued)
		s.step(s.heartbeat(5, 0))
		s.drain()
		require.Len(t, s.sent(Chosen, 5), sent)
	}
}

// A follower behind a slow link learns of chosen slots from heartbeats before their Accept messages
// arrive, and fetches again after each Accept. Answering every time would keep the link saturated.
func TestFetchIsNotAnsweredWhileTheLastAnswerIsQueued(t *testing.T) {
	s := newFollower(t, 0)
	s.stepChosen(2, value(1, 1, "a"), value(1, 2, "b"), value(1, 3, "c"))
	s.persist()
	answers := func(lacks Slot) int {
		s.step(Message{Kind: Fetch, From: 1, To: 0, Life: 1, Span: Span{lacks, 4}})
		s.drain()
		return len(s.sent(Chosen, 1))
	}
	s.r.Carries(1, 1_000_000, 500_000)
	require.Equal(t, 1, answers(1))
	s.now += 400 * millisecond
	require.Zero(t, answers(2))
	s.now += 400 * millisecond
	require.Equal(t, 1, answers(2), "the link has had time to send the first answer")
	s.r.Carries(1, 1_000_000, 0)
	require.Equal(t, 1, answers(3), "nothing is queued")
	require.Zero(t, answers(3), "the answer may still be in flight")
}

func TestAcceptThatIsStillQueuedIsNotRetransmitted(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.elect(1)
	s.r.Carries(1, 1000, 1000)
	s.propose(1)
	s.persist()
	slow, quick := 0, 0
	for range 4 {
		s.now += s.r.config.Beat
		s.heartbeats(0)
		s.r.Tick(s.now)
		s.drain()
		slow, quick = slow+len(s.sent(Accept, 1)), quick+len(s.sent(Accept, 2))
	}
	require.Zero(t, slow)
	require.Positive(t, quick)
}

// A leader's timeouts grow with the time that its last slots took. That time must not include the
// node's whole life as a follower, just because it fetched an entry during its election.
func TestCatchingUpAsCandidateDoesNotInflateTheLeadersStallTimeout(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.now = 3_600_000 * millisecond
	s.campaign()
	s.stepChosen(1, value(9, 1, "a"))
	s.promise(1, s.emptyPromise())
	require.Equal(t, Leader, s.r.Role())
	s.propose(1)
	s.wait(4*s.r.config.Election, 0, func() {})
	require.EqualValues(t, 1, s.r.Counter(Abdications))
}
