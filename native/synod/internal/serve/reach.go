package serve

import (
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// reach says which machines can connect to an address, as far as its text shows.
type reach uint8

const (
	unspecified reach = iota // as 0.0.0.0: one can listen there, and not connect
	thisMachine              // this machine
	network                  // all machines that the network lets through
)

func reachOf(host string) reach {
	ip := net.ParseIP(host)
	switch {
	case host == "" || ip != nil && ip.IsUnspecified():
		return unspecified
	case cli.IsLoopback(host):
		return thisMachine
	}
	return network
}

// keptPeers are the peers of a start without --peers: those that the directory knows, and this node
// at the address where it listens. If other machines cannot reach that address, but can reach the
// one that the directory has for this node, then there is a tunnel or a NAT, and the old one stays.
func (f *serveFlags) keptPeers() (peers map[paxos.NodeID]string, join bool) {
	self := paxos.NodeID(f.node)
	peers, join = node.KeptPeers(f.dir)
	if peers == nil {
		peers = map[paxos.NodeID]string{}
	}
	if reachOf(cli.HostOf(peers[self])) <= reachOf(cli.HostOf(f.peer)) {
		peers[self] = f.peer
	}
	return peers, join
}

// advertisePeerTo takes the address of --advertise-peer for that of this node. Each pod of a
// StatefulSet has the same --peers, which name the founders, and gives its own address so.
func (f *serveFlags) advertisePeerTo(c *node.Config) error {
	own := f.advertisePeer
	if own == "" {
		return nil
	}
	if !cli.Dialable(own) {
		return fmt.Errorf("--advertise-peer %q: HOST:PORT is expected, the port from 1 to 65535",
			own)
	}
	for id, address := range c.Peers {
		if named := id == c.Node; f.peers != "" && named != (address == own) {
			return fmt.Errorf("--peers has node %d at %s, and --advertise-peer has this node, %d, "+
				"at %s", id, address, c.Node, own)
		}
	}
	if _, founds := c.Peers[c.Node]; !founds {
		c.Join = true
	}
	c.Peers[c.Node] = own
	return nil
}

// logKeptPeers logs the addresses that came from the directory and from no flag.
func (p *serverConfig) logKeptPeers() {
	var others []string
	for id, address := range p.node.Peers {
		if id != p.node.Node {
			others = append(others, fmt.Sprintf("%d=%s", id, address))
		}
	}
	if len(others) > 0 {
		slices.Sort(others)
		p.log.Warn("--peers is not given: the last known addresses of the other nodes are used",
			"peers", strings.Join(others, ","))
	}
}

// warnOfReach warns of addresses that other nodes or clients get and cannot use.
func warnOfReach(log *slog.Logger, c *node.Config, peerListen, advertised string) {
	own, beyond := c.Peers[c.Node], false
	for id, address := range c.Peers {
		beyond = beyond || id != c.Node && reachOf(cli.HostOf(address)) == network
	}
	if reachOf(cli.HostOf(peerListen)) == thisMachine && reachOf(cli.HostOf(own)) == network {
		log.Warn("--peers gives the other nodes an address at which this node does not "+
			"listen: --peer-listen must name one that they can reach", "peers", own,
			"listens", peerListen)
	}
	if strings.HasPrefix(advertised, "unix") {
		return // nobody expects a socket to be reached from elsewhere
	}
	switch reachOf(cli.HostOf(advertised)) {
	case unspecified:
		log.Warn("clients get an address to which nobody can connect: --advertise-client "+
			"must name one at which they reach this node", "url", advertised)
	case thisMachine:
		if beyond {
			log.Warn("clients get an address that only this machine can reach, and there are "+
				"nodes on others: --advertise-client must name one at which they reach this node",
				"url", advertised)
		}
	}
}
