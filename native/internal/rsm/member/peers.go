package member

import "github.com/synodlab/synod/core/paxos"

// Peer is what a node knows of another one, whether that one votes or not.
type Peer struct {
	Disk    paxos.DiskID // that is connected, or was last; zero if none was
	Address string       // host:port where it says that it is dialed
	SeenAt  paxos.Time   // when it was connected last
	Prefix  paxos.Slot   // chosen prefix that this disk told last
	HeardAt paxos.Time   // when
	// Announced is the disk of which the log was told that another one votes in its place.
	Announced paxos.DiskID
}

// Peers is what a node knows of the others. It belongs to one goroutine.
type Peers struct {
	Nodes [paxos.MaxNodes]Peer
	// prefixes are the own chosen prefix at the last calls of NotePrefix, newest first.
	prefixes [4]paxos.Slot
}

// NewPeers returns what is known at the start.
func NewPeers() *Peers {
	p := new(Peers)
	for i := range p.prefixes {
		p.prefixes[i] = paxos.Forever // no peer has what was chosen then, until that is known
	}
	return p
}

// Met notes a handshake. Another disk is another node but for its number.
func (p *Peers) Met(id paxos.NodeID, disk paxos.DiskID, now paxos.Time) {
	peer := &p.Nodes[id]
	if peer.Disk != disk {
		*peer = Peer{Disk: disk, Announced: peer.Announced}
	}
	peer.SeenAt = now
}

// Heard notes the chosen prefix that a heartbeat told.
func (p *Peers) Heard(id paxos.NodeID, prefix paxos.Slot, now paxos.Time) {
	peer := &p.Nodes[id]
	peer.Prefix, peer.HeardAt = max(peer.Prefix, prefix), now
}

// LongestPrefix returns the longest chosen prefix that any peer has reported.
func (p *Peers) LongestPrefix() (longest paxos.Slot) {
	for i := range p.Nodes {
		longest = max(longest, p.Nodes[i].Prefix)
	}
	return longest
}

// NotePrefix notes the own chosen prefix. It is called every half second.
func (p *Peers) NotePrefix(prefix paxos.Slot) {
	copy(p.prefixes[1:], p.prefixes[:])
	p.prefixes[0] = prefix
}
