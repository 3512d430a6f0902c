package request

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/apply"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/peer"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/internal/rsm/storage"
)

// Proposal is a command that is waiting to be chosen and executed.
type Proposal struct {
	request
	commandLoadSample
	command []byte

	state         proposalState
	ballot        paxos.Ballot // the ballot at which it was proposed or forwarded
	boundToBallot bool         // only this node may propose it, and only at that ballot
	urgent        bool         // it is queued before all non-urgent commands
	slot          paxos.Slot   // its slot, if it was proposed to the local replica
	notBefore     paxos.Time   // when it may be given to a leader again
	answerDueAt   paxos.Time   // the result of Proposals.responseDeadline, or 0
	waitedInQueue bool         // it has had to wait behind other commands
	// inDoubt is true if an earlier copy of the command was given to a leader and may have been
	// chosen.
	inDoubt bool
	err     error // the result of an internal command, once it has ended
}

// proposalState is the progress of a Proposal.
type proposalState uint8

const (
	proposalQueued    proposalState = iota // in the queue
	proposalProposed                       // proposed to the local replica
	proposalForwarded                      // sent to a leader
	proposalAnswered                       // the client or forwarding peer has its answer
)

// proposalPool pools finished proposals for reuse. Without the pool, a busy node would collect
// garbage twice as often.
var proposalPool = sync.Pool{New: func() any { return new(Proposal) }}

// NewProposal returns a proposal for a command that Clients.Admit has counted. The command must not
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
	replica    *recording.Replica
	counters   *base.Counters
	peers      *peer.Peers
	reads      *Reads
	clients    *Clients
	applyQueue *apply.Queue
	storage    *storage.Storage

	clientID  uint64                 // this process's client ID in the log
	lastSeq   uint64                 // the sequence number of its last command
	queue     []*Proposal            // to be given to the leader, in order
	inFlight  map[frame.ID]*Proposal // local commands that have been given to a leader
	fromPeers map[frame.ID]*Proposal // commands forwarded by peers
	// forwardedQueued is the number of commands from peers that are in the queue, and
	// forwardedBytes is their total size.
	forwardedQueued, forwardedBytes int

	internalCommands []*Proposal // unfinished commands of the state machine itself, and no-ops
	internalRetryAt  paxos.Time  // after an overload, the machine waits until then to propose more

	batcher         batcher
	lastDispatched  *Proposal // the last command given to a leader, until it is answered
	noLeaderTimeout paxos.Time
	loadSheddingState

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
	return &Proposals{cfg: c.Config, loopTurn: c.Turn, replica: c.Replica, counters: c.Counters,
		peers: p, reads: r, clients: clients, applyQueue: machine, storage: s,
		inFlight: map[frame.ID]*Proposal{}, fromPeers: map[frame.ID]*Proposal{},
		noLeaderTimeout: paxos.Time(c.Config.LeaderWait())}
}

// NewClient gives this process a new client ID. It is called at startup, and whenever the session
// table has evicted the old ID.
func (k *Proposals) NewClient() {
	k.clientID = newClientID(k.loopTurn, k.applyQueue.MaxClientID, k.cfg.Node)
	k.applyQueue.NoteOwnClient(k.clientID)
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
func (k *Proposals) Busy() bool { return len(k.inFlight) > 0 || len(k.queue) > 0 }

// Counts returns the numbers of queued commands, of local commands that have been given to a
// leader, and of unfinished commands forwarded by peers.
func (k *Proposals) Counts() (queued, open, forwarded int) {
	return len(k.queue), len(k.inFlight), len(k.fromPeers)
}

// Batching reports whether commands are held back to form a batch, and until when.
func (k *Proposals) Batching() (bool, paxos.Time) { return k.batcher.holding, k.batcher.dueAt() }

// Add queues new commands, and refuses those that would finish too late.
func (k *Proposals) Add(all []*Proposal) {
	for _, p := range all {
		p.deadline = k.loopTurn.Now + k.noLeaderTimeout
		p.urgent = k.cfg.Codec.IsUrgent(p.command)
		if k.admit(k.loopTurn.Now, p) {
			k.enqueue(p)
		} else {
			k.finish(p, nil, errOverloaded)
		}
	}
}

// enqueue appends a command to the queue. An urgent command goes before all non-urgent ones.
func (k *Proposals) enqueue(p *Proposal) {
	at := len(k.queue)
	if p.urgent {
		for at = 0; at < len(k.queue) && k.queue[at].urgent; {
			at++
		}
	}
	k.queue = slices.Insert(k.queue, at, p)
}

// stateMachineProposalBackoff is how long the state machine must wait before it proposes commands
// of its own again, after some were refused because of overload.
const stateMachineProposalBackoff = 250 * paxos.Time(time.Millisecond)

// AddInternal queues commands that the state machine itself wants to propose, such as lease
// expiries. They are proposed at the given ballot or not at all.
func (k *Proposals) AddInternal(ballot paxos.Ballot, commands [][]byte) {
	for _, command := range commands {
		p := k.enqueueAtCurrentBallot(command)
		if p == nil {
			k.internalRetryAt = k.loopTurn.Now + stateMachineProposalBackoff
			return
		}
		p.ballot = ballot
		k.internalCommands = append(k.internalCommands, p)
	}
}

// AddNoops queues no-op commands whose only purpose is to use up slots. They may be forwarded to
// any leader, and InternalIdle reports false until they have ended.
func (k *Proposals) AddNoops(count int) {
	for noop := k.cfg.Codec.NoopCommand(); count > 0 && k.clients.Admit(len(noop)); count-- {
		p := &Proposal{command: noop}
		k.Add([]*Proposal{p})
		k.internalCommands = append(k.internalCommands, p)
	}
}

// InternalIdle reports whether the state machine may propose more commands of its own. Its earlier
// commands must have finished, and any pause after an overload must be over.
func (k *Proposals) InternalIdle() bool {
	k.internalCommands = slices.DeleteFunc(k.internalCommands, (*Proposal).ended)
	return len(k.internalCommands) == 0 && k.loopTurn.Now >= k.internalRetryAt
}

func (p *Proposal) ended() bool { return p.state == proposalAnswered }

// enqueueAtCurrentBallot queues an internal command of the leader. The command is proposed at the
// current ballot or not at all. It returns nil if too many commands are pending.
func (k *Proposals) enqueueAtCurrentBallot(command []byte) *Proposal {
	urgent := k.cfg.Codec.IsUrgent(command)
	if !k.clients.Admit(len(command)) && !(urgent && k.clients.AdmitUrgent(len(command))) {
		return nil
	}
	p := &Proposal{command: command, ballot: k.replica.Ballot(), boundToBallot: true,
		urgent: urgent}
	k.enqueue(p)
	return p
}

// assignID assigns a command its ID when it is first given to a leader. Retries keep the ID. The
// state machine executes each ID only once, so it is safe to propose a command several times
// (B-31).
func (k *Proposals) assignID(p *Proposal) {
	if p.id.Client == 0 {
		k.lastSeq++
		p.id = frame.ID{Client: k.clientID, Seq: k.lastSeq}
		k.inFlight[p.id] = p
	}
}

// Dispatch proposes or forwards as many queued commands as possible, and keeps the rest in order.
func (k *Proposals) Dispatch(now paxos.Time) {
	if k.batcher.shouldWait(now, len(k.queue), k.batchInFlight()) {
		return
	}
	if k.replica.IsOpen() {
		k.updateLoadSheddingState(now)
	}
	if len(k.queue) == 0 {
		return
	}
	needs := k.requiredTimeBudget(now)
	roundTrip := k.proposeWindow.roundTrip(now)
	k.maxUnappliedSlots = paxos.Slot(k.applyQueue.Speed.Backlog(now, roundTrip))
	kept := k.queue[:0]
	// A node whose machine or disk is far behind takes no more work, which bounds its queues.
	full := !k.replica.IsOpen() ||
		k.replica.Role() == paxos.Leader && (k.applyQueue.Full() || k.storage.Journal.Overloaded())
	for _, p := range k.queue {
		switch {
		case p.state != proposalQueued: // answered meanwhile
		case k.expire(now, p), k.refuseIfLowOnSpace(p), k.shedIfDeadlineTooClose(now, p, needs):
		case full || now < p.notBefore || !k.dispatchOne(now, p, &full):
			kept, p.waitedInQueue = append(kept, p), k.replica.LiveLeader() != paxos.NoNode
		default:
			k.lastDispatched, k.batcher.lastSentAt, p.dispatchedAt = p, now, now
		}
	}
	clear(k.queue[len(kept):])
	k.queue = kept
}

// batchInFlight reports whether the last batch of commands is still in flight. If callers are
// blocked on the batch, it counts as in flight until they have resumed, because they usually send
// their next command at once. If the next batch did not wait for them, the callers would split into
// two alternating groups that never share a disk sync.
func (k *Proposals) batchInFlight() bool {
	p := k.lastDispatched
	if p == nil || p.state == proposalAnswered {
		k.lastDispatched = nil // its command may be large, so let it be collected
		return k.clients.numWakingCallers.Load() > 0
	}
	_, blocks := p.waiter.(*Call)
	return p.state == proposalForwarded ||
		p.state == proposalProposed && (blocks || p.slot > k.replica.Prefix())
}

// expire fails a command that has been queued for too long or whose client is gone, and reports
// whether it did.
func (k *Proposals) expire(now paxos.Time, p *Proposal) bool {
	if p.boundToBallot {
		if k.replica.Role() == paxos.Leader && k.replica.Ballot() == p.ballot &&
			(!p.fromPeer() || now < p.deadline) {
			return false
		}
		k.fail(p, base.ErrNoLeader)
		return true
	}
	why, wait := base.ErrNoLeader, k.noLeaderTimeout
	switch {
	case k.replica.LiveLeader() != paxos.NoNode:
		// There is a leader, but it cannot take more commands yet. On a slow link that can take
		// long, so wait longer.
		why, wait = base.ErrBusy, 2*k.noLeaderTimeout
	case p.inDoubt:
		wait = 2 * k.noLeaderTimeout // an early "unknown outcome" would not help the client
	}
	if now < p.deadline+wait-k.noLeaderTimeout && !p.clientGone() || k.clientHasTimeLeft(p) {
		return false
	}
	k.fail(p, fmt.Errorf("%w: not proposed within %v", why, time.Duration(wait)))
	return true
}

// refuseIfLowOnSpace fails a queued command for lack of disk space, and reports whether it did. It
// never fails a command that an earlier leader may have received, because that command may still
// take effect.
func (k *Proposals) refuseIfLowOnSpace(p *Proposal) bool {
	space := k.storage.Space
	switch {
	case p.inDoubt:
		return false
	case space.Full() && !space.RefusesWrites() && k.replica.Role() != paxos.Leader:
		// The other nodes would choose the command, but this node could not store and execute it to
		// get the result.
		k.fail(p, base.ErrDiskFull)
		return true
	case !space.RefusesWrites():
		return false
	}
	limiter, ok := k.cfg.Codec.(base.SpaceLimiter)
	if !ok {
		return false
	}
	response := limiter.RefuseForSpace(p.command)
	if response != nil {
		k.finish(p, response, nil)
	}
	return response != nil
}

// dispatchOne proposes or forwards a command, and reports whether the command has left the queue.
// It sets *full if there is no point in trying later commands.
func (k *Proposals) dispatchOne(now paxos.Time, p *Proposal, full *bool) bool {
	leader := k.replica.LiveLeader()
	switch {
	case k.replica.Role() == paxos.Leader:
		return k.propose(now, p, full)
	case leader == paxos.NoNode || leader == k.replica.Node():
		*full = true // later commands have no leader either
		return false
	case p.isBulkTraffic() && !k.mayForward(now, p, leader):
		return false // a smaller command later in the queue may still be sent
	}
	k.assignID(p)
	p.state, p.ballot = proposalForwarded, k.replica.Ballot()
	p.leader = p.ballot.Node()
	p.deadline = now + 2*k.noLeaderTimeout
	k.forward(now, p)
	if p.isBulkTraffic() {
		k.forwardWindow.noteCommandSent(now, p.id.Seq, len(p.command))
	}
	return true
}

func (k *Proposals) propose(now paxos.Time, p *Proposal, full *bool) bool {
	if !p.urgent && !k.mayPropose(now, p) {
		*full = true
		return false
	}
	k.assignID(p)
	e := paxos.Entry{Kind: paxos.Value, Client: p.id.Client, Seq: p.id.Seq, Data: p.command}
	slot, refusal := k.replica.Propose(&e)
	switch refusal {
	case paxos.Taken:
		k.proposeWindow.noteCommandSent(now, uint64(slot), len(p.command))
		k.lastProposedSlot = slot
		p.state, p.slot, p.ballot, p.sentAt = proposalProposed, slot, k.replica.Ballot(), now
		p.deadline = now + 2*k.noLeaderTimeout
		if p.fromPeer() {
			k.onForwardedDequeued(p)
		}
		return true
	case paxos.TooLarge, paxos.Malformed:
		k.fail(p, fmt.Errorf("%w: the leader refused it as %q", base.ErrTooLarge, refusal))
		return true
	case paxos.Duplicate: // an earlier copy is still undecided
		p.notBefore = now + base.TimeoutPeriod
		return false
	}
	*full = true // later commands would be refused for the same reason
	return false
}

// OnExecuted answers a command that was executed here, if it is one of this node's and has no
// answer yet.
func (k *Proposals) OnExecuted(e *paxos.Entry, result *base.Result) {
	id := frame.ID{Client: e.Client, Seq: e.Seq}
	p := k.inFlight[id]
	if id.Client == k.clientID && (p == nil || !p.urgent) {
		k.dropAbandonedUpTo(id.Seq)
	}
	if p == nil {
		return
	}
	k.recordExecution(&p.commandLoadSample)
	k.updateLaneProgress(p)
	if result.Forgotten {
		// The session table has evicted this client or sequence number, and will never execute a
		// command with this ID.
		if id.Client == k.clientID {
			k.NewClient()
		}
		// If the command was sent only once, it was never executed, so retry it with a new ID.
		if !p.inDoubt && p.state != proposalQueued {
			delete(k.inFlight, id)
			p.id = frame.ID{}
			k.requeue(p, 0)
			return
		}
	}
	// Do not reuse a proposal that the queue or k.lastDispatched still refers to.
	free := p.waiter != nil && p.state != proposalQueued && p != k.lastDispatched
	k.finishWith(p, result)
	if free {
		p.command, p.waiter = nil, nil
		proposalPool.Put(p)
	}
}

// fail ends a command that will not be retried. If an earlier copy may still take effect, the error
// becomes ErrUnknownOutcome (B-22).
func (k *Proposals) fail(p *Proposal, why error) {
	if p.inDoubt {
		why = fmt.Errorf("%w: it was sent to a former leader, and the retry failed: %v",
			base.ErrUnknownOutcome, why)
	}
	k.finish(p, nil, why)
}

// finish answers a command and forgets it.
func (k *Proposals) finish(p *Proposal, data []byte, err error) {
	k.finishWith(p, &base.Result{Response: data, Err: err})
}

// finishWith is like finish, for a result that may have a shared response.
func (k *Proposals) finishWith(p *Proposal, r *base.Result) {
	if p.fromPeer() {
		k.refusePeerCommand(p)
		return
	}
	delete(k.inFlight, p.id)
	p.state = proposalAnswered
	if p.costBytes != 0 {
		k.predictor.removePendingWork(k.loopTurn.Now, p.costBytes)
	}
	k.releaseForwardWindow(p)
	k.clients.Release(len(p.command))
	if p.waiter == nil {
		p.err = r.Err
		return
	}
	// Count the failure only for asynchronous requests. A blocking caller counts its own failures,
	// including those that happen before the command is queued.
	if call, blocks := p.waiter.(*Call); blocks {
		k.clients.expectCallerToResume(call)
	} else if r.Err != nil {
		k.counters.Failed.Add(1)
	}
	k.clients.queueResult(p.waiter, r)
}

// OnOutcomes handles the outcomes of the commands proposed to the local replica. A chosen command
// is answered later, when it is executed.
func (k *Proposals) OnOutcomes(outcomes []paxos.Fate) {
	for i := range outcomes {
		f := &outcomes[i]
		if f.Kind != paxos.Value {
			continue
		}
		id := frame.ID{Client: f.Client, Seq: f.Seq}
		if p := k.fromPeers[id]; p != nil {
			k.finishPeerCommand(p, f.Outcome)
			continue
		}
		p := k.inFlight[id]
		if p == nil || p.state != proposalProposed || p.slot != f.Slot {
			continue // the outcome is for an earlier copy in another slot
		}
		if f.Outcome != paxos.Decided {
			p.inDoubt = p.inDoubt || f.Outcome == paxos.Unknown // a snapshot skipped its slot
			k.requeue(p, 0)
		}
	}
}

// requeue queues a command for another attempt. Unless the command is in doubt, the previous
// attempt is known to have had no effect.
func (k *Proposals) requeue(p *Proposal, notBefore paxos.Time) {
	p.state, p.notBefore = proposalQueued, notBefore
	p.deadline = k.loopTurn.Now + k.noLeaderTimeout
	k.enqueue(p)
}

// Stop answers all commands when the node stops.
func (k *Proposals) Stop() {
	for _, p := range k.queue {
		if p.state == proposalQueued && !p.fromPeer() && !p.inDoubt {
			k.finish(p, nil, base.ErrStopped)
		}
	}
	for _, p := range slices.SortedFunc(maps.Values(k.inFlight), bySeq) {
		k.finish(p, nil, fmt.Errorf("%w: the node is stopping", base.ErrUnknownOutcome))
	}
}
