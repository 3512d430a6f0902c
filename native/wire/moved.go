package wire

// This file lets a node dial a peer that has moved as soon as it learns where, although its dial to
// the old address may hang for a long time.

// hasConnection reports whether any connection with a node exists, in either direction.
func (ps *Peers) hasConnection(node uint8) bool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return len(ps.nodeIDOwners[node].conns) > 0
}

// onNewIP handles a call from a new IP address, which DNS may not know yet.
func (p *peer) onNewIP() {
	for _, r := range p.routes() {
		if r.ip.IsValid() {
			p.onMoved(r)
		}
	}
}

// onMoved handles a new route to a peer that is running. The data connection follows once the
// heartbeat connection uses that route.
func (p *peer) onMoved(r route) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.connected {
		p.dialAtOnce(p.foundForHeartbeats, r)
	}
}

// dialAtOnce hands a route to a link, whether that is dialing or pausing.
func (p *peer) dialAtOnce(link chan<- route, r route) {
	select {
	case link <- r:
	default: // the link still tries it after extraDialInterval
	}
	p.skipDialBackoff()
}
