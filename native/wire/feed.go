package wire

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"
)

const (
	// DefaultBacklog is the default for FeedOptions.Backlog.
	DefaultBacklog = 1000
	// MaxEventBytes is the maximum size of an event in a Feed.
	MaxEventBytes = 16 << 10

	maxEventBatchBytes     = 64 << 10
	subscriberPingInterval = 10 * time.Second
	subscriberTimeout      = 10 * time.Second
	maxSubscribers         = 64
)

// ErrEventSize is returned by Publish for an event that is empty or larger than MaxEventBytes.
var ErrEventSize = errors.New("wire: event size out of bounds")

// FeedOptions configure a Feed.
type FeedOptions struct {
	// Binary sends each event as a separate binary message. Otherwise each event is a line of text,
	// published without a newline, and a message holds one or more newline-terminated lines.
	Binary  bool
	Backlog int           // number of recent events to keep
	Accept  AcceptOptions // which web pages may subscribe
	Logger  *slog.Logger  // logs failed and dropped subscribers; nil disables logging
}

// Feed is an http.Handler that broadcasts events to up to 64 read-only subscribers. A new
// subscriber receives the backlog, and then each event as it is published. All subscribers read
// from one ring buffer, so a slow subscriber does not delay the others. If its next event has been
// overwritten, it is disconnected, with a reason that includes the number of missed events. A
// subscriber therefore never sees a gap.
type Feed struct {
	opt        FeedOptions
	goroutines sync.WaitGroup

	mu           sync.Mutex
	recentEvents [][]byte
	nextEventSeq uint64 // number of the next event, from 0
	closed       bool
	subscribers  map[*subscriber]struct{}
}

// subscriber is one connection that events are sent to.
type subscriber struct {
	conn         *Conn
	nextEventSeq uint64        // number of the next event to send
	wake         chan struct{} // signaled when new events may be available
}

// NewFeed returns an empty Feed.
func NewFeed(opt FeedOptions) *Feed {
	if opt.Backlog <= 0 {
		opt.Backlog = DefaultBacklog
	}
	if opt.Logger == nil {
		opt.Logger = slog.New(slog.DiscardHandler)
	}
	return &Feed{
		opt:          opt,
		recentEvents: make([][]byte, opt.Backlog),
		subscribers:  map[*subscriber]struct{}{},
	}
}

// Publish sends a copy of event to all subscribers. It never waits for a subscriber.
func (f *Feed) Publish(event []byte) error {
	if len(event) == 0 || len(event) > MaxEventBytes {
		return fmt.Errorf("%w: %d bytes, must be between 1 and %d", ErrEventSize, len(event),
			MaxEventBytes)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	slot := &f.recentEvents[f.nextEventSeq%uint64(len(f.recentEvents))]
	*slot = append((*slot)[:0], event...)
	f.nextEventSeq++
	for s := range f.subscribers {
		select {
		case s.wake <- struct{}{}:
		default:
		}
	}
	return nil
}

// Subscribers returns how many subscribers are connected.
func (f *Feed) Subscribers() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.subscribers)
}

// Close disconnects all subscribers and waits for their handlers to return.
func (f *Feed) Close() {
	f.mu.Lock()
	f.closed = true
	var done sync.WaitGroup
	for s := range f.subscribers {
		done.Go(func() { s.conn.Close(CodeAway, "the node is stopping") })
	}
	f.mu.Unlock()
	done.Wait()
	f.goroutines.Wait()
}

// ServeHTTP accepts a subscriber, and returns when it disconnects.
func (f *Feed) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c, err := Accept(w, r, f.opt.Accept)
	if err != nil {
		f.opt.Logger.Info("cannot accept a subscriber", "remote", r.RemoteAddr, "why", err)
		return
	}
	defer c.Cut()
	s, ok := f.subscribe(c)
	if !ok {
		c.Close(CodeTryLater, "too many subscribers, or the node is stopping")
		return
	}
	defer f.unsubscribe(s)
	go s.waitForClientDisconnect()
	go s.pingLoop()
	if err := f.serveSubscriber(s); err != nil {
		f.opt.Logger.Info("subscriber disconnected", "remote", r.RemoteAddr, "why", err)
	}
}

func (f *Feed) subscribe(c *Conn) (*subscriber, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed || len(f.subscribers) == maxSubscribers {
		return nil, false
	}
	s := &subscriber{conn: c, wake: make(chan struct{}, 1)}
	s.wake <- struct{}{}
	if n := uint64(len(f.recentEvents)); f.nextEventSeq > n {
		s.nextEventSeq = f.nextEventSeq - n
	}
	f.subscribers[s] = struct{}{}
	f.goroutines.Add(1)
	return s, true
}

func (f *Feed) unsubscribe(s *subscriber) {
	f.mu.Lock()
	delete(f.subscribers, s)
	f.mu.Unlock()
	f.goroutines.Done()
}

// serveSubscriber sends events to a subscriber until it disconnects or falls too far behind.
func (f *Feed) serveSubscriber(s *subscriber) error {
	var buf []byte
	for {
		select {
		case <-s.conn.ctx.Done():
			return nil
		case <-s.wake:
		}

		for {
			var missed uint64
			buf, missed = f.nextMessage(s, buf[:0])
			if missed > 0 {
				reason := fmt.Sprintf("too slow: %d events were missed", missed)
				s.conn.Close(CodeTryLater, reason)
				return errors.New(reason)
			}

			if len(buf) == 0 {
				break
			}
			if err := s.send(buf, !f.opt.Binary); err != nil {
				return err
			}
		}
	}
}

// send writes one message, and cuts the connection if that takes too long.
func (s *subscriber) send(msg []byte, text bool) error {
	late := time.AfterFunc(subscriberTimeout, s.conn.cancel)
	defer late.Stop()
	return s.conn.Write(msg, text)
}

// nextMessage appends the subscriber's next message to buf, or nothing if the subscriber is up to
// date. If its next events have been overwritten, nextMessage returns how many it missed.
func (f *Feed) nextMessage(s *subscriber, buf []byte) (_ []byte, missed uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := uint64(len(f.recentEvents))
	if f.nextEventSeq > n && s.nextEventSeq < f.nextEventSeq-n {
		return buf, f.nextEventSeq - n - s.nextEventSeq
	}
	for s.nextEventSeq < f.nextEventSeq {
		event := f.recentEvents[s.nextEventSeq%n]
		if len(buf) > 0 && (f.opt.Binary || len(buf)+len(event) >= maxEventBatchBytes) {
			break
		}
		buf = append(buf, event...)
		if !f.opt.Binary {
			buf = append(buf, '\n')
		}
		s.nextEventSeq++
	}
	return buf, 0
}

// waitForClientDisconnect waits for the subscriber to disconnect. Subscribers must not send
// anything, so an incoming message also ends the connection.
func (s *subscriber) waitForClientDisconnect() {
	if _, _, err := s.conn.Read(nil); err == nil {
		s.conn.Close(CodeRefused, "this feed does not accept messages")
	}
	s.conn.cancel()
}

// pingLoop keeps the connection open and notices when the other end is gone.
func (s *subscriber) pingLoop() {
	every := time.NewTicker(subscriberPingInterval)
	defer every.Stop()
	for {
		select {
		case <-s.conn.ctx.Done():
			return
		case <-every.C:
			if s.conn.Ping(subscriberTimeout) != nil {
				return
			}
		}
	}
}
