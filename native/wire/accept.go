package wire

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"
)

// ServeHTTP takes the connection of a node that dials this one, and returns when it ends.
func (t *Peers) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !t.countIn() {
		t.count.full.Add(1)
		http.Error(w, "too many connections, or the node stops", http.StatusServiceUnavailable)
		return
	}
	defer t.countOut()
	c, err := Accept(w, r, AcceptOptions{ReadLimit: maxHelloBytes, Protocols: t.protocols})
	if err != nil {
		t.cfg.Logger.Info("no peer connection", "remote", r.RemoteAddr, "why", err)
		return
	}
	if !t.track(c) {
		c.Cut()
		return
	}
	defer t.untrack(c)
	for i := range t.peers {
		if p := t.peers[i].Load(); p != nil && versionOf(c.protocol()) > firstVersion {
			p.expect()
		}
	}
	hello, ok := t.handshake(c, r.RemoteAddr)
	if !ok {
		return
	}
	defer t.forget(&hello, c)
	var beside sync.WaitGroup
	beside.Go(func() { t.ping(c, hello.Purpose, func(time.Duration) {}) })
	err = t.read(c, hello)
	c.cancel()
	beside.Wait()
	if said := (*ClosedError)(nil); errors.As(err, &said) && said.Code == CodeRefused {
		t.count.rejected.Add(1)
	}
	t.cfg.Logger.Info("peer is gone", "node", hello.Node, "remote", r.RemoteAddr, "why", err)
}

// countIn counts a connection of another node in, if there is room.
func (t *Peers) countIn() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closing || t.withdrawn != "" || t.inboundCount == maxInbound {
		return false
	}
	t.inboundCount++
	t.work.Add(1)
	return true
}

// countOut is the end of what countIn began.
func (t *Peers) countOut() {
	t.mu.Lock()
	t.inboundCount--
	t.mu.Unlock()
	t.work.Done()
}

// handshake is that of the end that was dialed.
func (t *Peers) handshake(c *Conn, remote string) (Hello, bool) {
	late := time.AfterFunc(t.cfg.Timeout, c.Cut)
	defer late.Stop()
	b, _, err := c.Read(nil)
	if err != nil {
		t.cfg.Logger.Info("no hello", "remote", remote, "why", err)
		return Hello{}, false
	}
	mine := t.cfg.Hello()
	hello, err := DecodeHello(b)
	mine.Version, mine.Purpose = hello.Version, hello.Purpose
	hello.Certificate = c.certificate
	if err == nil {
		err = t.judge(&mine, &hello)
	}
	if err == nil {
		err = t.admit(c, hello)
	}
	if err != nil {
		t.refuse(c, remote, hello, err)
		return Hello{}, false
	}
	c.setReadLimit(t.maxFrame)
	if err := c.Write(mine.AppendTo(nil), false); err != nil {
		t.forget(&hello, c)
		return Hello{}, false
	}
	t.count.accepted.Add(1)
	if p := t.peers[hello.Node].Load(); p != nil {
		p.noteCall()
	}
	if t.cfg.OnHello != nil && hello.Purpose != ForBulk {
		t.cfg.OnHello(hello)
	}
	return hello, true
}

// judge admits or refuses the other end.
func (t *Peers) judge(mine, theirs *Hello) error {
	if err := mine.Check(theirs); err != nil {
		return err
	}
	if t.cfg.Judge == nil {
		return nil
	}
	return t.cfg.Judge(*theirs)
}

// refuse tells the other end, the log and the counter. A node that is refused dials again and
// again, so the log warns once for each reason. Bytes that are no hello, as of a port scan, are no
// warning.
func (t *Peers) refuse(c *Conn, remote string, hello Hello, why error) {
	t.count.refused.Add(1)
	level := slog.LevelDebug
	if errors.Is(why, errHello) {
		level = slog.LevelInfo
	} else if t.isNewRefusal(hello.Node, why.Error()) {
		level = slog.LevelWarn
	}
	t.cfg.Logger.Log(t.ctx, level, "peer refused", "node", hello.Node, "life", hello.Life,
		"remote", remote, "why", why)
	// A node of version 2 does not know CodeDuplicate, and would dial again as after any failure.
	code := CodeRefused
	if twice := (*duplicateError)(nil); errors.As(why, &twice) && hello.Version > firstVersion {
		code = CodeDuplicate
	}
	c.Close(code, why.Error())
}

// isNewRefusal notes why a node is refused, and reports whether the last refusal had another
// reason.
func (t *Peers) isNewRefusal(node uint8, why string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.refusals[node] == why {
		return false
	}
	t.refusals[node] = why
	return true
}

// admit makes c the connection of its node. A node that dials again replaces its own connection,
// but not that of another disk or process, which would be a second node under the same name.
func (t *Peers) admit(c *Conn, hello Hello) error {
	if err := t.claim(c, &hello, false); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	name := inbound{hello.Node, hello.Purpose}
	// The node dialed again because it gave up the old connection, which may not know it yet.
	if old, found := t.inbound[name]; found {
		old.cancel()
	}
	t.inbound[name] = c
	delete(t.refusals, hello.Node)
	return nil
}

// forget ends what admit began, unless the node has dialed again.
func (t *Peers) forget(hello *Hello, c *Conn) {
	t.unclaim(hello.Node, c)
	t.mu.Lock()
	defer t.mu.Unlock()
	if name := (inbound{hello.Node, hello.Purpose}); t.inbound[name] == c {
		delete(t.inbound, name)
	}
}

// read hands on what comes over a connection until it ends. A frame that cannot be read ends it:
// after a frame that was changed on the way, the next may begin anywhere.
func (t *Peers) read(c *Conn, hello Hello) error {
	defer c.cancel()
	deliver := func(msg []byte) { t.cfg.Receive(hello.Node, hello.Life, msg) }
	var buf []byte
	for {
		var text bool
		var err error
		if buf, text, err = c.Read(buf); err != nil {
			if said := (*ClosedError)(nil); errors.As(err, &said) {
				t.onClosed(said)
			}
			return err
		}
		count, err := checkFrame(buf)
		if err == nil && text {
			err = fmt.Errorf("%w: text", errFrame)
		}
		if err != nil {
			t.count.garbage.Add(1)
			t.cfg.Logger.Warn("garbage from peer", "node", hello.Node, "why", err)
			c.Close(CodeGarbage, err.Error())
			return err
		}
		t.count.frames.Add(1)
		t.count.messages.Add(uint64(count))
		t.count.bytes.Add(uint64(len(buf)))
		eachMessage(buf, deliver)
		if t.cfg.OnFrame != nil {
			t.cfg.OnFrame(hello.Purpose)
		}
	}
}

// ping asks the other end for a sign of life until the connection ends or no sign comes. On a
// connection for data the answer may wait behind a large message: there, any byte that moved is a
// sign of life as well.
func (t *Peers) ping(c *Conn, purpose Purpose, measured func(time.Duration)) error {
	every := time.NewTicker(t.cfg.PingEvery)
	defer every.Stop()
	for {
		select {
		case <-c.ctx.Done():
			return nil
		case <-every.C:
		}
		begin, moved := time.Now(), c.activity.Load()
		err := c.roundTrip(t.cfg.Timeout)
		switch {
		case err == nil:
			measured(time.Since(begin))
		case c.ctx.Err() != nil:
			return nil // it was ended meanwhile
		case purpose != ForBulk || c.activity.Load() == moved:
			c.cancel()
			return fmt.Errorf("wire: no sign of life: %w", err)
		}
	}
}
