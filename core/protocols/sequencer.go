package protocols

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// primaryBackupReplicator is the replication code that the servers of primary-backup and
// view-change share. The primary numbers each operation, executes it, forwards it to the backups
// and answers the client. Backups execute operations in sequence order. The primary neither waits
// for the backups nor retransmits, so an answered operation may be lost if the primary crashes
// (K-05, K-40).
type primaryBackupReplicator struct {
	*commandExecutor
	self          sim.Node
	servers       []sim.Node
	primary       sim.Node // sim.NoNode if unknown
	isPrimary     bool
	lastSeq       int64              // number of the last operation that it executed
	outOfOrderOps []sequencedCommand // operations that arrived out of order, sorted by number
}

// sequencedCommand is a command with its sequence number.
type sequencedCommand struct {
	seq   int64
	value sim.Value
}

func newPrimaryBackupReplicator(p *sim.Place, self sim.Node,
	servers []sim.Node) primaryBackupReplicator {
	return primaryBackupReplicator{commandExecutor: newCommandExecutor(p, self), self: self,
		servers: servers, primary: servers[0]}
}

// setPrimary makes n, which may be this server, the primary of the given view. The view is
// sim.NoNumber in a protocol without views.
func (s *primaryBackupReplicator) setPrimary(n sim.Node, view int64, out *sim.Out) {
	if n == s.primary && s.isPrimary == (n == s.self) && view == sim.NoNumber {
		return
	}
	s.resign(out)
	s.primary, s.outOfOrderOps = n, nil
	s.isPrimary = n == s.self
	if s.isPrimary {
		out.Lead(view)
	}
}

// resign makes this server stop being the primary.
func (s *primaryBackupReplicator) resign(out *sim.Out) {
	if s.isPrimary {
		s.isPrimary, s.primary = false, sim.NoNode
		out.StepDown(sim.NoNumber)
	}
}

// onRequest handles a client's request. The primary executes it and sends it to the backups. A
// backup forwards it to the primary.
func (s *primaryBackupReplicator) onRequest(m *sim.Message, forward sim.Message,
	to []sim.Node, out *sim.Out) {
	fromClient := s.runConfig.Roles[m.From]&sim.Client != 0
	switch {
	case m.V == 0:
	case !s.isPrimary:
		// Forward a request only once, because two servers that each consider the other the primary
		// would pass it back and forth forever.
		if fromClient && s.primary != sim.NoNode && s.primary != s.self {
			passed := sim.NewMessage(msgRequest)
			passed.V = m.V
			out.Send(s.primary, passed)
		}
	case s.hasExecuted(m.V):
		s.reply(out, m.V)
	default:
		s.lastSeq++
		s.execute(out, m.V, sim.NoNumber)
		forward.V, forward.Seq = m.V, s.lastSeq
		s.sendToOthers(to, forward, out)
		s.reply(out, m.V)
	}
}

// onOperation executes an operation from the primary, and any buffered operations that follow it.
// An operation that arrives early is buffered to preserve the order (K-04).
func (s *primaryBackupReplicator) onOperation(m *sim.Message, out *sim.Out) {
	bySeq := func(o sequencedCommand, seq int64) int { return cmp.Compare(o.seq, seq) }
	at, known := slices.BinarySearchFunc(s.outOfOrderOps, m.Seq, bySeq)
	// Ignore duplicates, and operations that were sent before this server became the primary.
	if m.Seq <= s.lastSeq || known || m.V == 0 || s.isPrimary {
		return
	}
	s.outOfOrderOps = slices.Insert(s.outOfOrderOps, at, sequencedCommand{m.Seq, m.V})
	for len(s.outOfOrderOps) > 0 && s.outOfOrderOps[0].seq == s.lastSeq+1 {
		s.lastSeq++
		s.execute(out, s.outOfOrderOps[0].value, sim.NoNumber)
		s.outOfOrderOps = s.outOfOrderOps[1:]
	}
}

// isMajority reports whether a set holds more than half of the servers.
func (s *primaryBackupReplicator) isMajority(set uint64) bool {
	return 2*bits.OnesCount64(set) > len(s.servers)
}

// sendToOthers sends m to each of nodes except this server.
func (s *primaryBackupReplicator) sendToOthers(nodes []sim.Node, m sim.Message, out *sim.Out) {
	for _, n := range nodes {
		if n != s.self {
			out.Send(n, m)
		}
	}
}

func (s *primaryBackupReplicator) encodeState(dst []byte) []byte {
	dst = s.commandExecutor.encodeState(dst)
	dst = appendUint64(append(dst, '|', byte(s.primary)), uint64(s.lastSeq))
	for _, o := range s.outOfOrderOps {
		dst = appendUint64(dst, uint64(o.seq))
		dst = append(append(dst, s.runConfig.Log.Names.Bytes(o.value)...), ' ')
	}
	return appendBool(dst, s.isPrimary)
}

// primaryDisplayCell returns the table cell that shows the current primary.
func (s *primaryBackupReplicator) primaryDisplayCell() sim.Cell {
	if s.primary == sim.NoNode {
		return sim.Empty
	}
	return sim.ValueCell(s.runConfig.Log.Names.Of(s.runConfig.Nodes[s.primary]))
}

func appendBool(dst []byte, is bool) []byte {
	if is {
		return append(dst, 1)
	}
	return append(dst, 0)
}

// formatBool formats a boolean for the state table.
func formatBool(is bool) string {
	if is {
		return "T"
	}
	return "F"
}
