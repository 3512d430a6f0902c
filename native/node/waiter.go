package node

import (
	"sync"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
)

// A Waiter hears the end of a request for which no goroutine waits. Its methods are called by
// goroutines that the node needs, so they must not wait for anything.
type Waiter interface {
	// Answer is called once. Response and error are as those of Node.Do.
	Answer(response []byte, err error)
	// Flush is called after Answer was, for all requests that ended together: a waiter that writes
	// to a connection sends them in one piece.
	Flush()
	// Gone reports whether nobody cares for the answer any more: then the node may give up. It must
	// not call the node.
	Gone() bool
}

// What is over is used again: a busy node would else collect garbage twice as often.
var (
	idleProposals = sync.Pool{New: func() any { return new(proposal) }}
	idleAnswers   = sync.Pool{New: func() any { return new(answers) }}
)

// Start is Do without a goroutine that waits. The node borrows command until it answers, and begins
// with it at the next [Node.Work] at the latest. Start reports false, and does nothing, if
// the command cannot start now; Do would wait or return the reason. It also reports false for a
// lease grant without an id, which may take more than one command.
func (n *Node) Start(command []byte, w Waiter) bool {
	size, stored := len(command), n.usage()
	if level := kv.LevelNeeded(command); level > 0 && level > n.machine.level() {
		return false
	}
	if grantWithoutID(command) != nil {
		return false
	}
	if kv.RaisesLevel(command) || !n.hasSpace(&stored, size) || size > n.cfg.Limits.EntryBytes ||
		n.ready.obstacle() != nil || !n.pending.admit(size) {
		return false
	}
	p := idleProposals.Get().(*proposal)
	*p = proposal{command: command}
	p.waiter, p.deadline = w, n.clock.now()+paxos.Time(leaderWait)
	if !n.inbox.addProposal(p) {
		n.pending.dismiss(size)
		return false
	}
	return true
}

// Confirm is the first half of Read, in the manner of Start: w is answered, without a response,
// when this node's store holds everything that was answered anywhere before the call.
func (n *Node) Confirm(w Waiter) bool {
	r := new(readRequest)
	r.waiter, r.deadline = w, n.clock.now()+paxos.Time(leaderWait)
	if n.reading.Add(1) > pendingReads || n.ready.obstacle() != nil || !n.inbox.addRead(r) {
		n.reading.Add(-1)
		return false
	}
	return true
}

// Work has the node begin with what Start and Confirm were given. If the node is idle it does so on
// the caller's goroutine, and may call any Waiter before it returns.
func (n *Node) Work() { n.inbox.work() }

// Peek is ReadLocal for a command that takes no time, as the read of one key. It makes no copy of
// the store, so writes wait for it.
func (n *Node) Peek(command []byte) ([]byte, error) {
	if err := n.ready.obstacle(); err != nil {
		return nil, err
	}
	const usual = 512 // bytes that hold most answers
	dst := make([]byte, 0, usual)
	n.machine.mu.Lock()
	defer n.machine.mu.Unlock()
	return n.machine.store.Read(command, dst), nil
}

// answers are what waiters are told when a turn is over; nil is none.
type answers struct{ list []waiterAnswer }

type waiterAnswer struct {
	to Waiter
	commandResult
}

// fewAnswers cost less to give than a goroutine costs to wake.
const fewAnswers = 16

// with returns all and one more.
func (all *answers) with(to Waiter, r commandResult) *answers {
	if all == nil {
		all = idleAnswers.Get().(*answers)
	}
	all.list = append(all.list, waiterAnswer{to, r})
	return all
}

// give tells the waiters. Many are told beside the caller, which has a disk or a peer to attend.
func (all *answers) give() {
	if all != nil && len(all.list) > fewAnswers {
		go all.tell()
	} else {
		all.tell()
	}
}

func (all *answers) tell() {
	if all == nil {
		return
	}
	for _, a := range all.list {
		a.to.Answer(a.response, a.err)
	}
	for _, a := range all.list {
		a.to.Flush()
	}
	clear(all.list)
	all.list = all.list[:0]
	idleAnswers.Put(all)
}
