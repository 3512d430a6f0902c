package paxos

// maxRoundJump is the largest increase in the ballot round that a node accepts from a single peer.
// Without a limit, one damaged or malicious message could use up all rounds (B-23).
const maxRoundJump = 1 << 20

// A roundClaim records that a peer has sent a round more than maxRoundJump above all rounds seen so
// far.
type roundClaim struct {
	round       uint64
	since, last Time // first and last time in the current series of such messages
}

// roundTooHigh reports whether the round of b, which must be higher than any seen so far, is
// implausibly high. If it is not, it becomes the highest round seen.
func (r *Replica) roundTooHigh(from NodeID, b Ballot) bool {
	e, round := &r.elector, b.Round()
	if round > e.round+maxRoundJump && !r.confirmsRound(from, round) {
		r.counts[DropJump]++
		return true
	}
	e.round = round
	return false
}

// confirmsRound reports whether to trust a very high ballot round that a peer has sent. The round
// is trusted if a prepare quorum of other nodes has sent similar rounds, as happens when this node
// was away for a long time or has a new disk. While there is no leader, it is also enough that one
// peer keeps sending such rounds for an election timeout. Without that exception, the last two
// nodes of a cluster might never elect a leader.
func (r *Replica) confirmsRound(from NodeID, round uint64) bool {
	c := &r.elector.peers[from].claim
	if r.now-c.last > r.config.Election {
		c.since = r.now
	}
	c.round, c.last = round, r.now
	m := &r.eras.governing(r.log.prefix + 1).Members
	n := 0
	for v := r.peers.Next(0); v != NoNode; v = r.peers.Next(v + 1) {
		if m.voters.Has(v) && r.elector.peers[v].claim.round+maxRoundJump >= round {
			n++
		}
	}
	return n >= m.Prepare() || !r.Led() && r.now-c.since > r.config.Election
}
