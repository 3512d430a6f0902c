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

// addressScope classifies a host by which machines can connect to it, without resolving its name.
type addressScope uint8

const (
	scopeUnspecified addressScope = iota // such as 0.0.0.0: valid only for listening
	scopeLoopback                        // a loopback address
	scopeRoutable                        // any machine that the network allows
)

func addressScopeOf(host string) addressScope {
	ip := net.ParseIP(host)
	switch {
	case host == "" || (ip != nil && ip.IsUnspecified()):
		return scopeUnspecified
	case cli.IsLoopback(host):
		return scopeLoopback
	}
	return scopeRoutable
}

// storedPeerAddresses returns the peer addresses for a start without --peers. They come from the
// data directory, except that this node's own address is --peer-listen. However, this node keeps
// its stored address if that is more widely reachable than --peer-listen, because there must then
// be a tunnel or a NAT.
func (f *serveFlags) storedPeerAddresses() (peers map[paxos.NodeID]string, join bool) {
	self := paxos.NodeID(f.nodeID)
	peers, join = node.KeptPeers(f.dataDir)
	if peers == nil {
		peers = map[paxos.NodeID]string{}
	}
	if addressScopeOf(cli.HostOf(peers[self])) <= addressScopeOf(cli.HostOf(f.peerListenAddr)) {
		peers[self] = f.peerListenAddr
	}
	return peers, join
}

// applyAdvertisedPeerAddress sets this node's address in c to --advertise-peer. This lets all pods
// of a StatefulSet share one --peers, which lists the initial members, while each gives its own
// address.
func (f *serveFlags) applyAdvertisedPeerAddress(c *node.Config) error {
	own := f.advertisePeerAddr
	if own == "" {
		return nil
	}
	if !cli.Dialable(own) {
		return fmt.Errorf("--advertise-peer %q: must be HOST:PORT, with a port from 1 to 65535",
			own)
	}
	for id, address := range c.Peers {
		if named := id == c.Node; f.peers != "" && named != (address == own) {
			return fmt.Errorf("--peers lists node %d at %s, but --advertise-peer puts this node, %d, at %s",
				id, address, c.Node, own)
		}
	}
	if _, founds := c.Peers[c.Node]; !founds {
		c.Join = true
	}
	c.Peers[c.Node] = own
	return nil
}

// logStoredPeerAddresses logs the peer addresses that came from the data directory instead of
// --peers.
func (sc *serverConfig) logStoredPeerAddresses() {
	var others []string
	for id, address := range sc.node.Peers {
		if id != sc.node.Node {
			others = append(others, fmt.Sprintf("%d=%s", id, address))
		}
	}
	if len(others) > 0 {
		slices.Sort(others)
		sc.log.Warn("--peers is not set; using the last known addresses of the other nodes",
			"peers", strings.Join(others, ","))
	}
}

// warnOfUnreachableAddresses warns about advertised addresses that other nodes or clients cannot
// connect to.
func warnOfUnreachableAddresses(log *slog.Logger, c *node.Config, peerListen, advertised string) {
	own := c.Peers[c.Node]
	beyond := false
	for id, address := range c.Peers {
		beyond = beyond || (id != c.Node && addressScopeOf(cli.HostOf(address)) == scopeRoutable)
	}
	if addressScopeOf(cli.HostOf(peerListen)) == scopeLoopback &&
		addressScopeOf(cli.HostOf(own)) == scopeRoutable {
		log.Warn("this node listens for peers only on loopback, not at its address in --peers; set --peer-listen to an address that the other nodes can reach",
			"peers", own, "listens", peerListen)
	}
	if strings.HasPrefix(advertised, "unix") {
		return // a Unix socket is local by design
	}
	switch addressScopeOf(cli.HostOf(advertised)) {
	case scopeUnspecified:
		log.Warn("the advertised client URL is a wildcard address; set --advertise-client to an address that clients can reach",
			"url", advertised)
	case scopeLoopback:
		if beyond {
			log.Warn("the advertised client URL is a loopback address, but the cluster spans several machines; set --advertise-client to an address that clients can reach",
				"url", advertised)
		}
	}
}
