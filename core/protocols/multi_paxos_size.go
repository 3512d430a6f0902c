package protocols

import (
	"bytes"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// A scenario may declare a command to be larger than its text. The command's entry is then padded
// to that size, both on disk and on the network.

// entryData returns the entry data for command v, including any padding. The caller must not modify
// it.
func (m *multiPaxosServer) entryData(v sim.Value) []byte {
	text := m.runConfig.Log.Names.Bytes(v)
	size := m.runConfig.Size(v)
	if size == len(text) {
		return text
	}
	if m.paddedPayloadByCommand[v] == nil {
		data := append(make([]byte, 0, size), text...)[:size]
		// Repeat the text after the zero that ends it, so that a mix-up of two payloads shows. With
		// rules=0, the padding is all zeros, on which the hashes of existing runs depend.
		for n := len(text) + 1; m.livenessRulesVersion > 0 && n < size; n *= 2 {
			copy(data[n:], data[:n])
		}
		m.paddedPayloadByCommand[v] = data
	}
	return m.paddedPayloadByCommand[v]
}

// entryText returns the text of the command in an entry.
func (m *multiPaxosServer) entryText(e *paxos.Entry) []byte {
	if m.runConfig.Largest > 0 {
		if end := bytes.IndexByte(e.Data, 0); end >= 0 {
			return e.Data[:end]
		}
	}
	return e.Data
}

// linkQueueUsage holds how many bytes may be queued on a link and how many are queued now.
type linkQueueUsage struct{ capacityBytes, queuedBytes int }

// Carries implements sim.Sender. It records the bandwidth of the link to a peer, in bytes per
// second, and the number of bytes queued on it.
func (m *multiPaxosServer) Carries(to sim.Node, rate uint64, queued int) {
	m.linkLoads[to] = linkQueueUsage{
		max(1, int(rate*uint64(m.runConfig.Timeout.Lo)/2_000_000)),
		queued,
	}
	if m.started && m.possibleMembers.Has(paxos.NodeID(to)) {
		m.replica.Carries(paxos.NodeID(to), rate, queued)
	}
}

// forwardToLeader sends a command to the leader. It returns false without sending if the bytes
// already queued on the link take half an election timeout to transmit. Clients resend their
// requests, and forwarding all of them would leave no bandwidth for the Paxos messages.
func (m *multiPaxosServer) forwardToLeader(v sim.Value, leader sim.Node, out *sim.Out) bool {
	w := &m.linkLoads[leader]
	if w.capacityBytes > 0 && w.queuedBytes >= w.capacityBytes {
		return false
	}
	f := sim.NewMessage(msgReplicaForward)
	f.V = v
	if m.isRead(v) {
		f.Body = m.encodeLeaderAttestation()
	}
	out.Send(leader, f)
	w.queuedBytes += m.runConfig.Size(v)
	return true
}
