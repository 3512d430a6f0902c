package peer

import (
	"errors"
	"net"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/internal/engine/member"
	"github.com/synodlab/synod/native/wire"
)

// peerURL returns the WebSocket URL for dialing a node at the given address.
func peerURL(c *base.Config, address string) string {
	if c.PeerTLS != nil {
		return "wss://" + address + wire.PeerPath
	}
	return "ws://" + address + wire.PeerPath
}

// knownAddresses holds the addresses of a node that come from sources other than the configuration.
// The host names in a peer's certificate are checked against them. They must therefore come only
// from connections that were already admitted, or any certificate could claim to be any node.
type knownAddresses struct {
	fromOperator  []string // announced by an operator through the log
	selfAnnounced string   // announced by the node itself, perhaps before this node restarted
	relayedByPeer string   // reported by another node
}

// NotePlans records the addresses that an operator has announced for new or moving members.
func (r *Roster) NotePlans(all *member.Plans) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id := range all {
		r.addresses[id].fromOperator = all[id].Addresses
	}
}

// recordAnnouncedAddresses records the addresses that peers have announced for themselves.
func (r *Roster) recordAnnouncedAddresses(known *member.Peers) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id := range known.Nodes {
		r.addresses[id].selfAnnounced = known.Nodes[id].Address
	}
}

// NoteRelayed records the addresses that a peer has reported for other nodes.
func (r *Roster) NoteRelayed(list []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, address := range frame.EachAddress(list) {
		if id < paxos.MaxNodes && address != "" {
			r.addresses[id].relayedByPeer = address
		}
	}
}

// verifyIdentity returns an error if a peer's certificate does not prove the node number that it
// claims.
func verifyIdentity(c *base.Config, h *wire.Hello, known *knownAddresses) error {
	switch {
	case c.PeerTLS == nil, h.Certificate == nil && c.PlainPeers:
		return nil
	case h.Certificate == nil:
		return errors.New("it connected without a certificate")
	}
	var hosts []string
	for _, address := range append([]string{
		c.Peers[paxos.NodeID(h.Node)],
		known.selfAnnounced,
		known.relayedByPeer,
	}, known.fromOperator...) {
		if host, _, _ := net.SplitHostPort(address); host != "" && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return certs.Belongs(h.Certificate, c.Cluster, h.Node, hosts...)
}
