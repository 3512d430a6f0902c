package paxos

// A node leads only where it reaches its quorums, and none stands while another leads. To know
// both, every node beats to every node that it knows, and says what it sees of the others: so a
// link that works in one direction alone counts for none, and a leader that can be heard and cannot
// hear gives up (B-51, B-52 of library/pitfalls). All of it is liveness: it may be wrong at will.

// presence is what a beat says of its sender, packed into Message.Round:
//
//	bits 0      followsLeader: it leads, or hears the leader that it follows
//	     1      leaderExpected: as bit 0, or it hears such a node; or there may be a leader soon:
//	            it is a candidate that makes progress, or its promise is on its way to one
//	     2      takeOver: the sender gave up to lead, and the addressee is to stand
//	     3      diskBusy: some of its records are not durable yet
//	     16..31 the nodes that it hears
type presence uint64

const (
	followsLeader presence = 1 << iota
	leaderExpected
	takeOver
	diskBusy
)

const hearsShift = 16

func (p presence) hears() NodeSet { return NodeSet(p >> hearsShift) }

// peer is what is known of another node's presence.
type peer struct {
	heardAt     Time // when it was heard last
	incarnation Life
	known       bool     // it was heard since Start
	presence    presence // the flags of its last heartbeat
	prefix      Slot     // the highest chosen prefix that it sent
	claim       claim
}

// noteHeard records that m's sender can be heard. A new disk of that node has said nothing yet.
func (r *Replica) noteHeard(m *Message) {
	p := &r.elector.peers[m.From]
	if p.incarnation != m.Life {
		*p = peer{incarnation: m.Life}
	}
	p.heardAt, p.known = r.now, true
	if m.Chosen > p.prefix {
		p.prefix = m.Chosen
		if r.role == Leader {
			// A peer catches up: what is open may wait for its vote.
			r.elector.movedAt = r.now
		}
	}
}

// heartbeatTTL is how long a heartbeat counts as proof that its sender is reachable.
func (r *Replica) heartbeatTTL() Time { return r.config.Election / 4 * 3 }

// heardWithin returns the peers that were heard within that time.
func (r *Replica) heardWithin(within Time) (set NodeSet) {
	for n := r.peers.Next(0); n != NoNode; n = r.peers.Next(n + 1) {
		if p := &r.elector.peers[n]; p.known && r.now-p.heardAt < within {
			set = set.With(n)
		}
	}
	return set
}

// reachesQuorums reports whether this node hears, and is heard by, a prepare and an accept quorum
// of every configuration that governs an open slot: with less it could win and choose nothing. It
// looks back as far as anyPeerSays does: a node that is cut off loses its quorums and the word of
// its peers at once, and does not stand in between (B-23).
func (r *Replica) reachesQuorums() bool { return r.makeQuorums(r.heardWithin(r.heartbeatTTL())) }

// makeQuorums reports whether this node, and those of hears that hear it, are all these quorums.
func (r *Replica) makeQuorums(hears NodeSet) bool {
	list := r.eras.governingFrom(r.log.prefix + 1)
	for i := range list {
		m := &list[i].Members
		n := 0
		for v := m.voters.Next(0); v != NoNode; v = m.voters.Next(v + 1) {
			p := &r.elector.peers[v]
			mutual := hears.Has(v) && m.Names(v, p.incarnation) &&
				p.presence.hears().Has(r.config.Node)
			if mutual || v == r.config.Node && m.Names(v, r.incarnation) {
				n++
			}
		}
		if n < max(m.Prepare(), m.Accept()) {
			return false
		}
	}
	return true
}

// presence returns what this node says of itself now.
func (r *Replica) presence() presence {
	e := &r.elector
	p := presence(r.heardWithin(r.config.Election)) << hearsShift
	if r.journal.durable < r.journal.sealed {
		p |= diskBusy
	}
	if r.role == Leader || e.leader != NoNode && r.now-e.heard < r.heartbeatTTL() {
		return p | followsLeader | leaderExpected
	}
	if r.anyPeerSays(followsLeader) || r.makesProgress() || r.promiseUnderWay() {
		p |= leaderExpected
	}
	return p
}

// anyPeerSays reports whether the last heartbeat of a reachable peer has any of these flags.
func (r *Replica) anyPeerSays(what presence) bool {
	hears := r.heardWithin(r.heartbeatTTL())
	for n := hears.Next(0); n != NoNode; n = hears.Next(n + 1) {
		if r.elector.peers[n].presence&what != 0 {
			return true
		}
	}
	return false
}

// onBeat takes in a presence. That of a leader is followed. It is answered with what was accepted
// at its ballot if that goes beyond what the leader knows to be chosen: the answer to its accepts
// may have been lost.
func (r *Replica) onBeat(m *Message) {
	e := &r.elector
	says := presence(m.Round)
	e.peers[m.From].presence = says
	if m.From == e.leader && says&followsLeader == 0 {
		e.leader = NoNode // it gave up
		e.beatPending = true
	}
	if m.Ballot.Node() != m.From || m.Ballot.Life() != m.Life || m.Ballot == 0 {
		if m.Chosen > r.log.prefix {
			r.scheduleFetch(m.From, m.Chosen, r.config.Beat)
		}
		return
	}
	if !r.voter { // its promises bind nobody any more, itself included
		e.leader, e.following, e.heard, e.lastContact = m.From, m.Ballot, r.now, r.now
		r.certify(m)
		return
	}
	if m.Ballot < r.acceptor.promised {
		r.nack(m)
		return
	}
	if r.elector.heardLeader(m.Ballot, r.now) {
		r.followBallot(m.Ballot)
	}
	if r.acceptor.voted == m.Ballot && r.acceptor.run.Hi > m.Chosen+1 {
		r.scheduleAck(m)
	}
	r.certify(m)
	if says&takeOver != 0 && r.voter {
		r.releaseLease(m.Ballot)
		// A third node may hold this acceptor's lease: the sender may have been elected by older
		// members, none of whom had granted it (B-43).
		r.Campaign()
	}
}

// heardNodes returns every node that was heard within an election timeout. Learners among them
// would not know the leader without this node's heartbeats.
func (r *Replica) heardNodes() (set NodeSet) {
	for n := range r.elector.peers {
		if p := &r.elector.peers[n]; p.known && r.now-p.heardAt < r.config.Election {
			set = set.With(NodeID(n))
		}
	}
	return set
}

// sendBeats sends a heartbeat to every known node, and tells the successor, if there is one, to
// stand.
func (r *Replica) sendBeats() {
	e := &r.elector
	e.beatPending = false
	m := Message{Kind: Beat, Chosen: r.log.prefix, Round: uint64(r.presence())}
	if r.role == Leader {
		m.Ballot = r.proposer.ballot
		r.announced = r.log.prefix
	} else if e.leader != NoNode {
		m.Ballot = e.following
	}
	all := (r.peers | r.config.Contacts | r.heardNodes()).Without(r.config.Node)
	for n := all.Next(0); n != NoNode; n = all.Next(n + 1) {
		m.To = n
		*r.out.message() = m
		r.send()
	}
	if e.transferTo != NoNode {
		// The replica's prefix may have moved since it resigned. The proposer's has not, and it is
		// the only prefix that the old ballot may certify (B-56).
		m.Ballot, m.Chosen = r.proposer.ballot, r.proposer.prefix
		m.To, m.Round = e.transferTo, m.Round|uint64(takeOver)
		*r.out.message() = m
		r.send()
		e.transferTo = NoNode
	}
}
