package node

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// liveMachine is the state machine of a running node. It adds the methods that the replay of a
// stopped node's directory does not need.
type liveMachine struct {
	*stateMachine
	node  *Node
	level uint16 // the highest supported feature level
}

var _ interface {
	base.QuickMachine
	base.NoteSharer
	base.SpaceLimiter
	base.DivergenceHandler
} = (*liveMachine)(nil)

// Format implements base.Codec.
func (m *liveMachine) Format() base.Format {
	f := storeFormat
	f.Level = m.level
	return f
}

// Note implements base.NoteSharer.
func (m *liveMachine) Note(downtime paxos.Time) []byte {
	return m.leaseClock.encodeAges(m.cfg.Now(), downtime)
}

// OnNote implements base.NoteSharer.
func (m *liveMachine) OnNote(note []byte) { m.leaseClock.receiveAges(m.cfg.Now(), note) }

// RefuseForSpace implements base.SpaceLimiter.
func (m *liveMachine) RefuseForSpace(command []byte) []byte { return m.node.refuseQueued(command) }

// OnDiverged implements base.DivergenceHandler.
func (m *liveMachine) OnDiverged(nodes paxos.NodeSet) { m.node.onDiverged(nodes) }
