package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const testLease = 200 * millisecond

func newSoloWithLease(t *testing.T, id NodeID) *soloReplica {
	c := configOf(3, id, smallLimits(), 1)
	c.Lease, c.Drift = testLease, 10*millisecond
	return soloOf(t, 3, c)
}

// tryPrepare delivers a Prepare from node 2, and reports whether the replica promises.
func (s *soloReplica) tryPrepare(round uint64) bool {
	s.step(Message{Kind: Prepare, From: 2, To: 0, Life: 1, Ballot: NewBallot(round, 1, 2),
		Span: Span{s.r.Prefix() + 1, Forever}})
	s.persist()
	return s.countSent(Promise) == 1
}

// B-43: an acceptor that has confirmed a leader refuses promises to other nodes for one lease
// period after its reply. It does the same after a restart, because it has forgotten who holds the
// lease.
func TestAcceptorHonorsTheLeaseItGranted(t *testing.T) {
	s := newSoloWithLease(t, 0)
	require.False(t, s.tryPrepare(1), "it may have granted a lease before it started")
	s.now = testLease
	require.True(t, s.tryPrepare(1))
	s.step(Message{Kind: Read, From: 1, To: 0, Life: 1, Ballot: NewBallot(2, 1, 1), Round: 1})
	s.persist()
	require.Equal(t, 1, s.countSent(ReadOK))
	s.now += testLease - 1
	require.False(t, s.tryPrepare(3))
	require.Equal(t, Electing, s.r.Campaign(), "it must not promise to itself either")
	s.now++
	require.True(t, s.tryPrepare(3))
}

// grantLease delivers a Read at ballot b, which the replica must confirm.
func (s *soloReplica) grantLease(b Ballot) {
	s.step(Message{Kind: Read, From: b.Node(), Life: 1, Ballot: b, Round: 1})
	s.persist()
	require.Equal(s.t, 1, s.countSent(ReadOK))
}

// B-60: neither a grant to node 2 nor its release ends an earlier grant.
func TestLeaseGrantDoesNotEndAnEarlierGrant(t *testing.T) {
	for name, earlier := range map[string]func(*soloReplica){
		"restart": func(*soloReplica) {},
		"other leader": func(s *soloReplica) {
			s.now = testLease
			s.grantLease(NewBallot(1, 1, 1))
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSoloWithLease(t, 0)
			earlier(s)
			s.now += testLease - 1
			b := NewBallot(2, 1, 2)
			s.grantLease(b)
			require.False(t, s.tryPrepare(2))

			handOver := s.heartbeat(2, statusCampaignNow)
			handOver.Ballot = b
			s.step(handOver)
			require.Equal(t, Follower, s.r.Role())

			s.grantLease(NewBallot(3, 1, 2))
			require.False(t, s.tryPrepare(4))
			s.now++
			require.True(t, s.tryPrepare(4), "only the grant to node 2 remains")
		})
	}
}

func TestElectionTimeoutDoesNotOverrideALeaseGrant(t *testing.T) {
	s := newSoloWithLease(t, 0)
	s.now = testLease - 1
	for _, want := range []Role{Follower, Candidate} {
		s.heartbeats(0)
		s.r.Tick(s.now)
		require.Equal(t, want, s.r.Role())
		s.now++
	}
}

func TestGrantingALeaseSuppressesAnUnsentPromiseToAnotherNode(t *testing.T) {
	s := newSoloWithLease(t, 0)
	s.now = testLease
	s.step(Message{Kind: Prepare, From: 2, Life: 1, Ballot: NewBallot(1, 1, 2),
		Span: Span{1, Forever}})
	s.grantLease(NewBallot(2, 1, 1))
	require.Zero(t, s.countSent(Promise))
}

func TestLeaseIsRenewedWhileReadsUseIt(t *testing.T) {
	s := newSoloWithLease(t, 0)
	s.electWithLease()
	for end := s.now + 2*testLease; s.now < end; {
		s.now += s.r.config.Beat
		s.heartbeats(0)
		s.r.Tick(s.now)
		s.drain()
		renewal := s.sent(Read, 1)
		require.Len(t, renewal, 1)
		require.Len(t, s.readLocally(), 1)
		require.Zero(t, s.countSent(Read))
		s.step(Message{Kind: ReadOK, From: 1, Life: 1, Echo: 1, Ballot: s.r.Ballot(),
			VBallot: s.r.Ballot(), Round: renewal[0].Round})
		require.Empty(t, s.drain().Reads, "a later round has been reported already")
	}
}

// electWithLease makes node 0 the leader, with a lease from node 1 that expires in testLease -
// Drift.
func (s *soloReplica) electWithLease() {
	s.now = testLease
	s.elect(1)
	s.persist()
	s.step(s.accepted(1, 1, 2))
	s.persist()
	_, ref := s.r.Read(s.now)
	require.Equal(s.t, Taken, ref)
	s.drain()
	require.Equal(s.t, 2, s.countSent(Read))
	require.Empty(s.t, s.out.Reads)
	s.step(Message{Kind: ReadOK, From: 1, To: 0, Life: 1, Echo: 1, Ballot: s.r.Ballot(),
		VBallot: s.r.Ballot(), Round: s.r.readRounds.lastRound})
	s.drain()
	require.Len(s.t, s.out.Reads, 1)
	require.Equal(s.t, Never, s.out.Reads[0].Until, "this read was confirmed by a round")
}

// readLocally starts a read, and returns the results that are available without any reply from a
// peer.
func (s *soloReplica) readLocally() []Confirmed {
	_, ref := s.r.Read(s.now)
	require.Equal(s.t, Taken, ref)
	s.drain()
	return s.out.Reads
}

func TestLeaderReadsLocallyUntilItsLeaseEnds(t *testing.T) {
	s := newSoloWithLease(t, 0)
	s.electWithLease()
	until := s.now + testLease - 10*millisecond
	s.now = until - 1
	got := s.readLocally()
	require.Len(t, got, 1)
	require.Equal(t, until, got[0].Until, "measured from the request, minus drift")
	s.now = until
	require.Empty(t, s.readLocally())
	require.Equal(t, 2, s.countSent(Read))
}

func TestLeaseEndsWithLeadership(t *testing.T) {
	s := newSoloWithLease(t, 0)
	s.electWithLease()
	require.Len(t, s.readLocally(), 1)
	s.r.lease.expiresAt = Never - 1
	s.step(Message{Kind: Nack, From: 1, To: 0, Life: 1, Echo: 1, Ballot: s.r.Ballot(),
		VBallot: NewBallot(9, 1, 1)})
	require.Equal(t, Follower, s.r.Role())
	require.Zero(t, s.r.lease.expiresAt)
}

// B-43, B-44: the members of a new configuration have not granted the lease, and could elect
// another leader immediately.
func TestNewConfigurationEndsTheLease(t *testing.T) {
	c := configOf(3, 0, largeLimits(), 1)
	c.Lease, c.Drift = testLease, 10*millisecond
	s := soloOf(t, 3, c)
	s.electWithLease()
	require.Len(t, s.readLocally(), 1)
	s.reconfigure(majorityOf(t, 0, 1, 3))
	require.Empty(t, s.readLocally())
	require.Len(t, s.sent(Read, 3), 1, "the leader sends a Read instead")
}

func TestLeaseMustOutlastTwoHeartbeats(t *testing.T) {
	c := configOf(3, 0, smallLimits(), 1)
	c.Lease = 2 * c.Beat
	_, err := Open(&c)
	require.ErrorIs(t, err, errInvalidLeaseDuration)
}

func TestElectionTimeoutInTheWrongUnitIsRefused(t *testing.T) {
	for election, want := range map[Time]error{150: errElectionTimeoutUnit,
		999: errElectionTimeoutUnit, 1000: nil,
		-150: errInvalidTimeouts} {
		c := configOf(3, 0, smallLimits(), 1)
		c.Election, c.Beat = election, 0
		_, err := Open(&c)
		require.ErrorIs(t, err, want)
	}
}
