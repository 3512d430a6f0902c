package protocols

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// paxosNode is one node of single-value Paxos. Depending on its roles, it holds an acceptor, a
// proposer and a learner of core/paxos, and writes their state to disk. Every acceptor reply and
// every prepare waits in the outbox until the record that it depends on is durable (B-01).
type paxosNode struct {
	singleDecreeNode
	members          *paxos.Members
	acceptor         *paxos.Acceptor // nil if the node is not an acceptor
	proposer         *paxos.Proposer
	learner          *paxos.Learner
	outbox           *paxos.Outbox
	acceptorStateLSN sim.LSN // record that must be durable before the acceptor answers

	proposedValue     sim.Value // the value proposed in its current ballot
	proposedEntry     paxos.Entry
	acceptSentTo      paxos.NodeSet // acceptors that were sent an accept in this ballot
	highestSeenBallot paxos.Ballot  // highest ballot of any message
	highestUsedBallot paxos.Ballot  // highest ballot that it has used, even before a restart
	leading           bool
	decodedEntries    [1]paxos.Entry
	encodeBuf         []byte
	recycledNode      *paxosNode // a node of an earlier run whose memory is reused, or nil
}

// placeholderClientID is the client ID in every entry, so that two entries are equal whenever their
// values are.
const placeholderClientID = 1

// createRoles creates the proposer, acceptor and learner if they do not exist yet. They are
// created lazily because an exhaustive search builds many simulated clusters, in which most nodes
// never use them.
func (a *paxosNode) createRoles() {
	if a.learner != nil {
		return
	}
	limits := paxos.OneSlot(maxValueBytes)
	self, role := paxos.NodeID(a.self), a.runConfig.Roles[a.self]
	old := a.recycledNode
	a.recycledNode = nil
	if old == nil {
		old = &paxosNode{}
	}
	if role&sim.Acceptor != 0 {
		a.acceptor = old.acceptor
		if a.acceptor == nil {
			a.acceptor = must(paxos.NewAcceptor(self, firstIncarnation, limits))
		} else {
			mustSucceed(a.acceptor.Renew(self, firstIncarnation, limits))
		}
	}
	if role&sim.Proposer != 0 {
		a.proposer = old.proposer
		if a.proposer == nil {
			a.proposer = must(paxos.NewProposer(self, firstIncarnation, *a.members, limits))
		} else {
			mustSucceed(a.proposer.Renew(self, firstIncarnation, *a.members, limits))
		}
	}
	messages := 4 * len(a.runConfig.Nodes)
	a.learner, a.outbox, a.encodeBuf = old.learner, old.outbox, old.encodeBuf
	if a.learner == nil {
		a.learner = must(paxos.NewLearner(*a.members, limits))
		a.outbox = must(paxos.NewOutbox(messages, 1, maxValueBytes))
		return
	}
	mustSucceed(a.learner.Renew(*a.members, limits))
	mustSucceed(a.outbox.Renew(messages, 1, maxValueBytes))
}

// Inherit implements sim.Heir. This node will reuse the memory of old's proposer, acceptor and
// learner. If old never created them, it reuses the memory that old had inherited.
func (a *paxosNode) Inherit(old sim.Process) {
	if x, ok := old.(*paxosNode); ok {
		a.recycledNode = x
		if x.learner == nil {
			a.recycledNode = x.recycledNode
		}
	}
}

// must returns x, and panics if err is not nil. It wraps calls whose arguments have already been
// validated.
func must[T any](x T, err error) T {
	if err != nil {
		panic("protocols: core/paxos rejected arguments that were validated: " + err.Error())
	}
	return x
}

func mustSucceed(err error) { must(0, err) }

// Step implements sim.Process.
func (a *paxosNode) Step(in *sim.Input, out *sim.Out) (refusal string) {
	out.Free()
	if in.Kind == sim.Boot && in.Disk.Last() == 0 && in.Disk.Wipes() == 0 {
		// The disk is empty, so there is nothing to restore. The proposer, acceptor and learner are
		// created later, when they are first needed.
		return ""
	}
	a.createRoles()
	switch in.Kind {
	case sim.Boot:
		a.boot(in.Disk)
	case sim.Deliver:
		a.deliver(in.Message, out)
	case sim.Fired:
		a.onTimer(in.Timer, out)
	case sim.Durable:
		a.outbox.Persisted(paxos.LSN(in.LSN))
	case sim.Propose, sim.Lead:
		refusal = a.tryToLeadOnDemand(in, out)
	case sim.Suspect, sim.Trust:
		a.onFailureDetector(in, out)
	default:
		return "nodes in this protocol can only propose, accept and learn"
	}
	a.sendMessagesOnceDurable(out)
	return refusal
}

// boot restores the node's state from disk.
func (a *paxosNode) boot(d *sim.Disk) {
	if d.Wipes() > 0 {
		// The node's promises were lost with its disk. It may still learn, but must never vote or
		// lead again (B-11).
		a.acceptor, a.proposer = nil, nil
	}
	a.acceptorStateLSN = d.Last()
	a.outbox.Persisted(paxos.LSN(a.acceptorStateLSN))
	if a.acceptor != nil {
		a.restoreAcceptor(d)
		a.highestSeenBallot = a.acceptor.Promised()
	}
	if b := d.Field(diskFieldUsedBallot); b != nil {
		a.highestUsedBallot = paxos.Ballot(getUint64(b))
		a.highestSeenBallot = max(a.highestSeenBallot, a.highestUsedBallot)
	}
	a.chosenValue = a.runConfig.Log.Names.OfBytes(d.Field(diskFieldChosenValue))
}

// restoreAcceptor replays the acceptor's last promise and last accept in ballot order, which is the
// order in which they were written.
func (a *paxosNode) restoreAcceptor(d *sim.Disk) {
	promised := a.readDiskRecord(d, diskFieldPromised)
	accepted := a.readDiskRecord(d, diskFieldAccepted)
	records := [2]*paxos.Record{&promised, &accepted}
	if accepted.Ballot < promised.Ballot {
		records[0], records[1] = &accepted, &promised
	}
	for _, rec := range records {
		if rec.Ballot == 0 {
			continue // this record was never written
		}
		if err := a.acceptor.Restore(rec); err != nil {
			panic("protocols: cannot restore a record that the acceptor wrote: " + err.Error())
		}
	}
}

// readDiskRecord returns the record in a field of the disk, or a zero record if there is none.
func (a *paxosNode) readDiskRecord(d *sim.Disk, field uint8) (rec paxos.Record) {
	if b := d.Field(field); b != nil {
		if _, err := paxos.DecodeRecord(b, &rec, a.decodedEntries[:]); err != nil {
			panic("protocols: cannot decode a record that this run wrote: " + err.Error())
		}
	}
	return rec
}

// deliver handles one message.
func (a *paxosNode) deliver(m *sim.Message, out *sim.Out) {
	switch m.Kind {
	case msgRequest:
		a.onRequest(m.V, out)
		return
	case msgForward:
		a.onForwardedValue(m.V, out)
		return
	}
	var msg paxos.Message
	if !a.senderRoleAllows(m) || !a.decodeMessage(m, &msg) {
		return
	}
	a.updateHighestSeenBallot(&msg, out)
	switch msg.Kind {
	case paxos.Prepare:
		a.onPrepare(&msg, out)
	case paxos.Promise:
		a.onPromise(&msg, out)
	case paxos.Accept:
		a.onAccept(&msg, out)
	case paxos.Accepted:
		a.onAccepted(&msg, out)
	case paxos.Chosen:
		a.passToLearner(&msg, out)
	case paxos.Nack:
		a.onNack(&msg, out)
	}
}

// updateHighestSeenBallot remembers the highest ballot. A leader that sees a higher one than its
// own steps down.
func (a *paxosNode) updateHighestSeenBallot(m *paxos.Message, out *sim.Out) {
	a.highestSeenBallot = max(a.highestSeenBallot, m.Ballot)
	if m.VBallot != paxos.Certain {
		a.highestSeenBallot = max(a.highestSeenBallot, m.VBallot)
	}
	if a.leading && a.highestSeenBallot > a.proposer.Ballot() {
		a.leading = false
		out.StepDown(a.ballotNumbering.toNumber(a.proposer.Ballot()))
	}
}

// onPrepare answers a prepare with a promise, or rejects it (phase 1b).
func (a *paxosNode) onPrepare(m *paxos.Message, out *sim.Out) {
	if a.acceptor == nil {
		return
	}
	before := a.acceptor.Promised()
	var answer paxos.Message
	if !a.acceptor.Prepare(m, &answer) {
		a.rejectBallot(m, out)
		return
	}
	if a.acceptor.Promised() != before {
		a.writeRecord(out, diskFieldPromised, &paxos.Record{Kind: paxos.Promised, Ballot: m.Ballot})
	}
	a.replyWhenDurable(&answer, out)
	a.startRoundTimer(out)
}

// onAccept accepts or rejects a proposal (phase 2b). The reply includes the value, so that learners
// can count the vote too.
func (a *paxosNode) onAccept(m *paxos.Message, out *sim.Out) {
	if a.acceptor == nil {
		return
	}
	var entry paxos.Entry
	before := a.acceptor.Accepted(1, &entry)
	var answer paxos.Message
	if !a.acceptor.Accept(m, &answer) {
		a.rejectBallot(m, out)
		return
	}
	// A duplicate accept is already on disk. Answer it again, in case the first reply was lost.
	if before != m.Ballot {
		a.writeRecord(out, diskFieldAccepted, &paxos.Record{Kind: paxos.Accepted, Ballot: m.Ballot,
			Span: m.Span, Entries: m.Entries})
	}
	answer.Entries = m.Entries
	a.replyWhenDurable(&answer, out)
	a.startRoundTimer(out)
}

func (a *paxosNode) rejectBallot(m *paxos.Message, out *sim.Out) {
	promised := a.acceptor.Promised()
	out.Refuse(sim.Node(m.Ballot.Node()), a.ballotNumbering.toNumber(m.Ballot),
		a.ballotNumbering.toNumber(promised))
	if a.sendsNacks {
		var answer paxos.Message
		a.acceptor.Nack(m, &answer)
		a.replyWhenDurable(&answer, out)
	}
}

// replyWhenDurable queues an acceptor's reply until the record that it depends on is durable
// (B-01).
func (a *paxosNode) replyWhenDurable(m *paxos.Message, out *sim.Out) {
	if !out.Kept() || !a.isInOutbox(m) {
		a.outbox.Hold(m, paxos.LSN(a.acceptorStateLSN))
	}
}

// isInOutbox reports whether an equal message waits in the outbox.
func (a *paxosNode) isInOutbox(m *paxos.Message) bool {
	a.encodeBuf = paxos.AppendMessage(a.encodeBuf[:0], m)
	n := len(a.encodeBuf)
	for i := range a.outbox.Len() {
		a.encodeBuf = paxos.AppendMessage(a.encodeBuf[:n], a.outbox.At(i))
		if string(a.encodeBuf[:n]) == string(a.encodeBuf[n:]) {
			return true
		}
	}
	return false
}

func (a *paxosNode) writeRecord(out *sim.Out, field uint8, rec *paxos.Record) {
	a.encodeBuf = paxos.AppendRecord(a.encodeBuf[:0], rec)
	a.acceptorStateLSN = out.Write(field, a.encodeBuf)
}

// sendMessagesOnceDurable sends the queued messages whose records are durable. Promises and accepts
// are added to the trace only now, because until now a crash could have undone them.
func (a *paxosNode) sendMessagesOnceDurable(out *sim.Out) {
	var m paxos.Message
	for a.outbox.Next(&m) {
		n := a.ballotNumbering.toNumber(m.Ballot)
		switch m.Kind {
		case paxos.Promise:
			out.Promise(n, sim.NoNumber)
			a.send(out, sim.Node(m.To), &m)
		case paxos.Accepted:
			out.Accept(n, sim.NoNumber, a.runConfig.Log.Names.OfBytes(m.Entries[0].Data))
			a.sendAccepted(out, &m)
		default:
			a.send(out, sim.Node(m.To), &m)
		}
	}
}

// sendAccepted sends an Accepted to its proposer and, depending on the learn option, to the
// learners or to every node.
func (a *paxosNode) sendAccepted(out *sim.Out, m *paxos.Message) {
	owner := sim.Node(m.To)
	for i := range a.runConfig.Nodes {
		n := sim.Node(i)
		role := a.runConfig.Roles[n]
		hears := n == owner || (a.learnRule == "acceptors" && role&sim.Learner != 0) ||
			(a.learnRule == "all" && role&(sim.Proposer|sim.Acceptor|sim.Learner) != 0)
		if hears {
			m.To = paxos.NodeID(n)
			a.send(out, n, m)
		}
	}
}

// send sends m as a simulator message. The body holds the encoded m, and the other fields repeat
// parts of it for diagrams and for scenarios that select messages.
func (a *paxosNode) send(out *sim.Out, to sim.Node, m *paxos.Message) {
	s := sim.NewMessage(msgPrepare + uint8(m.Kind-paxos.Prepare))
	s.N = a.ballotNumbering.toNumber(m.Ballot)
	names := &a.runConfig.Log.Names
	switch m.Kind {
	case paxos.Promise:
		if len(m.Entries) > 0 {
			s.NA, s.VA = a.ballotNumbering.toNumber(m.VBallot), names.OfBytes(m.Entries[0].Data)
		}
	case paxos.Nack:
		s.Kind, s.Max = msgNack, a.ballotNumbering.toNumber(m.VBallot)
	case paxos.Accept, paxos.Accepted:
		s.V = names.OfBytes(m.Entries[0].Data)
	case paxos.Chosen:
		s.Kind, s.V = msgChosen, names.OfBytes(m.Entries[0].Data)
	}
	a.encodeBuf = paxos.AppendMessage(a.encodeBuf[:0], m)
	s.Body = a.encodeBuf
	out.Send(to, s)
}

// decodeMessage extracts the core/paxos message from simulator message s. A message that a scenario
// forged has no body, so it is built from the fields of s.
func (a *paxosNode) decodeMessage(s *sim.Message, m *paxos.Message) bool {
	if len(s.Body) > 0 {
		_, err := paxos.DecodeMessage(s.Body, m, a.decodedEntries[:])
		return err == nil
	}
	owner := s.From
	if s.Kind == msgPromise || s.Kind == msgAccepted || s.Kind == msgNack {
		owner = s.To
	}
	*m = paxos.Message{From: paxos.NodeID(s.From), To: paxos.NodeID(s.To), Life: firstIncarnation,
		Echo:   firstIncarnation,
		Ballot: a.ballotFromNumber(s.N, owner), Span: paxos.Span{Lo: 1, Hi: 2}}
	value := s.V
	switch s.Kind {
	case msgPrepare:
		m.Kind, m.Span.Hi, m.Echo = paxos.Prepare, paxos.Forever, 0
	case msgPromise:
		m.Kind, m.Span.Hi, value = paxos.Promise, paxos.Forever, s.VA
		m.VBallot = a.ballotFromNumber(s.NA, s.From)
	case msgAccept:
		m.Kind, m.Echo = paxos.Accept, 0
	case msgAccepted:
		m.Kind = paxos.Accepted
	case msgChosen:
		m.Kind, m.Echo = paxos.Chosen, 0
	case msgNack:
		m.Kind, m.VBallot = paxos.Nack, a.ballotFromNumber(s.Max, s.From)
	}
	if value != 0 {
		a.decodedEntries[0] = paxos.Entry{Kind: paxos.Value, Client: placeholderClientID, Seq: 1,
			Data: a.runConfig.Log.Names.Bytes(value)}
		m.Entries = a.decodedEntries[:1]
	}
	return m.Kind != 0
}

func (a *paxosNode) ballotFromNumber(n int64, owner sim.Node) paxos.Ballot {
	if n < 0 || n > maxBallotNumber {
		return 0
	}
	return a.ballotNumbering.toBallot(n, a.ballotNumbering.owner(n, owner))
}
