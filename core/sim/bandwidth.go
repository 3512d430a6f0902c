package sim

// A link may have limited bandwidth. A message then waits for the messages queued before it, takes
// a transmission time proportional to its size, and arrives after the link's delay. Heartbeats use
// a separate connection: they share the bandwidth but do not queue behind data (B-54).

// connectionKind identifies one of the two connections of a link. Messages are ordered only within
// a connection.
type connectionKind uint8

const (
	dataConnection connectionKind = iota
	controlConnection
	numConnectionKinds
)

// frameOverheadBytes is the overhead of a message on a link, in addition to its body or values.
const frameOverheadBytes = 40

// Sender is implemented by a Process that adapts to the capacity of its links. Before each event,
// Carries is called for every outgoing link with limited bandwidth. rate is the link's capacity in
// bytes per second, and queued is the number of bytes that are waiting to be transmitted.
type Sender interface {
	Carries(to Node, rate uint64, queued int)
}

// SetBandwidth limits the link from -> to to the given bits per second. 0 means unlimited.
func (w *World) SetBandwidth(from, to Node, bits int64) {
	w.link(from, to).bitsPerSecond = bits
	w.limitsBandwidth = w.limitsBandwidth || bits > 0
}

// connectionForMessage returns the connection of l that carries the given kind of message.
func (w *World) connectionForMessage(l *networkLink, kind uint8) connectionKind {
	if l.bitsPerSecond > 0 && w.controlMessageKinds>>kind&1 == 1 {
		return controlConnection
	}
	return dataConnection
}

// enqueueOnLink queues m for transmission on l, and returns the time until it is fully transmitted.
func (w *World) enqueueOnLink(l *networkLink, m *Message) Micros {
	if l.bitsPerSecond == 0 {
		return 0
	}
	// Round up. Otherwise a fast link could carry any number of small messages in zero time.
	takes := Micros((int64(w.messageSize(m))*8_000_000 + l.bitsPerSecond - 1) / l.bitsPerSecond)
	c := w.connectionForMessage(l, m.Kind)
	if l.busyUntil[dataConnection] <= w.Now {
		l.bytesSinceIdle = 0
	}
	l.bytesSinceIdle += w.messageSize(m)
	l.busyUntil[c] = max(l.busyUntil[c], w.Now) + takes
	// A heartbeat overtakes the queued data but still uses bandwidth, so it delays that data.
	if c == controlConnection {
		l.busyUntil[dataConnection] = max(l.busyUntil[dataConnection], w.Now) + takes
	}
	return l.busyUntil[c] - w.Now
}

// Queued returns the number of bytes waiting to be transmitted on the link from -> to.
func (w *World) Queued(from, to Node) int { return w.queuedBytes(w.link(from, to)) }

// queuedBytes returns the number of bytes waiting to be transmitted on l.
func (w *World) queuedBytes(l *networkLink) int {
	// The estimate is based on transmission times, which are rounded up to a microsecond. A fast
	// link carries kilobytes in that time, so a few small messages would appear to fill the queue.
	// To prevent that, cap the estimate at the number of bytes actually sent.
	return min(int(int64(max(l.busyUntil[dataConnection]-w.Now, 0))*l.bitsPerSecond/8_000_000),
		l.bytesSinceIdle)
}

// sendQueueFull reports whether m must be dropped because the send queue of l is full.
func (w *World) sendQueueFull(l *networkLink, m *Message) bool {
	// Never drop heartbeats, or a leader whose queue is full would appear to have failed.
	return l.bitsPerSecond > 0 && w.settings.Queue > 0 &&
		w.connectionForMessage(l, m.Kind) == dataConnection && w.queuedBytes(l) > w.settings.Queue
}

// messageSize returns the size of m on a link, in bytes.
func (w *World) messageSize(m *Message) int {
	if len(m.Body) > 0 {
		return frameOverheadBytes + len(m.Body)
	}
	return frameOverheadBytes + w.runConfig.Size(m.V) + w.runConfig.Size(m.VA)
}

// Size returns how many bytes value v takes.
func (w *World) Size(v Value) int { return w.runConfig.Size(v) }

// Size returns how many bytes value v takes.
func (p *Place) Size(v Value) int {
	size := len(p.Log.Names.Bytes(v))
	if p.Bytes != nil {
		size = max(size, p.Bytes(v))
	}
	return size
}

// reportLinkLoads calls Sender.Carries on the process at n, if it implements Sender, for each of
// its outgoing links with limited bandwidth.
func (w *World) reportLinkLoads(n Node) {
	s, ok := w.nodes[n].process.(Sender)
	if !ok {
		return
	}
	for to := range w.nodes {
		if l := w.link(n, Node(to)); l.bitsPerSecond > 0 {
			s.Carries(Node(to), uint64(l.bitsPerSecond)/8, w.queuedBytes(l))
		}
	}
}
