package node

import (
	"cmp"
	"net"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/member"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/wire"
)

// strangerPatience is how long a node is dialed that does not answer, is not among the configured
// peers, and does not vote.
const strangerPatience = time.Minute

// peers is how the loop reaches the other nodes, and what it knows of them.
type peers struct {
	cfg     *Config
	clock   clock
	replica *recording.Replica
	metrics *metrics

	wire       *wire.Peers   // nil until the own log was read: nobody can be met before
	shakeHands func()        // has all connections shake hands again, and does not wait for them
	known      *member.Peers // by handshakes and heartbeats
	dialed     paxos.NodeSet // whose address is known
	links      links
	witness    *witness
	tag        frame.Tag // of the cluster; zero before genesis
	buf        []byte    // in which the next frame is made

	queued     paxos.NodeSet // for whom frames wait for the next flush
	later      paxos.NodeSet // for whom frames wait for company
	laterBytes [paxos.MaxNodes]int
	flushAt    paxos.Time // when these leave without
}

func newPeers(cfg *Config, c clock, r *recording.Replica, m *metrics) *peers {
	p := &peers{cfg: cfg, clock: c, replica: r, metrics: m, known: member.NewPeers(),
		flushAt: paxos.Never, witness: new(witness)}
	for id := range cfg.Peers {
		p.dialed = p.dialed.With(id)
	}
	return p
}

// leader is the node that this one follows, itself if it leads. It is NoNode if nobody has heard of
// the leader for a while.
func (p *peers) leader() paxos.NodeID {
	if !p.replica.IsOpen() || !p.replica.Led() {
		return paxos.NoNode
	}
	return p.replica.Leader()
}

// send gives a frame to the wire, which may be made in p.buf. What the wire cannot take is lost, as
// anything may be on the way.
func (p *peers) send(to paxos.NodeID, lane wire.Lane, f []byte) {
	p.buf = f[:0]
	if len(f) <= smallFrame && p.links[to].queued > 0 {
		lane = wire.Urgent // it may be an answer that a client waits for: data can wait longer
	}
	if lane == wire.Bulk {
		p.queue(to, f, &p.queued)
	} else if err := p.wire.Send(uint8(to), lane, f); err != nil {
		p.metrics.dropped(dropUnsent)
	}
}

// sendWithNext is send of a frame that may wait for the next one to that node, for thriftTime.
func (p *peers) sendWithNext(to paxos.NodeID, f []byte) {
	p.laterBytes[to] += len(f)
	if p.laterBytes[to] > thriftBytes || p.links[to].queued > 0 {
		p.send(to, wire.Bulk, f)
		return
	}
	p.buf = f[:0]
	p.queue(to, f, &p.later)
	p.flushAt = min(p.flushAt, p.clock.now()+thriftTime)
}

func (p *peers) queue(to paxos.NodeID, f []byte, waiting *paxos.NodeSet) {
	if err := p.wire.Queue(uint8(to), f); err != nil {
		p.metrics.dropped(dropUnsent)
		return
	}
	*waiting = waiting.With(to)
}

// flush sends the frames that wait; those that wait for company only if it is time.
func (p *peers) flush(now paxos.Time) {
	if now >= p.flushAt {
		p.queued |= p.later
	}
	for id := p.queued.Next(0); id != paxos.NoNode; id = p.queued.Next(id + 1) {
		p.wire.Flush(uint8(id))
		p.laterBytes[id] = 0
	}
	if p.queued, p.later = 0, p.later&^p.queued; p.later == 0 {
		p.flushAt = paxos.Never
	}
}

// sendAll gives a frame to all peers.
func (p *peers) sendAll(to []wire.PeerStatus, lane wire.Lane, f []byte) {
	for i := range to {
		p.send(paxos.NodeID(to[i].Node), lane, f)
	}
}

// connected returns the nodes that are connected now.
func (p *peers) connected() (up paxos.NodeSet) {
	for _, peer := range p.wire.Status() {
		if peer.Up {
			up = up.With(paxos.NodeID(peer.Node))
		}
	}
	return up
}

// noteHello notes the handshake of a node, and begins to dial it where it says that it is reached.
func (p *peers) noteHello(h *wire.Hello) {
	id := paxos.NodeID(h.Node)
	p.known.Met(id, paxos.DiskID(h.Disk), p.clock.now())
	if dialable(h.Address) {
		p.known.Nodes[id].Address = h.Address
		p.dial(id, h.Address)
	}
	p.warnOfDisk(id)
}

// dial adds an address of a node.
func (p *peers) dial(id paxos.NodeID, address string) {
	p.dialed = p.dialed.With(id)
	_ = p.wire.Offer(uint8(id), p.cfg.peerURL(address)) // not closed: no error
}

// dialable reports whether what a peer told can be an address.
func dialable(address string) bool {
	_, port, err := net.SplitHostPort(address)
	return err == nil && port != "0" && len(address) <= frame.MaxTextBytes
}

// warnOfDisk logs, once, that another disk than the one that votes goes by a node's number.
func (p *peers) warnOfDisk(id paxos.NodeID) {
	if !p.replica.IsOpen() || id == p.cfg.Node {
		return
	}
	peer, era := &p.known.Nodes[id], p.replica.Era()
	named := era.Members.Disk(id)
	if named == (paxos.DiskID{}) || peer.Disk == (paxos.DiskID{}) || named == peer.Disk ||
		peer.Announced == peer.Disk {
		return
	}
	peer.Announced = peer.Disk
	p.cfg.Logger.Warn("a node comes with another disk than the one that votes: wiped or "+
		"replaced, it learns, and cannot vote until `synod member replace` admits it",
		"node", id, "disk", brief(peer.Disk), "votes", brief(named))
}

// update notes who is connected, sends every peer the others' addresses, and disconnects nodes that
// left for good.
func (p *peers) update(all []wire.PeerStatus) {
	now := p.clock.now()
	var voters paxos.NodeSet
	if p.replica.IsOpen() {
		p.known.NotePrefix(p.replica.Prefix())
		era := p.replica.Era()
		voters = era.Members.Voters() &^ era.Members.Witnesses()
	}
	f := frame.BeginAddresses(p.buf[:0], p.tag)
	for i := range all {
		id := paxos.NodeID(all[i].Node)
		peer := &p.known.Nodes[id]
		_, configured := p.cfg.Peers[id]
		switch {
		case all[i].Up:
			peer.SeenAt = now
			f = frame.AppendAddress(f, id, peer.Address)
		case voters.Has(id):
			// A node that joins while this voter is down must look for it as well.
			f = frame.AppendAddress(f, id, cmp.Or(peer.Address, p.cfg.Peers[id]))
		case !configured && now-peer.SeenAt > paxos.Time(strangerPatience):
			p.wire.Disconnect(uint8(id))
			p.dialed = p.dialed.Without(id)
		}
	}
	p.sendAll(all, wire.Bulk, f)
}

// dialUnknown begins to dial nodes that a peer knows and this node does not.
func (p *peers) dialUnknown(addresses []byte) {
	for id, address := range frame.EachAddress(addresses) {
		if id != p.cfg.Node && id != 0 && id < paxos.MaxNodes && dialable(address) &&
			!p.dialed.Has(id) {
			p.known.Nodes[id].SeenAt = p.clock.now()
			p.dial(id, address)
		}
	}
}

// unlocated lists the voters for whom no address is known.
func (p *peers) unlocated() (out []paxos.NodeID) {
	if !p.replica.IsOpen() {
		return nil
	}
	era := p.replica.Era()
	others := era.Members.Voters().Without(p.cfg.Node) &^ era.Members.Witnesses()
	for id := others.Next(0); id != paxos.NoNode; id = others.Next(id + 1) {
		if !p.dialed.Has(id) {
			out = append(out, id)
		}
	}
	return out
}
