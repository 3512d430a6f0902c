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

// dialer opens the network connection for one WebSocket connection. It remembers that connection
// and the server's certificate, which the HTTP client would otherwise hide.
type dialer struct {
	opt DialOptions
	// connect, if it is not nil, replaces dialing the URL's host.
	connect         func(context.Context) (net.Conn, error)
	conn            *coalescingConn
	peerCertificate *x509.Certificate // the other end's certificate; nil without TLS
}

// dialPlain dials without TLS.
func (d *dialer) dialPlain(ctx context.Context, network, addr string) (c net.Conn, err error) {
	switch {
	case d.connect != nil:
		c, err = d.connect(ctx)
	case d.opt.Socket != "":
		c, err = new(net.Dialer).DialContext(ctx, "unix", d.opt.Socket)
	default:
		c, err = new(net.Dialer).DialContext(ctx, network, addr)
	}
	if err != nil {
		return nil, err
	}
	limitSendBuffer(c)
	d.conn = &coalescingConn{Conn: socket.Wrap(c)}
	return d.conn, nil
}

// dialTLS dials with TLS. Small writes are combined above the TLS layer, so that they are also
// encrypted together.
func (d *dialer) dialTLS(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := d.dialPlain(ctx, network, addr)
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

	secure, err := certs.Handshake(ctx, tls.Client, d.conn.Conn, cfg)
	if err != nil {
		_ = c.Close()
		if isPlain := (tls.RecordHeaderError{}); !errors.As(err, &isPlain) {
			return nil, wrapCertificateError(addr, err)
		}
		if d.opt.PlainToo {
			return d.dialPlain(ctx, network, addr)
		}
		return nil, &refusedError{reason: addr + ": it does not use TLS"}
	}

	d.peerCertificate = secure.ConnectionState().PeerCertificates[0]
	d.conn = &coalescingConn{Conn: secure}
	return d.conn, nil
}

// wrapCertificateError converts a certificate error to a refusedError, because unlike other errors
// it will not go away on retry. It returns other errors unchanged.
func wrapCertificateError(addr string, err error) error {
	if why := certs.ExplainError(err); why != "" {
		return &refusedError{reason: addr + ": " + why}
	}
	return err
}
