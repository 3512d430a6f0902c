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
func (p *paxosNode) createRoles() {
	if p.learner != nil {
		return
	}

	limits := paxos.OneSlot(maxValueBytes)
	self := paxos.NodeID(p.self)
	role := p.runConfig.Roles[p.self]
	old := p.recycledNode
	p.recycledNode = nil
	if old == nil {
		old = &paxosNode{}
	}

	if role&sim.Acceptor != 0 {
		p.acceptor = old.acceptor
		if p.acceptor == nil {
			p.acceptor = must(paxos.NewAcceptor(self, firstIncarnation, limits))
		} else {
			mustSucceed(p.acceptor.Renew(self, firstIncarnation, limits))
		}
	}

	if role&sim.Proposer != 0 {
		p.proposer = old.proposer
		if p.proposer == nil {
			p.proposer = must(paxos.NewProposer(self, firstIncarnation, *p.members, limits))
		} else {
			mustSucceed(p.proposer.Renew(self, firstIncarnation, *p.members, limits))
		}
	}

	messages := 4 * len(p.runConfig.Nodes)
	p.learner = old.learner
	p.outbox = old.outbox
	p.encodeBuf = old.encodeBuf
	if p.learner == nil {
		p.learner = must(paxos.NewLearner(*p.members, limits))
		p.outbox = must(paxos.NewOutbox(messages, 1, maxValueBytes))
		return
	}
	mustSucceed(p.learner.Renew(*p.members, limits))
	mustSucceed(p.outbox.Renew(messages, 1, maxValueBytes))
}

// Inherit implements sim.Heir. This node will reuse the memory of old's proposer, acceptor and
// learner. If old never created them, it reuses the memory that old had inherited.
func (p *paxosNode) Inherit(old sim.Process) {
	if x, ok := old.(*paxosNode); ok {
		p.recycledNode = x
		if x.learner == nil {
			p.recycledNode = x.recycledNode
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
func (p *paxosNode) Step(in *sim.Input, out *sim.Out) (refusal string) {
	out.Free()
	if in.Kind == sim.Boot && in.Disk.Last() == 0 && in.Disk.Wipes() == 0 {
		// The disk is empty, so there is nothing to restore. The proposer, acceptor and learner are
		// created later, when they are first needed.
		return ""
	}

	p.createRoles()
	switch in.Kind {
	case sim.Boot:
		p.boot(in.Disk)
	case sim.Deliver:
		p.deliver(in.Message, out)
	case sim.Fired:
		p.onTimer(in.Timer, out)
	case sim.Durable:
		p.outbox.Persisted(paxos.LSN(in.LSN))
	case sim.Propose, sim.Lead:
		refusal = p.tryToLeadOnDemand(in, out)
	case sim.Suspect, sim.Trust:
		p.onFailureDetector(in, out)
	default:
		return "nodes in this protocol can only propose, accept and learn"
	}

	p.sendMessagesOnceDurable(out)
	return refusal
}

// boot restores the node's state from disk.
func (p *paxosNode) boot(d *sim.Disk) {
	if d.Wipes() > 0 {
		// The node's promises were lost with its disk. It may still learn, but must never vote or
		// lead again (B-11).
		p.acceptor = nil
		p.proposer = nil
	}
	p.acceptorStateLSN = d.Last()
	p.outbox.Persisted(paxos.LSN(p.acceptorStateLSN))
	if p.acceptor != nil {
		p.restoreAcceptor(d)
		p.highestSeenBallot = p.acceptor.Promised()
	}
	if b := d.Field(diskFieldUsedBallot); b != nil {
		p.highestUsedBallot = paxos.Ballot(getUint64(b))
		p.highestSeenBallot = max(p.highestSeenBallot, p.highestUsedBallot)
	}
	p.chosenValue = p.runConfig.Log.Names.OfBytes(d.Field(diskFieldChosenValue))
}

// restoreAcceptor replays the acceptor's last promise and last accept in ballot order, which is the
// order in which they were written.
func (p *paxosNode) restoreAcceptor(d *sim.Disk) {
	promised := p.readDiskRecord(d, diskFieldPromised)
	accepted := p.readDiskRecord(d, diskFieldAccepted)
	records := [2]*paxos.Record{&promised, &accepted}
	if accepted.Ballot < promised.Ballot {
		records[0], records[1] = &accepted, &promised
	}
	for _, rec := range records {
		if rec.Ballot == 0 {
			continue // this record was never written
		}
		if err := p.acceptor.Restore(rec); err != nil {
			panic("protocols: cannot restore a record that the acceptor wrote: " + err.Error())
		}
	}
}

// readDiskRecord returns the record in a field of the disk, or a zero record if there is none.
func (p *paxosNode) readDiskRecord(d *sim.Disk, field uint8) (rec paxos.Record) {
	if b := d.Field(field); b != nil {
		if _, err := paxos.DecodeRecord(b, &rec, p.decodedEntries[:]); err != nil {
			panic("protocols: cannot decode a record that this run wrote: " + err.Error())
		}
	}
	return rec
}

// deliver handles one message.
func (p *paxosNode) deliver(m *sim.Message, out *sim.Out) {
	switch m.Kind {
	case msgRequest:
		p.onRequest(m.V, out)
		return
	case msgForward:
		p.onForwardedValue(m.V, out)
		return
	}

	var msg paxos.Message
	if !p.senderRoleAllows(m) || !p.decodeMessage(m, &msg) {
		return
	}

	p.updateHighestSeenBallot(&msg, out)
	switch msg.Kind {
	case paxos.Prepare:
		p.onPrepare(&msg, out)
	case paxos.Promise:
		p.onPromise(&msg, out)
	case paxos.Accept:
		p.onAccept(&msg, out)
	case paxos.Accepted:
		p.onAccepted(&msg, out)
	case paxos.Chosen:
		p.passToLearner(&msg, out)
	case paxos.Nack:
		p.onNack(&msg, out)
	}
}

// updateHighestSeenBallot remembers the highest ballot. A leader that sees a higher one than its
// own steps down.
func (p *paxosNode) updateHighestSeenBallot(m *paxos.Message, out *sim.Out) {
	p.highestSeenBallot = max(p.highestSeenBallot, m.Ballot)
	if m.VBallot != paxos.Certain {
		p.highestSeenBallot = max(p.highestSeenBallot, m.VBallot)
	}
	if p.leading && p.highestSeenBallot > p.proposer.Ballot() {
		p.leading = false
		out.StepDown(p.ballotNumbering.toNumber(p.proposer.Ballot()))
	}
}

// onPrepare answers a prepare with a promise, or rejects it (phase 1b).
func (p *paxosNode) onPrepare(m *paxos.Message, out *sim.Out) {
	if p.acceptor == nil {
		return
	}
	before := p.acceptor.Promised()
	var answer paxos.Message
	if !p.acceptor.Prepare(m, &answer) {
		p.rejectBallot(m, out)
		return
	}
	if p.acceptor.Promised() != before {
		p.writeRecord(out, diskFieldPromised, &paxos.Record{Kind: paxos.Promised, Ballot: m.Ballot})
	}
	p.replyWhenDurable(&answer, out)
	p.startRoundTimer(out)
}

// onAccept accepts or rejects a proposal (phase 2b). The reply includes the value, so that learners
// can count the vote too.
func (p *paxosNode) onAccept(m *paxos.Message, out *sim.Out) {
	if p.acceptor == nil {
		return
	}
	var entry paxos.Entry
	before := p.acceptor.Accepted(1, &entry)
	var answer paxos.Message
	if !p.acceptor.Accept(m, &answer) {
		p.rejectBallot(m, out)
		return
	}
	// A duplicate accept is already on disk. Answer it again, in case the first reply was lost.
	if before != m.Ballot {
		p.writeRecord(out, diskFieldAccepted, &paxos.Record{
			Kind:    paxos.Accepted,
			Ballot:  m.Ballot,
			Span:    m.Span,
			Entries: m.Entries,
		})
	}
	answer.Entries = m.Entries
	p.replyWhenDurable(&answer, out)
	p.startRoundTimer(out)
}

func (p *paxosNode) rejectBallot(m *paxos.Message, out *sim.Out) {
	promised := p.acceptor.Promised()
	out.Refuse(sim.Node(m.Ballot.Node()), p.ballotNumbering.toNumber(m.Ballot),
		p.ballotNumbering.toNumber(promised))
	if p.sendsNacks {
		var answer paxos.Message
		p.acceptor.Nack(m, &answer)
		p.replyWhenDurable(&answer, out)
	}
}

// replyWhenDurable queues an acceptor's reply until the record that it depends on is durable
// (B-01).
func (p *paxosNode) replyWhenDurable(m *paxos.Message, out *sim.Out) {
	if !out.Kept() || !p.isInOutbox(m) {
		p.outbox.Hold(m, paxos.LSN(p.acceptorStateLSN))
	}
}

// isInOutbox reports whether an equal message waits in the outbox.
func (p *paxosNode) isInOutbox(m *paxos.Message) bool {
	p.encodeBuf = paxos.AppendMessage(p.encodeBuf[:0], m)
	n := len(p.encodeBuf)
	for i := range p.outbox.Len() {
		p.encodeBuf = paxos.AppendMessage(p.encodeBuf[:n], p.outbox.At(i))
		if string(p.encodeBuf[:n]) == string(p.encodeBuf[n:]) {
			return true
		}
	}
	return false
}

func (p *paxosNode) writeRecord(out *sim.Out, field uint8, rec *paxos.Record) {
	p.encodeBuf = paxos.AppendRecord(p.encodeBuf[:0], rec)
	p.acceptorStateLSN = out.Write(field, p.encodeBuf)
}

// sendMessagesOnceDurable sends the queued messages whose records are durable. Promises and accepts
// are added to the trace only now, because until now a crash could have undone them.
func (p *paxosNode) sendMessagesOnceDurable(out *sim.Out) {
	var m paxos.Message
	for p.outbox.Next(&m) {
		n := p.ballotNumbering.toNumber(m.Ballot)
		switch m.Kind {
		case paxos.Promise:
			out.Promise(n, sim.NoNumber)
			p.send(out, sim.Node(m.To), &m)
		case paxos.Accepted:
			out.Accept(n, sim.NoNumber, p.runConfig.Log.Names.OfBytes(m.Entries[0].Data))
			p.sendAccepted(out, &m)
		default:
			p.send(out, sim.Node(m.To), &m)
		}
	}
}

// sendAccepted sends an Accepted to its proposer and, depending on the learn option, to the
// learners or to every node.
func (p *paxosNode) sendAccepted(out *sim.Out, m *paxos.Message) {
	owner := sim.Node(m.To)
	for i := range p.runConfig.Nodes {
		n := sim.Node(i)
		role := p.runConfig.Roles[n]
		hears := n == owner || (p.learnRule == "acceptors" && role&sim.Learner != 0) ||
			(p.learnRule == "all" && role&(sim.Proposer|sim.Acceptor|sim.Learner) != 0)
		if hears {
			m.To = paxos.NodeID(n)
			p.send(out, n, m)
		}
	}
}

// send sends m as a simulator message. The body holds the encoded m, and the other fields repeat
// parts of it for diagrams and for scenarios that select messages.
func (p *paxosNode) send(out *sim.Out, to sim.Node, m *paxos.Message) {
	s := sim.NewMessage(msgPrepare + uint8(m.Kind-paxos.Prepare))
	s.N = p.ballotNumbering.toNumber(m.Ballot)
	names := &p.runConfig.Log.Names
	switch m.Kind {
	case paxos.Promise:
		if len(m.Entries) > 0 {
			s.NA = p.ballotNumbering.toNumber(m.VBallot)
			s.VA = names.OfBytes(m.Entries[0].Data)
		}
	case paxos.Nack:
		s.Kind = msgNack
		s.Max = p.ballotNumbering.toNumber(m.VBallot)
	case paxos.Accept, paxos.Accepted:
		s.V = names.OfBytes(m.Entries[0].Data)
	case paxos.Chosen:
		s.Kind = msgChosen
		s.V = names.OfBytes(m.Entries[0].Data)
	}
	p.encodeBuf = paxos.AppendMessage(p.encodeBuf[:0], m)
	s.Body = p.encodeBuf
	out.Send(to, s)
}

// decodeMessage extracts the core/paxos message from simulator message s. A message that a scenario
// forged has no body, so it is built from the fields of s.
func (p *paxosNode) decodeMessage(s *sim.Message, m *paxos.Message) bool {
	if len(s.Body) > 0 {
		_, err := paxos.DecodeMessage(s.Body, m, p.decodedEntries[:])
		return err == nil
	}

	owner := s.From
	if s.Kind == msgPromise || s.Kind == msgAccepted || s.Kind == msgNack {
		owner = s.To
	}
	*m = paxos.Message{
		From:   paxos.NodeID(s.From),
		To:     paxos.NodeID(s.To),
		Life:   firstIncarnation,
		Echo:   firstIncarnation,
		Ballot: p.ballotFromNumber(s.N, owner),
		Span:   paxos.Span{Lo: 1, Hi: 2},
	}

	value := s.V
	switch s.Kind {
	case msgPrepare:
		m.Kind = paxos.Prepare
		m.Span.Hi = paxos.Forever
		m.Echo = 0
	case msgPromise:
		m.Kind = paxos.Promise
		m.Span.Hi = paxos.Forever
		value = s.VA
		m.VBallot = p.ballotFromNumber(s.NA, s.From)
	case msgAccept:
		m.Kind = paxos.Accept
		m.Echo = 0
	case msgAccepted:
		m.Kind = paxos.Accepted
	case msgChosen:
		m.Kind = paxos.Chosen
		m.Echo = 0
	case msgNack:
		m.Kind = paxos.Nack
		m.VBallot = p.ballotFromNumber(s.Max, s.From)
	}

	if value != 0 {
		p.decodedEntries[0] = paxos.Entry{
			Kind:   paxos.Value,
			Client: placeholderClientID,
			Seq:    1,
			Data:   p.runConfig.Log.Names.Bytes(value),
		}
		m.Entries = p.decodedEntries[:1]
	}
	return m.Kind != 0
}

func (p *paxosNode) ballotFromNumber(n int64, owner sim.Node) paxos.Ballot {
	if n < 0 || n > maxBallotNumber {
		return 0
	}
	return p.ballotNumbering.toBallot(n, p.ballotNumbering.owner(n, owner))
}
