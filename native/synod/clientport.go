package main

import (
	"context"
	"net"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/synodlab/synod/native/internal/certs"
)

const (
	// http2Preface is what every gRPC client says first. No request of HTTP/1 begins so.
	http2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
	// telling is how much of it tells the two apart.
	telling = len("PRI ")
	// greetingWait is how long a client may take to say it.
	greetingWait = 30 * time.Second
)

// prefaces lets the port of clients speak HTTP/1 beside gRPC, since tools that were made for etcd
// ask there for /health and /metrics. A gRPC server lets its credentials look at each connection
// first, and give it away.
//
// Over TLS a client may offer both protocols, as curl does. It must then be given HTTP/1: with
// HTTP/2 it would end up at the gRPC server. So tls.Config.NextProtos is "http/1.1", "h2".
type prefaces struct {
	credentials.TransportCredentials
	web            *door
	received, sent prometheus.Counter // bytes of gRPC's connections
}

func newPrefaces(web *door) *prefaces {
	count := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{
			Name: "etcd_network_client_grpc_" + name + "_bytes_total", Help: help})
	}
	return &prefaces{insecure.NewCredentials(), web,
		count("received", "Bytes that gRPC's clients sent to this node."),
		count("sent", "Bytes that this node sent to gRPC's clients.")}
}

// Clone is credentials.TransportCredentials's.
func (p *prefaces) Clone() credentials.TransportCredentials {
	c := *p
	return &c
}

// ServerHandshake is credentials.TransportCredentials's.
func (p *prefaces) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	if err := conn.SetDeadline(time.Now().Add(greetingWait)); err != nil {
		return nil, nil, err
	}
	first := make([]byte, 0, len(http2Preface))
	for len(first) < telling && strings.HasPrefix(http2Preface, string(first)) {
		n, err := conn.Read(first[len(first):cap(first)])
		if first = first[:len(first)+n]; err != nil {
			return nil, nil, err
		}
	}
	if strings.HasPrefix(http2Preface, string(first[:min(len(first), telling)])) {
		return p.TransportCredentials.ServerHandshake(&counted{certs.Begun(conn, first), p})
	}
	if h, ok := conn.(*handshake); ok {
		conn = h.leave()
	}
	p.web.admit(certs.Begun(conn, first))
	return nil, nil, credentials.ErrConnDispatched
}

// counted is a connection of gRPC.
type counted struct {
	net.Conn
	counts *prefaces
}

// Read is net.Conn's.
func (c *counted) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.counts.received.Add(float64(n))
	return n, err
}

// Write is net.Conn's.
func (c *counted) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.counts.sent.Add(float64(n))
	return n, err
}

// door is a listener whose connections come from another one.
type door struct {
	at     net.Addr
	conns  chan net.Conn
	closed context.Context
	close  context.CancelFunc
}

func newDoor(at net.Addr) *door {
	d := &door{at: at, conns: make(chan net.Conn)}
	d.closed, d.close = context.WithCancel(context.Background())
	return d
}

func (d *door) admit(conn net.Conn) {
	_ = conn.SetDeadline(time.Time{}) // the next read tells if it is broken
	select {
	case d.conns <- conn:
	case <-d.closed.Done():
		_ = conn.Close() // nothing was answered on it
	}
}

// Accept is net.Listener's.
func (d *door) Accept() (net.Conn, error) {
	select {
	case conn := <-d.conns:
		return conn, nil
	case <-d.closed.Done():
		return nil, net.ErrClosed
	}
}

// Close is net.Listener's.
func (d *door) Close() error {
	d.close()
	return nil
}

// Addr is net.Listener's.
func (d *door) Addr() net.Addr { return d.at }
