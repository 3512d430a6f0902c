package node

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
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
	// Name is what people call this node, up to 64 bytes. The other nodes have it in their Status.
	// It may be "", and may change at any start.
	Name string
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

	// QuotaBytes is how many bytes the store may take before this node refuses puts, and raises an
	// alarm that makes all nodes do so. It counts the keys and values of all versions, 80 bytes
	// more for each version, 70 for each key and 64 for each lease. 0 is DefaultQuotaBytes, and a
	// negative number is no bound. Nodes may have different ones.
	QuotaBytes int64
	// MemoryBytes is the most memory that the process may use, or 0 if that is not known. The quota
	// is lowered so that the store fits, and fewer reads may wait.
	MemoryBytes int64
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

	// WitnessSecretFile holds the secret that the cluster's witness asks for. It is read whenever
	// that is dialed.
	WitnessSecretFile string

	largeBytes int64 // replaces largeStoreBytes in tests
	// adjust, if it is not nil, changes the engine's settings. Tests and the simulator set it.
	adjust func(*base.Config)
}

const (
	// DefaultSnapshotBytes is how much the log grows between two snapshots, if Config leaves it
	// open.
	DefaultSnapshotBytes = base.DefaultSnapshotBytes
	// MaxFlightBytes bounds a flight recorder, so that the page can open what it holds.
	MaxFlightBytes = base.MaxFlightBytes
	// MaxNameBytes bounds the name of a cluster: it stands in each handshake and segment.
	MaxNameBytes = base.MaxNameBytes
)

// DefaultLimits are the limits of a cluster that sets none: commands as large as etcd's, a window
// of 1,024 slots.
func DefaultLimits() paxos.Limits { return base.DefaultLimits() }

// Check checks a configuration without opening anything.
func (c *Config) Check() error {
	_, err := c.filled()
	return err
}

// filled checks the configuration, and returns the engine's part of it with its defaults.
func (c *Config) filled() (*base.Config, error) {
	switch {
	case c.KeepFor != 0 && c.KeepFor < time.Second || c.KeepRevisions < 0:
		return nil, errors.New("node: the history to keep is less than a second, or revisions " +
			"below 0")
	case c.KeepFor != 0 && c.KeepRevisions != 0:
		return nil, errors.New("node: history is kept for a time or for a number of revisions, " +
			"not both")
	}
	cfg := c.settings()
	return &cfg, cfg.Fill()
}

// settings returns the engine's part of the configuration.
func (c *Config) settings() base.Config {
	cfg := base.Config{
		Dir: c.Dir, Cluster: c.Cluster, Node: c.Node, Peers: c.Peers, Join: c.Join,
		PeerTLS: c.PeerTLS, PlainPeers: c.PlainPeers, WitnessSecretFile: c.WitnessSecretFile,
		Election: c.Election, Beat: c.Beat, Limits: c.Limits, Buffered: c.Buffered,
		SegmentBytes: c.SegmentBytes, SnapshotBytes: c.SnapshotBytes, ClientURLs: c.ClientURLs,
		HTTPAddress: c.HTTPAddress, Feed: c.Feed, TraceValues: c.TraceValues,
		FlightBytes: c.FlightBytes, Record: c.Record, Logger: c.Logger, Dialect: dialect(),
		MemoryBytes: c.MemoryBytes, Name: c.Name,
	}
	if c.adjust != nil {
		c.adjust(&cfg)
	}
	return cfg
}
