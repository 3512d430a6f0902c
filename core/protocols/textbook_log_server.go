package protocols

import (
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/sim"
)

// textbookLogServer is a server of textbook-log. It is an acceptor and a learner for all slots and,
// while it leads, the proposer of one round.
type textbookLogServer struct {
	*textbookLogSettings
	*commandExecutor
	self              sim.Node
	promisedBallot    int64
	highestSeenBallot int64
	log               []logSlot // by slot, from 1
	memberConfigSlots []int64   // slots that hold configurations, in order
	executedCount     int       // number of executed slots, without a gap
	textbookLogLeaderState
	leaderReadState
	now                sim.Micros        // current time on this server's clock
	leaseGrantedUntil  sim.Micros        // end of the lease it granted; no new promises until then
	leaseGrantedTo     sim.Node          // holder of that lease, if known; used only for inspection
	recentCommands     []executedCommand // with once=clock: executed commands, oldest first
	unansweredCommands []sim.Value       // client requests that this server has not executed
	unproposedCommands []sim.Value       // client requests to propose once this server leads
	encodeBuf          []byte
}

// logSlot is one slot: the last value accepted there, and whether it is known to be chosen.
type logSlot struct {
	ballot   int64 // number under which it was accepted, sim.NoNumber if nothing is
	value    sim.Value
	chosen   bool
	executed bool
}

// The kinds of disk records. The kind is a record's first byte.
const (
	recordKindPromise = iota
	recordKindVote
	recordKindChosen
	recordKindSnapshot
)

// Salvages implements sim.Salvager. It reports whether the server starts even if its log is
// damaged.
func (s *textbookLogServer) Salvages() bool { return s.bootsWithDamagedLog }

// Believes implements sim.Believer. It reports whether the server processes corrupted messages
// instead of dropping them.
func (s *textbookLogServer) Believes() bool { return s.ignoresChecksum }

// Step implements sim.Process.
func (s *textbookLogServer) Step(in *sim.Input, out *sim.Out) (refusal string) {
	s.heldLeaseAtLastEvent = s.holdsLease()
	s.now = in.Now
	s.expireDedupEntries()
	switch in.Kind {
	case sim.Boot:
		s.boot(in.Disk, out)
		s.resetElectionTimer(out)
	case sim.Deliver:
		s.deliver(in.Message, out)
	case sim.Fired:
		s.onTimer(in.Timer, out)
	case sim.Lead:
		return s.campaign(in.N, out)
	case sim.Members:
		return s.onMemberChange(in.Peers, out)
	case sim.Durable:
	case sim.Suspect, sim.Trust:
		return "a server in this protocol leads only when the scenario says so: S1 leads"
	default:
		return "servers in this protocol only replicate commands from clients"
	}
	return ""
}

func (s *textbookLogServer) deliver(m *sim.Message, out *sim.Out) {
	m.N = validBallotOrNone(m.N)
	m.NA = validBallotOrNone(m.NA)
	s.updateHighestSeenBallot(m.N, out)
	switch m.Kind {
	case msgRequest:
		s.onRequest(m.V, out)
	case msgTextbookPrepare:
		s.onPrepare(m, out)
	case msgTextbookPromise:
		s.onPromise(m, out)
	case msgTextbookHeartbeat:
		if m.N != sim.NoNumber && m.N >= s.promisedBallot {
			s.resetElectionTimer(out)
		}
	case msgTextbookConfirmLeader:
		if m.Seq > 0 {
			s.onLeadershipCheck(m, out)
		}
	case msgTextbookLeaderConfirmed:
		if m.Seq > 0 {
			s.onLeadershipCheckAck(m, out)
		}
	}

	// In the other messages, Seq is a slot.
	if m.Seq < 1 || m.Seq > maxLogSlots {
		return
	}
	switch m.Kind {
	case msgTextbookAccept:
		s.onAccept(m, out)
	case msgTextbookAccepted:
		s.onAccepted(m, out)
	case msgTextbookChosen:
		s.onChosen(m, out)
	case msgTextbookFetch:
		s.onFetch(m, out)
	case msgTextbookSnapshot:
		s.onSnapshot(m, out)
	}
}

// slotState returns the state of a slot.
func (s *textbookLogServer) slotState(slot int64) *logSlot {
	for int64(len(s.log)) < slot {
		s.log = append(s.log, logSlot{ballot: sim.NoNumber})
	}
	return &s.log[slot-1]
}

// onPrepare promises a number for all slots, and reports the accepted values (phase 1b).
func (s *textbookLogServer) onPrepare(m *sim.Message, out *sim.Out) {
	if !s.mayVote() {
		return
	}
	// Reject a higher number during a granted lease, because the old leader answers reads on its
	// own and would miss a new leader's writes (B-43).
	if m.N == sim.NoNumber || m.N < s.promisedBallot ||
		(m.N > s.promisedBallot && s.now < s.leaseGrantedUntil) {
		out.Refuse(m.From, m.N, s.promisedBallot)
		return
	}

	if m.N > s.promisedBallot {
		s.promisedBallot = m.N
		s.writeRecord(out, recordKindPromise, m.N, 0, 0)
	}
	s.resetElectionTimer(out)
	out.Promise(m.N, sim.NoNumber)
	s.sendPromise(m, out)

	// join=drop is deliberately wrong: it discards the reported votes, although the new leader may
	// crash before it has proposed them again (B-12).
	for i := range s.log {
		if s.dropsVotesOnPromise && !s.log[i].chosen {
			s.log[i] = logSlot{ballot: sim.NoNumber}
		}
	}
}

// sendPromise sends a promise in parts: one message for each slot in which a value was accepted, or
// a single one that reports nothing. Each says how many parts there are (B-24).
func (s *textbookLogServer) sendPromise(m *sim.Message, out *sim.Out) {
	var parts []sim.Message
	for i := range s.log {
		if s.log[i].ballot == sim.NoNumber {
			continue
		}
		part := sim.NewMessage(msgTextbookPromise)
		part.N = m.N
		part.NA = s.log[i].ballot
		part.VA = s.log[i].value
		part.Seq = int64(i + 1)
		parts = append(parts, part)
	}
	if len(parts) == 0 {
		parts = append(parts, sim.NewMessage(msgTextbookPromise))
		parts[0].N = m.N
	}
	for i := range parts {
		s.encodeBuf = appendUint64(s.encodeBuf[:0], uint64(len(parts)))
		parts[i].Body = s.encodeBuf
		out.Send(m.From, parts[i])
	}
}

// onAccept accepts or rejects a proposal for one slot (phase 2b).
func (s *textbookLogServer) onAccept(m *sim.Message, out *sim.Out) {
	if !s.mayVote() {
		return
	}
	// Reject a number below the promise, because a newer leader relies on the votes that this
	// server reported to it (B-14).
	if m.N == sim.NoNumber || m.N < s.promisedBallot || m.V == 0 {
		out.Refuse(m.From, m.N, s.promisedBallot)
		return
	}
	s.promisedBallot = m.N
	l := s.slotState(m.Seq)
	l.ballot = m.N
	l.value = m.V
	s.recordMembershipSlot(m.Seq, m.V)
	s.writeRecord(out, recordKindVote, m.N, m.Seq, m.V)
	out.Accept(m.N, m.Seq, m.V)
	answer := sim.NewMessage(msgTextbookAccepted)
	answer.N = m.N
	answer.V = m.V
	answer.Seq = m.Seq
	out.Send(m.From, answer)
}

// onChosen handles the announcement that a slot is chosen.
func (s *textbookLogServer) onChosen(m *sim.Message, out *sim.Out) {
	l := s.slotState(m.Seq)
	switch {
	case l.chosen:
	case m.V != 0:
		for i := int(m.Seq); s.catchUpRule == "clears" && i < len(s.log); i++ {
			if !s.log[i].chosen {
				s.log[i] = logSlot{ballot: sim.NoNumber}
			}
		}
		s.learn(m.Seq, m.V, out)
	case l.ballot != sim.NoNumber && (l.ballot == m.N || s.commitsStaleVotes):
		// The announcement carries a number but no value. The local value is the chosen one only if
		// it was accepted under exactly that number (B-28).
		s.learn(m.Seq, l.value, out)
	case !s.sendsSnapshots():
		s.sendFetch(m, out)
	}
	if s.sendsSnapshots() && int64(s.executedCount) < m.Seq {
		s.sendFetch(m, out)
	}
}

// sendFetch asks the sender of the chosen message m for the value of m's slot.
func (s *textbookLogServer) sendFetch(m *sim.Message, out *sim.Out) {
	f := sim.NewMessage(msgTextbookFetch)
	f.Seq = m.Seq
	out.Send(m.From, f)
}

// onFetch sends the value of a slot, or a snapshot, to a server that lacks it.
func (s *textbookLogServer) onFetch(m *sim.Message, out *sim.Out) {
	if s.sendsSnapshots() {
		out.Send(m.From, s.snapshotMessage())
		return
	}
	if l := s.slotState(m.Seq); l.chosen {
		answer := sim.NewMessage(msgTextbookChosen)
		answer.N = l.ballot
		answer.V = l.value
		answer.Seq = m.Seq
		out.Send(m.From, answer)
	}
}

// learn records that v is chosen in slot, and executes all chosen slots up to the first gap. Slots
// after a gap must wait, so that commands are executed in order (B-29).
func (s *textbookLogServer) learn(slot int64, v sim.Value, out *sim.Out) {
	l := s.slotState(slot)
	if l.chosen {
		return
	}
	l.value = v
	l.chosen = true
	s.recordMembershipSlot(slot, v)
	s.writeRecord(out, recordKindChosen, l.ballot, slot, v)
	s.traceMembership(slot, v, out)
	out.Chosen(slot, v)
	if s.executesOutOfOrder {
		s.executeSlot(slot, out)
	}
	for s.executedCount < len(s.log) && s.log[s.executedCount].chosen {
		s.executedCount++
		s.executeSlot(int64(s.executedCount), out)
	}
	s.answerReads(out)
}

// executeSlot executes one slot, and answers the client if it sent its request to this server.
func (s *textbookLogServer) executeSlot(slot int64, out *sim.Out) {
	l := s.slotState(slot)
	if l.executed {
		return
	}
	l.executed = true
	v := l.value
	if s.isStateMachineCommand(v) {
		s.execute(out, v, slot)
		s.recordExecutionTime(v)
		if at := slices.Index(s.unansweredCommands, v); at >= 0 {
			s.unansweredCommands = slices.Delete(s.unansweredCommands, at, at+1)
			s.reply(out, v)
		}
	}
	switch s.stateLostInSnapshot {
	case "no-promise":
		s.writeRecord(out, recordKindSnapshot, sim.NoNumber, slot, 0)
	case "no-votes":
		l.ballot = sim.NoNumber
		s.writeRecord(out, recordKindSnapshot, sim.NoNumber, slot, 0)
	}
}

// noOp returns the value that fills a slot which has no command (B-26).
func (s *textbookLogServer) noOp() sim.Value { return s.runConfig.Log.Names.Of(sim.NoOp) }

// isStateMachineCommand reports whether v is a state machine command, rather than a no-op or a
// configuration.
func (s *textbookLogServer) isStateMachineCommand(v sim.Value) bool {
	_, isConfig := s.parseMembership(v)
	return v != s.noOp() && !isConfig
}

// writeRecord writes one record. Messages that are sent after it wait until it is durable (B-01).
func (s *textbookLogServer) writeRecord(out *sim.Out, kind byte, n, slot int64, v sim.Value) {
	b := appendUint64(append(s.encodeBuf[:0], kind), uint64(n))
	b = append(appendUint64(b, uint64(slot)), s.runConfig.Log.Names.Bytes(v)...)
	out.Write(sim.Stream, b)
	s.encodeBuf = b
}

// boot restores the server's state by replaying all disk records.
func (s *textbookLogServer) boot(d *sim.Disk, out *sim.Out) {
	for _, b := range d.Records {
		if b == nil {
			// With damage=cut, all records after a corrupt one are dropped, although some of them
			// were acknowledged (B-07).
			break
		}
		// Granted leases are not stored on disk, so the server waits until any lease that it may
		// have granted has expired (B-43).
		if s.usesLeases() && s.readRule != "lost-lease" {
			s.leaseGrantedTo = sim.NoNode
			s.leaseGrantedUntil = s.now + leaseDuration
		}
		s.replayRecord(b[0], int64(getUint64(b[1:])), int64(getUint64(b[9:])),
			s.runConfig.Log.Names.OfBytes(b[17:]), out)
	}
	s.highestSeenBallot = s.promisedBallot
	if s.stateLostInSnapshot == "no-sessions" {
		clear(s.resultByCommand)
	}
}

// replayRecord applies one disk record. Commands are executed and traced again, which the checks
// allow after a restart.
func (s *textbookLogServer) replayRecord(kind byte, n, slot int64, v sim.Value, out *sim.Out) {
	switch kind {
	case recordKindPromise:
		s.promisedBallot = n
	case recordKindVote:
		// A vote implies the promise of its number (B-06).
		s.promisedBallot = max(s.promisedBallot, n)
		l := s.slotState(slot)
		l.ballot = n
		l.value = v
		s.recordMembershipSlot(slot, v)
	case recordKindChosen:
		l := s.slotState(slot)
		l.value = v
		l.chosen = true
		s.recordMembershipSlot(slot, v)

		for s.executedCount < len(s.log) && s.log[s.executedCount].chosen {
			s.executedCount++
			if v := s.log[s.executedCount-1].value; s.isStateMachineCommand(v) {
				s.execute(out, v, int64(s.executedCount))
			}
			s.log[s.executedCount-1].executed = true
		}
	case recordKindSnapshot:
		if s.stateLostInSnapshot == "no-promise" {
			s.promisedBallot = sim.NoNumber
		}
		s.slotState(slot).ballot = sim.NoNumber
	}
}

// Rows implements sim.Process. The rows are the same as in multi-paxos.
func (s *textbookLogServer) Rows(cells []sim.Cell) {
	names := &s.runConfig.Log.Names
	cells[replicaDisplayRowPromised] = sim.NumberCell(s.promisedBallot)
	cells[replicaDisplayRowBallot] = sim.NumberCell(s.ballot)
	cells[replicaDisplayRowLeader] = sim.Empty
	if s.leading {
		cells[replicaDisplayRowLeader] = sim.ValueCell(names.Of(s.runConfig.Nodes[s.self]))
	}
	cells[replicaDisplayRowLog] = sim.ValueCell(names.Of(s.logDisplayText()))
	cells[replicaDisplayRowExecuted] = sim.NumberCell(int64(s.executedCount))
	cells[replicaDisplayRowHistory] = sim.HistoryCell(s.history)
	s.machine.fillDisplayRows(cells[replicaDisplayRowMachine:])
}

// logDisplayText returns the newest slots as a text: chosen values, accepted ones in brackets, and
// a dot for each gap.
func (s *textbookLogServer) logDisplayText() string {
	var words []string
	for i := max(len(s.log)-2*maxDisplayedSlots, 0); i < len(s.log); i++ {
		text := s.runConfig.Log.Names.Text(s.log[i].value)
		switch l := &s.log[i]; {
		case l.value == 0:
			text = "."
		case !l.chosen:
			text = "[" + text + "]"
		}
		words = append(words, text)
	}
	return strings.TrimRight(strings.Join(words, " "), " .")
}

// AppendState implements sim.Process.
func (s *textbookLogServer) AppendState(dst []byte) []byte {
	names := &s.runConfig.Log.Names
	dst = s.commandExecutor.encodeState(dst)
	dst = appendUint64(appendUint64(dst, uint64(s.promisedBallot)), uint64(s.highestSeenBallot))
	for i := range s.log {
		l := &s.log[i]
		dst = append(strconv.AppendInt(append(dst, '\n'), l.ballot, 10), ' ')
		dst = append(dst, names.Bytes(l.value)...)
		dst = strconv.AppendBool(strconv.AppendBool(append(dst, ' '), l.chosen), l.executed)
	}
	for _, v := range s.unansweredCommands {
		dst = append(append(dst, names.Bytes(v)...), '?')
	}
	for _, v := range s.unproposedCommands {
		dst = append(append(dst, names.Bytes(v)...), '!')
	}
	return s.textbookLogLeaderState.encodeState(s.encodeLeasesAndPendingReads(dst), names)
}
