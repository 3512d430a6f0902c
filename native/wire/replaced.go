package wire

import "errors"

// This file ensures that a replaced connection delivers nothing after its successor's handshake.
// Closing it is not enough, because its goroutine may already have read a frame, and can be delayed
// for any time. The receiver would take that frame for news from the successor.

var errReplaced = errors.New("wire: a newer connection has replaced this one")

// allPurposes stands for all connections of a node.
const allPurposes Purpose = 0

// markReplaced stops c from beginning another delivery. Its successors are the node's inbound
// connections with the given purpose, or all of the node's connections with allPurposes. The
// caller must hold ps.mu, and close c.
func (ps *Peers) markReplaced(c *Conn, node uint8, successors Purpose) {
	c.replaced.Store(true)
	_, open := ps.conns[c]
	_, marked := ps.replacedConns[c]
	// A second call may add successors, but must not take any away.
	if open && (!marked || successors == allPurposes) {
		ps.replacedConns[c] = inboundConnKey{node, successors}
	}
}

// predecessors returns the replaced connections that a handshake must wait for. It leaves out the
// same process's other connections, so that a backlog of data does not hold up the heartbeats.
func (ps *Peers) predecessors(h *Hello, dialed bool) (all []*Conn) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for c, successors := range ps.replacedConns {
		sameLink := !dialed && successors.purpose == h.Purpose
		if successors.node == h.Node && (sameLink || successors.purpose == allPurposes) {
			all = append(all, c)
		}
	}
	return all
}

// completeHandshake waits for the deliveries that c's predecessors have begun, and then calls
// report. It fails if c ends first, so that handshakes do not pile up behind a blocked receiver.
func (ps *Peers) completeHandshake(c *Conn, h *Hello, dialed bool, report func()) error {
	for _, old := range ps.predecessors(h, dialed) {
		select {
		case old.delivering <- struct{}{}:
			<-old.delivering
		case <-c.ctx.Done():
			return c.ctx.Err()
		}
	}
	return c.deliver(report)
}

// deliver calls report, which passes on a frame or a handshake, unless c has been replaced.
func (c *Conn) deliver(report func()) error {
	c.delivering <- struct{}{}
	defer func() { <-c.delivering }()
	if c.replaced.Load() {
		return errReplaced
	}
	report()
	return nil
}
