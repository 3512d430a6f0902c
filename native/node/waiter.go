package node

import "github.com/synodlab/synod/core/kv"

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

// Start is Do without a goroutine that waits. The node borrows command until it answers, and begins
// with it at the next [Node.Work] at the latest. Start reports false, and does nothing, if
// the command cannot start now; Do would wait or return the reason. It also reports false for a
// lease grant, which may take more than one command.
func (n *Node) Start(command []byte, w Waiter) bool {
	return n.needsNothing(command) && n.engine.Start(command, w)
}

// Confirm is the first half of Read, in the manner of Start: w is answered, without a response,
// when this node's store holds everything that was answered anywhere before the call.
func (n *Node) Confirm(w Waiter) bool { return n.engine.Confirm(w) }

// Work has the node begin with what Start and Confirm were given. If the node is idle it does so on
// the caller's goroutine, and may call any Waiter before it returns.
func (n *Node) Work() { n.engine.Work() }

// Peek is ReadLocal for a command that takes no time, as the read of one key. It makes no copy of
// the store, so writes wait for it.
func (n *Node) Peek(command []byte) ([]byte, error) {
	if err := n.lockStore(); err != nil {
		return nil, err
	}
	defer n.machine.mu.Unlock()
	const usual = 512 // bytes that hold most answers
	return n.machine.store.Read(command, make([]byte, 0, usual)), nil
}

// Query is Peek with a decoded response. That shares its keys and values with the store, so they
// must not be changed.
func (n *Node) Query(command []byte) (kv.Response, error) {
	if err := n.lockStore(); err != nil {
		return kv.Response{}, err
	}
	defer n.machine.mu.Unlock()
	return n.machine.query(command), nil
}

// TryQuery is Query for a caller that must not wait for a command that is being executed. It
// reports false if Query might wait, or would return an error.
func (n *Node) TryQuery(command []byte) (response kv.Response, ok bool) {
	m := n.machine
	if n.engine.Obstacle() != nil || !m.mu.TryLock() {
		return response, false
	}
	defer m.mu.Unlock()
	if m.dropped {
		return response, false
	}
	return m.query(command), true
}

// query needs the store's lock.
func (m *stateMachine) query(command []byte) kv.Response {
	if kv.DecodeRequest(command, &m.request) != nil {
		return kv.Response{Code: kv.Malformed, Revision: m.store.Stats().Revision}
	}
	return m.store.Query(&m.request)
}
