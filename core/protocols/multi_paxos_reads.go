package protocols

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// With reads=index, a get does not use a log slot, just as on a real node. The leader confirms that
// it is still the leader and returns a read index. The server that received the request answers
// from its own state once it has executed the log up to that index. A failed read is dropped, and
// the client retries it.

// pendingRead is a read that is waiting for the leader's confirmation round, or for the log to be
// executed up to its read index.
type pendingRead struct {
	value  sim.Value
	origin sim.Node // the server that answers the client
	round  uint64   // 0 once the index is known
	index  paxos.Slot

	vouched paxos.Ballot // not 0 if the index came from Replica.ReadFor
}

// isRead reports whether command v is answered without a slot.
func (m *replicaServer) isRead(v sim.Value) bool {
	return m.readsSkipLog && strings.HasPrefix(m.place.Word(v), "get(")
}

// beginRead asks the leader to confirm read v on behalf of server asker.
func (m *replicaServer) beginRead(v sim.Value, asker sim.Node, now paxos.Time, out *sim.Out) {
	// Deliberately wrong: this server may have missed writes, and does not ask (B-38).
	if m.readsLocally {
		m.answerRead(v, out)
		return
	}
	repeats := func(r pendingRead) bool { return r.value == v && r.origin == asker }
	if slices.ContainsFunc(m.reads, repeats) {
		return
	}
	round, refusal := m.replica.Read(now)
	switch leader := m.replica.Leader(); {
	case refusal == paxos.Taken:
		m.invariants.Read(m.diskIDs[m.self], m.replica, round)
		if m.observer != nil {
			m.observer.Read(m.diskIDs[m.self], round)
		}
		m.reads = append(m.reads, pendingRead{value: v, origin: asker, round: round})
	case refusal == paxos.NotLeader && leader == paxos.NodeID(m.self):
		// Forwarding the read to itself would never end.
		panic("protocols: a follower reports itself as the leader")
	case refusal == paxos.NotLeader && asker == m.self:
		m.forward(v, sim.Node(leader), out)
	}
}

// onConfirmed handles the result of a confirmation round, which applies to the reads of that round
// and of all earlier rounds.
func (m *replicaServer) onConfirmed(c *paxos.Confirmed, now paxos.Time, out *sim.Out) {
	kept := m.reads[:0]
	for _, r := range m.reads {
		switch {
		case r.round == 0 || r.round > c.Round:
			kept = append(kept, r)
		case c.Refusal != paxos.Taken || now >= c.Until:
		case r.origin == m.self:
			kept = append(kept, pendingRead{value: r.value, origin: m.self, index: c.Index})
		default:
			s := sim.NewMessage(kindLogIndex)
			s.V, s.Seq = r.value, int64(c.Index)
			out.Send(r.origin, s)
		}
	}
	m.reads = kept
}

// onIndex handles the leader's read index for a read that this server forwarded.
func (m *replicaServer) onIndex(s *sim.Message) {
	if m.isRead(s.V) && s.Seq >= 0 {
		m.reads = append(m.reads, pendingRead{value: s.V, origin: m.self, index: paxos.Slot(s.Seq),
			vouched: voucherBallot(s)})
	}
}

// answerReads answers the reads whose read index this server has executed.
func (m *replicaServer) answerReads(out *sim.Out) {
	m.reads = slices.DeleteFunc(m.reads, func(r pendingRead) bool {
		ready := r.round == 0 && r.index <= m.replica.AppliedTo()
		if ready {
			m.answerRead(r.value, out)
		}
		// A new leader may never fill the slot of an index that was not chosen.
		return ready ||
			r.vouched != 0 && r.vouched != m.replica.Ballot() && r.index > m.replica.Prefix()
	})
}

// answerRead answers read v from the state of this server.
func (m *replicaServer) answerRead(v sim.Value, out *sim.Out) {
	shown := m.history
	if m.hidesState {
		shown = 0
	}
	m.replyRead(v, shown, out)
}

func (m *replicaServer) appendReads(dst []byte) []byte {
	for _, r := range m.reads {
		dst = appendUint64(appendUint64(append(dst, '<', byte(r.origin)), r.round), uint64(r.index))
		dst = append(dst, m.place.Log.Names.Bytes(r.value)...)
		if r.vouched != 0 {
			dst = appendUint64(dst, uint64(r.vouched))
		}
	}
	return dst
}
