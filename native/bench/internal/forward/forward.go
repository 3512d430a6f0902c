// Package forward relays TCP connections at a limited rate and with a delay, as a slow link would.
// The package does not model packet loss, the TCP handshake or congestion control.
package forward

import (
	"bytes"
	"context"
	"net"
	"sync"
	"time"
)

const (
	// maxChunkBytes is the maximum size of one read from a sender.
	maxChunkBytes = 8 << 10
	// maxChunksInFlight bounds the data in flight in one direction of a connection to 8 MiB. A link
	// of 100 Mbit/s with a delay of 80 ms holds 1 MB.
	maxChunksInFlight = 1024
	// readAheadTime is how long before the simulated link becomes free the relay reads more data
	// from a sender. Without this head start, the link would be idle whenever a sleep ends late,
	// and would not reach its rate.
	readAheadTime = 10 * time.Millisecond
)

// A Wire carries data in one direction. All connections that use it share its rate. The zero value
// has no rate limit and no delay.
type Wire struct {
	mu            sync.Mutex
	mbitPerSecond int
	delay         time.Duration
	busyUntil     time.Time // when all accepted data will have been sent
	bytesCarried  int
}

// Set changes the rate, in Mbit/s, and the one-way delay. A rate of 0 means no limit.
func (w *Wire) Set(mbit int, delay time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mbitPerSecond = mbit
	w.delay = delay
}

// Carried returns the number of bytes that the wire has accepted.
func (w *Wire) Carried() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.bytesCarried
}

// reserveBandwidth accepts n bytes, and returns when they will have been sent and when they will
// arrive.
func (w *Wire) reserveBandwidth(n int) (sent, arrival time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now := time.Now(); w.busyUntil.Before(now) {
		w.busyUntil = now
	}
	if w.mbitPerSecond > 0 {
		transfer := time.Duration(8*n) * time.Microsecond / time.Duration(w.mbitPerSecond)
		w.busyUntil = w.busyUntil.Add(transfer)
	}
	w.bytesCarried += n
	return w.busyUntil, w.busyUntil.Add(w.delay)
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

type delayedChunk struct {
	data        []byte
	arrivalTime time.Time
}

// relay relays data from one connection to the other. It shrinks the socket's receive buffer, so
// that the sender is slowed down to the wire's rate, as it would be on a real slow link.
func (w *Wire) relay(from, to net.Conn) {
	if tcp, ok := from.(*net.TCPConn); ok {
		_ = tcp.SetReadBuffer(32 << 10)
	}

	way := make(chan delayedChunk, maxChunksInFlight)
	var arriving sync.WaitGroup
	arriving.Go(func() {
		defer from.Close()
		defer to.Close()
		for p := range way {
			time.Sleep(time.Until(p.arrivalTime))
			if _, err := to.Write(p.data); err != nil {
				break
			}
		}
		for range way { // drain the channel so that the reading loop does not block
		}
	})

	buffer := make([]byte, maxChunkBytes)
	for {
		n, err := from.Read(buffer)
		if n > 0 {
			sent, arrival := w.reserveBandwidth(n)
			way <- delayedChunk{bytes.Clone(buffer[:n]), arrival}
			time.Sleep(time.Until(sent) - readAheadTime)
		}
		if err != nil {
			break
		}
	}

	close(way)
	arriving.Wait()
}
