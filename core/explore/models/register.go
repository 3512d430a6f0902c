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

	serverStates   []serverState
	messages       []message
	serverStateIDs map[serverState]uint64
	messageIDs     map[message]int
	deliveryCache  map[delivery]deliveryEffect
	nextStateBuf   []uint64
	outbox         []message // messages sent by the server that is running
}

// The capacity of a Register's state.
const (
	numRegisterServers  = 3
	maxRegisterMessages = 32 * 16
)

// ballot is a round and the server that owns it. The zero value means no ballot.
type ballot struct{ round, server uint8 }

func (b ballot) less(c ballot) bool {
	return b.round < c.round || (b.round == c.round && b.server < c.server)
}

// clientRequest is a client's request. The zero value means no request.
type clientRequest struct{ id, client, value uint8 }

// acceptedVote is a vote. A zero ballot means no vote.
type acceptedVote struct {
	ballot  ballot
	request clientRequest
}

type serverState struct {
	id            uint8
	ballot        ballot
	proposal      clientRequest
	promisedBy    uint8 // set of servers that have promised; reportedVotes has their votes
	reportedVotes [numRegisterServers]acceptedVote
	acceptedBy    uint8 // set of servers
	lastVote      acceptedVote
	decided       bool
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

type delivery struct {
	serverStateID uint64
	messageID     int
}

type deliveryEffect struct {
	nextStateID  uint64
	sentMessages []int
}

// Words implements explore.Model.
func (r *Register) Words() int { return 1 + maxRegisterMessages/32 }

// Start emits the initial state, with three empty servers and each client's Put in flight.
func (r *Register) Start(emit func([]uint64)) {
	if r.nextStateBuf == nil {
		r.serverStateIDs = map[serverState]uint64{}
		r.messageIDs = map[message]int{}
		r.deliveryCache = map[delivery]deliveryEffect{}
		r.nextStateBuf = make([]uint64, r.Words())
	}
	clear(r.nextStateBuf)
	for i := range uint8(numRegisterServers) {
		r.nextStateBuf[0] |= r.internServerState(serverState{id: i}) << (16 * i)
	}
	for c := range r.Clients {
		id := uint8(numRegisterServers + c)
		r.adjustInFlightCopies(r.internMessage(message{
			kind:    msgPut,
			from:    id,
			to:      id % numRegisterServers,
			request: clientRequest{id: id, client: id, value: 'A' + uint8(c)},
		}), 1)
		r.internMessage(newGetRequest(id))
	}
	emit(r.nextStateBuf)
}

// Next emits one transition for each message that can be delivered.
func (r *Register) Next(state []uint64, emit func(explore.Action, []uint64)) {
	r.emitDeliveryTransitions(state, emit, r.cachedServerTransition)
}

// Fork returns a Reader for a parallel worker. It uses the message effects that the model has
// cached so far.
func (r *Register) Fork() explore.Reader {
	return &registerModelReader{
		sharedModel: r,
		localCopy: Register{
			Clients:      r.Clients,
			nextStateBuf: make([]uint64, r.Words()),
		},
	}
}

type registerModelReader struct {
	sharedModel *Register
	localCopy   Register // shares the original model's tables, but has its own scratch space
}

// Peek implements explore.Reader. It returns false if an effect has not been computed yet.
func (r *registerModelReader) Peek(state []uint64, emit func(explore.Action, []uint64)) bool {
	known := true
	next := r.localCopy.nextStateBuf
	r.localCopy = *r.sharedModel
	r.localCopy.nextStateBuf = next
	r.localCopy.emitDeliveryTransitions(state, emit, func(in delivery) deliveryEffect {
		done, ok := r.localCopy.deliveryCache[in]
		known = known && ok
		return done
	})
	return known
}

// Judge implements explore.Reader.
func (r *registerModelReader) Judge(state []uint64) uint32 { return r.sharedModel.Judge(state) }

func (r *Register) emitDeliveryTransitions(
	state []uint64, emit func(explore.Action, []uint64), work func(delivery) deliveryEffect,
) {
	for i := range len(r.messages) {
		if state[1+i/32]>>(i%32*2)&3 == 0 {
			continue
		}

		m := &r.messages[i]
		copy(r.nextStateBuf, state)
		r.adjustInFlightCopies(i, -1)
		if m.to >= numRegisterServers {
			if !r.deliverReply(state, m) {
				continue
			}
		} else {
			at := 16 * m.to
			in := delivery{state[0] >> at & 0xFFFF, i}
			done := work(in)
			if done.nextStateID == in.serverStateID && len(done.sentMessages) == 0 {
				continue
			}
			r.nextStateBuf[0] = r.nextStateBuf[0]&^(0xFFFF<<at) | done.nextStateID<<at
			for _, sent := range done.sentMessages {
				r.adjustInFlightCopies(sent, 1)
			}
		}

		emit(explore.Action(i), r.nextStateBuf)
	}
}

// adjustInFlightCopies changes the number of in-flight copies of a message by the given amount.
func (r *Register) adjustInFlightCopies(message, by int) {
	word := 1 + message/32
	at := message % 32 * 2
	r.nextStateBuf[word] = r.nextStateBuf[word]&^(3<<at) |
		(r.nextStateBuf[word]>>at+uint64(by))&3<<at
}

func (r *Register) internServerState(s serverState) uint64 {
	n, ok := r.serverStateIDs[s]
	if !ok {
		n = uint64(len(r.serverStates))
		r.serverStates = append(r.serverStates, s)
		r.serverStateIDs[s] = n
	}
	return n
}

func (r *Register) internMessage(m message) int {
	n, ok := r.messageIDs[m]
	if !ok {
		n = len(r.messages)
		if n == maxRegisterMessages {
			panic("models: a Register has more distinct messages than its state can hold")
		}
		r.messages = append(r.messages, m)
		r.messageIDs[m] = n
	}
	return n
}

// deliverReply delivers reply m to a client, and reports whether the client was waiting for it.
// After a PutOk, the client sends a Get to the next server.
func (r *Register) deliverReply(state []uint64, m *message) bool {
	at := 48 + 4*(m.to-numRegisterServers)
	put := msgPutOk
	if state[0]>>at&15 != 0 {
		put = msgGetOk
	}
	if m.kind != put || state[0]>>at&15 > 1 {
		return false
	}
	r.nextStateBuf[0] += 1 << at
	if m.kind == msgPutOk {
		r.adjustInFlightCopies(r.messageIDs[newGetRequest(m.to)], 1)
	}
	return true
}

// newGetRequest returns a client's Get message, to which Start has already assigned an ID.
func newGetRequest(client uint8) message {
	return message{
		kind:    msgGet,
		from:    client,
		to:      (client + 1) % numRegisterServers,
		request: clientRequest{id: 2 * client, client: client},
	}
}

// cachedServerTransition returns the effect of a message on a server, and caches it.
func (r *Register) cachedServerTransition(in delivery) deliveryEffect {
	if done, ok := r.deliveryCache[in]; ok {
		return done
	}
	s := r.serverStates[in.serverStateID]
	m := r.messages[in.messageID]
	r.outbox = r.outbox[:0]
	r.handleServerMessage(&s, &m)
	done := deliveryEffect{nextStateID: r.internServerState(s)}
	for _, sent := range r.outbox {
		done.sentMessages = append(done.sentMessages, r.internMessage(sent))
	}
	r.deliveryCache[in] = done
	return done
}

func (r *Register) handleServerMessage(s *serverState, m *message) {
	if s.decided {
		if m.kind == msgGet {
			got := m.request
			got.value = s.lastVote.request.value
			r.send(s, message{kind: msgGetOk, to: m.from, request: got})
		}
		return
	}

	switch m.kind {
	case msgPut:
		r.onPut(s, m)
	case msgPrepare:
		if s.ballot.less(m.ballot) {
			s.ballot = m.ballot
			r.send(s, message{kind: msgPrepared, to: m.from, ballot: m.ballot, vote: s.lastVote})
		}
	case msgPrepared:
		r.onPrepared(s, m)
	case msgAccept:
		if !m.ballot.less(s.ballot) {
			s.ballot = m.ballot
			s.lastVote = m.vote
			r.send(s, message{kind: msgAccepted, to: m.from, ballot: m.ballot})
		}
	case msgAccepted:
		r.onAccepted(s, m)
	case msgDecided:
		s.ballot = m.ballot
		s.lastVote = m.vote
		s.decided = true
	}
}

func (r *Register) onPut(s *serverState, m *message) {
	if s.proposal != (clientRequest{}) {
		return
	}
	s.proposal = m.request
	s.ballot = ballot{s.ballot.round + 1, s.id}
	s.promisedBy = 1 << s.id
	s.reportedVotes = [numRegisterServers]acceptedVote{}
	s.acceptedBy = 0
	s.reportedVotes[s.id] = s.lastVote
	r.broadcast(s, message{kind: msgPrepare, ballot: s.ballot})
}

func (r *Register) onPrepared(s *serverState, m *message) {
	if m.ballot != s.ballot {
		return
	}
	s.promisedBy |= 1 << m.from
	s.reportedVotes[m.from] = m.vote
	if countServers(s.promisedBy) != 2 {
		return
	}
	highest := acceptedVote{}
	for _, report := range s.reportedVotes {
		if report.request != (clientRequest{}) && !report.ballot.less(highest.ballot) {
			highest = report
		}
	}
	if highest.request != (clientRequest{}) {
		s.proposal = highest.request
	}
	s.lastVote = acceptedVote{s.ballot, s.proposal}
	s.acceptedBy |= 1 << s.id
	r.broadcast(s, message{kind: msgAccept, ballot: s.ballot, vote: s.lastVote})
}

func (r *Register) onAccepted(s *serverState, m *message) {
	if m.ballot != s.ballot {
		return
	}
	s.acceptedBy |= 1 << m.from
	if countServers(s.acceptedBy) != 2 {
		return
	}
	s.decided = true
	r.broadcast(s, message{kind: msgDecided, ballot: s.ballot, vote: s.lastVote})
	r.send(s, message{kind: msgPutOk, to: s.proposal.client, request: s.proposal})
}

// countServers returns the number of servers in set.
func countServers(set uint8) int { return int(set&1 + set>>1&1 + set>>2&1) }

func (r *Register) broadcast(s *serverState, m message) {
	for to := range uint8(numRegisterServers) {
		if to != s.id {
			m.to = to
			r.send(s, m)
		}
	}
}

func (r *Register) send(s *serverState, m message) {
	m.from = s.id
	r.outbox = append(r.outbox, m)
}

// Judge returns 1 if two servers have decided on different values.
func (r *Register) Judge(state []uint64) uint32 {
	first := clientRequest{}
	for i := range numRegisterServers {
		s := &r.serverStates[state[0]>>(16*i)&0xFFFF]
		if !s.decided {
			continue
		}
		if first != (clientRequest{}) && first != s.lastVote.request {
			return 1
		}
		first = s.lastVote.request
	}
	return 0
}
