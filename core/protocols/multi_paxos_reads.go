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
	command           sim.Value
	originServer      sim.Node // the server that answers the client
	confirmationRound uint64   // 0 once the index is known
	readIndex         paxos.Slot

	followerConfirmedBallot paxos.Ballot // not 0 if the index came from Replica.ReadFor
}

// isRead reports whether command v is answered without a slot.
func (m *multiPaxosServer) isRead(v sim.Value) bool {
	return m.readsSkipLog && strings.HasPrefix(m.runConfig.Word(v), "get(")
}

// beginRead asks the leader to confirm read v on behalf of server asker.
func (m *multiPaxosServer) beginRead(v sim.Value, asker sim.Node, now paxos.Time, out *sim.Out) {
	// Deliberately wrong: this server may have missed writes, and does not ask (B-38).
	if m.readsLocally {
		m.answerRead(v, out)
		return
	}

	repeats := func(r pendingRead) bool { return r.command == v && r.originServer == asker }
	if slices.ContainsFunc(m.pendingReads, repeats) {
		return
	}

	round, refusal := m.replica.Read(now)
	switch leader := m.replica.Leader(); {
	case refusal == paxos.Taken:
		m.invariantChecker.Read(m.diskIDs[m.self], m.replica, round)
		if m.observer != nil {
			m.observer.Read(m.diskIDs[m.self], round)
		}
		m.pendingReads = append(m.pendingReads,
			pendingRead{command: v, originServer: asker, confirmationRound: round})
	case refusal == paxos.NotLeader && leader == paxos.NodeID(m.self):
		// Forwarding the read to itself would never end.
		panic("protocols: a follower reports itself as the leader")
	case refusal == paxos.NotLeader && asker == m.self:
		m.forwardToLeader(v, sim.Node(leader), out)
		if w := m.leaderWatch; w != nil {
			w.forwardedReads = append(w.forwardedReads, forwardedRead{v, now})
		}
	}
}

// onLeadershipConfirmed handles the result of a confirmation round, which applies to the reads of
// that round and of all earlier rounds.
func (m *multiPaxosServer) onLeadershipConfirmed(c *paxos.Confirmed, now paxos.Time, out *sim.Out) {
	kept := m.pendingReads[:0]
	for _, r := range m.pendingReads {
		switch {
		case r.confirmationRound == 0 || r.confirmationRound > c.Round:
			kept = append(kept, r)
		case c.Refusal != paxos.Taken || now >= c.Until:
		case r.originServer == m.self:
			kept = append(kept,
				pendingRead{command: r.command, originServer: m.self, readIndex: c.Index})
		default:
			s := sim.NewMessage(msgReplicaReadIndex)
			s.V = r.command
			s.Seq = int64(c.Index)
			out.Send(r.originServer, s)
		}
	}
	m.pendingReads = kept
}

// onReadIndex handles the leader's read index for a read that this server forwarded.
func (m *multiPaxosServer) onReadIndex(s *sim.Message) {
	if m.leaderWatch != nil {
		m.leaderWatch.noteReadIndex(s.V)
	}
	if m.isRead(s.V) && s.Seq >= 0 {
		m.pendingReads = append(m.pendingReads,
			pendingRead{
				command:                 s.V,
				originServer:            m.self,
				readIndex:               paxos.Slot(s.Seq),
				followerConfirmedBallot: leaderAttestationBallot(s),
			})
	}
}

// answerReads answers the reads whose read index this server has executed.
func (m *multiPaxosServer) answerReads(out *sim.Out) {
	m.pendingReads = slices.DeleteFunc(m.pendingReads, func(r pendingRead) bool {
		ready := r.confirmationRound == 0 && r.readIndex <= m.replica.AppliedTo()
		if ready {
			m.answerRead(r.command, out)
		}
		// A new leader may never fill the slot of an index that was not chosen.
		return ready ||
			(r.followerConfirmedBallot != 0 && r.followerConfirmedBallot != m.replica.Ballot() &&
				r.readIndex > m.replica.Prefix())
	})
}

// answerRead answers read v from the state of this server.
func (m *multiPaxosServer) answerRead(v sim.Value, out *sim.Out) {
	shown := m.history
	if m.readsReturnOnlyValue {
		shown = 0
	}
	m.replyToRead(v, shown, out)
}

func (m *multiPaxosServer) encodePendingReads(dst []byte) []byte {
	for _, r := range m.pendingReads {
		dst = append(dst, '<', byte(r.originServer))
		dst = appendUint64(appendUint64(dst, r.confirmationRound), uint64(r.readIndex))
		dst = append(dst, m.runConfig.Log.Names.Bytes(r.command)...)
		if r.followerConfirmedBallot != 0 {
			dst = appendUint64(dst, uint64(r.followerConfirmedBallot))
		}
	}
	return dst
}
