package protocols

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// textbookPaxosNode is one node of the textbook protocol. Depending on its roles it is an acceptor,
// a proposer and a learner. Its methods have the same names as those of paxosNode, so that the two
// can be read side by side.
type textbookPaxosNode struct {
	singleDecreeNode
	*paxosRules
	isAcceptor bool // its role and its disk allow it to promise and accept
	acceptor
	isProposer bool // its role and its disk allow it to propose
	proposer
	voteTallies []voteTally // votes counted as a learner

	highestSeenBallot  int64  // highest number of any message
	highestUsedBallot  int64  // highest number that it remembers having used
	incarnation        uint64 // differs after each restart
	incarnationWritten bool   // this incarnation has been recorded on disk
	leading            bool

	outbox           []outboxMessage
	durableLSN       sim.LSN
	acceptorStateLSN sim.LSN // record that must be durable before the acceptor answers
	encodeBuf        []byte
}

// outboxMessage is an outgoing message that is waiting for a disk write to become durable.
type outboxMessage struct {
	lsn                 sim.LSN
	to                  sim.Node
	message             sim.Message
	incarnation         uint64
	skipsPromiseTracing bool // the reply makes no new promise, so none is recorded in the trace
}

// maxOutboxMessages limits the size of the outbox. A message that does not fit is dropped, as if
// the network had lost it.
const maxOutboxMessages = 4 * paxos.MaxNodes

// Step implements sim.Process.
func (t *textbookPaxosNode) Step(in *sim.Input, out *sim.Out) (refusal string) {
	out.Free()
	switch in.Kind {
	case sim.Boot:
		t.boot(in.Disk)
	case sim.Deliver:
		t.deliver(in.Message, out)
	case sim.Fired:
		t.onTimer(in.Timer, out)
	case sim.Durable:
		t.durableLSN = max(t.durableLSN, in.LSN)
	case sim.Propose, sim.Lead:
		refusal = t.tryToLeadOnDemand(in, out)
	case sim.Suspect, sim.Trust:
		t.onFailureDetector(in, out)
	default:
		return "nodes in this protocol can only propose, accept and learn"
	}
	t.sendMessagesOnceDurable(out)
	return refusal
}

// boot restores the node's state from disk. A node whose disk was wiped has lost its promises, so
// it may still learn but must never vote or lead again (B-11).
func (t *textbookPaxosNode) boot(d *sim.Disk) {
	role := t.runConfig.Roles[t.self]
	whole := d.Wipes() == 0 || t.votesAfterWipe
	t.isAcceptor = whole && role&sim.Acceptor != 0
	t.isProposer = whole && role&sim.Proposer != 0
	t.acceptorStateLSN = d.Last()
	t.durableLSN = d.Last()
	t.proposer = proposer{ballot: sim.NoNumber, adoptedBallot: sim.NoNumber}
	t.restoreAcceptor(d)
	t.highestSeenBallot = t.promisedBallot
	t.highestUsedBallot = sim.NoNumber
	if b := d.Field(diskFieldUsedBallot); b != nil {
		t.highestUsedBallot = int64(getUint64(b))
		t.highestSeenBallot = max(t.highestSeenBallot, t.highestUsedBallot)
	}
	t.incarnation = uint64(d.Wipes()) << 32
	for range d.Records {
		t.incarnation++
	}
	t.chosenValue = t.runConfig.Log.Names.OfBytes(d.Field(diskFieldChosenValue))
}

// deliver handles one message.
func (t *textbookPaxosNode) deliver(m *sim.Message, out *sim.Out) {
	switch m.Kind {
	case msgRequest:
		t.onRequest(m.V, out)
		return
	case msgForward:
		t.onForwardedValue(m.V, out)
		return
	}

	if !t.senderRoleAllows(m) {
		return
	}
	m.N = validBallotOrNone(m.N)
	m.NA = validBallotOrNone(m.NA)
	m.Max = validBallotOrNone(m.Max)
	t.updateHighestSeenBallot(m, out)

	switch m.Kind {
	case msgPrepare:
		t.onPrepare(m, out)
	case msgPromise:
		t.onPromise(m, out)
	case msgAccept:
		t.onAccept(m, out)
	case msgAccepted:
		t.onAccepted(m, out)
	case msgChosen:
		t.learn(m.V, out)
	case msgNack:
		t.onNack(m, out)
	}
}

// updateHighestSeenBallot remembers the highest number. A leader that sees a higher one than its
// own steps down.
func (t *textbookPaxosNode) updateHighestSeenBallot(m *sim.Message, out *sim.Out) {
	t.highestSeenBallot = max(t.highestSeenBallot, m.N, m.NA, m.Max)
	if t.leading && t.highestSeenBallot > t.ballot {
		t.leading = false
		out.StepDown(t.ballot)
	}
}

// sendWhenDurable queues a message until the record that it depends on is durable.
func (t *textbookPaxosNode) sendWhenDurable(h outboxMessage) {
	if len(t.outbox) < maxOutboxMessages {
		t.outbox = append(t.outbox, h)
	}
}

// sendMessagesOnceDurable sends the queued messages whose records are durable, oldest first.
// Promises and accepts are added to the trace only now, because until now a crash could have undone
// them.
func (t *textbookPaxosNode) sendMessagesOnceDurable(out *sim.Out) {
	n := 0
	for n < len(t.outbox) && t.outbox[n].lsn <= t.durableLSN {
		h := &t.outbox[n]
		switch m := &h.message; m.Kind {
		case msgPromise:
			if !h.skipsPromiseTracing {
				out.Promise(m.N, sim.NoNumber)
			}
			t.send(out, h.to, *m, h.incarnation)
		case msgAccepted:
			out.Accept(m.N, sim.NoNumber, m.V)
			t.sendAccepted(out, h)
		default:
			t.send(out, h.to, *m, h.incarnation)
		}
		n++
	}
	t.outbox = append(t.outbox[:0], t.outbox[n:]...)
}

// sendAccepted sends an accepted message to its proposer and, depending on the learn option, to the
// learners or to every node.
func (t *textbookPaxosNode) sendAccepted(out *sim.Out, h *outboxMessage) {
	for i, role := range t.runConfig.Roles {
		n := sim.Node(i)
		hears := n == h.to || (t.learnRule == "acceptors" && role&sim.Learner != 0) ||
			(t.learnRule == "all" && role&(sim.Proposer|sim.Acceptor|sim.Learner) != 0)
		if hears {
			t.send(out, n, h.message, h.incarnation)
		}
	}
}

// send sends m, tagged with the proposer's incarnation number. A reply carries the same tag
// as its request, so that a restarted proposer can ignore replies to its earlier requests (B-21).
func (t *textbookPaxosNode) send(out *sim.Out, to sim.Node, m sim.Message, incarnation uint64) {
	t.encodeBuf = appendUint64(t.encodeBuf[:0], incarnation)
	m.Body = t.encodeBuf
	out.Send(to, m)
}

// messageIncarnation returns the incarnation that m is tagged with, or 0 for a forged message,
// which has no tag.
func messageIncarnation(m *sim.Message) uint64 {
	if len(m.Body) != 8 {
		return 0
	}
	return getUint64(m.Body)
}
