package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// newLargeSolo returns the leader of a three-node cluster with generous entry sizes. The cluster
// allows 8 undecided slots, so a membership change takes effect 8 slots after it is chosen.
func newLargeSolo(t *testing.T) *soloReplica {
	s := soloOf(t, 3, configOf(3, 0, largeLimits(), 1))
	s.elect(1)
	return s
}

// reconfigure makes the leader propose m in its next slot, and gets it chosen.
func (s *soloReplica) reconfigure(m Members) {
	slot, ref := s.r.Reconfigure(s.r.Era().Era, &m)
	require.Equal(s.t, Taken, ref)
	s.persist()
	s.step(s.accepted(2, s.r.proposer.firstUnchosen, slot+1))
	require.Equal(s.t, slot, s.r.Prefix())
	s.drain()
	s.execute()
}

// B-44f: if two membership changes replace the same configuration, the second one to be chosen is a
// no-op on every node, and its proposer is told so. Otherwise the first change would be lost.
func TestSecondConflictingMembershipChangeIsANoOp(t *testing.T) {
	s := newLargeSolo(t)
	first, second := majorityOf(t, 0, 1, 3), majorityOf(t, 0, 1, 4)
	for i, m := range []Members{first, second} {
		slot, ref := s.r.Reconfigure(1, &m)
		require.Equal(t, Taken, ref)
		require.EqualValues(t, i+1, slot)
	}
	s.persist()
	s.step(s.accepted(2, 1, 3))
	s.drain()
	b := uint64(s.r.Ballot())
	require.Equal(t, []Fate{{Configure, b, 1, 1, Decided}, {Configure, b, 2, 2, Superseded}},
		s.out.Fates)
	want := Governed{From: 1 + 8, Era: 2, Members: first}
	require.Equal(t, want, s.r.Era())
	other := soloOf(t, 3, configOf(3, 2, largeLimits(), 1))
	other.stepChosen(0, s.out.Chosen...)
	require.Equal(t, want, other.r.Era())
	require.EqualValues(t, 1, other.r.Counter(Superseding))
	_, ref := s.r.Reconfigure(1, &second)
	require.Equal(t, Stale, ref)
}

// B-44a, B-44g: a configuration chosen in slot i takes effect at slot i + Limits.Window. Each slot
// is chosen by a quorum of its own configuration, even if newer ones are known.
func TestSlotIsChosenByTheQuorumOfItsOwnConfiguration(t *testing.T) {
	begin := func() *soloReplica {
		s := newLargeSolo(t)
		s.reconfigure(majorityOf(t, 0, 3, 4))
		s.promise(3, s.emptyPromise())
		s.propose(8) // slots 2 to 9; the new configuration begins with 9
		return s
	}
	s := begin()
	s.step(s.accepted(3, 2, 10))
	s.step(s.accepted(4, 2, 10))
	require.EqualValues(t, 1, s.r.Prefix(), "the new members do not decide what the old ones do")
	s = begin()
	s.step(s.accepted(1, 2, 10))
	s.step(s.accepted(2, 2, 10))
	require.EqualValues(t, 8, s.r.Prefix(), "the old members do not decide what the new ones do")
	s.step(s.accepted(3, 9, 10))
	require.EqualValues(t, 9, s.r.Prefix())
	m := s.r.Members()
	require.Equal(t, NodeSet(0b11001), m.Voters())
}

// B-44: no Accept message or record spans two configurations, because their voters differ. An
// acceptor rejects a message that does.
func TestAcceptsAndRecordsNeverSpanTwoConfigurations(t *testing.T) {
	s := newLargeSolo(t)
	s.reconfigure(majorityOf(t, 0, 3, 4))
	s.promise(3, s.emptyPromise())
	s.propose(5)
	s.step(s.accepted(1, 2, 7))
	s.drain()
	s.execute()
	for range 3 { // slots 7 to 9; the new configuration begins with 9
		s.seq++
		e := value(1, s.seq, "x")
		_, ref := s.r.Propose(&e)
		require.Equal(t, Taken, ref)
	}
	s.drain()
	var spans []Span
	for _, rec := range s.out.Write {
		if rec.Kind == Accepted {
			spans = append(spans, rec.Span)
		}
	}
	require.Equal(t, []Span{{7, 9}, {9, 10}}, spans)
	for to, want := range map[NodeID]Span{1: {7, 9}, 2: {7, 9}, 3: {9, 10}, 4: {9, 10}} {
		got := s.sent(Accept, to)
		require.Len(t, got, 1)
		require.Equal(t, want, got[0].Span)
		require.EqualValues(t, 1+to/3, got[0].Era)
	}

	acceptor := soloOf(t, 3, configOf(3, 1, largeLimits(), 1))
	acceptor.stepChosen(0, configEntry(1, majorityOf(t, 0, 1, 3)))
	for name, corrupt := range map[string]func(m *Message){
		"across": func(m *Message) {},
		"of an era that does not govern yet": func(m *Message) {
			m.Span.Hi, m.Entries, m.Era = 9, m.Entries[:1], 2
		},
		"of an era that governs no longer": func(m *Message) {
			m.Span.Lo, m.Entries = 9, m.Entries[1:]
		},
	} {
		m := acceptor.accept(0, NewBallot(5, 1, 0), 8, 1, "x", "y")
		corrupt(&m)
		acceptor.step(m)
		require.Zero(t, acceptor.r.acceptor.votedBallot, name)
	}
	require.EqualValues(t, 3, acceptor.r.Counter(DropEra))
	removed := soloOf(t, 3, configOf(3, 2, largeLimits(), 1))
	removed.stepChosen(0, configEntry(1, majorityOf(t, 0, 1, 3)))
	removed.persist()
	m := removed.accept(0, NewBallot(5, 1, 0), 9, 1, "x")
	m.Era = 2
	removed.step(m)
	require.Zero(t, removed.r.acceptor.votedBallot, "a non-member must not vote")
}

// B-44a: a configuration chosen in slot i takes effect at slot i+α, where α is Limits.Window. A
// leader therefore does not propose in slot i+α until it has applied slot i.
func TestLeaderLimitsProposalsAheadOfTheAppliedSlot(t *testing.T) {
	for _, alpha := range []int{1, 2, 4} {
		limits := largeLimits()
		limits.Window, limits.BatchEntries = alpha, 1
		s := soloOf(t, 3, configOf(3, 0, limits, 1))
		s.elect(1)
		propose := func() Refusal {
			s.seq++
			e := value(1, s.seq, "x")
			_, ref := s.r.Propose(&e)
			s.persist()
			return ref
		}
		for range alpha {
			require.Equal(t, Taken, propose())
		}
		require.Equal(t, Full, propose())
		s.step(s.accepted(1, 1, 2))
		s.drain()
		require.Equal(t, Full, propose(), "chosen, but not applied")
		s.execute()
		require.Equal(t, Taken, propose())
		require.Equal(t, Full, propose())
	}
}

// B-44b: phase 1 needs a prepare quorum in every configuration that governs an undecided slot.
func TestPhase1NeedsAQuorumInEveryActiveConfiguration(t *testing.T) {
	for _, order := range [][]NodeID{{1, 2, 3}, {3, 4, 2}} {
		s := soloOf(t, 3, configOf(3, 0, largeLimits(), 1))
		s.stepChosen(1, configEntry(1, majorityOf(t, 0, 3, 4)))
		require.Equal(t, Taken, s.r.Campaign())
		s.persist()
		require.Equal(t, 4, s.countSent(Prepare))
		for _, n := range order[:2] {
			s.promise(n, s.emptyPromise())
			require.Equal(t, Candidate, s.r.Role())
		}
		s.promise(order[2], s.emptyPromise())
		require.Equal(t, Leader, s.r.Role())
	}
}

// B-44b: an established leader also needs a prepare quorum in a new configuration before it uses
// that configuration. It requests the promises immediately, and meanwhile keeps proposing in the
// slots of the old one.
func TestLeaderRunsPhase1BeforeUsingANewConfiguration(t *testing.T) {
	s := newLargeSolo(t)
	m := majorityOf(t, 0, 3, 4)
	_, ref := s.r.Reconfigure(1, &m)
	require.Equal(t, Taken, ref)
	s.persist()
	s.step(s.accepted(2, 1, 2))
	s.drain()
	s.execute()
	require.Len(t, s.sent(Prepare, 3), 1)
	require.Len(t, s.sent(Prepare, 4), 1)
	s.propose(7) // slots 2 to 8
	s.step(s.accepted(2, 2, 5))
	s.drain()
	s.execute()
	e := value(1, 99, "x")
	_, ref = s.r.Propose(&e)
	require.Equal(t, Electing, ref, "no new member has promised for slot 9")
	s.promise(3, Message{Span: Span{s.r.Prefix() + 1, Forever}})
	slot, ref := s.r.Propose(&e)
	require.Equal(t, Taken, ref)
	require.EqualValues(t, 9, slot)
}

// If a member of a new configuration reports an accepted entry, the leader proposes that entry
// again instead of a new command.
func TestEntryReportedByANewMemberIsProposedAgain(t *testing.T) {
	s := newLargeSolo(t)
	s.reconfigure(majorityOf(t, 0, 3, 4))
	s.propose(7)
	s.step(s.accepted(2, 2, 5))
	s.drain()
	s.execute()
	s.promise(3, Message{Span: Span{5, 9}})
	s.promise(3, Message{Span: Span{9, Forever}, VBallot: NewBallot(0, 1, 4),
		Entries: []Entry{value(9, 9, "theirs")}})
	s.drain()
	got := s.sent(Accept, 3)
	require.Len(t, got, 1)
	require.Equal(t, Span{9, 10}, got[0].Span)
	require.Equal(t, "theirs", string(got[0].Entries[0].Data))
}

// The number of pending configurations is limited. A leader refuses to propose another one, and one
// that is chosen anyway is a no-op on every node.
func TestPendingConfigurationsAreLimitedToSix(t *testing.T) {
	s := newLargeSolo(t)
	sets := []Members{majorityOf(t, 0, 1, 2), majorityOf(t, 0, 1, 2, 3)}
	for i := range maxPendingConfigs {
		s.reconfigure(sets[i%2])
	}
	require.EqualValues(t, 7, s.r.Era().Era)
	_, ref := s.r.Reconfigure(7, &sets[0])
	require.Equal(t, Full, ref)
	s.stepChosen(1, configEntry(7, sets[0]))
	require.EqualValues(t, 7, s.r.Era().Era)
	require.EqualValues(t, 1, s.r.Counter(Superseding))
	s.drain()
	// One of the configurations takes effect at slot 9, which makes space for another.
	s.stepChosen(1, Entry{Kind: Noop}, configEntry(7, sets[0]))
	require.EqualValues(t, 8, s.r.Era().Era)
}

// B-11, B-47: an incarnation belongs to one disk forever, even if the node was removed in between.
// A wiped disk is therefore never mistaken for the disk that cast the earlier votes.
func TestIncarnationNumberIsNeverReusedForAnotherDisk(t *testing.T) {
	disk := func(b ...byte) (d DiskID) { copy(d[:], b); return d }
	old, fresh := disk(3), disk(3, 1)
	rest := []Member{{0, 1, disk(1)}, {1, 1, disk(2)}}
	with := func(more ...Member) Members {
		m, err := Majority(append(rest, more...)...)
		require.NoError(t, err)
		return m
	}
	// Today's rules would also delay the old disk's return until its earlier slots are chosen.
	c := configOf(3, 0, largeLimits(), 1)
	c.Rules = RulesOfRelease04
	s := soloOf(t, 3, c)
	s.elect(1)
	check := func(when string, want map[Member]Refusal) {
		for member, ref := range want {
			m := with(member)
			require.Equal(t, ref == Taken, s.r.memberships.validSuccessor(&m), "%s: %v", when,
				member)
			_, got := s.r.Reconfigure(s.r.Era().Era, &m)
			require.Equal(t, ref, got, "%s: %v", when, member)
		}
	}
	check("a founder", map[Member]Refusal{
		{2, 2, old}: Malformed, {2, 1, fresh}: Malformed, {2, 3, DiskID{}}: Malformed,
	})
	require.Equal(t, Member{2, 2, fresh}, s.r.Voter(2, fresh))
	require.Equal(t, Member{2, 1, old}, s.r.Voter(2, old))
	other := newFollower(t, 1)
	other.stepChosen(0, configEntry(1, with(Member{2, 1, fresh})))
	require.EqualValues(t, 1, other.r.Era().Era, "chosen nevertheless, it is a no-op")
	s.reconfigure(with())
	check("removed", map[Member]Refusal{{2, 1, fresh}: Malformed, {2, 2, old}: Malformed})
	s.reconfigure(with(Member{2, 2, fresh}))
	check("replaced", map[Member]Refusal{
		{2, 1, old}: Malformed, {2, 2, old}: Malformed, {2, 1, fresh}: Malformed,
		{2, 3, fresh}: Malformed, {2, 3, old}: Taken,
	})
	require.Equal(t, Member{2, 2, fresh}, s.r.Voter(2, fresh))
}

// Nodes that differ in any limit or in their quorum sizes belong to different clusters. Their
// cluster IDs differ, and neither can replay the other's log.
func TestDifferentLimitsOrQuorumsGiveDifferentClusterIDs(t *testing.T) {
	write := func(c Config) (ClusterID, Record) {
		r, err := Open(&c)
		require.NoError(t, err)
		r.Start(0)
		rec := r.Drain().Write[0]
		rec.Entries = cloneEntries(rec.Entries)
		return r.Cluster(), rec
	}
	id, rec := write(configOf(3, 0, smallLimits(), 1))
	for name, change := range map[string]func(g *Genesis){
		"alpha":   func(g *Genesis) { g.Limits.Window *= 2 },
		"entries": func(g *Genesis) { g.Limits.EntryBytes-- },
		"batches": func(g *Genesis) { g.Limits.BatchEntries-- },
		"quorums": func(g *Genesis) { g.Prepare, g.Accept = 1, 3 },
		"disks":   func(g *Genesis) { g.Founders[2] = DiskID{99} },
	} {
		c := configOf(3, 0, smallLimits(), 1)
		change(&c.Genesis)
		other, _ := write(c)
		require.NotEqual(t, id, other, name)
		r, err := Open(&c)
		require.NoError(t, err)
		require.ErrorIs(t, r.Replay(&rec), errLogIdentityMismatch, name)
	}
	c := configOf(3, 0, smallLimits(), 1)
	c.Genesis.Limits.Window = 12
	_, err := Open(&c)
	require.ErrorIs(t, err, errInvalidWindowSize)
}

// A new member that is short of memory cannot vote in the slots before its configuration. Sending
// it a later slot after each reply would only get the same reply again.
func TestLeaderDoesNotResendAcceptsToAJoiningNodeShortOfMemory(t *testing.T) {
	s := newLargeSolo(t)
	s.reconfigure(majorityOf(t, 0, 3, 4))
	s.promise(3, s.emptyPromise())
	s.propose(8) // slots 2 to 9; the new configuration begins with 9
	s.persist()
	full := s.accepted(3, 0, 0)
	full.Chosen, full.Round = s.r.Prefix(), ackStatusBufferFull
	s.step(full)
	s.drain()
	require.Empty(t, s.sent(Accept, 3))
}

func TestMembershipChangeAcceptedBeforeARestartTakesEffect(t *testing.T) {
	leader := NewBallot(1, 1, 1)
	next := majorityOf(t, 0, 1, 3)
	s := replicaAfterReplay(t, Record{
		Kind:    Accepted,
		LSN:     2,
		Ballot:  leader,
		Span:    Span{1, 2},
		Entries: []Entry{configEntry(1, next)},
	})
	s.step(Message{Kind: Chosen, From: 1, Life: 1, Ballot: leader, Chosen: 1})
	require.EqualValues(t, 1, s.r.Prefix())
	require.Equal(t, next, s.r.Era().Members)
}
