package sim

// A link may carry only so much. Then a message takes its size to be put on it, behind those that
// wait there, and the delay of the link after that. Signs of life have a connection of their own:
// they share the link, and do not wait for data (B-54).

// Connection is one of those between two nodes: each is in order, in itself.
type connection uint8

const (
	forData connection = iota
	forSigns
	connections
)

// frameBytes is what a message takes beside its body, or beside its values.
const frameBytes = 40

// Sender is implemented by a Process that minds what its links carry. It is told before each event,
// of every link that has a bandwidth: how many bytes a second it carries, and how many of those
// that were sent to that node are not on it yet.
type Sender interface {
	Carries(to Node, rate uint64, queued int)
}

// SetBandwidth lets from -> to carry so many bits a second; 0: any number.
func (w *World) SetBandwidth(from, to Node, bits int64) {
	w.link(from, to).bits = bits
	w.narrow = w.narrow || bits > 0
}

// connection returns by which of the connections of l a kind of message goes.
func (w *World) connection(l *link, kind uint8) connection {
	if l.bits > 0 && w.signs>>kind&1 == 1 {
		return forSigns
	}
	return forData
}

// put puts m on its link, behind what waits there, and returns how long that takes.
func (w *World) put(l *link, m *Message) Micros {
	if l.bits == 0 {
		return 0
	}
	// Rounded up: a message that took no time would let a fast link carry any number at once.
	takes := Micros((int64(w.size(m))*8_000_000 + l.bits - 1) / l.bits)
	c := w.connection(l, m.Kind)
	if l.busy[forData] <= w.Now {
		l.burst = 0
	}
	l.burst += w.size(m)
	l.busy[c] = max(l.busy[c], w.Now) + takes
	// Signs overtake data on the same link: without this line they would take no time from it.
	if c == forSigns {
		l.busy[forData] = max(l.busy[forData], w.Now) + takes
	}
	return l.busy[c] - w.Now
}

// Queued returns how many bytes wait to be put on from -> to.
func (w *World) Queued(from, to Node) int { return w.queued(w.link(from, to)) }

// queued returns how many bytes wait to be put on l.
func (w *World) queued(l *link) int {
	// Each message takes at least a microsecond. On a fast link that is the time for kilobytes, so
	// going by time alone, a few small messages would fill the queue.
	return min(int(int64(max(l.busy[forData]-w.Now, 0))*l.bits/8_000_000), l.burst)
}

// full reports whether l has no room for m: its sender keeps only so much.
func (w *World) full(l *link, m *Message) bool {
	// Only data is dropped: otherwise a leader whose queue is full would look dead.
	return l.bits > 0 && w.settings.Queue > 0 && w.connection(l, m.Kind) == forData &&
		w.queued(l) > w.settings.Queue
}

// size returns how many bytes m is on a link.
func (w *World) size(m *Message) int {
	if len(m.Body) > 0 {
		return frameBytes + len(m.Body)
	}
	return frameBytes + w.place.Size(m.V) + w.place.Size(m.VA)
}

// Size returns how many bytes value v takes.
func (w *World) Size(v Value) int { return w.place.Size(v) }

// Size returns how many bytes value v takes.
func (p *Place) Size(v Value) int {
	size := len(p.Log.Names.Bytes(v))
	if p.Bytes != nil {
		size = max(size, p.Bytes(v))
	}
	return size
}

// tellLinks tells the process at n what its links carry.
func (w *World) tellLinks(n Node) {
	s, ok := w.nodes[n].proc.(Sender)
	if !ok {
		return
	}
	for to := range w.nodes {
		if l := w.link(n, Node(to)); l.bits > 0 {
			s.Carries(Node(to), uint64(l.bits)/8, w.queued(l))
		}
	}
}
