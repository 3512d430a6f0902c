package peer

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/member"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/wire"
)

// strangerPatience is how long a node is dialed that does not answer, is not among the configured
// peers, and does not vote.
const strangerPatience = time.Minute

// Peers is how the loop reaches the other nodes, and what it knows about them.
type Peers struct {
	Config   *base.Config
	Turn     *base.Turn
	Replica  *recording.Replica
	Counters *base.Counters
	Disk     paxos.DiskID // this node's

	// Network is nil until the own log has been read, so that no peer is met before that.
	Network base.Network
	Known   *member.Peers // from handshakes and heartbeats
	Tag     frame.Tag     // of the cluster; zero before genesis
	Buf     []byte        // for building the next frame
	// Duplicate says why this process takes no part: another one has its disk. It is "" otherwise.
	Duplicate string

	// Current are the nodes that understand all frames of this version.
	Current paxos.NodeSet
	// Excluded are the nodes whose disks were removed, and Removed says that this one was.
	Excluded paxos.NodeSet
	Removed  bool
	// Processes tell the starts of each node apart.
	Processes [paxos.MaxNodes]uint64

	dialed  paxos.NodeSet // the nodes whose addresses are known
	abouts  [paxos.MaxNodes]about
	names   [paxos.MaxNodes]string
	links   links
	witness *witness

	queued     paxos.NodeSet // the nodes for which frames wait for the next flush
	later      paxos.NodeSet // the nodes for which frames wait for more frames
	laterBytes [paxos.MaxNodes]int
	flushAt    paxos.Time // when those leave anyway

	refresh    base.Job // closes all connections
	refreshDue bool
}

// NewPeers returns the peers of the node with this disk.
func NewPeers(cfg *base.Config, turn *base.Turn, r *recording.Replica, counters *base.Counters,
	disk paxos.DiskID) *Peers {
	p := &Peers{Config: cfg, Turn: turn, Replica: r, Counters: counters, Disk: disk,
		Known: member.NewPeers(), flushAt: paxos.Never, witness: new(witness)}
	for id := range cfg.Peers {
		p.dialed = p.dialed.With(id)
	}
	p.abouts[cfg.Node] = about{cfg.HTTPAddress, cfg.ClientURLs}
	p.names[cfg.Node] = cfg.Name
	p.refresh = base.Job{Kind: base.ExternalJob, Work: func() { p.Network.Refresh() },
		Done: func() error {
			if p.refreshDue {
				p.ShakeHands()
			}
			return nil
		}}
	return p
}

// Connect begins to dial the peers that the configuration names.
func (p *Peers) Connect() {
	for _, id := range slices.Sorted(maps.Keys(p.Config.Peers)) {
		if id != p.Config.Node {
			// It fails only after Close.
			_ = p.Network.Connect(uint8(id), peerURL(p.Config, p.Config.Peers[id]))
		}
	}
}

// ShakeHands makes all connections repeat their handshakes, and does not wait for them.
func (p *Peers) ShakeHands() {
	if p.refreshDue = p.refresh.Running(); !p.refreshDue {
		p.Turn.Start(&p.refresh)
	}
}

// DueAt returns when Flush must be called next.
func (p *Peers) DueAt() paxos.Time { return p.flushAt }

// Leader is the node that this one follows, itself if it leads. It is NoNode if nobody has heard of
// the leader for a while.
func (p *Peers) Leader() paxos.NodeID {
	if !p.Replica.IsOpen() || !p.Replica.Led() {
		return paxos.NoNode
	}
	return p.Replica.Leader()
}

// Send gives a frame to the wire, which may be made in p.buf. What the wire cannot take is lost, as
// anything may be on the way.
func (p *Peers) Send(to paxos.NodeID, lane wire.Lane, f []byte) {
	p.Buf = f[:0]
	if len(f) <= SmallFrame && p.links[to].queued > 0 {
		lane = wire.Urgent // it may be an answer that a client waits for: data can wait longer
	}
	if lane == wire.Bulk {
		p.queue(to, f, &p.queued)
	} else if err := p.Network.Send(uint8(to), lane, f); err != nil {
		p.Counters.Drop(base.DropUnsent)
	}
}

// SendWithNext is send of a frame that may wait for the next one to that node, for thriftTime.
func (p *Peers) SendWithNext(to paxos.NodeID, f []byte) {
	p.laterBytes[to] += len(f)
	if p.laterBytes[to] > thriftBytes || p.links[to].queued > 0 {
		p.Send(to, wire.Bulk, f)
		return
	}
	p.Buf = f[:0]
	p.queue(to, f, &p.later)
	p.flushAt = min(p.flushAt, p.Turn.Now+thriftTime)
}

func (p *Peers) queue(to paxos.NodeID, f []byte, waiting *paxos.NodeSet) {
	if err := p.Network.Queue(uint8(to), f); err != nil {
		p.Counters.Drop(base.DropUnsent)
		return
	}
	*waiting = waiting.With(to)
}

// Flush sends the frames that wait; those that wait for company only if it is time.
func (p *Peers) Flush(now paxos.Time) {
	if now >= p.flushAt {
		p.queued |= p.later
	}
	for id := p.queued.Next(0); id != paxos.NoNode; id = p.queued.Next(id + 1) {
		p.Network.Flush(uint8(id))
		p.laterBytes[id] = 0
	}
	if p.queued, p.later = 0, p.later&^p.queued; p.later == 0 {
		p.flushAt = paxos.Never
	}
}

// sendAll gives a frame to all peers.
func (p *Peers) sendAll(to []wire.PeerStatus, lane wire.Lane, f []byte) {
	for i := range to {
		p.Send(paxos.NodeID(to[i].Node), lane, f)
	}
}

// Connected returns the nodes that are connected now.
func (p *Peers) Connected() (up paxos.NodeSet) {
	for _, peer := range p.Network.Status() {
		if peer.Up {
			up = up.With(paxos.NodeID(peer.Node))
		}
	}
	return up
}

// NoteHello notes the handshake of a node, and begins to dial it where it says that it is reached.
func (p *Peers) NoteHello(h *wire.Hello) {
	p.Processes[h.Node] = h.Incarnation
	id := paxos.NodeID(h.Node)
	p.Known.Met(id, paxos.DiskID(h.Disk), p.Turn.Now)
	if p.Current = p.Current.Without(id); h.Messages >= frame.Revision {
		p.Current = p.Current.With(id)
	}
	if Dialable(h.Address) {
		p.Known.Nodes[id].Address = h.Address
		p.dial(id, h.Address)
	}
	p.WarnOfDisk(id)
}

// dial adds an address of a node.
func (p *Peers) dial(id paxos.NodeID, address string) {
	p.dialed = p.dialed.With(id)
	_ = p.Network.Offer(uint8(id), peerURL(p.Config, address)) // not closed: no error
}

// Dialable reports whether what a peer told can be an address.
func Dialable(address string) bool {
	_, port, err := net.SplitHostPort(address)
	return err == nil && port != "0" && len(address) <= frame.MaxTextBytes
}

// WarnOfDisk logs, once, that another disk than the one that votes goes by a node's number.
func (p *Peers) WarnOfDisk(id paxos.NodeID) {
	if !p.Replica.IsOpen() || id == p.Config.Node {
		return
	}
	peer, era := &p.Known.Nodes[id], p.Replica.Era()
	named := era.Members.Disk(id)
	if named == (paxos.DiskID{}) || peer.Disk == (paxos.DiskID{}) || named == peer.Disk ||
		peer.Announced == peer.Disk {
		return
	}
	peer.Announced = peer.Disk
	p.Config.Logger.Warn("a node comes with another disk than the one that votes: wiped or "+
		"replaced, it learns, and cannot vote until `synod member replace` admits it",
		"node", id, "disk", brief(peer.Disk), "votes", brief(named))
}

// Update notes who is connected, sends every peer the others' addresses, and disconnects nodes that
// left for good.
func (p *Peers) Update(all []wire.PeerStatus) {
	now := p.Turn.Now
	var voters paxos.NodeSet
	if p.Replica.IsOpen() {
		p.Known.NotePrefix(p.Replica.Prefix())
		era := p.Replica.Era()
		voters = era.Members.Voters() &^ era.Members.Witnesses()
	}
	f := frame.BeginAddresses(p.Buf[:0], p.Tag)
	for i := range all {
		id := paxos.NodeID(all[i].Node)
		peer := &p.Known.Nodes[id]
		_, configured := p.Config.Peers[id]
		switch {
		case all[i].Up:
			peer.SeenAt = now
			f = frame.AppendAddress(f, id, peer.Address)
		case voters.Has(id):
			// A node that joins while this voter is down must look for it as well.
			f = frame.AppendAddress(f, id, cmp.Or(peer.Address, p.Config.Peers[id]))
		case !configured && now-peer.SeenAt > paxos.Time(strangerPatience):
			p.Network.Disconnect(uint8(id))
			p.dialed = p.dialed.Without(id)
		}
	}
	p.sendAll(all, wire.Bulk, f)
}

// DialUnknown begins to dial nodes that a peer knows and this node does not.
func (p *Peers) DialUnknown(addresses []byte) {
	for id, address := range frame.EachAddress(addresses) {
		if id != p.Config.Node && id != 0 && id < paxos.MaxNodes && Dialable(address) &&
			!p.dialed.Has(id) {
			p.Known.Nodes[id].SeenAt = p.Turn.Now
			p.dial(id, address)
		}
	}
}

// Unlocated lists the voters for whom no address is known.
func (p *Peers) Unlocated() (out []paxos.NodeID) {
	if !p.Replica.IsOpen() {
		return nil
	}
	era := p.Replica.Era()
	others := era.Members.Voters().Without(p.Config.Node) &^ era.Members.Witnesses()
	for id := others.Next(0); id != paxos.NoNode; id = others.Next(id + 1) {
		if !p.dialed.Has(id) {
			out = append(out, id)
		}
	}
	return out
}
