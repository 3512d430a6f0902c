package protocols

import (
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/sim"
)

// logServer is a server of textbook-log. It is an acceptor and a learner for all slots and, while
// it leads, the proposer of one round.
type logServer struct {
	*logRun
	*service
	self        sim.Node
	promised    int64
	highestSeen int64
	log         []logSlot // by slot, from 1
	configs     []int64   // slots that hold configurations, in order
	executed    int       // number of executed slots, without a gap
	logLeaderState
	leaderReads
	now             sim.Micros        // current time on this server's clock
	grantedUntil    sim.Micros        // end of the lease it granted; no new promises until then
	grantedTo       sim.Node          // holder of that lease, if known; used only for inspection
	recentCommands  []executedCommand // with once=clock: executed commands, oldest first
	clientCommands  []sim.Value       // client requests that this server has not executed
	waitingCommands []sim.Value       // client requests to propose once this server leads
	buffer          []byte
}

// logSlot is one slot: the last value accepted there, and whether it is known to be chosen.
type logSlot struct {
	n        int64 // number under which it was accepted, sim.NoNumber if nothing is
	value    sim.Value
	chosen   bool
	executed bool
}

// The kinds of disk records. The kind is a record's first byte.
const (
	recordPromise = iota
	recordVote
	recordChoice
	recordSnapshot
)

// Salvages implements sim.Salvager. It reports whether the server starts even if its log is
// damaged.
func (s *logServer) Salvages() bool { return s.startsDamaged }

// Believes implements sim.Believer. It reports whether the server processes corrupted messages
// instead of dropping them.
func (s *logServer) Believes() bool { return s.ignoresChecksum }

// Step implements sim.Process.
func (s *logServer) Step(in *sim.Input, out *sim.Out) (refusal string) {
	s.leaseHeldBefore, s.now = s.holdsLease(), in.Now
	s.expireExecutions()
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
		return s.onMembers(in.Peers, out)
	case sim.Durable:
	case sim.Suspect, sim.Trust:
		return "a server in this protocol leads only when the scenario says so: S1 leads"
	default:
		return "servers in this protocol only replicate commands from clients"
	}
	return ""
}

func (s *logServer) deliver(m *sim.Message, out *sim.Out) {
	m.N, m.NA = validNumber(m.N), validNumber(m.NA)
	s.noteNumber(m.N, out)
	switch m.Kind {
	case kindRequest:
		s.onRequest(m.V, out)
	case kindTextbookPrepare:
		s.onPrepare(m, out)
	case kindTextbookPromise:
		s.onPromise(m, out)
	case kindTextbookHeartbeat:
		if m.N != sim.NoNumber && m.N >= s.promised {
			s.resetElectionTimer(out)
		}
	}
	if m.Seq < 1 || m.Seq > maxSlots {
		return
	}
	switch m.Kind {
	case kindTextbookAccept:
		s.onAccept(m, out)
	case kindTextbookAccepted:
		s.onAccepted(m, out)
	case kindTextbookChosen:
		s.onChosen(m, out)
	case kindTextbookFetch:
		s.onFetch(m, out)
	case kindTextbookConfirm:
		s.onConfirm(m, out)
	case kindTextbookConfirmed:
		s.onConfirmed(m, out)
	case kindTextbookSnapshot:
		s.onSnapshot(m, out)
	}
}

// slot returns the state of a slot.
func (s *logServer) slot(slot int64) *logSlot {
	for int64(len(s.log)) < slot {
		s.log = append(s.log, logSlot{n: sim.NoNumber})
	}
	return &s.log[slot-1]
}

// onPrepare promises a number for all slots, and reports the accepted values (phase 1b).
func (s *logServer) onPrepare(m *sim.Message, out *sim.Out) {
	if !s.mayVote() {
		return
	}
	// Reject a higher number during a granted lease, because the old leader answers reads on its
	// own and would miss a new leader's writes (B-43).
	if m.N == sim.NoNumber || m.N < s.promised || m.N > s.promised && s.now < s.grantedUntil {
		out.Refuse(m.From, m.N, s.promised)
		return
	}
	if m.N > s.promised {
		s.promised = m.N
		s.writeRecord(out, recordPromise, m.N, 0, 0)
	}
	s.resetElectionTimer(out)
	out.Promise(m.N, sim.NoNumber)
	s.sendPromise(m, out)
	// join=drop is deliberately wrong: it discards the reported votes, although the new leader may
	// crash before it has proposed them again (B-12).
	for i := range s.log {
		if s.dropsVotes && !s.log[i].chosen {
			s.log[i] = logSlot{n: sim.NoNumber}
		}
	}
}

// sendPromise sends a promise in parts: one message for each slot in which a value was accepted, or
// a single one that reports nothing. Each says how many parts there are (B-24).
func (s *logServer) sendPromise(m *sim.Message, out *sim.Out) {
	var parts []sim.Message
	for i := range s.log {
		if s.log[i].n == sim.NoNumber {
			continue
		}
		part := sim.NewMessage(kindTextbookPromise)
		part.N, part.NA, part.VA, part.Seq = m.N, s.log[i].n, s.log[i].value, int64(i+1)
		parts = append(parts, part)
	}
	if len(parts) == 0 {
		parts = append(parts, sim.NewMessage(kindTextbookPromise))
		parts[0].N = m.N
	}
	for i := range parts {
		s.buffer = appendUint64(s.buffer[:0], uint64(len(parts)))
		parts[i].Body = s.buffer
		out.Send(m.From, parts[i])
	}
}

// onAccept accepts or rejects a proposal for one slot (phase 2b).
func (s *logServer) onAccept(m *sim.Message, out *sim.Out) {
	if !s.mayVote() {
		return
	}
	// Reject a number below the promise, because a newer leader relies on the votes that this
	// server reported to it (B-14).
	if m.N == sim.NoNumber || m.N < s.promised || m.V == 0 {
		out.Refuse(m.From, m.N, s.promised)
		return
	}
	s.promised = m.N
	l := s.slot(m.Seq)
	l.n, l.value = m.N, m.V
	s.noteConfig(m.Seq, m.V)
	s.writeRecord(out, recordVote, m.N, m.Seq, m.V)
	out.Accept(m.N, m.Seq, m.V)
	answer := sim.NewMessage(kindTextbookAccepted)
	answer.N, answer.V, answer.Seq = m.N, m.V, m.Seq
	out.Send(m.From, answer)
}

// onChosen handles the announcement that a slot is chosen.
func (s *logServer) onChosen(m *sim.Message, out *sim.Out) {
	l := s.slot(m.Seq)
	switch {
	case l.chosen:
	case m.V != 0:
		for i := int(m.Seq); s.transferRule == "clears" && i < len(s.log); i++ {
			if !s.log[i].chosen {
				s.log[i] = logSlot{n: sim.NoNumber}
			}
		}
		s.learn(m.Seq, m.V, out)
	case l.n != sim.NoNumber && (l.n == m.N || s.commitsAnyVote):
		// The announcement carries a number but no value. The local value is the chosen one only if
		// it was accepted under exactly that number (B-28).
		s.learn(m.Seq, l.value, out)
	case !s.sendsSnapshots():
		s.sendFetch(m, out)
	}
	if s.sendsSnapshots() && int64(s.executed) < m.Seq {
		s.sendFetch(m, out)
	}
}

// sendFetch asks the sender of the chosen message m for the value of m's slot.
func (s *logServer) sendFetch(m *sim.Message, out *sim.Out) {
	f := sim.NewMessage(kindTextbookFetch)
	f.Seq = m.Seq
	out.Send(m.From, f)
}

// onFetch sends the value of a slot, or a snapshot, to a server that lacks it.
func (s *logServer) onFetch(m *sim.Message, out *sim.Out) {
	if s.sendsSnapshots() {
		out.Send(m.From, s.snapshotMessage())
		return
	}
	if l := s.slot(m.Seq); l.chosen {
		answer := sim.NewMessage(kindTextbookChosen)
		answer.N, answer.V, answer.Seq = l.n, l.value, m.Seq
		out.Send(m.From, answer)
	}
}

// learn records that v is chosen in slot, and executes all chosen slots up to the first gap. Slots
// after a gap must wait, so that commands are executed in order (B-29).
func (s *logServer) learn(slot int64, v sim.Value, out *sim.Out) {
	l := s.slot(slot)
	if l.chosen {
		return
	}
	l.value, l.chosen = v, true
	s.noteConfig(slot, v)
	s.writeRecord(out, recordChoice, l.n, slot, v)
	s.traceConfig(slot, v, out)
	out.Chosen(slot, v)
	if s.executesEarly {
		s.executeSlot(slot, out)
	}
	for s.executed < len(s.log) && s.log[s.executed].chosen {
		s.executed++
		s.executeSlot(int64(s.executed), out)
	}
	s.answerReads(out)
}

// executeSlot executes one slot, and answers the client if it sent its request to this server.
func (s *logServer) executeSlot(slot int64, out *sim.Out) {
	l := s.slot(slot)
	if l.executed {
		return
	}
	l.executed = true
	v := l.value
	if s.isCommand(v) {
		s.execute(out, v, slot)
		s.recordExecution(v)
		if at := slices.Index(s.clientCommands, v); at >= 0 {
			s.clientCommands = slices.Delete(s.clientCommands, at, at+1)
			s.reply(out, v)
		}
	}
	switch s.snapshotLoss {
	case "no-promise":
		s.writeRecord(out, recordSnapshot, sim.NoNumber, slot, 0)
	case "no-votes":
		l.n = sim.NoNumber
		s.writeRecord(out, recordSnapshot, sim.NoNumber, slot, 0)
	}
}

// noOp returns the value that fills a slot which has no command (B-26).
func (s *logServer) noOp() sim.Value { return s.logRun.place.Log.Names.Of("no-op") }

// isCommand reports whether v is a state machine command, rather than a no-op or a configuration.
func (s *logServer) isCommand(v sim.Value) bool {
	_, isConfig := s.parseConfig(v)
	return v != s.noOp() && !isConfig
}

// writeRecord writes one record. Messages that are sent after it wait until it is durable (B-01).
func (s *logServer) writeRecord(out *sim.Out, kind byte, n, slot int64, v sim.Value) {
	b := appendUint64(append(s.buffer[:0], kind), uint64(n))
	b = append(appendUint64(b, uint64(slot)), s.logRun.place.Log.Names.Bytes(v)...)
	out.Write(sim.Stream, b)
	s.buffer = b
}

// boot restores the server's state by replaying all disk records.
func (s *logServer) boot(d *sim.Disk, out *sim.Out) {
	for _, b := range d.Records {
		if b == nil {
			// With damage=cut, all records after a corrupt one are dropped, although some of them
			// were acknowledged (B-07).
			break
		}
		// Granted leases are not stored on disk, so the server waits until any lease that it may
		// have granted has expired (B-43).
		if s.usesLeases() && s.readRule != "lost-lease" {
			s.grantedTo, s.grantedUntil = sim.NoNode, s.now+leaseTime
		}
		s.replayRecord(b[0], int64(getUint64(b[1:])), int64(getUint64(b[9:])),
			s.logRun.place.Log.Names.OfBytes(b[17:]), out)
	}
	s.highestSeen = s.promised
	if s.snapshotLoss == "no-sessions" {
		clear(s.answered)
	}
}

// replayRecord applies one disk record. Commands are executed and traced again, which the checks
// allow after a restart.
func (s *logServer) replayRecord(kind byte, n, slot int64, v sim.Value, out *sim.Out) {
	switch kind {
	case recordPromise:
		s.promised = n
	case recordVote:
		// A vote implies the promise of its number (B-06).
		s.promised = max(s.promised, n)
		l := s.slot(slot)
		l.n, l.value = n, v
		s.noteConfig(slot, v)
	case recordChoice:
		l := s.slot(slot)
		l.value, l.chosen = v, true
		s.noteConfig(slot, v)
		for s.executed < len(s.log) && s.log[s.executed].chosen {
			s.executed++
			if v := s.log[s.executed-1].value; s.isCommand(v) {
				s.execute(out, v, int64(s.executed))
			}
			s.log[s.executed-1].executed = true
		}
	case recordSnapshot:
		if s.snapshotLoss == "no-promise" {
			s.promised = sim.NoNumber
		}
		s.slot(slot).n = sim.NoNumber
	}
}

// Rows implements sim.Process. The rows are the same as in multi-paxos.
func (s *logServer) Rows(cells []sim.Cell) {
	names := &s.logRun.place.Log.Names
	cells[rowLogPromised] = sim.NumberCell(s.promised)
	cells[rowLogBallot] = sim.NumberCell(s.number)
	cells[rowLogLeader] = sim.Empty
	if s.leading {
		cells[rowLogLeader] = sim.ValueCell(names.Of(s.logRun.place.Nodes[s.self]))
	}
	cells[rowLogLog] = sim.ValueCell(names.Of(s.logText()))
	cells[rowLogExecuted] = sim.NumberCell(int64(s.executed))
	cells[rowLogState] = sim.HistoryCell(s.history)
	s.machine.fillRows(cells[rowLogMachine:])
}

// logText returns the newest slots as a text: chosen values, accepted ones in brackets, and a dot
// for each gap.
func (s *logServer) logText() string {
	var words []string
	for i := max(len(s.log)-2*shownSlots, 0); i < len(s.log); i++ {
		text := s.logRun.place.Log.Names.Text(s.log[i].value)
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
func (s *logServer) AppendState(dst []byte) []byte {
	names := &s.logRun.place.Log.Names
	dst = s.service.appendState(dst)
	dst = appendUint64(appendUint64(dst, uint64(s.promised)), uint64(s.highestSeen))
	for i := range s.log {
		l := &s.log[i]
		dst = append(strconv.AppendInt(append(dst, '\n'), l.n, 10), ' ')
		dst = append(dst, names.Bytes(l.value)...)
		dst = strconv.AppendBool(strconv.AppendBool(append(dst, ' '), l.chosen), l.executed)
	}
	for _, v := range s.clientCommands {
		dst = append(append(dst, names.Bytes(v)...), '?')
	}
	for _, v := range s.waitingCommands {
		dst = append(append(dst, names.Bytes(v)...), '!')
	}
	return s.logLeaderState.appendState(s.appendReads(dst), names)
}
