package peer

import (
	"errors"
	"net"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/member"
	"github.com/synodlab/synod/native/wire"
)

// peerURL is how a node at an address is dialed.
func peerURL(c *base.Config, address string) string {
	if c.PeerTLS != nil {
		return "wss://" + address + wire.PeerPath
	}
	return "ws://" + address + wire.PeerPath
}

// knownAddresses are where a node may be, apart from what the configuration says. None of them
// comes from a connection that was not admitted, or any certificate could claim to be any node.
type knownAddresses struct {
	planned []string // an operator has announced them in the log
	last    string   // the node itself has named it, here or before a restart
	vouched string   // another node has
}

// NotePlans takes in the plans of the log.
func (r *Roster) NotePlans(all *member.Plans) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id := range all {
		r.addresses[id].planned = all[id].Addresses
	}
}

// NoteAddresses takes in where the nodes were that this one has met.
func (r *Roster) NoteAddresses(known *member.Peers) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id := range known.Nodes {
		r.addresses[id].last = known.Nodes[id].Address
	}
}

// NoteVouched takes in a peer's list of addresses.
func (r *Roster) NoteVouched(list []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, address := range frame.EachAddress(list) {
		if id < paxos.MaxNodes && address != "" {
			r.addresses[id].vouched = address
		}
	}
}

// identify returns why a node cannot be the one that it says it is.
func identify(c *base.Config, h *wire.Hello, known *knownAddresses) error {
	switch {
	case c.PeerTLS == nil, h.Certificate == nil && c.PlainPeers:
		return nil
	case h.Certificate == nil:
		return errors.New("it comes without a certificate")
	}
	var hosts []string
	for _, address := range append([]string{c.Peers[paxos.NodeID(h.Node)], known.last,
		known.vouched}, known.planned...) {
		if host, _, _ := net.SplitHostPort(address); host != "" && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return certs.Belongs(h.Certificate, c.Cluster, h.Node, hosts...)
}
