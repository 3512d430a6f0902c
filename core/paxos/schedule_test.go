package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Each of these tests needs one rare order of events among several real replicas.

func TestLeadershipTransferDoesNotViolateAnEarlierLeadersLease(t *testing.T) {
	const A, B, C, X = 0, 1, 2, 3
	l := smallLimits()
	l.Window, l.BatchEntries = 1, 1
	w := newScriptedCluster(t, 3, 4, l, func(c *Config) {
		c.Lease, c.Drift, c.Delay = 80*millisecond, millisecond, oneHour
	})
	a, b, x := w.nodes[A], w.nodes[B], w.nodes[X]
	w.run(100)
	w.elect(A)
	w.run(20)
	// Change the members from {A,B,C} to {A,B,X}. B and C vote for the change, but do not learn
	// that it is chosen.
	w.allow = func(m *Message) bool {
		return m.Kind == Accept || m.Kind == Accepted || isBetween(m, A, X) || isBetween(m, B, C)
	}
	w.reconfigure(A, A, B, X)
	w.deliverAll()
	w.allow = func(m *Message) bool { return isBetween(m, A, X) || isBetween(m, B, C) }
	w.run(200)
	require.Equal(t, Leader, a.r.Role())
	require.True(t, a.r.holdsLease())
	// Elect B in the old configuration, with C's promise.
	for b.r.Role() != Leader || b.r.Ballot() < a.r.Ballot() {
		require.Equal(t, Taken, b.r.Campaign())
		w.drain(b)
		w.deliverAll()
		if b.r.Ballot() < a.r.Ballot() {
			w.t.Fatal("ballot too low")
		}
	}
	w.allow = func(m *Message) bool { return isBetween(m, B, X) || isBetween(m, B, C) }
	w.run(21)
	require.Equal(t, Taken, b.r.Transfer(X))
	w.drain(b)
	w.deliverAll()
	w.put(X, 1)
	w.deliverAll()
	executed := x.executed
	a.reads = nil
	_, ref := a.r.Read(w.now)
	require.Equal(t, Taken, ref)
	w.drain(a)
	require.NotEmpty(t, a.reads, "it still holds the lease")
	require.GreaterOrEqual(t, a.reads[0].Index, executed)
}

func TestClusterProgressesAfterACrashWhileLoggingFetchedEntries(t *testing.T) {
	const A, B, C = 0, 1, 2
	w := newScriptedCluster(t, 3, 3, smallLimits(), func(c *Config) {
		if c.Node == B {
			c.Delay = 1000 * millisecond
		}
	})
	a, b := w.nodes[A], w.nodes[B]
	w.elect(C)
	w.allow = func(m *Message) bool { return isBetween(m, A, C) && m.Kind != Chosen }
	for i := range 8 {
		e := Entry{Kind: Value, Client: 9, Seq: uint64(i + 1)}
		w.nodes[C].r.Propose(&e)
	}
	w.drain(w.nodes[C])
	w.deliverAll()
	var held []Message
	w.allow = func(m *Message) bool {
		if m.To == B && len(m.Entries) > 0 && m.Kind == Chosen {
			held = append(held, *m)
			return false
		}
		return isBetween(m, B, C) && m.Kind != Accept
	}
	for len(held) == 0 {
		w.run(1)
	}
	keep := len(b.log)
	b.diskStalled = true
	for i := range held {
		b.r.Step(w.now, &held[i])
	}
	w.drain(b)
	require.Len(t, b.log, keep+2)
	b.log, b.diskStalled, w.inFlight = b.log[:keep+1], false, nil // crash between the two records
	w.nodes[C].down, w.allow = true, nil
	w.start(b)
	for i := range 600 {
		w.run(100)
		w.put(A, uint64(100+i))
		w.put(B, uint64(100+i))
	}
	require.Greater(t, a.r.Prefix(), Slot(8))
}

func readAcrossShrinking(t *testing.T, rounds int) {
	w := newScriptedCluster(t, 2, 2, smallLimits(), nil)
	a := w.nodes[0]
	w.elect(0)
	w.reconfigure(0, 0)
	w.deliverAll()
	w.allow = func(m *Message) bool { return m.Kind != ReadOK }
	for range rounds {
		_, ref := a.r.Read(w.now)
		require.Equal(t, Taken, ref)
		w.drain(a)
	}
	w.run(15)
	require.EqualValues(t, 0, a.r.peers)
	w.allow = nil
	w.run(5000)
	if rounds == maxReadRounds {
		_, ref := a.r.Read(w.now)
		require.Equal(t, Taken, ref)
		w.run(5000)
	}
	require.Equal(t, Leader, a.r.Role())
	require.NotEmpty(t, a.reads, "no round ended")
}

func TestPendingReadsFinishWhenTheClusterShrinksToOne(t *testing.T) {
	readAcrossShrinking(t, 1)
	readAcrossShrinking(t, maxReadRounds)
}

func campaignWithFullOutbox(t *testing.T, reads int) {
	l := smallLimits()
	w := newScriptedCluster(t, 3, 2, l, func(c *Config) { c.Genesis.Founders[2] = WitnessDisk(7) })
	w.witnessID = 2
	w.witness, _ = OpenWitness(l, 1<<20, memWitnessStore{})
	a, b := w.nodes[0], w.nodes[1]
	b.diskStalled = true // delay B's promise to A
	a.r.Campaign()
	w.drain(a)
	w.run(200)
	require.Equal(t, Leader, a.r.Role())
	for range reads {
		a.r.Read(w.now)
		w.drain(a)
		w.run(1)
	}
	a.down = true
	w.run(2000)
	b.diskStalled = false
	w.drain(b)
	w.run(60_000)
	require.Equal(t, Leader, b.r.Role())
}

func TestFollowerIsElectedAfterADiskStallBacksUpItsReplies(t *testing.T) {
	campaignWithFullOutbox(t, 5)
	campaignWithFullOutbox(t, 100)
}

// When the leader fails, each of its two followers holds the maximum amount of undecided data, in
// different slots. The new leader cannot hold both at once, and must still get all the entries
// chosen within ten heartbeats.
func TestNewLeaderCommitsAFullBacklogAtNetworkSpeed(t *testing.T) {
	const each = 60
	l := Limits{Window: 128, EntryBytes: 1000, WindowBytes: 61_000, BatchEntries: 8,
		BatchBytes: 8000}
	w := newScriptedCluster(t, 3, 3, l, nil)
	w.elect(0)
	for follower := range NodeID(2) {
		w.allow = func(m *Message) bool { return isBetween(m, 0, follower+1) && m.Kind != Chosen }
		for i := range each {
			_, ref := w.nodes[0].r.Propose(&Entry{Kind: Value, Client: uint64(follower) + 1,
				Seq: uint64(i), Data: make([]byte, l.EntryBytes)})
			require.Equal(t, Taken, ref)
		}
		w.drain(w.nodes[0])
		w.deliverAll()
	}
	w.nodes[0].down, w.allow = true, nil
	w.elect(1)
	require.NotEqual(t, Forever, w.nodes[1].r.proposer.Horizon())
	w.run(100) // ten heartbeats
	require.Equal(t, Slot(2*each), w.nodes[1].executed)
	require.Equal(t, Taken, w.put(1, 1))
}

func TestLateAcceptOfADeposedLeaderIsNotReportedAsDataLoss(t *testing.T) {
	s := newSolo(t, 5, 1)
	s.stepChosen(3, value(2, 1, "chosen"))
	s.drain()
	s.step(s.accept(0, NewBallot(1, 1, 0), 1, 0, "lost"))
	require.Empty(t, s.drain().Write)
	require.Zero(t, s.r.Counter(Contradictions))
}

func TestLeaderStepsDownOnFetchingAnEntryItDidNotPropose(t *testing.T) {
	own := value(1, 1, "own")
	for role, fetched := range map[Role][]Entry{
		Leader:   {own},
		Follower: {own, value(2, 1, "beyond its proposals")},
	} {
		s := newSolo(t, 3, 0)
		s.elect(1)
		s.r.Propose(&own)
		s.drain()
		s.stepChosen(2, fetched...)
		require.Equal(t, Slot(len(fetched)), s.r.Prefix())
		require.Equal(t, role, s.r.Role())
	}
}

// A leader hands over, and campaigns again before the next Drain. If the request to take over were
// still sent, it would carry the new ballot, and could later release the lease of that ballot.
func TestCampaignCancelsAnUnsentLeadershipTransfer(t *testing.T) {
	const A, B, C = 0, 1, 2
	w := newScriptedCluster(t, 3, 3, smallLimits(), func(c *Config) {
		c.Lease = 80 * millisecond
		c.Drift = millisecond
		c.Delay = oneHour
	})
	a := w.nodes[A]
	b := w.nodes[B]
	w.run(100)
	w.elect(A)
	w.run(20)

	// A is elected again, and gets its lease from B alone. Any request to take over is delayed.
	var delayed []Message
	w.allow = func(m *Message) bool {
		if m.Kind == Beat && peerStatus(m.Round)&statusCampaignNow != 0 {
			delayed = append(delayed, *m)
			return false
		}
		return !isBetween(m, A, C)
	}
	require.Equal(t, Taken, a.r.Transfer(B))
	w.elect(A)
	w.run(200)
	require.True(t, a.r.holdsLease())

	// Such a request would now let B and C choose a write without A.
	w.allow = func(m *Message) bool { return isBetween(m, B, C) }
	for i := range delayed {
		b.r.Step(w.now, &delayed[i])
		w.drain(b)
	}
	w.deliverAll()
	w.put(B, 1)
	w.deliverAll()

	a.reads = nil
	_, refusal := a.r.Read(w.now)
	require.Equal(t, Taken, refusal)
	w.drain(a)
	require.NotEmpty(t, a.reads)
	require.GreaterOrEqual(t, a.reads[0].Index, b.executed, "the read misses a chosen write")
}
