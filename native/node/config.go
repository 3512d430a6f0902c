package node

import (
	"crypto/tls"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"maps"
	"net"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/wire"
)

// Config is what a node is opened with. Dir, Cluster, Node and Peers are required; [Config.Check]
// judges it all, and so does Open.
type Config struct {
	// Dir is the data directory: the log, its snapshots, and what this node knows of the others. It
	// is made if it does not exist, and belongs to one process at a time.
	Dir string
	// Cluster is the cluster's name, 1 to 64 bytes. Nodes of another name are refused, as is a
	// directory of one.
	Cluster string
	// Node is this node's number, 1 to 15. Its directory keeps it for ever.
	Node paxos.NodeID
	// Peers say where the peer listeners of nodes are, this node's among them: host:port. In an
	// empty directory they are the founders, unless Join is set. Later they are addresses and no
	// more, since the log knows who votes; a node that is missing here is found by way of the
	// others.
	Peers map[paxos.NodeID]string
	// Join keeps this node from founding a cluster: it learns from its peers which one there is, so
	// Peers must name another node. It changes nothing in a directory that has a cluster.
	Join bool
	// PeerTLS encrypts the connections to other nodes; nil does not. It is for dialing, and must
	// bring a certificate and judge that of the other end. The listener that serves [Node.Peers]
	// must demand and verify certificates, too: a node without one is refused, as is one whose
	// certificate belongs to another node. It must name synod:CLUSTER/node/NUMBER, percent-encoded,
	// among its URIs, or if it names no such URI, the host that Peers has for that node.
	PeerTLS *tls.Config
	// PlainPeers lets in, and dials, nodes that speak no TLS, beside those that do: for the time in
	// which a cluster changes to PeerTLS.
	PlainPeers bool

	// Election is the silence of a leader after which another node may stand, from 1 µs to 1 h; 0
	// is 1 s. Each node waits for up to twice as long, by chance, so that few stand at a time.
	// Below the time that a message and a sync take, no leader lasts.
	Election time.Duration
	// Beat is the time between two heartbeats of a leader, below Election; 0 is a tenth of it. What
	// was lost on the way is sent again at this pace, too.
	Beat time.Duration
	// Limits are the sizes of commands, messages and the window. They are fixed when the cluster is
	// founded, and a node with others is refused. The zero value is DefaultLimits.
	Limits paxos.Limits
	// Buffered writes the log through the page cache and syncs it, where it would be written past
	// the cache. That is slower on most disks, and as safe.
	Buffered bool

	// SegmentBytes is the size of each file of the log, a multiple of 4096; 0 is
	// disk.DefaultSegmentBytes. It must hold two of the largest records that Limits allow.
	SegmentBytes int64
	// SnapshotBytes is how much the log grows at least between two snapshots; 0 is
	// DefaultSnapshotBytes. It grows by half of the last snapshot or of the store if that is more,
	// so a large store is not written all the time. The log is kept from the last snapshot but one
	// on.
	SnapshotBytes int64

	// QuotaBytes is how many bytes the keys and values of all versions may take before this node
	// refuses puts, and has an alarm raised by which all nodes do; 0 is DefaultQuotaBytes, a
	// negative number no bound. Nodes may have different ones.
	QuotaBytes int64
	// KeepFor has this node, while it leads, compact the store now and then: what the store was
	// during that time can still be read, and watched. KeepRevisions keeps a number of revisions
	// instead. At 0 neither happens.
	KeepFor       time.Duration
	KeepRevisions int64

	// ClientURLs are where this node serves clients, which hear of them from any node. If there are
	// more than 7, or one is longer than 512 bytes, the other nodes take none.
	ClientURLs []string
	// HTTPAddress is the host:port of this node's HTTP listener, up to 512 bytes: the other nodes
	// have it in their Status. "" is none.
	HTTPAddress string
	// Feed is shown what the node does: elections, at most 50 other events in each tenth of a
	// second, and how many were left out. Nil shows nobody, and costs nothing.
	Feed *wire.Feed
	// TraceValues shows keys and values in Feed and in the events of the flight recorder, each cut
	// to 64 bytes. Else there are a digest and a length of each command.
	TraceValues bool
	// FlightBytes bounds the files of the flight recorder in Dir, from 1 MiB to MaxFlightBytes:
	// half are for events, half for inputs. 0 is half of SegmentBytes, from 1 to 32 MiB.
	// A negative number records nothing, and removes the files.
	FlightBytes int64
	// Record is the file that gets every input of the replica, all commands included, for `synod
	// replay`. One that holds something is left alone: Record.2 is written then, or the next that
	// is free. A disk that is full ends the recording, not the node. "" records nothing.
	Record string
	// Logger is told what an operator should know; nil is silence.
	Logger *slog.Logger

	// files is the directory for ReadSurvivor, which learns the limits from there, too; else nil.
	files disk.FS
	// WitnessSecretFile holds the secret that the cluster's witness asks for. It is read whenever
	// that is dialed.
	WitnessSecretFile string

	// level is the highest feature level that this program knows. It is kv.Level, unless a test
	// plays a later program.
	level uint16
}

const (
	// pendingCommands bounds the commands of one node that have no answer yet: one more is refused
	// with ErrBusy. It is in the limits of the store, so other numbers are another cluster's.
	pendingCommands = 4096
	// DefaultSnapshotBytes is how much the log grows between two snapshots, if Config leaves it
	// open.
	DefaultSnapshotBytes = 64 << 20
	// MaxFlightBytes bounds a flight recorder, so that the page can open what it holds.
	MaxFlightBytes = 256 << 20
	// MaxNameBytes bounds the name of a cluster: it stands in each handshake and segment.
	MaxNameBytes = 64
)

// storeLimits are those of the key-value store: the same on every node, so they are in the digest
// of the limits that handshakes compare. Its window holds every command that one node may have
// pending.
var storeLimits = kv.Limits{Sessions: 64, Window: 2 * pendingCommands, ReplyBytes: 512}

// DefaultLimits are the limits of a cluster that sets none: commands as large as etcd's, a window
// of 1,024 slots.
func DefaultLimits() paxos.Limits {
	return paxos.Limits{
		Window: 1024, EntryBytes: kv.MaxCommandBytes, WindowBytes: 16 << 20,
		BatchEntries: 256, BatchBytes: 2 << 20,
	}
}

var errRoom = errors.New("node: the limits make messages or records that are too large: " +
	"lower BatchBytes or BatchEntries, or raise SegmentBytes")

// Check judges a configuration without opening anything.
func (c *Config) Check() error {
	copied := *c
	return copied.fill()
}

// fill sets what was left open and judges the rest.
func (c *Config) fill() error {
	c.Peers = maps.Clone(c.Peers)
	if c.Limits == (paxos.Limits{}) {
		c.Limits = DefaultLimits()
	}
	if c.SegmentBytes == 0 {
		c.SegmentBytes = disk.DefaultSegmentBytes
	}
	if c.FlightBytes == 0 {
		c.FlightBytes = min(max(c.SegmentBytes/2, 1<<20), 32<<20)
	}
	if c.SnapshotBytes == 0 {
		c.SnapshotBytes = DefaultSnapshotBytes
	}
	if c.QuotaBytes == 0 {
		c.QuotaBytes = DefaultQuotaBytes
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Election == 0 {
		c.Election = time.Second
	}
	c.level = max(c.level, kv.Level)
	if _, err := c.witnessSecret(); err != nil && c.WitnessSecretFile != "" {
		return err
	}
	if c.Beat == 0 {
		c.Beat = c.Election / 10
	}
	switch {
	case c.Dir == "":
		return errors.New("node: no data directory is given")
	case c.Cluster == "" || len(c.Cluster) > MaxNameBytes:
		return fmt.Errorf("node: cluster name %q: 1 to %d bytes expected", c.Cluster, MaxNameBytes)
	// A message that no connection carries, or a record that no segment holds, would stop the
	// cluster when the first command of that size comes, and the limits cannot be changed then.
	case c.Limits.MessageBytes()+frame.MessageHead > wire.DefaultMaxMessageBytes:
		return errRoom
	case c.KeepFor != 0 && c.KeepFor < time.Second || c.KeepRevisions < 0:
		return errors.New("node: the history to keep is less than a second, or revisions below 0")
	case c.FlightBytes > 0 && c.FlightBytes < 1<<20 || c.FlightBytes > MaxFlightBytes:
		return errors.New("node: the flight recorder takes from 1 to 256 MiB")
	case c.KeepFor != 0 && c.KeepRevisions != 0:
		return errors.New("node: history is kept for a time or for a number of revisions, not both")
	case int64(c.Limits.RecordBytes()) > min(disk.DefaultBatchBytes, c.SegmentBytes/2)-1024:
		return errRoom
	}
	if err := c.checkPeers(); err != nil {
		return err
	}
	return c.rehearsal().Check()
}

func (c *Config) checkPeers() error {
	if _, found := c.Peers[c.Node]; !found {
		return fmt.Errorf("node: node %d is not among the peers", c.Node)
	}
	if c.Join && len(c.Peers) == 1 {
		return errors.New("node: there is nobody to join: the peers are this node alone")
	}
	for id, address := range c.Peers {
		if id == 0 || id >= paxos.MaxNodes {
			return fmt.Errorf("node: peer %d: numbers from 1 to %d expected", id, paxos.MaxNodes-1)
		}
		if _, _, err := net.SplitHostPort(address); err != nil {
			return fmt.Errorf("node: address of peer %d: %w", id, err)
		}
	}
	return nil
}

// rehearsal is a configuration of the core with made-up disks, by which it judges limits and times
// before anything is written.
func (c *Config) rehearsal() *paxos.Config {
	g := c.genesis()
	for id := range c.Peers {
		if id != c.Node || !c.Join {
			g.Founders[id] = paxos.DiskID{byte(id)}
		}
	}
	return c.core(g, paxos.DiskID{byte(c.Node)}, 0)
}

// genesis is the genesis without the disks of the founders.
func (c *Config) genesis() paxos.Genesis {
	return paxos.Genesis{Name: c.Cluster, Limits: c.Limits}
}

func (c *Config) core(g paxos.Genesis, disk paxos.DiskID, seed uint64) *paxos.Config {
	core := &paxos.Config{
		Genesis: g, Node: c.Node, Disk: disk, Seed: seed,
		Election: paxos.Time(c.Election), Beat: paxos.Time(c.Beat),
	}
	if g.Founders[c.Node] == disk {
		core.Life = firstLife
	}
	for id := range c.Peers {
		core.Contacts = core.Contacts.With(id)
	}
	return core
}

// firstLife is the life of every founder's disk. Another disk has none, until a configuration names
// it.
const firstLife paxos.Life = 1

// digest is what handshakes compare: everything that all nodes must share and the cluster id of a
// young cluster does not hold yet. Two nodes whose texts differ refuse each other, so the words in
// it stay as they are whatever the fields are called. A limit that is new stands behind the others,
// and only where it is not what it was for all before.
func (c *Config) digest() uint64 {
	h := fnv.New64a()
	l, s := &c.Limits, &storeLimits
	fmt.Fprintf(h, "{Window:%d EntryBytes:%d WindowBytes:%d BatchEntries:%d BatchBytes:%d} ",
		l.Window, l.EntryBytes, l.WindowBytes, l.BatchEntries, l.BatchBytes)
	fmt.Fprintf(h, "{Sessions:%d Window:%d ReplyBytes:%d Leases:%d Bytes:%d} %d",
		s.Sessions, s.Window, s.ReplyBytes, s.Leases, s.Bytes, wire.DefaultMaxMessageBytes)
	return h.Sum64()
}
