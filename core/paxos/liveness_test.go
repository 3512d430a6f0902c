package paxos

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// The measure of how soon a cluster decides again: after the last fault it needs an election
// timeout or two to see that nobody leads, and then what disks and links take for a promise and an
// accept. R is four writes, four delays, and the time in which the slowest link carries what is
// open and what waits for it.
func (w *network) recovery() Time {
	open, queued := 0, Time(0)
	for _, nd := range w.nodes {
		open = max(open, nd.r.log.openBytes)
		for n := range w.nodes {
			queued = max(queued, w.busy[nd.id][n]-w.now)
		}
	}
	r := 4*w.sync + 4*w.spread + queued
	if w.rate > 0 {
		r += Time(uint64(open) * 1_000_000_000 / w.rate)
	}
	return r
}

// trouble is a drawn cluster under load whose leader dies: its disks may take several election
// timeouts for a write, its links as much for what is open. It returns the measure and how long it
// took until something was chosen.
func trouble(t *testing.T, seed int64) (r, took Time) {
	limits := Limits{Window: 64, EntryBytes: 4096, WindowBytes: 64 << 10, BatchEntries: 16,
		BatchBytes: 8 << 10}
	w := newNetwork(t, []int{3, 3, 5, 1}[seed%4], limits, seed)
	w.longest, w.fifo = 4096, true
	w.sync = []Time{1, 20, 130, 300}[w.rng.Intn(4)] * millisecond
	w.spread = []Time{1, 10, 30}[w.rng.Intn(3)] * millisecond
	w.rate = []uint64{0, 1 << 20, 100 << 10, 25 << 10}[w.rng.Intn(4)]
	for range 40 + w.rng.Intn(100) {
		w.run(w.after(20 * millisecond))
		if lead := w.leader(); lead != nil {
			for n := w.rng.Intn(8); n > 0 && w.propose(lead) == Taken; n-- {
			}
		}
	}
	if lead := w.leader(); lead != nil {
		w.crash(lead)
		if w.n == 1 || w.rng.Intn(2) == 0 {
			w.start(lead)
		}
	}
	r, began, was := w.recovery(), w.now, len(w.log)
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
	w.check()
	return r, took
}

// Whatever disks and links a cluster has, it decides again: within ten election timeouts and 3 R in
// every run, within three and R in nine of ten.
func TestALeaderComesBackOnSlowDisksAndLinks(t *testing.T) {
	first, seeds := campaign(120)
	soon := 0
	for seed := first; seed < first+seeds; seed++ {
		if r, took := trouble(t, int64(seed)); took <= 300*millisecond+r {
			soon++
		}
	}
	t.Logf("%d of %d runs within 3 timeouts + R", soon, seeds)
	require.GreaterOrEqual(t, soon*10, seeds*9)
}

// After a leader was cut off, another node leads within 1.25 election timeouts on average: who
// hears its leader no more says so at once, and a few beats keep the candidates apart. If the
// leader hears nobody while it is heard, it takes 2.3: it must give up first, which its followers
// believe.
func TestALeaderThatIsCutOffIsSucceededSoon(t *testing.T) {
	const runs = 100
	for heard, most := range map[bool]Time{false: 125 * millisecond, true: 230 * millisecond} {
		sum := Time(0)
		for seed := range int64(runs) {
			w := newNetwork(t, 3, smallLimits(), seed)
			old := w.lead()
			w.run(100*millisecond + w.after(20*millisecond))
			w.cut = func(from, to NodeID) bool { return to == old.id || from == old.id && !heard }
			began := w.now
			for !slices.ContainsFunc(w.nodes, func(nd *node) bool {
				return nd != old && nd.r.Role() == Leader
			}) {
				w.run(millisecond)
			}
			sum += w.now - began
		}
		require.Less(t, sum/runs, most, "the leader is heard: %v", heard)
	}
}

// A disk that takes longer for a write than the election timeouts is slow, not broken: one ballot
// is begun, its record becomes durable, and the node leads.
func TestASlowDiskBeginsOneBallot(t *testing.T) {
	for _, n := range []int{1, 3} {
		for seed := range int64(20) {
			w := newNetwork(t, n, smallLimits(), seed)
			w.sync = 500 * millisecond
			w.progress(5000 * millisecond)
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

// What an acceptor tells a candidate crosses a slow link once, however often it is asked for.
func TestAPromiseCrossesALinkOnce(t *testing.T) {
	first, seeds := campaign(20)
	for seed := first; seed < first+seeds; seed++ {
		limits := Limits{Window: 64, EntryBytes: 4096, WindowBytes: 64 << 10, BatchEntries: 16,
			BatchBytes: 8 << 10}
		w := newNetwork(t, 3, limits, int64(seed))
		w.fifo, w.longest = true, 4096
		lead := w.lead()
		w.commit(3)
		w.cut = func(from, to NodeID) bool { return to == lead.id } // nothing is chosen from now on
		for w.propose(lead) == Taken {
		}
		w.run(10 * millisecond)
		w.crash(lead)
		w.cut, w.rate = nil, 20<<10 // the whole window takes more than thirty timeouts
		open := lead.r.log.openBytes
		type part struct {
			from NodeID
			b    Ballot
			s    Slot
		}
		told := map[part]bool{}
		w.spy = func(m *Message) {
			for i := range m.Entries {
				p := part{m.From, m.Ballot, m.Span.Lo + Slot(i)}
				w.must(m.Kind != Promise || !told[p], "%+v is told again", p)
				told[p] = m.Kind == Promise
			}
		}
		for w.leader() == nil {
			w.must(w.now < 20_000*millisecond, "nobody leads: %s", w.describe())
			w.run(millisecond)
		}
		require.Greater(t, open, 20_000)
	}
}

// A leader takes what its links carry in half an election timeout, and one command however large.
// Where nothing is known of the links, the window is the limit.
func TestALeaderTakesWhatItsLinksCarry(t *testing.T) {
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
		s.step(s.accepted(1, 1, s.r.proposer.next))
		s.step(s.accepted(2, 1, s.r.proposer.next))
		s.drain()
		s.execute()
	}
	s.present(0)
	s.r.Carries(1, 1000, 0) // in 50 ms: 50 bytes
	s.r.Carries(2, 600, 0)
	require.Equal(t, 5, taken(), "one of the two is needed: the quicker")
	choose()
	s.r.Carries(1, 1, 0)
	s.r.Carries(2, 1, 0)
	require.Equal(t, 1, taken())
	choose()
	s.r.Carries(1, 0, 0)
	require.Equal(t, 16, taken())
}

// A promise that comes after phase 1 is complete, before the leader's first accepts leave, may
// report what nobody needs to propose any more. The leader keeps to what it proposed.
func TestALatePromiseDoesNotSilenceTheLeader(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.stand()
	s.promise(1, Message{Span: Span{1, Forever}, VBallot: NewBallot(0, 1, 1),
		Entries: []Entry{value(9, 1, "old")}})
	require.Equal(t, Leader, s.r.Role())
	s.promise(2, Message{Span: Span{1, Forever}, VBallot: NewBallot(0, 1, 2),
		Entries: []Entry{value(9, 1, "later")}})
	s.drain()
	require.Len(t, s.sent(Accept, 1), 1)
	require.Equal(t, "old", string(s.sent(Accept, 1)[0].Entries[0].Data))
}

// B-23: the guard against absurd ballots believes what a quorum uses, however far it is, and one
// node that insists where nobody leads. One message alone, or one node beside a leader, it does
// not.
func TestABallotThatIsInUseIsBelieved(t *testing.T) {
	far := NewBallot(5*maxJump, 1, 1)
	s := newSolo(t, 3, 0)
	beat := func(from NodeID, b Ballot) {
		m := s.beat(from, followsLeader|leaderExpected)
		m.Ballot = b
		s.step(m)
	}
	beat(1, far)
	require.EqualValues(t, 1, s.r.Counter(DropJump))
	require.Equal(t, NoNode, s.r.Leader())
	beat(2, far) // it follows node 1
	beat(1, far)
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
		beat(2, NewBallot(3, 1, 2))
		s.step(ask)
		s.now += 10 * millisecond
	}
	require.Equal(t, NodeID(2), s.r.Leader(), "a quorum uses another ballot")
}

// A disk that came back from an old copy forgot what it had proposed, and its node proposes
// something else at the same ballot. Whoever remembers counts it, and acknowledges nothing.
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

// wait lets so much time go by, ten milliseconds at a time, in which the others are heard and say
// so much, and calls each after each. It reports when the replica stood, 0 if it did not.
func (s *solo) wait(long Time, says presence, each func()) (stood Time) {
	for end := s.now + long; s.now < end; {
		s.now += 10 * millisecond
		s.present(says)
		s.r.Tick(s.now)
		s.persist()
		if s.r.Role() == Candidate {
			return s.now
		}
		each()
	}
	return 0
}

// A promise keeps its giver from standing while it crosses a link, and no longer: the link may
// never be empty for other reasons.
func TestAPromiseThatCrossedKeepsNobodyWaiting(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.step(s.accept(1, NewBallot(1, 1, 1), 1, 0, "a", "b"))
	s.persist()
	busy := func() { s.r.Carries(2, 100, 25) } // a quarter of a second
	busy()
	s.step(Message{Kind: Prepare, From: 2, To: 0, Life: 1, Ballot: NewBallot(2, 1, 2),
		Span: Span{1, Forever}})
	s.persist()
	require.Len(t, s.sent(Promise, 2), 1)
	stood := s.wait(3000*millisecond, 0, busy)
	require.Greater(t, stood, 250*millisecond)
	require.Less(t, stood, 700*millisecond)
}

// A candidate that must fetch first is told so, and not again with each question. Nobody waits for
// it.
func TestACandidateThatIsBehindKeepsNobodyWaiting(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.chosen(1, value(9, 1, "a"), value(9, 2, "b"))
	told := 0
	ask := func() {
		s.r.Carries(2, 100, 25)
		s.step(Message{Kind: Prepare, From: 2, To: 0, Life: 1, Ballot: NewBallot(2, 1, 2),
			Span: Span{1, Forever}})
		s.persist()
		told += len(s.sent(Promise, 2))
	}
	ask()
	require.Equal(t, 1, told)
	stood := s.wait(3000*millisecond, 0, ask)
	require.Positive(t, stood)
	require.Less(t, stood, 300*millisecond)
	require.Less(t, told, 3)
}

// A leader waits as long again when one more has accepted what is open: the answers of the others
// may be behind what else their links carry.
func TestALeaderWaitsForTheSlowerOnesOfAQuorum(t *testing.T) {
	s := newSolo(t, 5, 0)
	s.stand()
	s.promise(1, s.nothing())
	s.promise(2, s.nothing())
	require.Equal(t, Leader, s.r.Role())
	s.offer(1)
	s.wait(90*millisecond, 0, func() {})
	s.step(s.accepted(1, 1, 2))
	s.wait(90*millisecond, 0, func() {})
	require.Zero(t, s.r.Counter(Abdications))
	s.wait(200*millisecond, 0, func() { s.step(s.accepted(1, 1, 2)) })
	require.EqualValues(t, 1, s.r.Counter(Abdications), "nobody else accepts")
}

// Questions are not repeated to a peer while the link carries the one before.
func TestAQuestionThatIsOnItsWayIsNotAskedAgain(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.stand()
	count := func(kind Kind) (slow, quick int) {
		for range 20 {
			s.now += 25 * millisecond
			s.present(0)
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
	ahead := s.beat(1, leaderExpected)
	ahead.Chosen = 9
	s.step(ahead)
	slow, _ = count(Fetch)
	require.Equal(t, 1, slow)
}

// Who learns is not told on a busy link that it is behind: what it fetched needs the room.
func TestALearnerOnABusyLinkIsNotToldAgain(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.chosen(1, value(9, 1, "a"))
	for queued, told := range []int{1, 0} {
		s.r.Carries(5, 1000, queued)
		s.step(s.beat(5, 0))
		s.drain()
		require.Len(t, s.sent(Chosen, 5), told)
	}
}
