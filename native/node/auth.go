package node

import "github.com/synodlab/synod/core/kv"

// Auth returns the users, roles and tokens of this node's store. It waits for nothing, and is never
// older than an answer that the node has given.
func (n *Node) Auth() *kv.Auth { return n.machine.auth.Load() }

// Permits is kv.Store.Permits of this node's store, however old.
func (n *Node) Permits(r *kv.Request) kv.Code {
	n.machine.mu.Lock()
	defer n.machine.mu.Unlock()
	return n.machine.store.Permits(r)
}

// publish copies the size, the level and the users of the store to atomic fields, because requests
// need them and should not wait for mu. The caller holds mu.
func (m *stateMachine) publish() {
	m.usedBytes.Store(m.store.Stats().Bytes)
	if level := uint32(m.store.Level()); level != m.usedLevel.Load() {
		m.usedLevel.Store(level)
	}
	if auth := m.store.Auth(); auth != m.auth.Load() {
		m.auth.Store(auth)
	}
}
