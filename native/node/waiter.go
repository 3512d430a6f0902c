package node

import "github.com/synodlab/synod/core/kv"

// A Waiter receives the result of an asynchronous request. The node calls its methods on its own
// goroutines, so they must not block.
type Waiter interface {
	// Answer is called once, with the response and error that Node.Do would return.
	Answer(response []byte, err error)
	// Flush is called after Answer has been called for all requests that completed together. A
	// waiter that writes to a connection can use it to send their responses in one write.
	Flush()
	// Gone reports whether the answer is no longer wanted, in which case the node may abandon the
	// request. Gone must not call the node.
	Gone() bool
}

// Start is the asynchronous form of Do: it passes the result to w. The command must not be modified
// until then. Processing begins no later than the next call of [Node.Work].
//
// Start does nothing and reports false if the command cannot start immediately. Call Do instead,
// which waits or returns the reason. Start also reports false for a lease grant, which may take
// more than one command, and for a command that may need much work, such as a range deletion.
func (n *Node) Start(command []byte, w Waiter) bool {
	return n.canProposeOnFastPath(command) && n.engine.Start(command, w)
}

// Confirm is the asynchronous form of the wait in Read, and works like Start. It answers w with a
// nil response once this node's store includes every write that any node answered before the call.
func (n *Node) Confirm(w Waiter) bool { return n.engine.Confirm(w) }

// Work begins processing the requests passed to Start and Confirm. If the node is idle, the work
// happens on the caller's goroutine, and any Waiter may be called before Work returns.
func (n *Node) Work() { n.engine.Work() }

// Peek is like ReadLocal, but is meant for very fast commands such as reading one key. It locks the
// store instead of copying it, so it blocks writes while it runs.
func (n *Node) Peek(command []byte) ([]byte, error) {
	if err := n.lockStore(); err != nil {
		return nil, err
	}
	defer n.machine.mu.Unlock()
	const usual = 512 // large enough for most responses
	return n.machine.store.Read(command, make([]byte, 0, usual)), nil
}

// Query is like ReadLocal, but returns a decoded response. The response shares its keys and values
// with the store, so the caller must not modify them.
func (n *Node) Query(command []byte) (kv.Response, error) {
	if err := n.lockStore(); err != nil {
		return kv.Response{}, err
	}
	r := n.machine.beginRead(command)
	n.machine.mu.Unlock()
	return r.decodedResponse(command), nil
}

// TryQuery is like Query, but never blocks. It reports false if the store is locked, or if Query
// would return an error. Like Peek, it is meant for very fast commands.
func (n *Node) TryQuery(command []byte) (response kv.Response, ok bool) {
	m := n.machine
	if n.engine.CheckServing() != nil || !m.mu.TryLock() {
		return response, false
	}
	defer m.mu.Unlock()
	if m.storeDropped {
		return response, false
	}
	return executeReadOnlyCommand(m.store, command, &m.scratchRequest), true
}
