package wire

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/socket"
)

// dialer makes the network connection below one WebSocket connection, and knows afterwards what it
// became.
type dialer struct {
	opt         DialOptions
	out         *coalescer
	certificate *x509.Certificate // of the other end; nil without TLS
}

// plain dials without TLS.
func (d *dialer) plain(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	leaveQueued(c)
	d.out = &coalescer{Conn: socket.Wrap(c)}
	return d.out, nil
}

// secure dials with TLS. What is written at once is encrypted at once: the coalescer is above TLS.
func (d *dialer) secure(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := d.plain(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	cfg := &tls.Config{}
	if d.opt.TLS != nil {
		cfg = d.opt.TLS.Clone()
	}
	if cfg.ServerName == "" {
		cfg.ServerName, _, _ = net.SplitHostPort(addr)
	}
	secure := tls.Client(d.out.Conn, cfg)
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = c.Close()
		if isPlain := (tls.RecordHeaderError{}); !errors.As(err, &isPlain) {
			return nil, refusedByTLS(addr, err)
		}
		if d.opt.PlainToo {
			return d.plain(ctx, network, addr)
		}
		return nil, &refusedError{why: addr + ": it speaks no TLS"}
	}
	d.certificate = secure.ConnectionState().PeerCertificates[0]
	d.out = &coalescer{Conn: secure}
	return d.out, nil
}

// refusedByTLS makes a refusal of an error that is about a certificate: that does not pass by
// itself, as other errors do.
func refusedByTLS(addr string, err error) error {
	if why := certs.Why(err); why != "" {
		return &refusedError{why: addr + ": " + why}
	}
	return err
}
