package peer

import (
	"errors"
	"net"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/wire"
)

// peerURL is how a node at an address is dialed.
func peerURL(c *base.Config, address string) string {
	if c.PeerTLS != nil {
		return "wss://" + address + wire.PeerPath
	}
	return "ws://" + address + wire.PeerPath
}

// identify returns why a node cannot be the one that it says it is. Where it should be says this
// node's configuration, and never the other node: whoever has any certificate could be any node.
func identify(c *base.Config, h *wire.Hello) error {
	switch {
	case c.PeerTLS == nil, h.Certificate == nil && c.PlainPeers:
		return nil
	case h.Certificate == nil:
		return errors.New("it comes without a certificate")
	}
	host, _, _ := net.SplitHostPort(c.Peers[paxos.NodeID(h.Node)])
	return certs.Belongs(h.Certificate, c.Cluster, h.Node, host)
}
