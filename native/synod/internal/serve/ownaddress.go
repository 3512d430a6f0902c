package serve

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"syscall"

	"github.com/synodlab/synod/native/internal/engine/storage"
	"github.com/synodlab/synod/native/internal/lookup"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// This file makes a node listen where the others expect it.

// listenAtOwnAddress adds a listener at the node's address in --peers, for a start without
// --peer-listen. The default listener stays if it is free, because a tunnel may lead to it.
func (f *serveFlags) listenAtOwnAddress(ports []listenPort, c *node.Config) []listenPort {
	at := slices.IndexFunc(ports, func(p listenPort) bool { return p.role == peerListener })
	own := ports[at]
	own.address = c.Peers[c.Node]
	if len(c.Peers) < 2 || own == ports[at] || (own.exposedWithoutTLS() && !f.insecure) {
		return ports
	}
	// Such a node has been reached through a tunnel, which may start later than the node. Taking
	// its address would cut the node off, or expose a port that the tunnel protects.
	if storage.UsedByRelease05(c.Dir) {
		return ports
	}
	probe, err := own.open()
	if err != nil {
		return ports // the address belongs to a NAT or a tunnel
	}
	_ = probe.Close()
	ports[at].optional = true
	for _, address := range c.Peers {
		if address == ports[at].address || address == "localhost:2380" {
			return slices.Replace(ports, at, at+1, own) // a node on this machine needs the default
		}
	}
	return slices.Insert(ports, at, own)
}

// listenBeyondLoopback handles a machine that resolves its own name to a loopback address, as
// Debian does. No other machine could reach a listener there, so the TLS ports with that name
// listen on all addresses instead.
func listenBeyondLoopback(ports []listenPort, c *node.Config) {
	name := cli.HostOf(c.Peers[c.Node])
	if cli.IsLoopback(name) || !resolvesToLoopback(name) {
		return
	}
	for _, address := range c.Peers {
		if other := cli.HostOf(address); other != name && resolvesToLoopback(other) {
			return // the nodes share this machine, and may share port numbers
		}
	}
	for i, p := range ports {
		if host, port, _ := net.SplitHostPort(p.address); host == name && p.usesTLS {
			ports[i].address = net.JoinHostPort("", port)
		}
	}
}

func resolvesToLoopback(host string) bool {
	ip, err := listenIP(host)
	return err == nil && net.ParseIP(ip).IsLoopback()
}

// listenNames lets a start wait for a slow name server only once, instead of for each port.
var listenNames lookup.Names

// listenIP returns the address at which to listen for a host. Like net.Listen, it prefers IPv4.
func listenIP(host string) (string, error) {
	ips, err := listenNames.Resolve(context.Background(), host)
	if err != nil {
		return "", err
	}
	isIPv4 := func(ip string) bool { return net.ParseIP(ip).To4() != nil }
	return ips[max(slices.IndexFunc(ips, isIPv4), 0)], nil
}

// explainListenError adds the likely cause to the error of a listener.
func (sc *serverConfig) explainListenError(port *listenPort, err error) error {
	switch {
	case errors.As(err, new(*net.DNSError)):
		return fmt.Errorf(
			"node %d cannot look up its name, %s; check that name, and the name servers (DNS) of this machine (%w)",
			sc.node.Node, cli.HostOf(port.address), err)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf(
			"these settings are for node %d on %s, which is not an address of this machine; use this machine's own folder or settings, or, behind NAT, listen on 0.0.0.0 (%w)",
			sc.node.Node, cli.HostOf(port.address), err)
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%w; node %d may be running already, or another program has its port",
			err, sc.node.Node)
	}
	return err
}
