package models

import (
	"math/bits"

	"github.com/synodlab/synod/core/explore"
)

// Tickets models Paxos as Wattenhofer's lecture notes present it (their Algorithm 1.13; scenario
// E-28), with two clients and three servers. Clients are proposers, servers are acceptors, and a
// ticket is a proposal number. A server keeps the highest ticket that it has granted (Tmax), and
// the command that it has stored (C) with that command's ticket (Tstore). A client keeps its
// current ticket (t) and command (c).
//
// Each client numbers its own tickets, so both may use the same number. A message may be delivered
// at any time after it is sent. A client may start a new attempt at any time, and proposes only for
// its current attempt. A state has four 64-bit words:
//
//	word 0  server s, 8 bits from 8s: Tmax, Tstore (3 bits each), C (2 bits)
//	        client u, 6 bits from 24+6u: t (3 bits), c (2), proposed (1)
//	        bits 37 and 38: whether commands 1 and 2 have been executed
//	        bits 60..63: restarts left
//	word 1  ok messages, three bits for each (u, t, server): 0 not sent,
//	        1 nothing stored, 2 or more the stored ticket and command
//	word 2  propose messages, a bit for each (u, t, command, pair of servers)
//	word 3  success messages, a bit for each (u, t, command, server)
type Tickets struct {
	Attempts int // per client, at most 3
	Defect   TicketDefect
	Restarts int // client restarts; each resets the ticket and switches the command (E-41)

	nextStateBuf  []uint64
	emitSuccessor func(explore.Action, []uint64)
}

// TicketDefect selects a rule to break in the Tickets model of Paxos.
type TicketDefect int

// The defects.
const (
	TicketsSound   TicketDefect = iota
	EqualIsGranted              // a server promises the same number twice (E-30)
	TicketIgnored               // a server stores whatever is proposed
	AnySupported                // a client adopts any reported command (E-25)
)

const numTicketServers = 3

// majorityMasks lists the majorities of the three servers, as bit sets.
var majorityMasks = [3]int{0b011, 0b101, 0b110}

// Words implements explore.Model.
func (ts *Tickets) Words() int { return 4 }

// Start emits the initial state, in which no server stores a command and client u wants command
// u+1.
func (ts *Tickets) Start(emit func([]uint64)) {
	ts.nextStateBuf = []uint64{1<<(24+3) | 2<<(30+3) | uint64(ts.Restarts)<<60, 0, 0, 0}
	emit(ts.nextStateBuf)
}

func promiseBitOffset(u, t, s int) int { return 3 * ((u*3+t-1)*3 + s) }

// phase2MessageBit returns the bit index for client u, ticket t, command c and server or pair s.
func phase2MessageBit(u, t, c, s int) int { return ((u*3+t-1)*2+c-1)*3 + s }

func clientBitOffset(u int) int { return 24 + 6*u }

// executedFlagsOffset is a bit offset in state[0]. The bit at position executedFlagsOffset+c is set
// once command c has been executed.
const executedFlagsOffset = 36

func (ts *Tickets) decodeClientState(state []uint64, u int) (t, c int, proposed bool) {
	field := int(state[0] >> clientBitOffset(u))
	return field & 7, field >> 3 & 3, field>>5&1 != 0
}

func decodeServerState(state []uint64, s int) (highest, stored, command int) {
	field := int(state[0] >> (8 * s))
	return field & 7, field >> 3 & 7, field >> 6 & 3
}

// Next emits the transitions of both clients and all servers.
func (ts *Tickets) Next(state []uint64, emit func(explore.Action, []uint64)) {
	ts.emitSuccessor = emit
	for u := range 2 {
		ts.requestTicket(state, u)
		ts.propose(state, u)
		for t := 1; t <= ts.Attempts; t++ {
			ts.executeCommand(state, u, t)
			for s := range numTicketServers {
				ts.emitPromise(state, u, t, s)
				ts.acceptProposal(state, u, t, s)
			}
		}
	}
}

// copyToNextState initializes the next state as a copy of state.
func (ts *Tickets) copyToNextState(state []uint64) { copy(ts.nextStateBuf, state) }

func (ts *Tickets) emitStep(kind, u, t, more int) {
	ts.emitSuccessor(explore.Action(kind<<12|u<<10|t<<6|more), ts.nextStateBuf)
}

// setClientState sets the state of client u: its proposal number (ticket) t, its command c, and
// whether it has proposed.
func (ts *Tickets) setClientState(u, t, c, proposed int) {
	at := clientBitOffset(u)
	ts.nextStateBuf[0] = ts.nextStateBuf[0]&^(0x3F<<at) | uint64(t|c<<3|proposed<<5)<<at
}

// requestTicket emits the transitions in which client u starts a new attempt, or restarts and
// forgets its proposal number (ticket).
func (ts *Tickets) requestTicket(state []uint64, u int) {
	t, c, _ := ts.decodeClientState(state, u)
	if t < ts.Attempts {
		ts.copyToNextState(state)
		ts.setClientState(u, t+1, c, 0)
		ts.emitStep(1, u, t+1, 0)
	}
	if state[0]>>60 != 0 && t > 0 {
		ts.copyToNextState(state)
		ts.nextStateBuf[0] -= 1 << 60
		ts.setClientState(u, 0, 2-u, 0)
		ts.emitStep(2, u, 0, 0)
	}
}

// hasRequestedTicket reports whether client u has ever requested a promise for proposal number
// (ticket) t.
func (ts *Tickets) hasRequestedTicket(state []uint64, u, t int) bool {
	now, _, _ := ts.decodeClientState(state, u)
	return t <= now || (state[0]>>60 < uint64(ts.Restarts) && ts.hasPromise(state, u, t))
}

func (ts *Tickets) hasPromise(state []uint64, u, t int) bool {
	return state[1]>>promiseBitOffset(u, t, 0)&0o777 != 0
}

// emitPromise emits the transition in which server s promises proposal number (ticket) t to client
// u.
func (ts *Tickets) emitPromise(state []uint64, u, t, s int) {
	highest, stored, command := decodeServerState(state, s)
	fits := t > highest || (t == highest && ts.Defect == EqualIsGranted)
	if !ts.hasRequestedTicket(state, u, t) || !fits || state[1]>>promiseBitOffset(u, t, s)&7 != 0 {
		return
	}
	ts.copyToNextState(state)
	ts.nextStateBuf[0] = ts.nextStateBuf[0]&^(7<<(8*s)) | uint64(t)<<(8*s)
	says := 1
	if stored != 0 {
		says = 2 + command - 1 + 2*(stored-1)
	}
	ts.nextStateBuf[1] |= uint64(says) << promiseBitOffset(u, t, s)
	ts.emitStep(3, u, t, s)
}

// propose emits the transitions in which client u sends a proposal to two servers that have
// promised its current proposal number.
func (ts *Tickets) propose(state []uint64, u int) {
	t, own, proposed := ts.decodeClientState(state, u)
	if t == 0 || proposed {
		return
	}
	for n, pair := range majorityMasks {
		complete, newest, of := ts.reportedVotes(state, u, t, pair)
		if !complete {
			continue
		}
		for c := 1; c <= 2; c++ {
			free := newest == 0 && c == own
			forced := newest != 0 && of[newest]>>c&1 != 0
			if ts.Defect == AnySupported && newest != 0 {
				forced = (of[1]|of[2]|of[3])>>c&1 != 0
			}
			if free || forced {
				ts.copyToNextState(state)
				ts.setClientState(u, t, c, 1)
				ts.nextStateBuf[2] |= 1 << phase2MessageBit(u, t, c, n)
				ts.emitStep(4, u, t, n<<2|c)
			}
		}
	}
}

// reportedVotes summarizes the promises (ok messages) from a pair of servers. It returns whether
// both have answered, the highest accepted proposal number that they report, and for each number
// the set of reported commands.
func (ts *Tickets) reportedVotes(
	state []uint64, u, t, pair int,
) (complete bool, newest int, of [4]int) {
	for s := range numTicketServers {
		if pair>>s&1 == 0 {
			continue
		}
		said := int(state[1] >> promiseBitOffset(u, t, s) & 7)
		if said == 0 {
			return false, 0, of
		}
		if said > 1 {
			stored := (said-2)/2 + 1
			newest = max(newest, stored)
			of[stored] |= 1 << ((said-2)%2 + 1)
		}
	}
	return true, newest, of
}

// acceptProposal emits the transitions in which server s stores a proposal and replies with
// success.
func (ts *Tickets) acceptProposal(state []uint64, u, t, s int) {
	highest, _, _ := decodeServerState(state, s)
	if t != highest && ts.Defect != TicketIgnored {
		return
	}
	for c := 1; c <= 2; c++ {
		reached := false
		for n, pair := range majorityMasks {
			reached = reached || (pair>>s&1 != 0 && hasBit(state[2], phase2MessageBit(u, t, c, n)))
		}
		if !reached || hasBit(state[3], phase2MessageBit(u, t, c, s)) {
			continue
		}
		ts.copyToNextState(state)
		ts.nextStateBuf[0] = ts.nextStateBuf[0]&^(0xF8<<(8*s)) | uint64(t<<3|c<<6)<<(8*s)
		ts.nextStateBuf[3] |= 1 << phase2MessageBit(u, t, c, s)
		ts.emitStep(5, u, t, s<<2|c)
	}
}

// executeCommand emits the transitions in which client u executes a command after two servers have
// accepted its proposal with number t. It may do so repeatedly.
func (ts *Tickets) executeCommand(state []uint64, u, t int) {
	successes := int(state[3]>>phase2MessageBit(u, t, 1, 0)|
		state[3]>>phase2MessageBit(u, t, 2, 0)) & 7
	if bits.OnesCount(uint(successes)) < 2 {
		return
	}
	for c := 1; c <= 2; c++ {
		if state[2]>>phase2MessageBit(u, t, c, 0)&7 != 0 {
			ts.copyToNextState(state)
			ts.nextStateBuf[0] |= 1 << (executedFlagsOffset + c)
			ts.emitStep(6, u, t, c)
		}
	}
}

// Judge returns 1 if both commands have been executed.
func (ts *Tickets) Judge(state []uint64) uint32 {
	executed := state[0] >> executedFlagsOffset
	return uint32((executed >> 1) & (executed >> 2) & 1)
}
