package node

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sync/atomic"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/wire"
)

const (
	// pendingBytes bounds the bytes of the commands of one node that have no answer yet. One is
	// let in whatever its size.
	pendingBytes = 256 << 20
	// maxForwardedQueued bounds the commands of peers that wait for room in the window: two nodes
	// may send all that they have.
	maxForwardedQueued = 2 * pendingCommands
)

// proposal is a command on its way to be chosen.
type proposal struct {
	request[commandResult]
	command []byte

	state     proposalState
	ballot    paxos.Ballot // at which it was proposed or forwarded
	bound     bool         // it may be proposed by this node at that ballot, and in no other way
	slot      paxos.Slot   // if it was proposed here
	notBefore paxos.Time   // when it may be given to a leader again
	// doubtful says that a leader was given a copy of it, besides the one that is under way now,
	// that may be chosen for all that is known here.
	doubtful bool
}

// proposalState is where a command is.
type proposalState uint8

const (
	waiting   proposalState = iota // in the queue
	proposed                       // taken by the own replica
	forwarded                      // sent to a leader
	answered                       // over: its client, or the peer that sent it, knows the end
)

type commandResult struct {
	response []byte
	err      error
}

// Do has command chosen and applied, and returns the response that this node's store gave: the
// encoded kv.Response, which the caller then owns. command is borrowed until Do returns. Do
// returns when ctx is done at the latest, with ctx.Err(): whether the command takes effect is
// then open. All other errors wrap those of this package.
//
// If command grants a lease with id 0, this node chooses a random id before it proposes the grant.
func (n *Node) Do(ctx context.Context, command []byte) (response []byte, err error) {
	defer func() {
		if err != nil {
			n.metrics.failed.Add(1)
		}
	}()
	if kv.RaisesLevel(command) {
		return nil, ErrReserved
	}
	if level := kv.LevelNeeded(command); level > 0 {
		if err := n.useLevel(ctx, level); err != nil {
			return nil, err
		}
	}
	if refusal, err := n.refuseForSpace(ctx, command); refusal != nil || err != nil {
		return refusal, err
	}
	if r := grantWithoutID(command); r != nil {
		return n.grant(ctx, r, random)
	}
	return n.do(ctx, command)
}

func (n *Node) do(ctx context.Context, command []byte) ([]byte, error) {
	size := len(command)
	if limit := n.cfg.Limits.EntryBytes; size > limit {
		return nil, fmt.Errorf("%w: %d bytes, at most %d expected", ErrTooLarge, size, limit)
	}
	if !n.pending.admit(size) {
		return nil, ErrBusy
	}
	p := &proposal{command: bytes.Clone(command)}
	p.answer, p.deadline = make(chan commandResult, 1), n.clock.now()+paxos.Time(leaderWait)
	if err := n.await(ctx); err != nil {
		n.pending.dismiss(size)
		return nil, err
	}
	if !n.inbox.put(func(b *batch) { b.proposals = append(b.proposals, p) }) {
		n.pending.dismiss(size)
		return nil, ErrStopped
	}
	r, err := p.wait(ctx)
	if err != nil {
		return nil, err
	}
	return r.response, r.err
}

// pending counts the commands of this node's clients that have no answer yet, and their bytes.
type pending struct{ count, bytes atomic.Int64 }

// admit counts a command in, unless too many or too large ones have no answer yet.
func (p *pending) admit(bytes int) bool {
	count, total := p.count.Add(1), p.bytes.Add(int64(bytes))
	if count <= pendingCommands && (total <= pendingBytes || count == 1) {
		return true
	}
	p.dismiss(bytes)
	return false
}

// dismiss counts a command out.
func (p *pending) dismiss(bytes int) {
	p.count.Add(-1)
	p.bytes.Add(-int64(bytes))
}

// proposals looks after commands: those of this node's clients until they are answered, and those
// that peers forwarded until their fate is known. It gives each to the leader; what the leader does
// with it is the protocol's affair.
type proposals struct {
	cfg     *Config
	clock   clock
	replica *recording.Replica
	peers   *peers
	reads   *reads
	pending *pending
	// newClient draws an id for this process: at the start, and when the store has forgotten it.
	newClient func() uint64
	room      *diskRoom

	client    uint64                 // id of this process in the log
	seq       uint64                 // of its last command
	queue     []*proposal            // to be given to the leader, in order
	own       map[frame.ID]*proposal // of clients, that were given to a leader once
	forwarded map[frame.ID]*proposal // of peers
	// forwardedQueued is how many of forwarded are in queue.
	forwardedQueued int
	answers         *answers // for waiters, when the turn is over

	gather gather
	last   *proposal // that was given to a leader, until it is answered

	// inherited is a read that ends when everything is executed here that the leader at heir found
	// of those before it; nil if no command waits for that.
	inherited *readRequest
	heir      paxos.Ballot
}

func newProposals(cfg *Config, c clock, r *reads, pending *pending,
	newClient func() uint64) *proposals {
	return &proposals{cfg: cfg, clock: c, replica: r.replica, peers: r.peers, reads: r,
		pending: pending, newClient: newClient, own: map[frame.ID]*proposal{},
		forwarded: map[frame.ID]*proposal{}}
}

func (k *proposals) busy() bool { return len(k.own) > 0 || len(k.queue) > 0 }

// add queues new commands.
func (k *proposals) add(all []*proposal) { k.queue = append(k.queue, all...) }

// addOwn queues a command of this node itself, which leads. It is proposed at the present ballot or
// not at all. Its answer waits in the channel. addOwn returns nil if too many commands have no
// answer yet.
func (k *proposals) addOwn(command []byte) *proposal {
	if !k.pending.admit(len(command)) {
		return nil
	}
	p := &proposal{command: command, ballot: k.replica.Ballot(), bound: true}
	p.answer, p.deadline = make(chan commandResult, 1), k.clock.now()+paxos.Time(leaderWait)
	k.queue = append(k.queue, p)
	return p
}

// identify gives a command its identity, when it is given to a leader for the first time. It keeps
// it: the store executes an identity once, so a command may be proposed more than once (B-31).
func (k *proposals) identify(p *proposal) {
	if p.id.Client == 0 {
		k.seq++
		p.id = frame.ID{Client: k.client, Seq: k.seq}
		k.own[p.id] = p
	}
}

// give gives the leader what it can take now, and keeps the rest in order.
func (k *proposals) give(now paxos.Time) {
	if k.gather.holds(now, len(k.queue), k.underWay()) {
		return
	}
	kept := k.queue[:0]
	full := !k.replica.IsOpen()
	for _, p := range k.queue {
		switch {
		case p.state != waiting: // answered meanwhile
		case k.expire(now, p), k.refuseForRoom(p):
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

// underWay reports whether the last command that a leader was given is not chosen yet.
func (k *proposals) underWay() bool {
	p := k.last
	if p == nil || p.state == answered {
		k.last = nil // it may be large
		return false
	}
	return p.state == forwarded || p.state == proposed && p.slot > k.replica.Prefix()
}

// expire ends a command that waited for a leader for too long, or that nobody waits for, and
// reports whether it did.
func (k *proposals) expire(now paxos.Time, p *proposal) bool {
	if p.bound {
		// If a peer sent it, the peer looks after the time.
		if k.replica.Role() == paxos.Leader && k.replica.Ballot() == p.ballot {
			return false
		}
		k.fail(p, ErrNoLeader)
		return true
	}
	why, wait := ErrNoLeader, leaderWait
	switch {
	case k.peers.leader() != paxos.NoNode:
		why, wait = ErrBusy, 2*leaderWait // for room, which a slow link takes longer to make
	case p.doubtful:
		wait = 2 * leaderWait // to hear soon that nothing is known is worth nothing
	}
	if now < p.deadline+paxos.Time(wait-leaderWait) && !p.gone() {
		return false
	}
	k.fail(p, fmt.Errorf("%w: not proposed within %v", why, wait))
	return true
}

// refuseForRoom ends a command that waits for a leader if there is no room for it any more, and
// reports whether it did. One that a leader may have is left alone: it may take effect. So is one
// of a peer when the alarm is on: then the store has the answer.
func (k *proposals) refuseForRoom(p *proposal) bool {
	if !k.room.refuses.Load() || p.doubtful || !adds(p.command) {
		return false
	}
	stats := k.room.machine.stats()
	if p.fromPeer() {
		if stats.Alarms.NoSpace != 0 {
			return false
		}
		k.refuse(p)
		return true
	}
	k.end(p, kv.AppendResponse(nil, &kv.Response{Code: kv.NoSpace, Revision: stats.Revision}), nil)
	return true
}

// giveOne proposes or forwards a command, and reports whether it is out of the queue. full is set
// when no other needs to be tried.
func (k *proposals) giveOne(now paxos.Time, p *proposal, full *bool) bool {
	leader := k.peers.leader()
	switch {
	case k.replica.Role() == paxos.Leader:
		k.identify(p)
		return k.propose(now, p, full)
	case leader == paxos.NoNode || leader == k.replica.Node():
		*full = true // what holds for this command holds for all behind it
		return false
	case len(p.command) > smallFrame && k.peers.crowded(leader):
		return false // a small one behind it may still go
	}
	k.identify(p)
	p.state, p.ballot = forwarded, k.replica.Ballot()
	p.leader = p.ballot.Node()
	p.deadline = now + 2*paxos.Time(leaderWait)
	k.forward(now, p)
	return true
}

func (k *proposals) propose(now paxos.Time, p *proposal, full *bool) bool {
	e := paxos.Entry{Kind: paxos.Value, Client: p.id.Client, Seq: p.id.Seq, Data: p.command}
	slot, refusal := k.replica.Propose(&e)
	switch refusal {
	case paxos.Taken:
		p.state, p.slot, p.ballot, p.sentAt = proposed, slot, k.replica.Ballot(), now
		p.deadline = now + 2*paxos.Time(leaderWait)
		if p.fromPeer() {
			k.forwardedQueued--
		}
		return true
	case paxos.TooLarge, paxos.Malformed:
		k.fail(p, fmt.Errorf("%w: the leader says %q", ErrTooLarge, refusal))
		return true
	case paxos.Duplicate: // an earlier copy of it has no fate yet
		p.notBefore = now + timeoutPeriod
		return false
	}
	*full = true // no room, or no leader: there is none for the commands behind it either
	return false
}

// forward sends a command to the node that leads at the command's ballot, and to no other.
func (k *proposals) forward(now paxos.Time, p *proposal) {
	p.sent(now)
	f := frame.AppendForward(k.peers.buf[:0], k.peers.tag, p.ballot, p.id, p.command)
	k.peers.send(p.leader, wire.Bulk, f)
	k.peers.links[p.leader].forwarded += len(f)
}

// onExecuted answers a command that was executed here, if it is one of this node's and has no
// answer yet.
func (k *proposals) onExecuted(id frame.ID, data []byte) {
	p := k.own[id]
	if p == nil {
		return
	}
	if expired(data) {
		// The store has forgotten this process, or this far back: it refuses the command for ever.
		if id.Client == k.client {
			k.client = k.newClient()
		}
		// If this was the only copy, nothing was executed, and it can begin anew.
		if !p.doubtful && p.state != waiting {
			delete(k.own, id)
			p.id = frame.ID{}
			k.requeue(p, 0)
			return
		}
	}
	if len(data) <= keptBytes { // else it is lent for ever, and a copy would double what it takes
		data = bytes.Clone(data)
	}
	// The queue keeps what is answered until its next pass.
	free := p.waiter != nil && p.state != waiting && p != k.last
	k.end(p, data, nil)
	if free {
		p.command, p.waiter = nil, nil
		idleProposals.Put(p)
	}
}

// fail ends a command that is given to no leader any more. Its client is told that it has no
// effect only if that is certain (B-22).
func (k *proposals) fail(p *proposal, why error) {
	if p.doubtful {
		why = fmt.Errorf("%w: it was given to a leader that leads no more; since then: %v",
			ErrUnknownOutcome, why)
	}
	k.end(p, nil, why)
}

// end answers a command and forgets it.
func (k *proposals) end(p *proposal, data []byte, err error) {
	if p.fromPeer() {
		k.refuse(p)
		return
	}
	delete(k.own, p.id)
	p.state = answered
	k.pending.dismiss(len(p.command))
	if p.waiter == nil {
		p.answer <- commandResult{data, err}
		return
	}
	if err != nil {
		k.peers.metrics.failed.Add(1)
	}
	k.answers = k.answers.with(p.waiter, commandResult{data, err})
}

// onFates hears how the commands ended that the replica took. A command that was chosen is answered
// by its execution, not by its fate.
func (k *proposals) onFates(fates []paxos.Fate) {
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
func (k *proposals) requeue(p *proposal, notBefore paxos.Time) {
	p.state, p.notBefore = waiting, notBefore
	p.deadline = k.clock.now() + paxos.Time(leaderWait)
	k.queue = append(k.queue, p)
}

// checkTimeouts looks after commands that may never hear of their end: another leader leads than
// the one that they were given to, frames were lost, time is up, or nobody waits any more.
func (k *proposals) checkTimeouts(now paxos.Time) {
	orphaned := false
	for _, p := range k.own {
		switch {
		case p.state == waiting: // expire looks after it
		case p.overdue(now) || p.id.Seq+pendingCommands < k.seq:
			// The store remembers a window of the commands of each process: before this one
			// falls behind it, it must not be sent any more.
			k.end(p, nil, fmt.Errorf("%w: no answer in time", ErrUnknownOutcome))
		case k.replica.Ballot() != p.ballot:
			orphaned = true
		case p.state == forwarded && p.silent(now, k.peers.patience(p.leader, len(p.command))):
			p.doubtful = true
			k.forward(now, p)
		}
	}
	if k.inherited != nil {
		k.checkInherited()
	} else if orphaned && k.peers.leader() != paxos.NoNode {
		k.inherited, k.heir = newRead(math.MaxInt64), k.replica.Ballot()
		k.reads.add([]*readRequest{k.inherited})
	}
}

// checkInherited queues the commands again that were given to earlier leaders, once this node has
// executed what the new one found of them. What has no answer by then was most likely lost. If it
// was not, the store executes the first copy alone, and answers both alike (B-31).
func (k *proposals) checkInherited() {
	select {
	case <-k.inherited.answer:
		k.inherited = nil
	default:
		return
	}
	var again []*proposal
	for _, p := range k.own {
		if p.state != waiting && p.ballot < k.heir {
			again = append(again, p)
		}
	}
	slices.SortFunc(again, func(a, b *proposal) int { return cmp.Compare(a.id.Seq, b.id.Seq) })
	others := k.queue
	k.queue = nil
	for _, p := range again {
		p.doubtful = true
		k.requeue(p, 0)
	}
	k.queue = append(k.queue, others...) // they are younger
}

// onForward takes in a command of a peer, which believes that this node leads at some ballot. It is
// proposed at that ballot or not at all, so that no two leaders have the same command. A repetition
// is recognised before the ballot is judged: the first copy may be chosen, so it is not refused.
func (k *proposals) onForward(from paxos.NodeID, f *frame.Frame) {
	switch {
	// No peer can have a command of this very process: it would be answered as one of its own.
	case f.ID.Client == 0 || f.ID.Client == k.client || len(f.Body) > k.cfg.Limits.EntryBytes:
		k.peers.metrics.dropped(dropGarbage)
		return
	case k.forwarded[f.ID] != nil:
		return // it was sent again; its fate will be told
	case k.replica.Role() != paxos.Leader || k.replica.Ballot() != f.Ballot ||
		k.forwardedQueued == maxForwardedQueued:
		k.tellFate(from, f.ID, frame.Refused)
		return
	}
	p := &proposal{command: bytes.Clone(f.Body), ballot: f.Ballot, bound: true}
	p.id, p.from = f.ID, from
	k.forwarded[f.ID] = p
	k.forwardedQueued++
	k.queue = append(k.queue, p)
}

// endForwarded tells the peer of a command's end, unless the peer sees it when it executes it.
func (k *proposals) endForwarded(p *proposal, o paxos.Outcome) {
	switch o {
	case paxos.Lost:
		k.tellFate(p.from, p.id, frame.Lost)
	case paxos.Unknown:
		k.tellFate(p.from, p.id, frame.Unknown)
	}
	k.forget(p)
}

// refuse tells the peer that a command was not proposed.
func (k *proposals) refuse(p *proposal) {
	k.tellFate(p.from, p.id, frame.Refused)
	k.forget(p)
}

// forget forgets a command of a peer.
func (k *proposals) forget(p *proposal) {
	if p.state == waiting {
		k.forwardedQueued--
	}
	p.state = answered
	delete(k.forwarded, p.id)
}

func (k *proposals) tellFate(to paxos.NodeID, id frame.ID, f frame.Fate) {
	k.peers.send(to, wire.Bulk, frame.AppendForwardResult(k.peers.buf[:0], k.peers.tag, id, f))
}

// onForwardResult hears from the leader that a command did not end well there. If it was sent once,
// that is the whole truth. If it was sent again, an earlier copy may have been chosen (B-22). It is
// given to a leader again in both cases.
func (k *proposals) onForwardResult(now paxos.Time, from paxos.NodeID, f *frame.Frame) {
	p := k.own[f.ID]
	if p == nil || p.state != forwarded || p.leader != from {
		return
	}
	p.doubtful = p.doubtful || f.Fate == frame.Unknown
	k.requeue(p, now+timeoutPeriod)
}

// stop answers all commands when the node stops.
func (k *proposals) stop() {
	for _, p := range k.queue {
		if p.state == waiting && !p.fromPeer() && !p.doubtful {
			k.end(p, nil, ErrStopped)
		}
	}
	for _, p := range k.own {
		k.end(p, nil, fmt.Errorf("%w: the node stops", ErrUnknownOutcome))
	}
}
