package node

import (
	"sync"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/snapshot"
	"github.com/synodlab/synod/native/wire"
)

const (
	// inboxBytes is how much of what peers sent may wait, before their connections wait too. One
	// message goes in whatever its size.
	inboxBytes = 16 << 20
	// inboxMessages bounds them by number.
	inboxMessages = 1 << 16
)

// inbox is what waits for the loop. Everything in it is bounded: what peers send, by making them
// wait; requests and answers of the supplier, before they are put in; the rest by its nature.
type inbox struct {
	mu      sync.Mutex
	room    sync.Cond
	wake    chan struct{} // holds one token while something waits
	filling *batch        // gets what arrives, until the loop takes it
	closed  bool

	turn      func() turnResult // nil while none may be taken
	turning   bool              // a goroutine is at one
	due       bool              // something waits for one
	gathering gathering         // as the last turn left it
}

// batch is all that arrived since the loop looked last.
type batch struct {
	packets   []packet
	data      []byte // of the packets
	proposals []*proposal
	reads     []*readRequest
	changes   []*change
	transfers []*transfer
	levels    []levelQuestion // of those who need a higher feature level
	rewrites  []*rewrite
	hellos    []wire.Hello
	supplied  []suppliedEntries
	durable   paxos.LSN       // up to here the log is
	written   bool            // a snapshot was written, or could not be
	unwritten error           // why not
	trim      bool            // memory is to be given up
	fetched   *snapshot.State // came from a peer, and is durable here
	// duplicate is what a peer said when it refused this process: another one has its disk.
	duplicate string
	err       error // the log is dead
}

// packet is what one peer sent: data[lo:hi] of its batch.
type packet struct {
	from   paxos.NodeID
	life   paxos.Life
	lo, hi int
}

func newInbox() *inbox {
	in := &inbox{wake: make(chan struct{}, 1), filling: new(batch)}
	in.room.L = &in.mu
	return in
}

// take gives all that waits, for an emptied batch in its place.
func (in *inbox) take(empty *batch) *batch {
	empty.reset()
	in.mu.Lock()
	defer in.mu.Unlock()
	full := in.filling
	in.filling, in.due = empty, false
	in.room.Broadcast()
	return full
}

func (b *batch) reset() {
	clear(b.proposals)
	clear(b.reads)
	clear(b.changes)
	clear(b.supplied)
	*b = batch{packets: b.packets[:0], data: b.data[:0], proposals: b.proposals[:0],
		reads: b.reads[:0], changes: b.changes[:0],
		hellos: b.hellos[:0], supplied: b.supplied[:0]}
}

// put changes the batch and wakes the loop; it reports false if the node stops.
func (in *inbox) put(change func(*batch)) bool {
	defer in.wakeLoop()
	return in.add(change)
}

// add is put for a caller that calls work next.
func (in *inbox) add(change func(*batch)) bool {
	return in.change(func(b *batch) bool { change(b); return true })
}

func (in *inbox) addProposal(p *proposal) bool {
	return in.change(func(b *batch) bool {
		b.proposals = append(b.proposals, p)
		return !in.gathering.commands || len(b.proposals) >= gatherCount
	})
}

func (in *inbox) addRead(r *readRequest) bool {
	return in.change(func(b *batch) bool {
		b.reads = append(b.reads, r)
		return !in.gathering.reads || len(b.reads) >= gatherCount
	})
}

func (in *inbox) change(change func(*batch) (due bool)) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	if !in.closed && change(in.filling) {
		in.due = true
	}
	return !in.closed
}

func (in *inbox) wakeLoop() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.signal()
}

// signal wakes the loop if a turn is due. Who is at one calls it afterwards.
func (in *inbox) signal() {
	if !in.due || in.turning {
		return
	}
	select {
	case in.wake <- struct{}{}:
	default: // one token is enough: the loop takes everything that waits
	}
}

// receive copies in what a peer sent, and waits for room first.
func (in *inbox) receive(from uint8, life uint16, msg []byte) {
	in.mu.Lock()
	defer in.mu.Unlock()
	// A connection that waits reads no more: then the peer's own queue fills, which is bounded too.
	for !in.closed && in.filling.full() {
		in.signal()
		in.room.Wait()
	}
	if in.closed {
		return
	}
	b := in.filling
	lo := len(b.data)
	b.data = append(b.data, msg...)
	b.packets = append(b.packets, packet{
		paxos.NodeID(from), paxos.Life(life), lo, len(b.data),
	})
	in.due = true
}

// onFrame has a turn taken for what receive got. The connection for beats takes none itself: it
// must answer pings however long a turn lasts.
func (in *inbox) onFrame(connection wire.Purpose) {
	if connection == wire.ForBulk {
		in.work()
	} else {
		in.wakeLoop()
	}
}

func (b *batch) full() bool { return len(b.data) >= inboxBytes || len(b.packets) >= inboxMessages }

// close refuses all that comes, ends the waiting of connections, and waits for the last turn.
func (in *inbox) close() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.closed, in.turn = true, nil
	in.room.Broadcast()
	for in.turning {
		in.room.Wait()
	}
}
