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

// hostScope classifies a host by which machines can connect to it, without resolving its name.
type hostScope uint8

const (
	scopeUnspecified hostScope = iota // such as 0.0.0.0: valid only for listening
	scopeLoopback                     // a loopback address
	scopeNetwork                      // any machine that the network allows
)

func scopeOf(host string) hostScope {
	ip := net.ParseIP(host)
	switch {
	case host == "" || ip != nil && ip.IsUnspecified():
		return scopeUnspecified
	case cli.IsLoopback(host):
		return scopeLoopback
	}
	return scopeNetwork
}

// storedPeers returns the peer addresses for a start without --peers. They come from the data
// directory, except that this node's own address is --peer-listen. However, this node keeps its
// stored address if that is more widely reachable than --peer-listen, because there must then be a
// tunnel or a NAT.
func (f *serveFlags) storedPeers() (peers map[paxos.NodeID]string, join bool) {
	self := paxos.NodeID(f.node)
	peers, join = node.KeptPeers(f.dir)
	if peers == nil {
		peers = map[paxos.NodeID]string{}
	}
	if scopeOf(cli.HostOf(peers[self])) <= scopeOf(cli.HostOf(f.peer)) {
		peers[self] = f.peer
	}
	return peers, join
}

// advertisePeerTo sets this node's address in c to --advertise-peer. This lets all pods of a
// StatefulSet share one --peers, which lists the initial members, while each gives its own address.
func (f *serveFlags) advertisePeerTo(c *node.Config) error {
	own := f.advertisePeer
	if own == "" {
		return nil
	}
	if !cli.Dialable(own) {
		return fmt.Errorf("--advertise-peer %q: must be HOST:PORT, with a port from 1 to 65535",
			own)
	}
	for id, address := range c.Peers {
		if named := id == c.Node; f.peers != "" && named != (address == own) {
			return fmt.Errorf("--peers lists node %d at %s, but --advertise-peer puts this node, "+
				"%d, at %s", id, address, c.Node, own)
		}
	}
	if _, founds := c.Peers[c.Node]; !founds {
		c.Join = true
	}
	c.Peers[c.Node] = own
	return nil
}

// logStoredPeers logs the peer addresses that came from the data directory instead of --peers.
func (p *serverConfig) logStoredPeers() {
	var others []string
	for id, address := range p.node.Peers {
		if id != p.node.Node {
			others = append(others, fmt.Sprintf("%d=%s", id, address))
		}
	}
	if len(others) > 0 {
		slices.Sort(others)
		p.log.Warn("--peers is not set; using the last known addresses of the other nodes",
			"peers", strings.Join(others, ","))
	}
}

// warnIfUnreachable warns about advertised addresses that other nodes or clients cannot connect to.
func warnIfUnreachable(log *slog.Logger, c *node.Config, peerListen, advertised string) {
	own, beyond := c.Peers[c.Node], false
	for id, address := range c.Peers {
		beyond = beyond || id != c.Node && scopeOf(cli.HostOf(address)) == scopeNetwork
	}
	if scopeOf(cli.HostOf(peerListen)) == scopeLoopback &&
		scopeOf(cli.HostOf(own)) == scopeNetwork {
		log.Warn("this node listens for peers only on loopback, not at its address in --peers; "+
			"set --peer-listen to an address that the other nodes can reach", "peers", own,
			"listens", peerListen)
	}
	if strings.HasPrefix(advertised, "unix") {
		return // a Unix socket is local by design
	}
	switch scopeOf(cli.HostOf(advertised)) {
	case scopeUnspecified:
		log.Warn("the advertised client URL is a wildcard address; set --advertise-client "+
			"to an address that clients can reach", "url", advertised)
	case scopeLoopback:
		if beyond {
			log.Warn("the advertised client URL is a loopback address, but the cluster spans "+
				"several machines; set --advertise-client to an address that clients can reach",
				"url", advertised)
		}
	}
}
