package wire

import (
	"net"
	"net/netip"
)

// locationBytes is the size of a node's number and IP address in a Hello.
const locationBytes = 1 + 16

// A location holds the IP addresses at which a node was last seen. They help while DNS still has an
// older one. They come only from admitted peers, and have no part in checking a node's identity.
type location struct {
	direct  netip.Addr // from the node's latest connection to this one
	relayed netip.Addr // from the handshake of another node
}

// encodeLocations lists the IP addresses of this node and of its connected peers, for a Hello. Two
// nodes that have both moved can find each other only through a third.
func (ps *Peers) encodeLocations(self uint8) string {
	var b []byte
	add := func(node uint8, ip netip.Addr) {
		if bytes := ip.As16(); ip.IsValid() && !ip.Unmap().IsUnspecified() {
			b = append(append(b, node), bytes[:]...)
		}
	}
	// The source address of this node's connections may not be the one at which it listens.
	if listener, ok := ps.cfg.ListenAddr.(*net.TCPAddr); ok {
		add(self, listener.AddrPort().Addr())
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for node, l := range ps.locations {
		if len(ps.nodeIDOwners[node].conns) > 0 {
			add(node, l.direct)
		}
	}
	return string(b)
}

// takeLocations moves the IP addresses from an admitted peer's Hello to ps.locations. remote is the
// other end of the connection. It reports whether the peer calls from a new IP address.
func (ps *Peers) takeLocations(h *Hello, remote string, inbound bool) (moved bool) {
	end, _ := netip.ParseAddrPort(remote) // it stays invalid if the listener does not use IP
	own := end.Addr().Unmap()
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for b := []byte(h.locations); len(b) > 0; b = b[locationBytes:] {
		switch node, ip := b[0], netip.AddrFrom16([16]byte(b[1:])).Unmap(); {
		// Such an address would mean something else on this machine.
		case !ip.IsGlobalUnicast() && !(ip.IsLoopback() && end.Addr().IsLoopback()):
		case node == h.Node:
			own = ip
		default:
			ps.locations[node] = location{ps.locations[node].direct, ip}
		}
	}
	h.locations = ""
	if inbound {
		previous := ps.locations[h.Node].direct
		ps.locations[h.Node] = location{direct: own}
		moved = previous.IsValid() && previous != own
	}
	return moved
}

// knownIPs returns the distinct IP addresses at which a node was last seen.
func (ps *Peers) knownIPs(node uint8) (ips []netip.Addr) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	l := ps.locations[node]
	if l.direct.IsValid() {
		ips = append(ips, l.direct)
	}
	if l.relayed.IsValid() && l.relayed != l.direct {
		ips = append(ips, l.relayed)
	}
	return ips
}

// forgetIP removes an IP address from a node's location.
func (ps *Peers) forgetIP(node uint8, ip netip.Addr) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	l := ps.locations[node]
	if l.direct == ip {
		l.direct = netip.Addr{}
	}
	if l.relayed == ip {
		l.relayed = netip.Addr{}
	}
	ps.locations[node] = l
}
