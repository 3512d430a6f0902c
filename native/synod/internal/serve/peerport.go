package serve

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"

	"github.com/synodlab/synod/native/node"
)

// This file keeps the default peer port of a single node closed. Without certificates, that port
// gives the whole store to any local process that asks to join, whatever protects the client port.

// isAlone reports whether neither the settings nor the stored addresses suggest any other node.
func (f *serveFlags) isAlone(c *node.Config) bool {
	hasCertificate := f.tls.peerTLSEnabled() || f.tls.isFlagSet("peer-cert-file")
	hasFlags := !f.defaultPeerListen || f.peers != "" || f.advertisePeerAddr != "" || c.Join
	return !hasCertificate && !hasFlags && len(c.Peers) == 1 && c.Peers[c.Node] == f.peerListenAddr
}

// An onDemandPort is a peer port that is open only while the cluster has another member, or an
// administrator is adding one. A nil pointer stands for a port that is always open.
type onDemandPort struct {
	server *server
	port   listenPort

	mu       sync.Mutex
	listener net.Listener // nil while the port is closed
	adding   int          // the number of calls that are waiting for a new node
}

// follow opens and closes the port as the membership changes, until ctx is done.
func (p *onDemandPort) follow(ctx context.Context) {
	failed := false
	p.server.awaitNodeStatus(ctx, func(node.Status) bool {
		err := p.update(0)
		if err != nil && !failed {
			p.server.log.Error("other nodes cannot connect to this one", "err", err)
		}
		failed = err != nil
		return false
	})
}

// holdOpen opens the port for a node that is being added, until release is called.
func (p *onDemandPort) holdOpen() (release func(), err error) {
	if p == nil {
		return func() {}, nil
	}
	release = func() { _ = p.update(-1) } // follow reports a port that should be open
	if err := p.update(+1); err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// update changes the number of waiting calls, and then opens or closes the port.
func (p *onDemandPort) update(adding int) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.adding += adding

	s := p.server
	switch needed := p.adding > 0 || p.knowsOthers(); {
	case needed && p.listener == nil:
		l, err := p.port.open()
		if err != nil {
			return fmt.Errorf(
				"node %d cannot open its peer port (%w); restart it with a free address in --peer-listen",
				s.nodeID, err)
		}
		l = s.connectionLimits.peers.Limit(l)
		p.listener = l
		go func() { _ = s.peerServer.Serve(l) }() // it returns when the listener is closed
		s.log.Warn("opened the peer port for another node; without TLS, any local process can join through it",
			"address", p.port.address)
	case !needed && p.listener != nil:
		_ = p.listener.Close() // a shutdown may have closed it already
		p.listener = nil
		s.log.Info("closed the peer port, because the cluster has no other node")
	}
	return nil
}

// knowsOthers reports whether another node is a member, is connected or has been announced.
func (p *onDemandPort) knowsOthers() bool {
	n := p.server.node
	self := p.server.nodeID
	return slices.ContainsFunc(n.Status().Members, func(m node.Member) bool { return m.Node != self }) ||
		slices.ContainsFunc(n.Plans(), func(m node.Plan) bool { return m.Node != self })
}
