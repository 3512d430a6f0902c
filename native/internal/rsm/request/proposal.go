package request

import (
	"cmp"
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

// Proposal is a command on its way to be chosen.
type Proposal struct {
	request
	command []byte

	state     proposalState
	ballot    paxos.Ballot // at which it was proposed or forwarded
	bound     bool         // it may be proposed by this node at that ballot, and in no other way
	urgent    bool         // it goes before all commands that are not
	slot      paxos.Slot   // if it was proposed here
	notBefore paxos.Time   // when it may be given to a leader again
	// doubtful says that a leader was given a copy of it, besides the one that is under way now,
	// that may be chosen for all that is known here.
	doubtful bool
	err      error // of a command of this node itself, once it has ended
}

// proposalState is where a command is.
type proposalState uint8

const (
	waiting   proposalState = iota // in the queue
	proposed                       // taken by the own replica
	forwarded                      // sent to a leader
	answered                       // over: its client, or the peer that sent it, knows the end
)

// idleProposals are proposals that have ended. Without them a busy node would collect garbage twice
// as often.
var idleProposals = sync.Pool{New: func() any { return new(Proposal) }}

// NewProposal returns the proposal of a command that Pending.Admit has counted. It borrows the
// command until w is answered.
func NewProposal(command []byte, w Waiter) *Proposal {
	p := idleProposals.Get().(*Proposal)
	*p = Proposal{command: command}
	p.waiter = w
	return p
}

// Proposals looks after commands: those of this node's clients until they are answered, and those
// that peers forwarded until their fate is known. It gives each to the leader; what the leader does
// with it is the protocol's affair.
type Proposals struct {
	cfg     *base.Config
	turn    *base.Turn
	replica *recording.Replica
	peers   *peer.Peers
	reads   *Reads
	clients *Clients
	machine *apply.Queue
	storage *storage.Storage

	client    uint64                 // id of this process in the log
	seq       uint64                 // of its last command
	queue     []*Proposal            // to be given to the leader, in order
	own       map[frame.ID]*Proposal // of clients, that were given to a leader once
	forwarded map[frame.ID]*Proposal // of peers
	// forwardedQueued is how many of forwarded are in queue, and forwardedBytes is their size.
	forwardedQueued, forwardedBytes int

	tended []*Proposal // that the machine asked for, and that have not ended
	tendAt paxos.Time  // the machine's commands were refused, and it should wait until then

	gather    gather
	slowStart slowStart
	last      *Proposal // that was given to a leader, until it is answered

	// inherited is a read that ends when everything is executed here that the leader at heir found
	// of those before it; nil if no command waits for that.
	inherited *Read
	heir      paxos.Ballot
}

// NewProposals returns the proposals of a node.
func NewProposals(r *Reads, machine *apply.Queue, s *storage.Storage) *Proposals {
	p := r.peers
	return &Proposals{cfg: p.Config, turn: p.Turn, replica: p.Replica, peers: p, reads: r,
		clients: r.clients, machine: machine, storage: s, own: map[frame.ID]*Proposal{},
		forwarded: map[frame.ID]*Proposal{}}
}

// NewClient gives this process a new client id: at the start, and when the session table has
// forgotten it.
func (k *Proposals) NewClient() {
	k.client = mint(k.turn, k.machine.Highest, k.cfg.Node)
}

// mint draws a client id. It is above the ids of all earlier processes, by the clock and by the
// highest id in the log, because a session table refuses ids below one that it has forgotten
// (B-36). Its lowest bits are the node's number, so no two nodes draw the same id.
func mint(t *base.Turn, highest uint64, node paxos.NodeID) uint64 {
	const low = 20
	high := max(uint64(t.Wall.UnixMilli()), highest>>low+1)
	return high<<low | t.Random.Uint64N(1<<(low-4))<<4 | uint64(node)
}

// Busy reports whether any command of this node has no answer yet.
func (k *Proposals) Busy() bool { return len(k.own) > 0 || len(k.queue) > 0 }

// Counts returns how many commands wait for a leader, how many of this node's were given to one,
// and how many commands of peers are open.
func (k *Proposals) Counts() (queued, open, forwarded int) {
	return len(k.queue), len(k.own), len(k.forwarded)
}

// Gathering reports whether commands are held back to form a batch, and until when.
func (k *Proposals) Gathering() (bool, paxos.Time) { return k.gather.waits, k.gather.dueAt() }

// Add queues new commands.
func (k *Proposals) Add(all []*Proposal) {
	for _, p := range all {
		p.deadline = k.turn.Now + paxos.Time(base.LeaderWait)
		p.urgent = k.cfg.Dialect.IsUrgent(p.command)
		k.enqueue(p)
	}
}

// enqueue puts a command behind all others, or an urgent one behind the other urgent ones.
func (k *Proposals) enqueue(p *Proposal) {
	at := len(k.queue)
	if p.urgent {
		for at = 0; at < len(k.queue) && k.queue[at].urgent; {
			at++
		}
	}
	k.queue = slices.Insert(k.queue, at, p)
}

// tendPause is how long the machine waits after its commands were refused because of overload.
const tendPause = 250 * paxos.Time(time.Millisecond)

// AddTended queues the commands that Machine.Tend returned. They are proposed at that ballot or not
// at all.
func (k *Proposals) AddTended(ballot paxos.Ballot, commands [][]byte) {
	for _, command := range commands {
		p := k.addOwn(command)
		if p == nil {
			k.tendAt = k.turn.Now + tendPause
			return
		}
		p.ballot = ballot
		k.tended = append(k.tended, p)
	}
}

// AddFillers queues commands that only use up slots. Any leader may get them, and they count for
// TendedIdle.
func (k *Proposals) AddFillers(count int) {
	for noop := k.cfg.Dialect.Noop; count > 0 && k.clients.Admit(len(noop)); count-- {
		p := &Proposal{command: noop}
		k.Add([]*Proposal{p})
		k.tended = append(k.tended, p)
	}
}

// TendedIdle reports whether all commands that AddTended got have ended.
func (k *Proposals) TendedIdle() bool {
	k.tended = slices.DeleteFunc(k.tended, (*Proposal).ended)
	return len(k.tended) == 0 && k.turn.Now >= k.tendAt
}

func (p *Proposal) ended() bool { return p.state == answered }

// addOwn queues a command of this node itself, which leads. It is proposed at the present ballot or
// not at all. It returns nil if too many commands have no answer yet.
func (k *Proposals) addOwn(command []byte) *Proposal {
	if !k.clients.Admit(len(command)) {
		return nil
	}
	p := &Proposal{command: command, ballot: k.replica.Ballot(), bound: true}
	k.queue = append(k.queue, p)
	return p
}

// identify gives a command its identity, when it is given to a leader for the first time. It keeps
// it: the store executes an identity once, so a command may be proposed more than once (B-31).
func (k *Proposals) identify(p *Proposal) {
	if p.id.Client == 0 {
		k.seq++
		p.id = frame.ID{Client: k.client, Seq: k.seq}
		k.own[p.id] = p
	}
}

// Give gives the leader what it can take now, and keeps the rest in order.
func (k *Proposals) Give(now paxos.Time) {
	if k.gather.holds(now, len(k.queue), k.underWay()) {
		return
	}
	if k.replica.IsOpen() {
		k.slowStart.noteChosen(now, k.replica.Ballot(), k.replica.Prefix())
	}
	kept := k.queue[:0]
	// A node whose machine or disk is far behind takes no more work, which bounds its queues.
	full := !k.replica.IsOpen() ||
		k.replica.Role() == paxos.Leader && (k.machine.Full() || k.storage.Journal.Overdrawn())
	for _, p := range k.queue {
		switch {
		case p.state != waiting: // answered meanwhile
		case k.expire(now, p), k.refuseForSpace(p):
		case full || now < p.notBefore:
			kept = append(kept, p)
		case !k.giveOne(now, p, &full):
			kept = append(kept, p)
		default:
			k.last, k.gather.sentAt = p, now
		}
	}
	clear(k.queue[len(kept):])
	k.queue = kept
}

// underWay reports whether the last batch is still under way. For callers that block, that lasts
// until they have resumed. They usually send their next commands at once, and would otherwise stay
// split into two batches, each of which waits for the other's sync.
func (k *Proposals) underWay() bool {
	p := k.last
	if p == nil || p.state == answered {
		k.last = nil // it may be large
		return k.clients.waking.Load() > 0
	}
	_, blocks := p.waiter.(*Call)
	return p.state == forwarded || p.state == proposed && (blocks || p.slot > k.replica.Prefix())
}

// expire ends a command that waited for a leader for too long, or that nobody waits for, and
// reports whether it did.
func (k *Proposals) expire(now paxos.Time, p *Proposal) bool {
	if p.bound {
		if k.replica.Role() == paxos.Leader && k.replica.Ballot() == p.ballot &&
			(!p.fromPeer() || now < p.deadline) {
			return false
		}
		k.fail(p, base.ErrNoLeader)
		return true
	}
	why, wait := base.ErrNoLeader, base.LeaderWait
	switch {
	case k.peers.Leader() != paxos.NoNode:
		// It waits for space in the window, which a slow link takes longer to free.
		why, wait = base.ErrBusy, 2*base.LeaderWait
	case p.doubtful:
		wait = 2 * base.LeaderWait // to hear soon that nothing is known is worth nothing
	}
	if now < p.deadline+paxos.Time(wait-base.LeaderWait) && !p.gone() {
		return false
	}
	k.fail(p, fmt.Errorf("%w: not proposed within %v", why, wait))
	return true
}

// refuseForSpace ends a queued command for lack of disk space, and reports whether it did. A
// command that a leader may have is left alone, because it may take effect.
func (k *Proposals) refuseForSpace(p *Proposal) bool {
	refuse, space := k.cfg.Dialect.RefuseForSpace, k.storage.Space
	switch {
	case p.doubtful:
		return false
	case space.Full() && !space.Refuses() && k.replica.Role() != paxos.Leader:
		// The others would choose it, but this node could not follow them to its result.
		k.fail(p, base.ErrDiskFull)
		return true
	case refuse == nil || !space.Refuses():
		return false
	}
	response := refuse(p.command)
	if response != nil {
		k.end(p, response, nil)
	}
	return response != nil
}

// giveOne proposes or forwards a command, and reports whether it is out of the queue. full is set
// when no other needs to be tried.
func (k *Proposals) giveOne(now paxos.Time, p *Proposal, full *bool) bool {
	leader := k.peers.Leader()
	switch {
	case k.replica.Role() == paxos.Leader:
		k.identify(p)
		return k.propose(now, p, full)
	case leader == paxos.NoNode || leader == k.replica.Node():
		*full = true // what holds for this command holds for all behind it
		return false
	case len(p.command) > peer.SmallFrame && !p.urgent && k.peers.Crowded(leader):
		return false // a small one behind it may still go
	}
	k.identify(p)
	p.state, p.ballot = forwarded, k.replica.Ballot()
	p.leader = p.ballot.Node()
	p.deadline = now + 2*paxos.Time(base.LeaderWait)
	k.forward(now, p)
	return true
}

func (k *Proposals) propose(now paxos.Time, p *Proposal, full *bool) bool {
	if !p.urgent && !k.slowStart.admits(len(p.command)) {
		*full = true
		return false
	}
	e := paxos.Entry{Kind: paxos.Value, Client: p.id.Client, Seq: p.id.Seq, Data: p.command}
	slot, refusal := k.replica.Propose(&e)
	switch refusal {
	case paxos.Taken:
		k.slowStart.noteProposed(now, slot, len(p.command))
		p.state, p.slot, p.ballot, p.sentAt = proposed, slot, k.replica.Ballot(), now
		p.deadline = now + 2*paxos.Time(base.LeaderWait)
		if p.fromPeer() {
			k.dequeued(p)
		}
		return true
	case paxos.TooLarge, paxos.Malformed:
		k.fail(p, fmt.Errorf("%w: the leader says %q", base.ErrTooLarge, refusal))
		return true
	case paxos.Duplicate: // an earlier copy of it has no fate yet
		p.notBefore = now + base.TimeoutPeriod
		return false
	}
	*full = true // no room, or no leader: there is none for the commands behind it either
	return false
}

// OnExecuted answers a command that was executed here, if it is one of this node's and has no
// answer yet.
func (k *Proposals) OnExecuted(e *paxos.Entry, result *base.Result) {
	id := frame.ID{Client: e.Client, Seq: e.Seq}
	p := k.own[id]
	if p == nil {
		return
	}
	if result.Forgotten {
		// The store has forgotten this process, or this far back: it refuses the command for ever.
		if id.Client == k.client {
			k.NewClient()
		}
		// If this was the only copy, nothing was executed, and it can start over.
		if !p.doubtful && p.state != waiting {
			delete(k.own, id)
			p.id = frame.ID{}
			k.requeue(p, 0)
			return
		}
	}
	// The queue keeps what is answered until its next pass.
	free := p.waiter != nil && p.state != waiting && p != k.last
	k.end(p, result.Response, result.Err)
	if free {
		p.command, p.waiter = nil, nil
		idleProposals.Put(p)
	}
}

// fail ends a command that is given to no leader any more. Its client is told that it has no
// effect only if that is certain (B-22).
func (k *Proposals) fail(p *Proposal, why error) {
	if p.doubtful {
		why = fmt.Errorf("%w: it was given to a leader that leads no more; since then: %v",
			base.ErrUnknownOutcome, why)
	}
	k.end(p, nil, why)
}

// end answers a command and forgets it.
func (k *Proposals) end(p *Proposal, data []byte, err error) {
	if p.fromPeer() {
		k.refuse(p)
		return
	}
	delete(k.own, p.id)
	p.state = answered
	k.clients.Dismiss(len(p.command))
	if p.waiter == nil {
		p.err = err
		return
	}
	// A caller that blocks counts its own failures, including those before the command got here.
	if call, blocks := p.waiter.(*Call); blocks {
		k.clients.expect(call)
	} else if err != nil {
		k.peers.Counters.Failed.Add(1)
	}
	k.clients.answer(p.waiter, data, err)
}

// OnFates hears how the commands ended that the replica took. A command that was chosen is answered
// by its execution, not by its fate.
func (k *Proposals) OnFates(fates []paxos.Fate) {
	for i := range fates {
		f := &fates[i]
		if f.Kind != paxos.Value {
			continue
		}
		id := frame.ID{Client: f.Client, Seq: f.Seq}
		if p := k.forwarded[id]; p != nil {
			k.endForwarded(p, f.Outcome)
			continue
		}
		p := k.own[id]
		if p == nil || p.state != proposed || p.slot != f.Slot {
			continue // it is the fate of an earlier copy, in another slot
		}
		if f.Outcome != paxos.Decided {
			p.doubtful = p.doubtful || f.Outcome == paxos.Unknown // a snapshot skipped its slot
			k.requeue(p, 0)
		}
	}
}

// requeue queues a command again. If it is not doubtful, it is known to be lost, or was not
// proposed.
func (k *Proposals) requeue(p *Proposal, notBefore paxos.Time) {
	p.state, p.notBefore = waiting, notBefore
	p.deadline = k.turn.Now + paxos.Time(base.LeaderWait)
	k.enqueue(p)
}

// CheckTimeouts looks after commands that may never hear of their end: another leader leads than
// the one that they were given to, frames were lost, time is up, or nobody waits any more.
func (k *Proposals) CheckTimeouts(now paxos.Time) {
	orphaned := false
	var silent []*Proposal
	for _, p := range k.own {
		switch {
		case p.state == waiting: // expire looks after it
		case k.tooLate(now, p):
			silent = append(silent, p)
		case k.replica.Ballot() != p.ballot:
			orphaned = true
		case p.state == forwarded && p.silent(now, k.peers.Patience(p.leader, len(p.command))):
			silent = append(silent, p)
		}
	}
	slices.SortFunc(silent, bySeq) // the order of a map must not decide what the node does
	for _, p := range silent {
		// A waiter can only change from present to gone, so asking again is safe.
		if k.tooLate(now, p) {
			k.withdraw(p)
			k.end(p, nil, fmt.Errorf("%w: no answer in time", base.ErrUnknownOutcome))
		} else {
			p.doubtful = true
			k.forward(now, p)
		}
	}
	if k.inherited != nil {
		k.checkInherited()
	} else if orphaned && k.peers.Leader() != paxos.NoNode {
		k.inherited, k.heir = k.reads.addOwn(), k.replica.Ballot()
	}
}

// tooLate reports whether a command must not be sent any more. The session table remembers only a
// window of each process's commands, so a command ends before it would fall out of that window.
func (k *Proposals) tooLate(now paxos.Time, p *Proposal) bool {
	return p.overdue(now) || p.id.Seq+base.PendingCommands < k.seq
}

func bySeq(a, b *Proposal) int { return cmp.Compare(a.id.Seq, b.id.Seq) }

// checkInherited queues the commands again that were given to earlier leaders, once this node has
// executed what the new one found of them. What has no answer by then was most likely lost. If it
// was not, the store executes the first copy alone, and answers both alike (B-31).
func (k *Proposals) checkInherited() {
	if !k.inherited.ended {
		return
	}
	k.inherited = nil
	var again []*Proposal
	for _, p := range k.own {
		if p.state != waiting && p.ballot < k.heir {
			again = append(again, p)
		}
	}
	slices.SortFunc(again, bySeq)
	others := k.queue
	k.queue = nil
	for _, p := range again {
		p.doubtful = true
		k.requeue(p, 0)
	}
	for _, p := range others { // they are younger
		k.enqueue(p)
	}
}

// Stop answers all commands when the node stops.
func (k *Proposals) Stop() {
	for _, p := range k.queue {
		if p.state == waiting && !p.fromPeer() && !p.doubtful {
			k.end(p, nil, base.ErrStopped)
		}
	}
	for _, p := range slices.SortedFunc(maps.Values(k.own), bySeq) {
		k.end(p, nil, fmt.Errorf("%w: the node stops", base.ErrUnknownOutcome))
	}
}
