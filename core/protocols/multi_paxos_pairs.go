package protocols

import (
	"encoding/binary"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// With the option pairs, a follower that forms an accept quorum with its leader answers in one
// round trip. The servers that the option leaves out need two round trips as followers.

// parseQuorumPairsOption reads which servers act as pairs.
func (c *multiPaxosCluster) parseQuorumPairsOption(p *sim.Place, o Options) error {
	if o.Word("pairs") == "none" {
		return nil
	}
	c.pairedServers = serversListedInOption(p, o, "pairs")
	if c.pairedServers == 0 {
		return Error("pairs must name a server of this run")
	}
	return nil
}

// serversListedInOption returns the servers and spares that an option lists.
func serversListedInOption(p *sim.Place, o Options, option string) (set paxos.NodeSet) {
	for _, n := range p.With(sim.Server | sim.Spare) {
		if o.Word(option) == "every-server" || slices.Contains(o[option], p.Nodes[n]) {
			set = set.With(paxos.NodeID(n))
		}
	}
	return set
}

// A leader confirmation is the body of a forwarded read, and of the reply to it. It holds the
// result of Replica.Vouch, and the follower's incarnation and disk.
const leaderAttestationBytes = 8 + 2 + len(paxos.DiskID{})

// encodeLeaderAttestation returns the body for a read that this server forwards now, or nil.
func (m *multiPaxosServer) encodeLeaderAttestation() []byte {
	b := m.replica.Vouch()
	if b == 0 || !m.pairedServers.Has(paxos.NodeID(m.self)) ||
		!m.pairedServers.Has(b.Node()) {
		return nil
	}
	if m.observer != nil {
		m.observer.Vouched(m.diskIDs[m.self], b)
	}
	m.encodeBuf = binary.LittleEndian.AppendUint64(m.encodeBuf[:0], uint64(b))
	m.encodeBuf = binary.LittleEndian.AppendUint16(m.encodeBuf, uint16(m.replica.Life()))
	m.encodeBuf = append(m.encodeBuf, m.diskIDs[m.self][:]...)
	return m.encodeBuf
}

// leaderAttestationBallot returns the ballot of the confirmation in s, or 0 if s has none.
func leaderAttestationBallot(s *sim.Message) paxos.Ballot {
	if len(s.Body) != leaderAttestationBytes {
		return 0
	}
	return paxos.Ballot(binary.LittleEndian.Uint64(s.Body))
}

// trySendReadIndex sends the index for a forwarded read at once, and reports whether it
// could.
func (m *multiPaxosServer) trySendReadIndex(s *sim.Message, out *sim.Out) bool {
	b := leaderAttestationBallot(s)
	if b == 0 {
		return false
	}
	incarnation := paxos.Life(binary.LittleEndian.Uint16(s.Body[8:]))
	index, ok := m.replica.ReadFor(paxos.NodeID(s.From), incarnation, b)
	if !ok {
		return false
	}
	if m.observer != nil {
		m.observer.ReadFor(m.diskIDs[m.self], paxos.DiskID(s.Body[10:]), b, index)
	}
	reply := sim.NewMessage(msgReplicaReadIndex)
	reply.V = s.V
	reply.Seq = int64(index)
	reply.Body = s.Body
	out.Send(s.From, reply)
	return true
}
