package sim

import (
	"bytes"
	"errors"
	"math"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/wire"
)

// laneBytes is the size of a link's backlog above which low-priority (bulk) messages are dropped.
// As in package wire, a whole window of commands always fits.
const laneBytes = 1 << 20

// A link is the one-way network path from one machine to another.
type link struct {
	cut       bool
	delay     time.Duration // added to the normal latency, Plan.LinkTime
	busyUntil time.Duration // when the link will have finished sending its queued data
}

// network implements base.Network with the same guarantees as package wire. Each process dials
// every peer and sends only on the connections that it dialed. Messages may be lost, but those in
// the same lane (priority class) arrive in order.
type network struct {
	p      *Process
	cfg    wire.Config
	peers  [paxos.MaxNodes]*connection
	closed bool
	// inbound is the newest connection from each node. Messages on older ones are dropped.
	inbound [paxos.MaxNodes]*session
}

// A connection is the dialing side's state for one peer. It persists across reconnections.
type connection struct {
	to      paxos.NodeID
	session *session // nil while the peer is down
	backoff time.Duration
	refusal string
	queued  [][]byte
	arrival [2]time.Duration // when the latest message of each priority arrives
}

// A session is one established connection. It lasts from a handshake until either end closes it.
type session struct {
	from, to                *network
	localHello, remoteHello wire.Hello
}

// NewNetwork implements base.Env.
func (p *Process) NewNetwork(c wire.Config) (base.Network, error) {
	p.network = &network{p: p, cfg: c}
	return p.network, nil
}

// Connect ignores the address, because a simulated machine never changes its address.
func (n *network) Connect(node uint8, _ string) error {
	if n.peers[node] == nil {
		c := &connection{to: paxos.NodeID(node)}
		n.peers[node] = c
		n.redial(c)
	}
	return nil
}

func (n *network) Offer(node uint8, url string) error { return n.Connect(node, url) }

func (n *network) Disconnect(node uint8) { n.peers[node] = nil }

// redial drops the current session and dials again, with the same exponential backoff as package
// wire.
func (n *network) redial(c *connection) {
	w := n.p.w
	pause := w.Between(c.backoff/2, c.backoff) + 3*w.messageDelay(n.p.ID(), c.to)
	c.session, c.queued = nil, nil
	c.backoff = min(max(2*c.backoff, 50*time.Millisecond), 2*time.Second)
	w.schedule(n.p, pause, func() {
		if n.peers[c.to] == c && !n.closed && !n.handshake(c) {
			n.redial(c)
		}
	})
}

func (n *network) handshake(c *connection) bool {
	w, from := n.p.w, n.p.ID()
	other := w.runningProcess(c.to)
	if other == nil || other.paused || other.network.closed || w.partitioned(from, c.to) {
		c.refusal = ""
		return false
	}
	s := &session{from: n, to: other.network, localHello: n.hello(),
		remoteHello: other.network.hello()}
	if err := s.to.admit(&s.remoteHello, &s.localHello); err != nil {
		c.refusal = err.Error()
		return false
	}
	s.to.cfg.OnHello(s.localHello)
	if err := n.admit(&s.localHello, &s.remoteHello); err != nil {
		c.refusal = err.Error()
		return false
	}
	n.cfg.OnHello(s.remoteHello)
	c.session, c.backoff, c.refusal, s.to.inbound[from] = s, 0, "", s
	w.history.recordHello(&s.localHello)
	return true
}

func (n *network) hello() wire.Hello {
	h := n.cfg.Hello()
	if h.Version = wire.Version; n.p.w.Plan.Older && h.Node == 1 {
		h.Messages = 0
	} else if n.p.w.Plan.unpaired {
		h.Messages = 1
	}
	return h
}

func (n *network) admit(mine, theirs *wire.Hello) error {
	if err := errors.Join(mine.Check(theirs), n.cfg.Judge(*theirs)); err != nil {
		return err
	}
	// Admit refuses a peer whose disk has lost acknowledged records. That is a bug unless the peer
	// could not detect the loss itself.
	if err := n.cfg.Admit(*theirs); err != nil {
		w := n.p.w
		if m := w.machines[theirs.Node]; m.restored {
			m.refusal = err
		} else if !w.excuseLoss(m, math.MaxUint64) {
			w.Fail("refused", "node %d refused a peer whose disk needs no replacement: %v",
				n.p.ID(), err)
		}
		return err
	}
	return nil
}

func (n *network) Send(to uint8, lane wire.Lane, msg []byte) error {
	if lane == wire.Bulk {
		defer n.Flush(to)
		return n.Queue(to, msg)
	}
	if n.peers[to] == nil {
		return wire.ErrNoPeer
	}
	n.transmit(n.peers[to], lane, [][]byte{bytes.Clone(msg)})
	return nil
}

func (n *network) Queue(to uint8, msg []byte) error {
	c := n.peers[to]
	if c == nil {
		return wire.ErrNoPeer
	}
	c.queued = append(c.queued, bytes.Clone(msg))
	return nil
}

func (n *network) Flush(to uint8) {
	if c := n.peers[to]; c != nil && len(c.queued) > 0 {
		n.transmit(c, wire.Bulk, c.queued)
		c.queued = nil
	}
}

// transmit sends messages as one frame.
func (n *network) transmit(c *connection, lane wire.Lane, messages [][]byte) {
	w, from, s, size := n.p.w, n.p.ID(), c.session, 0
	l := &w.links[from][c.to]
	if s == nil || n.p.dead || l.cut || !w.healed && w.Plan.Loss > 0 && w.Chance(w.Plan.Loss) {
		return
	}
	for _, m := range messages {
		size += len(m)
		w.hashBytes(m)
	}
	leaves, purpose := w.now, wire.ForUrgent
	if lane == wire.Bulk {
		if purpose = wire.ForBulk; n.Backlog(uint8(c.to)).Bytes >
			max(laneBytes, w.Plan.Limits.WindowBytes) {
			return
		}
		if rate := w.Plan.Bandwidth; rate > 0 {
			takes := time.Duration(size) * time.Second / time.Duration(rate)
			l.busyUntil = max(l.busyUntil, w.now) + takes
			leaves = l.busyUntil
		}
	}
	c.arrival[lane] = max(c.arrival[lane], leaves+w.messageDelay(from, c.to))
	w.schedule(s.to.p, c.arrival[lane]-w.now, func() {
		if s.to.inbound[from] != s || s.to.closed {
			return
		}
		for _, m := range messages {
			s.to.cfg.Receive(uint8(from), s.localHello.Life, m)
		}
		s.to.cfg.OnFrame(purpose)
	})
}

func (n *network) Backlog(to uint8) wire.Backlog {
	w := n.p.w
	rate, busy := w.Plan.Bandwidth, w.links[n.p.ID()][to].busyUntil-w.now
	if rate == 0 || n.peers[to] == nil {
		return wire.Backlog{}
	}
	return wire.Backlog{Bytes: int(max(busy, 0) * time.Duration(rate) / time.Second),
		PerSecond: float64(rate)}
}

func (n *network) Status() (all []wire.PeerStatus) {
	for id, c := range n.peers {
		if c == nil {
			continue
		}
		s := wire.PeerStatus{Node: uint8(id), Refused: c.refusal != "", Why: c.refusal}
		if c.session != nil {
			s.Up, s.Data, s.Hello = true, true, c.session.remoteHello
			s.RTT = n.p.w.roundTrip(n.p.ID(), c.to)
		}
		all = append(all, s)
	}
	return all
}

func (n *network) Stats() wire.Stats { return wire.Stats{} }

// Refresh ends all sessions of this process, both outbound and inbound.
func (n *network) Refresh() {
	for id, c := range n.peers {
		if c != nil && c.session != nil {
			n.redial(c)
		}
		if s := n.inbound[id]; s != nil {
			s.breakAfter(n.p.w.messageDelay(n.p.ID(), paxos.NodeID(id)), func() bool {
				return true
			})
		}
	}
}

func (n *network) Close() {
	n.closed = true
	n.Refresh()
}

// breakAfter waits for d and then, if broken returns true, makes the dialer drop the session and
// redial.
func (s *session) breakAfter(d time.Duration, broken func() bool) {
	n := s.from
	n.p.w.schedule(n.p, d, func() {
		if c := n.peers[s.to.p.ID()]; c != nil && c.session == s && broken() {
			n.redial(c)
		}
	})
}

// timeOut simulates the ping timeout. When the timeout expires, it breaks each incoming connection
// whose dialer still cannot hear this process.
func (n *network) timeOut(silent func(dialer paxos.NodeID) bool) {
	for id, s := range n.inbound {
		if s != nil {
			s.breakAfter(wire.DefaultTimeout, func() bool { return silent(paxos.NodeID(id)) })
		}
	}
}

// messageDelay returns a random latency for one message.
func (w *World) messageDelay(from, to paxos.NodeID) time.Duration {
	return w.Between(w.Plan.LinkTime/2, w.Plan.LinkTime) + w.links[from][to].delay
}

// roundTrip returns the mean time of a ping.
func (w *World) roundTrip(a, b paxos.NodeID) time.Duration {
	return w.Plan.LinkTime*3/2 + w.links[a][b].delay + w.links[b][a].delay
}

// partitioned reports whether the link is cut in either direction, so that no connection can be
// made.
func (w *World) partitioned(a, b paxos.NodeID) bool {
	return w.links[a][b].cut || w.links[b][a].cut
}
