package paxos

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// tick advances the time by one heartbeat interval on all nodes.
func (l *syncCluster) tick() {
	l.now += 10 * millisecond
	for i, r := range l.nodes {
		r.Tick(l.now)
		l.stepped[i] = true
	}
	l.runUntilIdle()
}

// read makes the leader confirm one read.
func (l *syncCluster) read() {
	if _, ref := l.nodes[0].Read(l.now); ref != Taken {
		panic("read: " + ref.String())
	}
	l.stepped[0] = true
	l.runUntilIdle()
	l.reads++
}

// checkpoint makes every node take a snapshot.
func (l *syncCluster) checkpoint() {
	for _, r := range l.nodes {
		if !r.Checkpoint(&l.record) {
			panic("no checkpoint")
		}
		r.Snapshotted(l.record.Chosen)
		r.Header(&l.record)
	}
}

// reconfigure proposes m and runs the cluster until m is in effect.
func (l *syncCluster) reconfigure(m *Members) {
	base := l.nodes[0].Era().Era
	if _, ref := l.nodes[0].Reconfigure(base, m); ref != Taken {
		panic("reconfigure: " + ref.String())
	}
	l.stepped[0] = true
	l.runUntilIdle()
	for range 20 {
		l.tick()
		if l.nodes[0].log.chosenPrefix >= l.nodes[0].Era().From {
			break
		}
		l.commit(16)
	}
}

// After Open, no node allocates memory for commands, heartbeats, reads, snapshots or membership
// changes.
func TestReplicaAllocatesNothingAfterOpen(t *testing.T) {
	for _, n := range []int{3, 5} {
		limits := benchLimits(16)
		limits.Window = 16
		l := newSyncCluster(t, n, limits)
		var sets [2]Members
		for i := range sets {
			g := genesisOf(n, limits)
			g.Prepare, g.Accept = n-i, n/2+1
			m, err := g.Members()
			require.NoError(t, err)
			sets[i] = m
		}
		for range 3 {
			l.tick()
		}
		for name, act := range map[string]func(){
			"commands":   func() { l.commit(16) },
			"heartbeats": func() { l.tick() },
			"reads":      func() { l.commit(1); l.read(); l.read() },
			"snapshots":  func() { l.commit(3); l.checkpoint() },
			"configurations": func() {
				l.reconfigure(&sets[l.nodes[0].Era().Era%2])
				l.read()
				l.checkpoint()
			},
		} {
			t.Run(fmt.Sprint(name, " of ", n), func(t *testing.T) {
				era, reads := l.nodes[0].Era().Era, l.reads
				act()
				require.Zero(t, testing.AllocsPerRun(50, act))
				if name == "configurations" {
					require.Equal(t, era+52, l.nodes[n-1].Era().Era)
					require.Equal(t, reads+52, l.reads)
				}
			})
		}
		for i := range l.nodes {
			require.Equal(t, l.executed[0], l.executed[i])
		}
		require.Equal(t, l.reads, l.confirmed)
	}
}

// A reopened replica has the same state and capacities as a new one, whatever its limits were
// before. Reopen allocates only if the new limits need more memory.
func TestReopenedReplicaEqualsANewOne(t *testing.T) {
	used := newSyncCluster(t, 3, benchLimits(16))
	for range 5 {
		used.commit(8)
		used.tick()
		used.read()
		used.checkpoint()
	}
	r := used.nodes[0]
	for _, limits := range []Limits{smallLimits(), benchLimits(16), smallLimits()} {
		c := configOf(3, 0, limits, 1)
		require.NoError(t, r.Reopen(&c))
		fresh, err := Open(&c)
		require.NoError(t, err)
		require.Equal(t, fresh.AppendState(nil), r.AppendState(nil))
		require.Equal(t, cap(fresh.journal.pending), cap(r.journal.pending))
		require.Equal(t, cap(fresh.out.Send), cap(r.out.Send))
		require.Equal(t, cap(fresh.out.entryBuffer), cap(r.out.entryBuffer))
		require.Equal(t, cap(fresh.log.payloadChunk), cap(r.log.payloadChunk))
		require.Equal(t, fresh.proposer.adoptedEntries.bufferCapacity,
			r.proposer.adoptedEntries.bufferCapacity)
		require.Equal(t, fresh.proposer.adoptedEntries.spareBuffer,
			r.proposer.adoptedEntries.spareBuffer)
	}
	c := configOf(3, 0, smallLimits(), 1)
	require.Zero(t, testing.AllocsPerRun(10, func() {
		if r.Reopen(&c) != nil {
			panic("refused")
		}
	}))
	r.Start(7)
	state := r.AppendState(nil)
	wrong := c
	wrong.Node = MaxNodes
	require.ErrorIs(t, r.Reopen(&wrong), errInvalidOwnNodeID)
	require.Equal(t, state, r.AppendState(nil))
}

// Catching up does not allocate either, whether by fetching entries or by installing a snapshot.
func TestCatchingUpAllocatesNothing(t *testing.T) {
	s := newFollower(t, 0)
	s.stepChosen(1, value(9, 1, "a"))
	s.drain()
	s.execute()
	other := newFollower(t, 2)
	entries := []Entry{value(9, 1, "x")}
	m := Message{Kind: Chosen, From: 1, Life: 1, Echo: 1, Era: 1, Entries: entries}
	var rec Record
	deliver := func(s *soloReplica) {
		m.To = s.r.Node()
		m.Span = Span{s.r.Prefix() + 1, s.r.Prefix() + 2}
		m.Chosen = m.Span.Lo
		s.r.Step(s.now, &m)
		s.out = s.r.Drain()
		s.r.Persisted(s.r.Written())
		s.r.Applied(s.r.deliveredSlot)
	}
	require.Zero(t, testing.AllocsPerRun(100, func() {
		deliver(s)
		deliver(s)
		deliver(s)
		if !s.r.Checkpoint(&rec) || other.r.Installed(&rec) != nil {
			panic("no snapshot")
		}
		deliver(other)
		ask := Message{Kind: Fetch, From: 2, To: 0, Life: 1, Span: Span{1, s.r.Prefix()}}
		s.r.Step(s.now, &ask)
		s.out = s.r.Drain()
		deliver(s)
	}))
	require.Equal(t, s.r.Prefix(), other.r.Prefix())
}

// A renewed acceptor, proposer, learner or outbox has the same state and capacities as a new one.
// Renew allocates only if the new limits need more memory.
func TestPaxosRolesAndOutboxCanBeResetForReuse(t *testing.T) {
	w := newSingleDecree(t, 3)
	p, a := w.proposer(0), w.acceptors[0]
	require.True(t, w.prepare(p, 1, 0, 1))
	red := w.propose(p, "red")
	answer, ok := w.accept(p, 0, red)
	require.True(t, ok)
	require.Zero(t, p.Accepted(&answer).Len())
	l, err := NewLearner(w.members, OneSlot(16))
	require.NoError(t, err)
	b, err := NewOutbox(2, 1, 16)
	require.NoError(t, err)
	answer.Entries = []Entry{red}
	l.Learn(&answer)
	require.True(t, b.Hold(&answer, 7))

	for _, size := range []int{16, 64, 4} {
		limits := OneSlot(size)
		renew := func() {
			must(a.Renew(3, 2, limits))
			must(p.Renew(4, 2, w.members, limits))
			must(l.Renew(w.members, limits))
			must(b.Renew(3, 1, size))
		}
		renew()
		require.Zero(t, testing.AllocsPerRun(10, renew))
		newA, errA := NewAcceptor(3, 2, limits)
		newP, errP := NewProposer(4, 2, w.members, limits)
		newL, errL := NewLearner(w.members, limits)
		newB, errB := NewOutbox(3, 1, size)
		require.NoError(t, errors.Join(errA, errP, errL, errB))
		require.Equal(t, newA.AppendState(nil), a.AppendState(nil))
		require.Equal(t, newP.AppendState(nil), p.AppendState(nil))
		require.Equal(t, newL.AppendState(nil), l.AppendState(nil))
		require.Equal(t, newB.AppendState(nil), b.AppendState(nil))
		require.Equal(t, cap(newA.log.payloadChunk), cap(a.log.payloadChunk))
		full := Message{Entries: []Entry{{Kind: Value, Data: make([]byte, size)}}}
		for range 3 {
			require.True(t, b.Hold(&full, 1))
		}
		require.False(t, b.Hold(&full, 1))
		full.Entries[0].Data = make([]byte, size+1)
		must(b.Renew(3, 1, size))
		require.False(t, b.Hold(&full, 1))
	}

	states := [][]byte{a.AppendState(nil), p.AppendState(nil), l.AppendState(nil)}
	require.ErrorIs(t, a.Renew(0, 1, Limits{}), errInvalidWindowSize)
	require.ErrorIs(t, p.Renew(0, 1, w.members, Limits{}), errInvalidWindowSize)
	require.ErrorIs(t, p.Renew(0, 1, Members{}, OneSlot(4)), errNoVoters)
	require.ErrorIs(t, l.Renew(w.members, Limits{}), errInvalidWindowSize)
	require.ErrorIs(t, l.Renew(Members{}, OneSlot(4)), errNoVoters)
	require.ErrorIs(t, b.Renew(0, 1, 1), errInvalidOutboxSize)
	require.Equal(t, states, [][]byte{a.AppendState(nil), p.AppendState(nil), l.AppendState(nil)})
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
