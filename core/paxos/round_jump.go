package paxos

// maxBallotRoundJump is the largest increase in the ballot round that a node accepts from a single
// peer. Without a limit, one damaged or malicious message could use up all rounds (B-23).
const maxBallotRoundJump = 1 << 20

// A suspiciousRound records that a peer has sent a round more than maxBallotRoundJump above all
// rounds seen so far.
type suspiciousRound struct {
	round                   uint64
	firstSeenAt, lastSeenAt Time // first and last time in the current series of such messages
}

// ballotJumpsTooFar reports whether the round of b, which must be higher than any seen so far, is
// implausibly high. If it is not, it becomes the highest round seen.
func (r *Replica) ballotJumpsTooFar(from NodeID, b Ballot) bool {
	e := &r.elector
	round := b.Round()
	if round > e.highestRound+maxBallotRoundJump && !r.shouldTrustSuspiciousRound(from, round) {
		r.counters[DropJump]++
		return true
	}
	e.highestRound = round
	return false
}

// shouldTrustSuspiciousRound reports whether to trust a very high ballot round that a peer has
// sent. The round is trusted if a prepare quorum of other nodes has sent similar rounds, as happens
// when this node was away for a long time or has a new disk. While there is no leader, it is also
// enough that one peer keeps sending such rounds for an election timeout. Without that exception,
// the last two nodes of a cluster might never elect a leader.
func (r *Replica) shouldTrustSuspiciousRound(from NodeID, round uint64) bool {
	c := &r.elector.peers[from].ballotJump
	if r.now-c.lastSeenAt > r.config.Election {
		c.firstSeenAt = r.now
	}
	c.round = round
	c.lastSeenAt = r.now

	m := &r.memberships.forSlot(r.log.chosenPrefix + 1).Members
	n := 0
	for v := r.peers.Next(0); v != NoNode; v = r.peers.Next(v + 1) {
		if m.voters.Has(v) && r.elector.peers[v].ballotJump.round+maxBallotRoundJump >= round {
			n++
		}
	}

	waitedWithoutLeader := !r.Led() && r.now-c.firstSeenAt > r.config.Election
	return n >= m.Prepare() || waitedWithoutLeader
}
