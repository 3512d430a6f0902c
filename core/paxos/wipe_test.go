package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// membersWithNewDisk returns the cluster's initial configuration, except that node 1 has a new
// disk.
func membersWithNewDisk(t *testing.T) Members {
	m, err := Majority(Member{0, 1, DiskID{1}}, Member{1, 2, DiskID{2, 1}}, Member{2, 1, DiskID{3}})
	require.NoError(t, err)
	return m
}

// B-11, B-47: the votes of node 1's new disk count only in the configuration that lists that disk,
// and not in earlier ones.
func TestAcceptOfAReplacedDiskDoesNotCountInTheOldConfiguration(t *testing.T) {
	s := newLargeSolo(t)
	s.promise(2, s.emptyPromise())
	s.reconfigure(membersWithNewDisk(t))
	s.propose(8)
	late := s.accepted(1, 2, 10)
	late.Life = 2
	s.step(late)
	require.EqualValues(t, 1, s.r.Prefix(), "slots 2 to 8 need the old disk's vote")
	s.step(s.accepted(2, 2, 9))
	require.EqualValues(t, 9, s.r.Prefix(), "the new disk's vote counts in slot 9")
}

func TestPromiseOfAReplacedDiskDoesNotCountInTheOldConfiguration(t *testing.T) {
	s := soloOf(t, 3, configOf(3, 0, largeLimits(), 1))
	s.stepChosen(1, configEntry(1, membersWithNewDisk(t)))
	require.Equal(t, Taken, s.r.Campaign())
	s.persist()
	fresh := s.emptyPromise()
	fresh.Life = 2
	s.promise(1, fresh)
	require.Equal(t, Candidate, s.r.Role())
	s.promise(1, s.emptyPromise())
	require.Equal(t, Candidate, s.r.Role(), "the previous disk no longer counts")
	s.promise(2, s.emptyPromise())
	require.Equal(t, Leader, s.r.Role())
}

// B-11, B-24: a complete promise from the old disk does not complete a partial promise from the new
// disk.
func TestPromisePartsOfOldAndNewDisksAreNotCombined(t *testing.T) {
	s := soloOf(t, 3, configOf(3, 0, largeLimits(), 1))
	next, err := Majority(
		Member{0, 1, DiskID{1}}, Member{1, 2, DiskID{2, 1}}, Member{3, 1, DiskID{4}})
	require.NoError(t, err)
	s.stepChosen(1, configEntry(1, next))
	require.Equal(t, Taken, s.r.Campaign())
	s.persist()
	s.promise(1, s.emptyPromise())
	s.promise(1, Message{Life: 2, Span: Span{2, 3}})
	s.promise(2, s.emptyPromise())
	require.Equal(t, Candidate, s.r.Role(), "in the new configuration nobody else promised yet")
	s.promise(1, Message{Life: 2, Span: Span{3, Forever}})
	require.Equal(t, Leader, s.r.Role())
}

func TestReadAckOfAReplacedDiskDoesNotCountInTheOldConfiguration(t *testing.T) {
	s := newLargeSolo(t)
	s.promise(2, s.emptyPromise())
	s.reconfigure(membersWithNewDisk(t))
	round := s.read()
	fresh := s.readOK(1, round)
	fresh.Life = 2
	require.Empty(t, s.readResults(fresh))
	require.Empty(t, s.readResults(s.readOK(1, round)), "two disks of one node count once")
	require.Len(t, s.readResults(s.readOK(2, round)), 1)
}

// The old disk of node 1 answers a round, and then the new disk's answer to an earlier round
// arrives. The new disk may have helped to elect another leader since it sent that answer.
func TestNewDiskDoesNotInheritTheReadAckOfTheOldOne(t *testing.T) {
	s := newLargeSolo(t)
	s.promise(2, s.emptyPromise())
	s.reconfigure(membersWithNewDisk(t))
	s.propose(7)
	first := s.read()
	second := s.read()
	require.Empty(t, s.readResults(s.readOK(1, second)))
	s.step(s.accepted(2, 2, 9))
	require.EqualValues(t, 8, s.r.Prefix(), "the old configuration has ended")

	fresh := s.readOK(1, first)
	fresh.Life = 2
	results := s.readResults(fresh)
	require.Len(t, results, 1)
	require.Equal(t, first, results[0].Round, "no other voter has answered the second round")
}

// B-11: an initial member that lost its disk before, during or after bootstrap never votes, even if
// it is restarted with the same flags. The replica detects this by comparing its disk ID with the
// one in the cluster's initial configuration.
func TestWipedInitialMemberNeverVotesAfterRestart(t *testing.T) {
	whole := configOf(3, 2, smallLimits(), 1)
	wiped := whole
	wiped.Disk = DiskID{3, 1}

	before := wiped // bootstrapping with the new disk creates a different cluster
	before.Genesis.Founders[2] = wiped.Disk
	a, err := Open(&whole)
	require.NoError(t, err)
	b, err := Open(&before)
	require.NoError(t, err)
	require.NotEqual(t, a.Cluster(), b.Cluster())

	early := wiped // the initial configuration does not list the node yet
	early.Genesis.Founders[2] = DiskID{}
	r, err := Open(&early)
	require.NoError(t, err)
	require.False(t, r.Votes())

	_, err = Open(&wiped) // the initial configuration already lists the old disk
	require.ErrorIs(t, err, errNotOriginalDisk)

	log := &soloOf(t, 3, whole).r.journal // the new disk also rejects a copy of the old log
	rec := Record{Kind: Format, LSN: 1, Entries: cloneEntries(log.diskIdentityAsEntries())}
	for life := Life(0); life < 3; life += 2 {
		wiped.Life = life
		r, err = Open(&wiped)
		require.NoError(t, err)
		require.ErrorIs(t, r.Replay(&rec), errLogIdentityMismatch)
	}

	wiped.Life = 0 // it may rejoin as a learner without an incarnation
	s := soloOf(t, 3, wiped)
	b1 := NewBallot(1, 1, 1)
	s.step(Message{Kind: Prepare, From: 1, To: 2, Life: 1, Ballot: b1, Span: Span{1, Forever}})
	s.step(s.accept(1, b1, 1, 0, "x"))
	s.step(Message{Kind: Read, From: 1, To: 2, Life: 1, Era: 1, Ballot: b1, Round: 1})
	s.now += 3000 * millisecond
	s.heartbeats(0)
	s.r.Tick(s.now)
	s.persist()
	for _, k := range []Kind{Prepare, Promise, Accepted, ReadOK} {
		require.Zero(t, s.countSent(k), k)
	}
	require.Zero(t, s.r.Promised())
	require.Equal(t, NotLeader, s.r.Campaign())
}

// A node cannot become a voter just by claiming an incarnation. The configuration must list its
// disk with that incarnation.
func TestNodeCannotVoteWithAnUnlistedIncarnation(t *testing.T) {
	c := configOf(3, 1, largeLimits(), 1)
	c.Life, c.Disk = 2, DiskID{2, 7}
	s := soloOf(t, 3, c)
	// This configuration lists a different disk for incarnation 2.
	s.stepChosen(0, configEntry(1, membersWithNewDisk(t)))
	require.False(t, s.r.Votes())
	b := NewBallot(1, 1, 0)
	s.step(Message{Kind: Prepare, From: 0, To: 1, Life: 1, Ballot: b, Span: Span{2, Forever}})
	s.persist()
	require.Zero(t, s.countSent(Promise))
	require.Zero(t, s.r.Promised())
}

// A new disk learns its incarnation from the log. It sends no promise until that incarnation is
// durable, so that it still knows after a restart that it is a voter.
func TestNewDiskWritesItsIncarnationBeforeItVotes(t *testing.T) {
	c := configOf(3, 1, largeLimits(), 1)
	c.Life, c.Disk = 0, DiskID{2, 1}
	s := soloOf(t, 3, c)
	s.stepChosen(0, configEntry(1, membersWithNewDisk(t)))
	require.EqualValues(t, 2, s.r.Life())
	require.True(t, s.r.Votes())
	b := NewBallot(1, 1, 0)
	s.step(Message{Kind: Prepare, From: 0, To: 1, Life: 1, Ballot: b, Span: Span{2, Forever}})
	s.drain()
	require.Empty(t, s.sent(Promise, 0))
	var kinds []Kind
	for _, rec := range s.out.Write {
		kinds = append(kinds, rec.Kind)
	}
	require.Equal(t, []Kind{Chosen, Format, Promised}, kinds)
	format := s.out.Write[1]
	format.Entries = cloneEntries(format.Entries)
	s.persist()
	require.Len(t, s.sent(Promise, 0), 1)
	require.EqualValues(t, 2, s.sent(Promise, 0)[0].Life)
	again, err := Open(&c)
	require.NoError(t, err)
	require.NoError(t, again.Replay(&format))
	require.EqualValues(t, 2, again.Life())
}

// B-11: three of five disks are lost one after the other, and each is replaced before the next one
// fails. No chosen entry is lost.
func TestSuccessiveDiskReplacementsLoseNoEntry(t *testing.T) {
	w := newNetwork(t, 5, largeLimits(), 11)
	w.commit(5)
	for id := NodeID(0); id < 3; id++ {
		w.wipe(w.nodes[id])
		w.start(w.nodes[id])
		require.Zero(t, w.nodes[id].r.Life())
		w.run(500 * millisecond)
		require.False(t, w.nodes[id].r.Votes())
		require.Equal(t, Taken, w.reconfigure(w.awaitLeader(), 3, 3, 0, 1, 2, 3, 4))
		w.run(500 * millisecond)
		require.True(t, w.nodes[id].r.Votes())
		require.EqualValues(t, 2, w.nodes[id].r.Life())
		w.commit(5)
	}
	w.crash(w.nodes[3])
	w.crash(w.nodes[4])
	w.commit(5)
	w.requireAckedInLog()
}
