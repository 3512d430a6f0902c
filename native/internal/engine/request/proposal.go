package request

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/apply"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

// Proposal is a command that is waiting to be chosen and executed.
type Proposal struct {
	request
	command []byte
	sender  base.Sender // set by Proposals.Add

	state         proposalState
	ballot        paxos.Ballot // the ballot at which it was proposed or forwarded
	boundToBallot bool         // only this node may propose it, and only at that ballot
	urgent        bool         // it is queued before all non-urgent commands
	slot          paxos.Slot   // its slot, if it was proposed to the local core

	line       *line // its place in the queue, or nil
	prev, next *Proposal
	number     uint64 // counts the commands of this node's clients

	callerBytes int // the memory of a server's goroutine that waits for it

	arrivedAt      paxos.Time
	dispatchedAt   paxos.Time // when it last left the queue
	dueAt          paxos.Time // the time after which its answer is useless
	hasDeadline    bool       // the client has set dueAt
	patience, work paxos.Time // see base.Sender

	// inDoubt is true if an earlier copy of the command was given to a leader and may have been
	// chosen.
	inDoubt   bool
	mayBeLost bool  // a connection to the leader has ended since it was last forwarded
	err       error // the result of an internal command, once it has ended
}

// memory returns the number of bytes that a waiting command occupies.
func (p *Proposal) memory() int { return commandMemoryBytes + len(p.command) + p.callerBytes }

// bytes returns the number of bytes that a command needs on a link or in the log.
func (p *Proposal) bytes() int { return commandOverheadBytes + len(p.command) }

// cost returns a command's share of the cluster's capacity, in bytes.
func (p *Proposal) cost() int64 {
	return int64(p.bytes()) + int64(p.work)*workBytesPerMillisecond/int64(time.Millisecond)
}

// proposalState is the progress of a Proposal.
type proposalState uint8

const (
	proposalQueued    proposalState = iota // in the queue
	proposalProposed                       // proposed to the local core
	proposalForwarded                      // sent to a leader
	proposalAnswered                       // the client or forwarding peer has its answer
)

// proposalPool pools finished proposals for reuse. Without the pool, a busy node would collect
// garbage twice as often.
var proposalPool = sync.Pool{New: func() any { return new(Proposal) }}

// NewProposal returns a proposal for a command that Clients.Commands counts. The command must not
// be modified until w is answered.
func NewProposal(command []byte, w Waiter) *Proposal {
	p := proposalPool.Get().(*Proposal)
	*p = Proposal{command: command}
	p.waiter = w
	return p
}

// Proposals tracks the commands of this node's clients until they are answered, and the commands
// forwarded by peers until their outcome is known. It proposes each command or forwards it to the
// leader, and leaves the rest to package paxos.
type Proposals struct {
	cfg        *base.Config
	loopTurn   *base.Turn
	core       *recording.Core
	counters   *base.Counters
	peers      *peer.Peers
	reads      *Reads
	clients    *Clients
	applyQueue *apply.Queue
	storage    *storage.Storage

	clientID       uint64                 // this process's client ID in the log
	lastSeq        uint64                 // the sequence number of its last command
	answeredSeq    uint64                 // all commands up to this one have been answered
	inFlight       inFlightTable          // local commands that have a sequence number
	fromPeers      map[frame.ID]*Proposal // commands forwarded by peers
	numFromClients int                    // unanswered commands that have a waiter
	lastExecuted   executionProgress
	unconfirmed    map[frame.ID]base.Sender // see audit.go

	internalCommands []*Proposal // unfinished commands of the state machine itself, and no-ops

	batcher         batcher
	lastDispatched  *Proposal // the last command given to a leader, until it is answered
	noLeaderTimeout paxos.Time
	admissionState

	// newLeaderBarrier is an internal linearizable read that is started after a leader change. When
	// it completes, this node has executed all proposals that the new leader recovered from earlier
	// leaders. It is nil if no command is waiting for that. barrierBallot is the new leader's
	// ballot.
	newLeaderBarrier *Read
	barrierBallot    paxos.Ballot
}

// NewProposals returns a Proposals with no pending commands.
func NewProposals(c base.Context, p *peer.Peers, r *Reads, clients *Clients, machine *apply.Queue,
	s *storage.Storage) *Proposals {
	return &Proposals{
		cfg:             c.Config,
		loopTurn:        c.Turn,
		core:            c.Core,
		counters:        c.Counters,
		peers:           p,
		reads:           r,
		clients:         clients,
		applyQueue:      machine,
		storage:         s,
		fromPeers:       map[frame.ID]*Proposal{},
		unconfirmed:     map[frame.ID]base.Sender{},
		noLeaderTimeout: paxos.Time(c.Config.LeaderWait()),
	}
}

// NewClient gives this process a new client ID. It is called at startup, and whenever the session
// table has evicted the old ID.
func (ps *Proposals) NewClient() {
	ps.clientID = newClientID(ps.loopTurn, ps.applyQueue.MaxClientID, ps.cfg.Node)
	ps.applyQueue.NoteOwnClient(ps.clientID)
}

// newClientID generates a client ID. A session table refuses IDs below one that it has evicted
// (B-36), so the new ID must be higher than those of all earlier processes. It is therefore derived
// from both the clock and the highest ID in the log. Its lowest bits are the node number, so no two
// nodes generate the same ID.
func newClientID(t *base.Turn, highest uint64, node paxos.NodeID) uint64 {
	const low = 20
	high := max(uint64(t.Wall.UnixMilli()), highest>>low+1)
	return high<<low | t.Random.Uint64N(1<<(low-4))<<4 | uint64(node)
}

// Busy reports whether any command of this node has no answer yet.
func (ps *Proposals) Busy() bool { return ps.inFlight.count > 0 || ps.queue.count > 0 }

// ClientsWait is like Busy, but ignores the commands of peers and of the node itself.
func (ps *Proposals) ClientsWait() bool { return ps.numFromClients > 0 }

// Counts returns the numbers of queued commands, of local commands that have been given to a
// leader, and of unfinished commands forwarded by peers.
func (ps *Proposals) Counts() (queued, open, forwarded int) {
	return ps.queue.count, ps.inFlight.count, len(ps.fromPeers)
}

// Batching reports whether commands are held back to form a batch, and until when.
func (ps *Proposals) Batching() (bool, paxos.Time) { return ps.batcher.holding, ps.batcher.dueAt() }

// AddInternal queues commands that the state machine itself wants to propose, such as lease
// expiries. They are proposed at the given ballot or not at all.
func (ps *Proposals) AddInternal(ballot paxos.Ballot, commands [][]byte) {
	for _, command := range commands {
		p := ps.enqueueAtCurrentBallot(command)
		p.ballot = ballot
		ps.internalCommands = append(ps.internalCommands, p)
	}
}

// AddNoops calls AddForAnyLeader with no-op commands, whose only purpose is to use up slots.
func (ps *Proposals) AddNoops(count int) {
	for range count {
		ps.AddForAnyLeader(ps.cfg.Codec.NoopCommand())
	}
}

// AddForAnyLeader queues a command of the engine itself. It may be forwarded to any leader, and
// InternalIdle reports false until it has ended.
func (ps *Proposals) AddForAnyLeader(command []byte) {
	ps.clients.Commands.Add(1)
	p := &Proposal{command: command}
	ps.Add([]*Proposal{p})
	ps.internalCommands = append(ps.internalCommands, p)
}

// InternalIdle reports whether the state machine may propose more commands of its own. Its earlier
// commands must have finished.
func (ps *Proposals) InternalIdle() bool {
	ps.internalCommands = slices.DeleteFunc(ps.internalCommands, (*Proposal).ended)
	return len(ps.internalCommands) == 0
}

func (p *Proposal) ended() bool { return p.state == proposalAnswered }

// enqueueAtCurrentBallot queues an internal command of the leader. The command is proposed at the
// current ballot or not at all.
func (ps *Proposals) enqueueAtCurrentBallot(command []byte) *Proposal {
	ps.clients.Commands.Add(1)
	p := &Proposal{
		command:       command,
		ballot:        ps.core.Ballot(),
		boundToBallot: true,
		urgent:        ps.cfg.Codec.IsUrgent(command),
	}
	ps.queue.addAhead(p)
	return p
}

// assignID assigns a command its ID when it is first given to a leader. Retries keep the ID. The
// state machine executes each ID only once, so it is safe to propose a command several times
// (B-31).
func (ps *Proposals) assignID(p *Proposal) {
	if p.id.Client == 0 {
		ps.lastSeq++
		p.id = frame.ID{Client: ps.clientID, Seq: ps.lastSeq}
		ps.inFlight.add(p)
	}
}

// findInFlight returns the unanswered command of this node with the given ID, or nil.
func (ps *Proposals) findInFlight(id frame.ID) *Proposal {
	if p := ps.inFlight.get(id.Seq); p != nil && p.id == id {
		return p
	}
	return nil
}

// batchInFlight reports whether the last batch of commands is still in flight. If callers are
// blocked on the batch, it counts as in flight until they have resumed, because they usually send
// their next command at once. If the next batch did not wait for them, the callers would split into
// two alternating groups that never share a disk sync.
func (ps *Proposals) batchInFlight() bool {
	p := ps.lastDispatched
	if p == nil || p.state == proposalAnswered {
		ps.lastDispatched = nil // its command may be large, so let it be collected
		return ps.clients.numWakingCallers.Load() > 0
	}
	_, blocks := p.waiter.(*Call)
	pendingHere := p.state == proposalProposed && (blocks || p.slot > ps.core.Prefix())
	return p.state == proposalForwarded || pendingHere
}

// dispatchOne proposes or forwards the next command of the queue. It reports false if the core
// can take no command now.
func (ps *Proposals) dispatchOne(now paxos.Time, p *Proposal) bool {
	ps.assignID(p)
	if ps.core.Role() == paxos.Leader {
		e := paxos.Entry{Kind: paxos.Value, Client: p.id.Client, Seq: p.id.Seq, Data: p.command}
		slot, refusal := ps.core.Propose(&e)
		switch refusal {
		case paxos.Taken:
		case paxos.TooLarge, paxos.Malformed:
			ps.fail(p, fmt.Errorf("%w: the leader refused it as %q", base.ErrTooLarge, refusal))
			return true
		case paxos.Duplicate: // an earlier copy is still undecided
			ps.queue.delay(p)
			return true
		default:
			// The command has its sequence number, so no other may overtake it any more.
			if p.line.isClient {
				ps.queue.serve(p)
				ps.queue.addAhead(p)
			}
			return false
		}

		p.state, p.slot, p.ballot, p.sentAt = proposalProposed, slot, ps.core.Ballot(), now
		p.deadline = now + 2*ps.noLeaderTimeout
		ps.lastProposedSlot = slot
		ps.noteGrowth(p)
		ps.window.noteCommandSent(now, uint64(slot), len(p.command))
	} else {
		p.state, p.ballot = proposalForwarded, ps.core.Ballot()
		p.leader = p.ballot.Node()
		p.deadline = now + 2*ps.noLeaderTimeout
		// The window tracks commands in order, so it cannot count one that has been overtaken.
		ps.forward(now, p)
		if !p.urgent && p.id.Seq > ps.lastExecuted.commandSeq {
			ps.window.noteCommandSent(now, p.id.Seq, len(p.command))
		}
	}

	ps.queue.serve(p)
	ps.work.noteCommandSent(now, p.id.Seq, p.work)
	ps.lastDispatched = p
	ps.batcher.lastSentAt = now
	p.dispatchedAt = now
	return true
}

// OnExecuted answers a command that was executed here, if it is one of this node's and has no
// answer yet.
func (ps *Proposals) OnExecuted(e *paxos.Entry, result *base.Result) {
	id := frame.ID{Client: e.Client, Seq: e.Seq}
	p := ps.findInFlight(id)
	if len(ps.unconfirmed) > 0 {
		ps.auditLateResult(e, result)
	}

	abandoned := p == nil && id.Client == ps.clientID
	ordinary := (p != nil && !p.urgent) || (abandoned && !ps.cfg.Codec.IsUrgent(e.Data))
	if ordinary {
		ps.lastExecuted = executionProgress{
			max(ps.lastExecuted.commandSeq, id.Seq),
			ps.loopTurn.Now,
		}
		ps.work.noteCommandFinished(id.Seq)
	}

	if p == nil {
		return
	}
	ps.noteLatency(p, ps.loopTurn.Now)

	if result.Forgotten {
		// The session table has evicted this client or sequence number, and will never execute a
		// command with this ID.
		if id.Client == ps.clientID {
			ps.NewClient()
		}
		// If the command was sent only once, it was never executed, so retry it with a new ID.
		if !p.inDoubt && p.state != proposalQueued {
			ps.inFlight.remove(id.Seq)
			p.id = frame.ID{}
			ps.requeue(p)
			return
		}
	}

	// Do not reuse a proposal that ps.lastDispatched still refers to.
	free := p.waiter != nil && p != ps.lastDispatched
	ps.finishWith(p, result)
	if free {
		p.command = nil
		p.waiter = nil
		p.sender = base.Sender{}
		proposalPool.Put(p)
	}
}

// fail ends a command that will not be retried. If an earlier copy may still take effect, the error
// becomes ErrUnknownOutcome (B-22).
func (ps *Proposals) fail(p *Proposal, why error) {
	if p.inDoubt {
		expired := errors.Is(why, base.ErrNoLeader) || errors.Is(why, base.ErrBusy)
		why = fmt.Errorf("%w: it was sent to a former leader, and the retry failed: %v",
			base.ErrUnknownOutcome, why)
		if expired {
			why = base.TimeoutError{Err: why}
		}
	}
	ps.finish(p, nil, why)
}

// finish answers a command and forgets it.
func (ps *Proposals) finish(p *Proposal, data []byte, err error) {
	ps.finishWith(p, &base.Result{Response: data, Err: err})
}

// finishWith is like finish, for a result that may have a shared response.
func (ps *Proposals) finishWith(p *Proposal, r *base.Result) {
	if p.fromPeer() {
		ps.refusePeerCommand(p)
		return
	}
	ps.audit(p, r)
	ps.inFlight.remove(p.id.Seq)
	ps.queue.remove(p)
	p.state = proposalAnswered
	ps.clients.Commands.Add(-1)
	if p.waiter == nil {
		p.err = r.Err
		return
	}

	ps.numFromClients--
	// Count the failure only for asynchronous requests. A blocking caller counts its own failures,
	// including those that happen before the command is queued.
	if call, blocks := p.waiter.(*Call); blocks {
		ps.clients.expectCallerToResume(call)
	} else if r.Err != nil {
		ps.counters.Failed.Add(1)
	}
	ps.clients.queueResult(p.waiter, r)
}

// OnOutcomes handles the outcomes of the commands proposed to the local core. A chosen command
// is answered later, when it is executed.
func (ps *Proposals) OnOutcomes(outcomes []paxos.Fate) {
	for i := range outcomes {
		f := &outcomes[i]
		if f.Kind != paxos.Value {
			continue
		}
		id := frame.ID{Client: f.Client, Seq: f.Seq}
		if p := ps.fromPeers[id]; p != nil {
			ps.finishPeerCommand(p, f.Outcome)
			continue
		}
		p := ps.findInFlight(id)
		if p == nil || p.state != proposalProposed || p.slot != f.Slot {
			continue // the outcome is for an earlier copy in another slot
		}
		if f.Outcome != paxos.Decided {
			p.inDoubt = p.inDoubt || f.Outcome == paxos.Unknown // a snapshot skipped its slot
			ps.requeue(p)
		}
	}
}

// requeue queues a command for another attempt. Unless the command is in doubt, the previous
// attempt is known to have had no effect.
func (ps *Proposals) requeue(p *Proposal) {
	p.state = proposalQueued
	p.deadline = ps.loopTurn.Now + ps.noLeaderTimeout
	ps.queue.addAhead(p)
}

// Stop answers all commands when the node stops.
func (ps *Proposals) Stop() {
	for p := range ps.queue.all() {
		if !p.fromPeer() && !p.inDoubt {
			ps.finish(p, nil, base.ErrStopped)
		}
	}
	for _, p := range slices.SortedFunc(ps.inFlight.all(), bySeq) {
		ps.finish(p, nil, fmt.Errorf("%w: the node is stopping", base.ErrUnknownOutcome))
	}
}
