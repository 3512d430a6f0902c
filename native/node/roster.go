package node

import (
	"encoding/hex"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/wire"
)

// roster knows which nodes to admit: connections ask it, the loop tells it.
type roster struct {
	cfg     *Config
	genesis atomic.Pointer[paxos.Genesis] // once it is durable
	mu      sync.Mutex
	hello   wire.Hello
	expect  map[paxos.NodeID]string // before genesis
	founded bool                    // the genesis is known
	members paxos.Members           // of the newest configuration, then
	level   uint16                  // feature level that the cluster uses
	met     [paxos.MaxNodes]wire.Hello
	ends    [paxos.MaxNodes]logEnd // of the logs of disks that vote
	lost    paxos.NodeSet          // nodes that came last with a disk that had lost records
}

func newRoster(c *Config, disk disk.ID) *roster {
	return &roster{cfg: c, expect: c.Peers, hello: wire.Hello{
		Cluster: c.Cluster, Node: uint8(c.Node), Disk: disk, Address: c.Peers[c.Node],
		Alpha: uint32(c.Limits.Window), Limits: c.digest(), Incarnation: random(),
		Level: c.level,
	}}
}

// ownHello is this node's hello. It names the cluster and the life of the disk once the genesis is
// durable.
func (r *roster) ownHello() wire.Hello {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.hello
}

// judge admits every disk of the cluster: one that no configuration names learns, and can do no
// harm, since no vote of it counts. A disk that claims the life of another is refused. Before
// genesis only founders are let in, and nodes that know the genesis.
func (r *roster) judge(h wire.Hello) error {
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
	if err := r.cfg.identify(&h); err != nil {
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

// prefers reports whether a disk has its number by right: it is the one that votes.
func (r *roster) prefers(h wire.Hello) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return h.Disk != [16]byte{} && r.members.Disk(paxos.NodeID(h.Node)) == paxos.DiskID(h.Disk) &&
		r.ends[h.Node].isIn(&h)
}

// setGenesis tells that the genesis is durable, and the life of this disk in the cluster.
func (r *roster) setGenesis(g *paxos.Genesis, life paxos.Life) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.genesis.Store(g)
	id := g.ID()
	copy(r.hello.ClusterID[:], id[:])
	r.hello.Life = uint16(life)
}

// configure tells which configuration is the newest.
func (r *roster) configure(m paxos.Members) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.founded, r.members = true, m
}

func brief(id [16]byte) string { return hex.EncodeToString(id[:4]) }
