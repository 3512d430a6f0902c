package request

import (
	"container/heap"
	"iter"

	"github.com/synodlab/synod/core/paxos"
)

// In addition to its own bytes, a command needs about commandOverheadBytes on a link or in the log,
// and commandMemoryBytes of memory while it waits.
const commandOverheadBytes, commandMemoryBytes = 128, 1 << 10

// A fairQueue holds the commands that wait to be proposed or forwarded, and decides which is next:
//
//  1. Urgent commands go first.
//  2. Retries and the state machine's own commands follow.
//  3. The nodes then take turns by bytes, and the commands of each peer stay in order.
//  4. In this node's turn, its clients' connections take turns by cost.
//
// The zero value is an empty queue.
type fairQueue struct {
	count int
	// Commands with an ID have lines of their own. A command that waits for a sequence number must
	// not block them, because only their answers can free one.
	urgentWithID, urgent, aheadWithID, ahead line

	delayed line // commands that are not offered until resume is called

	peers        [paxos.MaxNodes]line
	waitingPeers paxos.NodeSet
	// served counts the bytes that each node has been served, with this node at index 0. A node
	// that has been idle starts at lastServed, so it cannot save up its turns.
	served     [paxos.MaxNodes]int64
	lastServed int64

	clients     map[any]*line // by Sender.Connection; only those with waiting commands
	turns       lineHeap
	spareLines  []*line
	clientBytes int
	// share is the cost that each connection would have been served by now, if all were served
	// at the same rate. This is the virtual time of weighted fair queueing.
	share int64
}

// A line is a list of commands in order of arrival.
type line struct {
	first, last *Proposal
	bytes       int // the memory of the commands

	// The remaining fields are used only for the line of a client.
	isClient   bool
	connection any
	served     int64 // comparable to fairQueue.share
	heapIndex  int
}

func (l *line) push(p *Proposal) {
	p.line = l
	p.prev = l.last
	p.next = nil
	if l.last == nil {
		l.first = p
	} else {
		l.last.next = p
	}
	l.last = p
	l.bytes = l.bytes + p.memory()
}

func (l *line) remove(p *Proposal) {
	if p.prev == nil {
		l.first = p.next
	} else {
		p.prev.next = p.next
	}
	if p.next == nil {
		l.last = p.prev
	} else {
		p.next.prev = p.prev
	}
	p.line = nil
	p.prev = nil
	p.next = nil
	l.bytes = l.bytes - p.memory()
}

// addFromClient queues a new command of this node's client with the given connection.
func (q *fairQueue) addFromClient(p *Proposal, connection any) {
	if len(q.turns) == 0 {
		q.served[0] = max(q.served[0], q.lastServed)
	}
	q.count++
	q.clientBytes = q.clientBytes + p.memory()
	if l := q.clients[connection]; l != nil {
		l.push(p)
		return
	}
	var l *line
	if n := len(q.spareLines); n > 0 {
		l = q.spareLines[n-1]
		q.spareLines = q.spareLines[:n-1]
	} else {
		l = new(line)
	}
	if q.clients == nil {
		q.clients = map[any]*line{}
	}
	*l = line{isClient: true, connection: connection, served: q.share}
	q.clients[connection] = l
	l.push(p)
	heap.Push(&q.turns, l)
}

// addFromPeer queues a command that a peer has forwarded.
func (q *fairQueue) addFromPeer(p *Proposal) {
	if !q.waitingPeers.Has(p.from) {
		q.waitingPeers = q.waitingPeers.With(p.from)
		q.served[p.from] = max(q.served[p.from], q.lastServed)
	}
	q.count++
	q.peers[p.from].push(p)
}

// addAhead queues a command that does not have to wait for a turn.
func (q *fairQueue) addAhead(p *Proposal) {
	q.count++
	switch hasID := p.id.Client != 0; {
	case p.urgent && hasID:
		q.urgentWithID.push(p)
	case p.urgent:
		q.urgent.push(p)
	case hasID:
		q.aheadWithID.push(p)
	default:
		q.ahead.push(p)
	}
}

// priorityLines returns the lines that wait for no turn, in the order in which they are served.
func (q *fairQueue) priorityLines() [4]*line {
	return [...]*line{&q.urgentWithID, &q.urgent, &q.aheadWithID, &q.ahead}
}

// delay sets a command aside until the next call of resume.
func (q *fairQueue) delay(p *Proposal) {
	q.remove(p)
	q.count++
	q.delayed.push(p)
}

// resume queues the delayed commands again.
func (q *fairQueue) resume() {
	for p := q.delayed.first; p != nil; p = q.delayed.first {
		q.remove(p)
		q.addAhead(p)
	}
}

// next returns the command whose turn it is, or nil. It passes over a line of this node's commands
// if the first of them is not ready.
func (q *fairQueue) next(ready func(*Proposal) bool) (p *Proposal) {
	for _, l := range q.priorityLines() {
		if l.first != nil && ready(l.first) {
			return l.first
		}
	}
	if len(q.turns) > 0 && ready(q.turns[0].first) {
		p = q.turns[0].first
	}
	for id := q.waitingPeers.Next(0); id != paxos.NoNode; id = q.waitingPeers.Next(id + 1) {
		if p == nil || q.served[id] < q.served[p.from] {
			p = q.peers[id].first
		}
	}
	return p
}

// serve removes the command that next has returned, and charges it to its node and its connection.
func (q *fairQueue) serve(p *Proposal) {
	l := p.line
	if l.isClient {
		l.served += p.cost()
		// The share must not pass the waiting connections, or a new one would be behind them all.
		q.share = max(q.share, min(q.share+p.cost()/int64(len(q.turns)), l.served))
	}
	if l.isClient || l == &q.peers[p.from] {
		q.lastServed = max(q.lastServed, q.served[p.from])
		q.served[p.from] = q.lastServed + int64(p.bytes())
	}
	q.remove(p)
}

// remove removes a command, if it is queued.
func (q *fairQueue) remove(p *Proposal) {
	l := p.line
	if l == nil {
		return
	}
	l.remove(p)
	q.count--
	if !l.isClient {
		if q.peers[p.from].first == nil {
			q.waitingPeers = q.waitingPeers.Without(p.from)
		}
		return
	}
	q.clientBytes -= p.memory()
	if l.first != nil {
		heap.Fix(&q.turns, l.heapIndex)
		return
	}
	heap.Remove(&q.turns, l.heapIndex)
	delete(q.clients, l.connection)
	l.connection = nil
	q.spareLines = append(q.spareLines, l)
}

// heaviestClient returns the client's line with the most bytes. There must be one.
func (q *fairQueue) heaviestClient() *line {
	heaviest := q.turns[0]
	for _, l := range q.turns {
		if l.bytes > heaviest.bytes {
			heaviest = l
		}
	}
	return heaviest
}

// all iterates over the commands. The loop may remove its current command, but no other.
func (q *fairQueue) all() iter.Seq[*Proposal] {
	return func(yield func(*Proposal) bool) {
		// Removing a command reorders the heap, so list the lines first.
		first := q.priorityLines()
		lines := append(append(first[:], &q.delayed), q.turns...)
		for id := q.waitingPeers.Next(0); id != paxos.NoNode; id = q.waitingPeers.Next(id + 1) {
			lines = append(lines, &q.peers[id])
		}
		for _, l := range lines {
			for p := l.first; p != nil; {
				next := p.next
				if !yield(p) {
					return
				}
				p = next
			}
		}
	}
}

// lineHeap implements heap.Interface. Its first line is the one that will have been served least
// after its next command, so a small command does not wait for a round of large ones.
type lineHeap []*line

func (h lineHeap) Len() int { return len(h) }

func (h lineHeap) Less(i, j int) bool {
	a, b := h[i].served+h[i].first.cost(), h[j].served+h[j].first.cost()
	return a < b || (a == b && h[i].first.number < h[j].first.number)
}

func (h lineHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].heapIndex, h[j].heapIndex = i, j
}

func (h *lineHeap) Push(l any) {
	l.(*line).heapIndex = len(*h)
	*h = append(*h, l.(*line))
}

func (h *lineHeap) Pop() any {
	l := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return l
}
