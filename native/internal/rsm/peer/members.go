package peer

import (
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/wire"
)

// Member is a voter of the newest configuration, or another disk of the cluster that is connected:
// then it is a learner. Before genesis it is a founder.
type Member struct {
	Node        paxos.NodeID
	Name        string     // "" if it has none, or has not told it
	Disk        disk.ID    // zero before it was met
	Life        paxos.Life // in which it votes; 0: it learns
	PeerAddress string     // host:port
	HTTPAddress string     // "" until it told
	ClientURLs  []string   // empty until it told
	Up          bool       // this node reaches it, or is it
	// Behind is how many slots this node knows to be chosen that the member did not know of at its
	// last heartbeat; -1 before the first one.
	Behind int64
	// RoundTrip is the time of the last ping; 0 before the first.
	RoundTrip time.Duration
	// Witness says that it has no store and serves nobody. Its PeerAddress is a URL, and Note says
	// why it is of no use to this node now, if that is so.
	Witness bool
	Note    string
}

// about is what a member told of itself.
type about struct {
	address string
	clients []string
}

func (a *about) texts() []string { return append([]string{a.address}, a.clients...) }

func (a *about) empty() bool { return a.address == "" && len(a.clients) == 0 }

// NoteAbout notes where a member says that it is reached.
func (p *Peers) NoteAbout(from paxos.NodeID, address string, clients []string) {
	p.abouts[from] = about{address, clients}
}

// NoteAboutAbsent notes what a peer knows of a voter that is down, if this node knows nothing: what
// the voter itself told goes first.
func (p *Peers) NoteAboutAbsent(f *frame.Frame) {
	if a := &p.abouts[f.Absent]; a.empty() {
		*a = about{f.HTTPAddress, f.ClientURLs}
	}
}

// NoteName takes in a frame with a name. What a node says about itself goes first.
func (p *Peers) NoteName(from paxos.NodeID, f *frame.Frame) {
	if id := f.Absent; id == from || id != p.Config.Node && p.names[id] == "" {
		p.names[id] = string(f.Body)
	}
}

// Members lists the voters, and the learners that are there.
func (p *Peers) Members(all []wire.PeerStatus) []Member {
	var out []Member
	var era paxos.Governed
	founded := p.Replica.IsOpen()
	if founded {
		era = p.Replica.Era()
	}
	for id := range paxos.NodeID(paxos.MaxNodes) {
		m := p.member(id, &era, all)
		m.Up = m.Up && !p.Excluded.Has(id)
		_, configured := p.Config.Peers[id]
		if m.Life != 0 || m.Witness || m.Up && founded || configured && !founded {
			out = append(out, m)
		}
		if connected := disk.ID(p.diskOf(id)); m.Life != 0 && m.Up && connected != m.Disk {
			m.Disk, m.Life = connected, 0 // another disk goes by its number
			out = append(out, m)
			out[len(out)-2].Up = false
		}
	}
	return out
}

// diskOf returns the disk that is, or was last, connected under a number.
func (p *Peers) diskOf(id paxos.NodeID) paxos.DiskID {
	if id == p.Config.Node {
		return p.Disk
	}
	return p.Known.Nodes[id].Disk
}

func (p *Peers) member(id paxos.NodeID, era *paxos.Governed, all []wire.PeerStatus) Member {
	a := &p.abouts[id]
	m := Member{Node: id, Name: p.names[id], Disk: disk.ID(p.diskOf(id)),
		PeerAddress: p.Config.Peers[id],
		HTTPAddress: a.address, ClientURLs: a.clients, Up: id == p.Config.Node}
	if life := era.Members.Life(id); life != 0 {
		m.Life, m.Disk = life, disk.ID(era.Members.Disk(id))
	}
	for i := range all {
		if all[i].Up && paxos.NodeID(all[i].Node) == id {
			m.Up, m.RoundTrip = true, all[i].RTT
		}
	}
	if peer := &p.Known.Nodes[id]; id != p.Config.Node {
		m.Behind = -1
		if p.Replica.IsOpen() && peer.HeardAt != 0 {
			m.Behind = int64(p.Replica.Prefix() - min(peer.Prefix, p.Replica.Prefix()))
		}
	}
	if address := p.Known.Nodes[id].Address; address != "" {
		m.PeerAddress = address
	}
	if w := p.witness; id == w.node && id != 0 {
		w.describe(&m)
	}
	return m
}

// Announce tells all peers where this node serves clients, and where the voters that are down do.
func (p *Peers) Announce(all []wire.PeerStatus, members []Member) {
	own := &p.abouts[p.Config.Node]
	p.sendAll(all, wire.Urgent, frame.AppendAbout(p.Buf[:0], p.Tag, own.texts()))
	current := slices.DeleteFunc(slices.Clone(all), func(s wire.PeerStatus) bool {
		return !p.Current.Has(paxos.NodeID(s.Node))
	})
	for i := range members {
		m := &members[i]
		if m.Node == p.Config.Node || m.Life != 0 && !m.Up && m.Name != "" {
			p.sendAll(current, wire.Urgent, frame.AppendName(p.Buf[:0], p.Tag, m.Node, m.Name))
		}
		if a := &p.abouts[m.Node]; m.Life != 0 && !m.Up && !a.empty() {
			f := frame.AppendAboutAbsent(p.Buf[:0], p.Tag, m.Node, a.texts())
			p.sendAll(all, wire.Bulk, f)
		}
	}
}
