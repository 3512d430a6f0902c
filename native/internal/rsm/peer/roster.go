package peer

import (
	"encoding/hex"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/wire"
)

// Roster knows which nodes to admit: connections ask it, the loop tells it.
type Roster struct {
	cfg       *base.Config
	genesis   atomic.Pointer[paxos.Genesis] // once it is durable
	mu        sync.Mutex
	hello     wire.Hello
	expect    map[paxos.NodeID]string // before genesis
	founded   bool                    // the genesis is known
	members   paxos.Members           // of the newest configuration, then
	level     uint16                  // feature level that the cluster uses
	addresses [paxos.MaxNodes]knownAddresses
	met       [paxos.MaxNodes]wire.Hello
	ends      [paxos.MaxNodes]logEnd // of the logs of disks that vote
	lost      paxos.NodeSet          // nodes that came last with a disk that had lost records
}

// NewRoster returns the roster of a process, whose incarnation is a random number.
func NewRoster(c *base.Config, disk disk.ID, incarnation uint64) *Roster {
	return &Roster{cfg: c, expect: c.Peers, hello: wire.Hello{
		Cluster: c.Cluster, Node: uint8(c.Node), Disk: disk, Address: c.Peers[c.Node],
		Alpha: uint32(c.Limits.Window), Limits: c.Digest(), Incarnation: incarnation,
		Level: c.Dialect.Level, Messages: frame.Revision,
	}}
}

// OwnHello is this node's hello. It names the cluster and the life of the disk once the genesis is
// durable.
func (r *Roster) OwnHello() wire.Hello {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.hello
}

// SetWriters sets the list of the log's writers that handshakes carry.
func (r *Roster) SetWriters(writers [wire.MaxWriters]wire.Writer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hello.Writers = writers
}

// Genesis returns the genesis once it is durable, and nil before.
func (r *Roster) Genesis() *paxos.Genesis { return r.genesis.Load() }

// Judge admits every disk of the cluster: one that no configuration names learns, and can do no
// harm, since no vote of it counts. A disk that claims the life of another is refused. Before
// genesis only founders are let in, and nodes that know the genesis.
func (r *Roster) Judge(h wire.Hello) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	id := paxos.NodeID(h.Node)
	if id == 0 || id >= paxos.MaxNodes {
		return fmt.Errorf("node %d: numbers from 1 to %d expected", h.Node, paxos.MaxNodes-1)
	}
	if h.Level < r.level {
		return fmt.Errorf("node %d runs a program that is too old: it knows feature level %d, and "+
			"the cluster uses level %d", h.Node, h.Level, r.level)
	}
	if err := identify(r.cfg, &h, &r.addresses[id]); err != nil {
		return fmt.Errorf("node %d: %w", h.Node, err)
	}
	if r.members.Witnesses().Has(id) {
		return fmt.Errorf("node %d is a witness: remove that, or take another number", id)
	}
	_, expected := r.expect[id]
	if !r.founded && !expected && h.ClusterID == [32]byte{} {
		return fmt.Errorf("node %d is not among the peers of node %d, and the cluster is not "+
			"founded yet", h.Node, r.hello.Node)
	}
	// Two disks in one life could vote twice, with what only one of them remembers (B-11).
	m := r.members.Member(id)
	if r.founded && h.Life != 0 && m.Life == paxos.Life(h.Life) && m.Disk != paxos.DiskID(h.Disk) {
		return fmt.Errorf("disk %s of node %d comes in life %d, which is that of disk %s",
			brief(h.Disk), h.Node, h.Life, brief(m.Disk))
	}
	return nil
}

// Prefers reports whether a disk has its number by right: it is the one that votes.
func (r *Roster) Prefers(h wire.Hello) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return h.Disk != [16]byte{} && r.members.Disk(paxos.NodeID(h.Node)) == paxos.DiskID(h.Disk) &&
		r.ends[h.Node].isIn(&h)
}

// setGenesis tells that the genesis is durable, and the life of this disk in the cluster.
func (r *Roster) setGenesis(g *paxos.Genesis, life paxos.Life) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.genesis.Store(g)
	id := g.ID()
	copy(r.hello.ClusterID[:], id[:])
	r.hello.Life = uint16(life)
}

// Configure tells which configuration is the newest.
func (r *Roster) Configure(m paxos.Members) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.founded, r.members = true, m
}

func brief(id [16]byte) string { return hex.EncodeToString(id[:4]) }
