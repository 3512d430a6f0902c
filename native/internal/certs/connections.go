package certs

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// pollInterval is how often Watch reads the files.
const pollInterval = time.Second

// These variables belong to the process rather than to a Keeper, because the code that dials peers
// and witnesses receives only a tls.Config. Each connection is checked with its own configuration.
var (
	listsLoaded atomic.Uint64 // counts the revocation lists that have taken effect
	openConns   sync.Map      // its keys have the type *revocableConn
)

// revocableConn is the connection below a TLS connection that a revocation may have to close.
type revocableConn struct {
	net.Conn
	verify    func() error
	checkedAt atomic.Uint64 // the value of listsLoaded before the last verification
}

// Close implements net.Conn.
func (c *revocableConn) Close() error {
	openConns.Delete(c)
	return c.Conn.Close()
}

// Handshake establishes TLS on a connection. side is tls.Client or tls.Server. If cfg verifies the
// other end with a Keeper, [Keeper.Watch] closes the connection when that end is revoked.
func Handshake(ctx context.Context, side func(net.Conn, *tls.Config) *tls.Conn, plain net.Conn,
	cfg *tls.Config) (*tls.Conn, error) {
	c := &revocableConn{Conn: plain}
	c.checkedAt.Store(listsLoaded.Load()) // a new list may take effect during the handshake
	secure := side(c, cfg)
	err := secure.HandshakeContext(ctx)
	if err == nil && cfg.VerifyConnection != nil && c.checkedAt.Load() > 0 {
		state := secure.ConnectionState()
		c.verify = func() error { return cfg.VerifyConnection(state) }
		openConns.Store(c, nil)
	}
	return secure, err
}

// Watch keeps rereading the files of k and of the Keepers that were opened with it, and closes the
// connections of revoked certificates. It returns when done is closed.
func (k *Keeper) Watch(done <-chan struct{}) {
	for {
		select {
		case <-done:
			return
		case <-time.After(pollInterval):
			k.closeRevoked()
		}
	}
}

func (k *Keeper) closeRevoked() {
	k.reload()
	loaded := listsLoaded.Load()
	closed := 0
	for key := range openConns.Range {
		// Other errors do not count. Revoking a client must not disconnect peers whose certificates
		// have expired, because they could not reconnect.
		c := key.(*revocableConn)
		if c.checkedAt.Swap(loaded) != loaded && errors.Is(c.verify(), errRevoked) {
			_ = c.Close() // its owner gets an error from the next read or write
			closed++
		}
	}
	if closed > 0 {
		k.log.Warn("closed the connections of revoked certificates", "connections", closed)
	}
}
