// Package forward relays TCP connections at a limited rate and with a delay, as a slow link would.
// It does not model packet loss, the TCP handshake or congestion control.
package forward

import (
	"bytes"
	"context"
	"net"
	"sync"
	"time"
)

const (
	// pieceBytes is the maximum size of one read from a sender.
	pieceBytes = 8 << 10
	// maxPieces bounds the data in flight in one direction of a connection to 8 MiB. A link of
	// 100 Mbit/s with a delay of 80 ms holds 1 MB.
	maxPieces = 1024
	// readAhead is how long before the simulated link becomes free the relay reads more data from a
	// sender. Without this head start, the link would be idle whenever a sleep ends late, and would
	// not reach its rate.
	readAhead = 10 * time.Millisecond
)

// A Wire carries data in one direction. All connections that use it share its rate. The zero value
// has no rate limit and no delay.
type Wire struct {
	mu      sync.Mutex
	mbit    int
	delay   time.Duration
	idleAt  time.Time // when all accepted data will have been sent
	carried int
}

// Set changes the rate, in Mbit/s, and the one-way delay. A rate of 0 means no limit.
func (w *Wire) Set(mbit int, delay time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mbit, w.delay = mbit, delay
}

// Carried returns the number of bytes that the wire has accepted.
func (w *Wire) Carried() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.carried
}

// reserve accepts n bytes, and returns when they will have been sent and when they will arrive.
func (w *Wire) reserve(n int) (sent, arrival time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now := time.Now(); w.idleAt.Before(now) {
		w.idleAt = now
	}
	if w.mbit > 0 {
		w.idleAt = w.idleAt.Add(time.Duration(8*n) * time.Microsecond / time.Duration(w.mbit))
	}
	w.carried += n
	return w.idleAt, w.idleAt.Add(w.delay)
}

// A Route chooses the wires for an accepted connection: in carries data from the dialer, and out
// carries data back to it. If either is nil, the connection is closed.
type Route func(net.Conn) (in, out *Wire)

// Listen accepts connections at the address from, and relays them to the address to until ctx is
// done.
func Listen(ctx context.Context, from, to string, route Route) error {
	var config net.ListenConfig
	l, err := config.Listen(ctx, "tcp", from)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { l.Close() })
	go func() {
		for {
			a, err := l.Accept()
			if err != nil {
				return
			}
			go relayConnection(ctx, a, to, route)
		}
	}()
	return nil
}

func relayConnection(ctx context.Context, a net.Conn, to string, route Route) {
	defer a.Close()
	var dialer net.Dialer
	b, err := dialer.DialContext(ctx, "tcp", to)
	if err != nil {
		return
	}
	defer b.Close()
	in, out := route(a)
	if in == nil || out == nil {
		return
	}
	end := context.AfterFunc(ctx, func() { a.Close(); b.Close() })
	defer end()
	var both sync.WaitGroup
	both.Go(func() { in.relay(a, b) })
	both.Go(func() { out.relay(b, a) })
	both.Wait()
}

type piece struct {
	data    []byte
	arrival time.Time
}

// relay relays data from one connection to the other. It shrinks the socket's receive buffer, so
// that the sender is slowed down to the wire's rate, as it would be on a real slow link.
func (w *Wire) relay(from, to net.Conn) {
	if tcp, ok := from.(*net.TCPConn); ok {
		_ = tcp.SetReadBuffer(32 << 10)
	}
	way := make(chan piece, maxPieces)
	var arriving sync.WaitGroup
	arriving.Go(func() {
		defer from.Close()
		defer to.Close()
		for p := range way {
			time.Sleep(time.Until(p.arrival))
			if _, err := to.Write(p.data); err != nil {
				break
			}
		}
		for range way { // drain the channel so that the reading loop does not block
		}
	})
	buffer := make([]byte, pieceBytes)
	for {
		n, err := from.Read(buffer)
		if n > 0 {
			sent, arrival := w.reserve(n)
			way <- piece{bytes.Clone(buffer[:n]), arrival}
			time.Sleep(time.Until(sent) - readAhead)
		}
		if err != nil {
			break
		}
	}
	close(way)
	arriving.Wait()
}
