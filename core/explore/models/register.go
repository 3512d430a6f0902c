package models

import "github.com/synodlab/synod/core/explore"

// Register reproduces the Paxos example of the Stateright model checker: three servers that agree
// on one value, and clients that each write once and then read once. Delivering a message removes
// it from the network. A delivery that changes nothing is not a transition.
//
// Server states and messages get IDs as they are first seen, and the effect of a message on a
// server state is computed once. The first 64-bit word of a state holds each server's state ID in
// 16 bits and each client's progress in four bits. The other words have two bits for each message,
// which count its copies in flight.
type Register struct {
	Clients int // at most 4

	servers    []server
	messages   []message
	serverIDs  map[server]uint64
	messageIDs map[message]int
	effects    map[input]effect
	next       []uint64
	out        []message // messages sent by the server that is running
}

// The capacity of a Register's state.
const (
	registerServers  = 3
	registerMessages = 32 * 16
)

// ballot is a round and the server that owns it. The zero value means no ballot.
type ballot struct{ round, server uint8 }

func (b ballot) below(c ballot) bool {
	return b.round < c.round || b.round == c.round && b.server < c.server
}

// clientRequest is a client's request. The zero value means no request.
type clientRequest struct{ id, client, value uint8 }

// acceptedVote is a vote. A zero order means no vote.
type acceptedVote struct {
	ballot  ballot
	request clientRequest
}

type server struct {
	id       uint8
	ballot   ballot
	proposal clientRequest
	promised uint8 // set of servers that have promised; reports holds their votes
	reports  [registerServers]acceptedVote
	accepts  uint8 // set of servers
	accepted acceptedVote
	decided  bool
}

type message struct {
	kind     messageKind
	from, to uint8
	ballot   ballot
	vote     acceptedVote
	request  clientRequest // for Put, PutOk, Get and GetOk
}

type messageKind uint8

const (
	msgPut messageKind = iota
	msgPutOk
	msgGet
	msgGetOk
	msgPrepare
	msgPrepared
	msgAccept
	msgAccepted
	msgDecided
)

type input struct {
	server  uint64
	message int
}

type effect struct {
	server uint64
	sends  []int
}

// Words implements explore.Model.
func (r *Register) Words() int { return 1 + registerMessages/32 }

// Start emits the initial state, with three empty servers and each client's Put in flight.
func (r *Register) Start(emit func([]uint64)) {
	if r.next == nil {
		r.serverIDs, r.messageIDs = map[server]uint64{}, map[message]int{}
		r.effects = map[input]effect{}
		r.next = make([]uint64, r.Words())
	}
	clear(r.next)
	for i := range uint8(registerServers) {
		r.next[0] |= r.serverID(server{id: i}) << (16 * i)
	}
	for c := range r.Clients {
		id := uint8(registerServers + c)
		r.addInFlight(r.messageID(message{kind: msgPut, from: id, to: id % registerServers,
			request: clientRequest{id: id, client: id, value: 'A' + uint8(c)}}), 1)
		r.messageID(getMessage(id))
	}
	emit(r.next)
}

// Next emits one transition for each message that can be delivered.
func (r *Register) Next(state []uint64, emit func(explore.Action, []uint64)) {
	r.deliver(state, emit, r.cachedEffect)
}

// Fork returns a Reader for a parallel worker. It uses the message effects that the model has
// cached so far.
func (r *Register) Fork() explore.Reader {
	return &registerReader{shared: r, own: Register{Clients: r.Clients,
		next: make([]uint64, r.Words())}}
}

type registerReader struct {
	shared *Register
	own    Register // shares the original model's tables, but has its own scratch space
}

// Peek implements explore.Reader. It returns false if an effect has not been computed yet.
func (r *registerReader) Peek(state []uint64, emit func(explore.Action, []uint64)) bool {
	known, next := true, r.own.next
	r.own = *r.shared
	r.own.next = next
	r.own.deliver(state, emit, func(in input) effect {
		done, ok := r.own.effects[in]
		known = known && ok
		return done
	})
	return known
}

// Judge implements explore.Reader.
func (r *registerReader) Judge(state []uint64) uint32 { return r.shared.Judge(state) }

func (r *Register) deliver(
	state []uint64, emit func(explore.Action, []uint64), work func(input) effect,
) {
	for i := range len(r.messages) {
		if state[1+i/32]>>(i%32*2)&3 == 0 {
			continue
		}
		m := &r.messages[i]
		copy(r.next, state)
		r.addInFlight(i, -1)
		if m.to >= registerServers {
			if !r.deliverReply(state, m) {
				continue
			}
		} else {
			at := 16 * m.to
			in := input{state[0] >> at & 0xFFFF, i}
			done := work(in)
			if done.server == in.server && len(done.sends) == 0 {
				continue
			}
			r.next[0] = r.next[0]&^(0xFFFF<<at) | done.server<<at
			for _, sent := range done.sends {
				r.addInFlight(sent, 1)
			}
		}
		emit(explore.Action(i), r.next)
	}
}

// addInFlight changes the number of in-flight copies of a message by the given amount.
func (r *Register) addInFlight(message, by int) {
	word, at := 1+message/32, message%32*2
	r.next[word] = r.next[word]&^(3<<at) | (r.next[word]>>at+uint64(by))&3<<at
}

func (r *Register) serverID(s server) uint64 {
	n, ok := r.serverIDs[s]
	if !ok {
		n = uint64(len(r.servers))
		r.servers, r.serverIDs[s] = append(r.servers, s), n
	}
	return n
}

func (r *Register) messageID(m message) int {
	n, ok := r.messageIDs[m]
	if !ok {
		if n = len(r.messages); n == registerMessages {
			panic("models: a Register has more distinct messages than its state can hold")
		}
		r.messages, r.messageIDs[m] = append(r.messages, m), n
	}
	return n
}

// deliverReply delivers reply m to a client, and reports whether the client was waiting for it.
// After a PutOk, the client sends a Get to the next server.
func (r *Register) deliverReply(state []uint64, m *message) bool {
	at := 48 + 4*(m.to-registerServers)
	put := msgPutOk
	if state[0]>>at&15 != 0 {
		put = msgGetOk
	}
	if m.kind != put || state[0]>>at&15 > 1 {
		return false
	}
	r.next[0] += 1 << at
	if m.kind == msgPutOk {
		r.addInFlight(r.messageIDs[getMessage(m.to)], 1)
	}
	return true
}

// getMessage returns a client's Get message, to which Start has already assigned an ID.
func getMessage(client uint8) message {
	return message{kind: msgGet, from: client, to: (client + 1) % registerServers,
		request: clientRequest{id: 2 * client, client: client}}
}

// cachedEffect returns the effect of a message on a server, and caches it.
func (r *Register) cachedEffect(in input) effect {
	if done, ok := r.effects[in]; ok {
		return done
	}
	s, m := r.servers[in.server], r.messages[in.message]
	r.out = r.out[:0]
	r.receive(&s, &m)
	done := effect{server: r.serverID(s)}
	for _, sent := range r.out {
		done.sends = append(done.sends, r.messageID(sent))
	}
	r.effects[in] = done
	return done
}

func (r *Register) receive(s *server, m *message) {
	if s.decided {
		if m.kind == msgGet {
			got := m.request
			got.value = s.accepted.request.value
			r.send(s, message{kind: msgGetOk, to: m.from, request: got})
		}
		return
	}
	switch m.kind {
	case msgPut:
		r.onPut(s, m)
	case msgPrepare:
		if s.ballot.below(m.ballot) {
			s.ballot = m.ballot
			r.send(s, message{kind: msgPrepared, to: m.from, ballot: m.ballot, vote: s.accepted})
		}
	case msgPrepared:
		r.onPrepared(s, m)
	case msgAccept:
		if !m.ballot.below(s.ballot) {
			s.ballot, s.accepted = m.ballot, m.vote
			r.send(s, message{kind: msgAccepted, to: m.from, ballot: m.ballot})
		}
	case msgAccepted:
		r.onAccepted(s, m)
	case msgDecided:
		s.ballot, s.accepted, s.decided = m.ballot, m.vote, true
	}
}

func (r *Register) onPut(s *server, m *message) {
	if s.proposal != (clientRequest{}) {
		return
	}
	s.proposal = m.request
	s.ballot = ballot{s.ballot.round + 1, s.id}
	s.promised, s.reports, s.accepts = 1<<s.id, [registerServers]acceptedVote{}, 0
	s.reports[s.id] = s.accepted
	r.broadcast(s, message{kind: msgPrepare, ballot: s.ballot})
}

func (r *Register) onPrepared(s *server, m *message) {
	if m.ballot != s.ballot {
		return
	}
	s.promised |= 1 << m.from
	s.reports[m.from] = m.vote
	if countServers(s.promised) != 2 {
		return
	}
	highest := acceptedVote{}
	for _, report := range s.reports {
		if report.request != (clientRequest{}) && !report.ballot.below(highest.ballot) {
			highest = report
		}
	}
	if highest.request != (clientRequest{}) {
		s.proposal = highest.request
	}
	s.accepted = acceptedVote{s.ballot, s.proposal}
	s.accepts |= 1 << s.id
	r.broadcast(s, message{kind: msgAccept, ballot: s.ballot, vote: s.accepted})
}

func (r *Register) onAccepted(s *server, m *message) {
	if m.ballot != s.ballot {
		return
	}
	s.accepts |= 1 << m.from
	if countServers(s.accepts) != 2 {
		return
	}
	s.decided = true
	r.broadcast(s, message{kind: msgDecided, ballot: s.ballot, vote: s.accepted})
	r.send(s, message{kind: msgPutOk, to: s.proposal.client, request: s.proposal})
}

// countServers returns the number of servers in set.
func countServers(set uint8) int { return int(set&1 + set>>1&1 + set>>2&1) }

func (r *Register) broadcast(s *server, m message) {
	for to := range uint8(registerServers) {
		if to != s.id {
			m.to = to
			r.send(s, m)
		}
	}
}

func (r *Register) send(s *server, m message) {
	m.from = s.id
	r.out = append(r.out, m)
}

// Judge returns 1 if two servers have decided on different values.
func (r *Register) Judge(state []uint64) uint32 {
	first := clientRequest{}
	for i := range registerServers {
		s := &r.servers[state[0]>>(16*i)&0xFFFF]
		if !s.decided {
			continue
		}
		if first != (clientRequest{}) && first != s.accepted.request {
			return 1
		}
		first = s.accepted.request
	}
	return 0
}
