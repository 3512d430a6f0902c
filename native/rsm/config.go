package rsm

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/plain"
)

// Config describes one node of a group. Only Dir is required.
type Config struct {
	// Dir is the data directory. It is created if necessary, and belongs to one process at a time.
	Dir string
	// Node is this node's number, from 1 to 15. It may be 0 if there are no Peers.
	Node int
	// Peers maps node numbers to addresses (host:port), and includes this node. The node listens at
	// its own address, for its peers and for `synod status`, `member` and `trace`.
	//
	// With new data directories, these nodes bootstrap a group as soon as all of them are
	// connected. After that the log determines which nodes vote, and Peers only supplies addresses.
	// Without Peers, the node is a group by itself.
	Peers map[int]string
	// Join makes a node with a new directory join the group of its Peers instead of bootstrapping a
	// new one. The node receives all data as a learner, and votes only after [Group.Add] or
	// [Group.Replace].
	Join bool
	// Listen is the address to listen at, if it differs from the one in Peers, as in a container.
	Listen string
	// Listener replaces Listen with a listener of your own, without TLS. To use free ports, listen
	// at port 0 and put the resulting addresses into Peers. The group closes the listener, even if
	// Open fails.
	Listener net.Listener
	// Cluster names the group, in up to 64 bytes. Nodes with another name are refused. The default
	// is "synod", as for `synod cert`.
	Cluster string

	// CertFile, KeyFile and CAFile turn on mutual TLS. They are PEM files such as `synod cert`
	// makes, and are read again when they change. Anyone with a certificate from the CA may change
	// the members. /healthz and /metrics need none.
	CertFile, KeyFile, CAFile string
	// TLS replaces the three files with settings of your own, for both dialing and accepting. It
	// needs RootCAs, and a certificate that is valid for servers and clients and names this node's
	// host in Peers. Clients are verified against ClientCAs, or against RootCAs if that is nil. A
	// ClientAuth that requires a certificate also applies to /healthz and /metrics.
	TLS *tls.Config
	// Insecure allows listening without TLS at an address other than loopback. Anyone who can reach
	// that address can then read and change all data. With certificates, it allows plaintext
	// connections beside TLS, so that a running group can switch over.
	Insecure bool
	// WitnessSecretFile holds the secret for [Group.AddWitness]. Every node needs it.
	WitnessSecretFile string

	// ElectionTimeout is how long the leader may be silent before another node takes over. The
	// default is one second.
	ElectionTimeout time.Duration
	// Priority, from 0 to 255, says how much this node is preferred as the leader. A leader hands
	// over to a voter with a higher priority once that voter has been healthy and caught up for ten
	// election timeouts, or for longer if it has proved unstable. It may change at any restart.
	Priority int
	// SnapshotBytes is how much the log grows, at least, between two snapshots. The default is
	// 64 MiB.
	SnapshotBytes int64
	// Logger receives messages for operators. If it is nil, warnings and errors go to
	// [slog.Default]. To discard them, use [slog.DiscardHandler].
	Logger *slog.Logger
}

// engineConfig checks the configuration and converts it for the engine, except for TLS.
func (c *Config) engineConfig() (*base.Config, error) {
	cfg := &base.Config{
		Dir:               c.Dir,
		Cluster:           cmp.Or(c.Cluster, "synod"),
		Join:              c.Join,
		Peers:             map[paxos.NodeID]string{},
		WitnessSecretFile: c.WitnessSecretFile,
		Priority:          c.Priority,
		Election:          c.ElectionTimeout,
		SnapshotBytes:     c.SnapshotBytes,
		Logger:            c.Logger,
		SegmentBytes:      disk.SegmentBytesFor(c.Dir),
		Codec:             plain.Codec{},
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(warningsOnly{slog.Default().Handler()})
	}

	number := c.Node
	if len(c.Peers) == 0 {
		number = cmp.Or(number, 1)
	}
	var err error
	if cfg.Node, err = checkedNodeID("Config.Node", number); err != nil {
		return nil, err
	}

	for number, address := range c.Peers {
		id, err := checkedNodeID("a key of Config.Peers", number)
		if err != nil {
			return nil, err
		}
		if !peer.Dialable(address) {
			return nil, fmt.Errorf(
				"rsm: the address of node %d is %q: use host:port, with a port other than 0 (for a free port, see Config.Listener)",
				number, address)
		}
		for other, taken := range cfg.Peers {
			if taken == address {
				return nil, fmt.Errorf("rsm: nodes %d and %d have the same address, %s",
					min(id, other), max(id, other), address)
			}
		}
		cfg.Peers[id] = address
	}

	switch files := c.CertFile + c.KeyFile + c.CAFile; {
	case c.SnapshotBytes < 0 || c.ElectionTimeout < 0:
		return nil, errors.New("rsm: SnapshotBytes and ElectionTimeout must not be negative")
	case files != "" && (c.CertFile == "" || c.KeyFile == "" || c.CAFile == ""):
		return nil, errors.New("rsm: TLS needs all of CertFile, KeyFile and CAFile")
	case files != "" && c.TLS != nil:
		return nil, errors.New("rsm: set either TLS or CertFile, KeyFile and CAFile, not both")
	case c.Listener != nil && c.Listen != "":
		return nil, errors.New("rsm: set either Listen or Listener, not both")
	case len(c.Peers) == 0 && c.Listener != nil:
		return nil, errors.New("rsm: Listener needs Peers, which must include this node's address")
	case len(c.Peers) == 0 && c.Listen != "":
		return nil, errors.New("rsm: Listen needs Peers, which must include this node's address")
	case len(c.Peers) == 0:
		cfg.Peers[cfg.Node] = "127.0.0.1:0" // a placeholder that is never dialed
	case c.Peers[c.Node] != "" && files == "" && c.TLS == nil && !c.Insecure &&
		!isLoopback(c.listenAddress()):
		return nil, fmt.Errorf(
			"rsm: other machines could reach %s without TLS: set CertFile, KeyFile and CAFile, or TLS, or Insecure",
			c.listenAddress())
	}

	return cfg, cfg.Fill()
}

// listenAddress returns the address to listen at, or "" if the node opens no port.
func (c *Config) listenAddress() string {
	if c.Listener != nil {
		return c.Listener.Addr().String()
	}
	return cmp.Or(c.Listen, c.Peers[c.Node])
}

func isLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

func checkedNodeID(what string, number int) (paxos.NodeID, error) {
	if number < 1 || number >= paxos.MaxNodes {
		return 0, fmt.Errorf("rsm: %s is %d, which is not a node number: use 1 to %d", what, number,
			paxos.MaxNodes-1)
	}
	return paxos.NodeID(number), nil
}
