package storage

import (
	"bytes"
	"errors"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/snapshot"
)

const (
	// maxQueuedRequests limits the queued requests for snapshot pieces. Further requests are
	// dropped, and the peer repeats them.
	maxQueuedRequests = 4 * snapshot.MaxPiecesAhead
	// streamedBytes is the maximum size of one message with old entries for a lagging peer. Small
	// messages produce a steady flow of acknowledgments.
	streamedBytes = 128 << 10
	// streamedBatches is the maximum number of full batches of entries that are read from the log
	// for a peer at a time.
	streamedBatches = 32
)

// A Link describes the connection to a peer, for the Supplier.
type Link struct {
	// Streams is true if the peer can buffer entries that its replica has no space for yet, so that
	// entries may be sent ahead of its requests.
	Streams bool
	// ResendTimeout is how long to wait for an acknowledgment before resending.
	ResendTimeout paxos.Time
}

// Supplier serves peers that need chosen entries that are no longer in memory. It reads the entries
// from the log, or offers a snapshot if the log no longer has them.
type Supplier struct {
	// Diverged must be true while this node's state may be wrong. The node then supplies no
	// snapshots, which would spread that state.
	Diverged bool

	s          *Storage
	onSupplied func(*paxos.Supply, []paxos.Entry)
	streams    [paxos.MaxNodes]stream
	queue      []supplyRequest

	job base.Job
	// The remaining fields belong to the background job while it runs.
	requests  []supplyRequest
	diverged  bool
	log       *disk.Reader
	snapshots *snapshot.Supplier
	failure   string       // the error that was logged last
	failedAt  paxos.Time   // and when
	rec       paxos.Record // read last; its entries point into the reader's buffer
	arena     []paxos.Entry
}

// supplyRequest is a peer's request for entries or for a piece of a snapshot.
type supplyRequest struct {
	supply paxos.Supply
	lsns   []paxos.LSN // for each requested slot, the record that holds its entry
	budget int         // the bytes of entries after which reading stops
	tag    frame.Tag
	slot   paxos.Slot // the snapshot to send, or to offer if the log lacks the entries
	piece  bool       // a piece of that snapshot is wanted, and no entries
	offset int64      // offset of the piece in the snapshot's file

	entries   []paxos.Entry // the result
	damage    error         // why the entries or the snapshot could not be read
	offered   bool          // the log could not help, so the peer needs a snapshot
	badExport bool          // an exported snapshot could not be read
}

// NewSupplier returns a Supplier. It calls send to transmit snapshot data, from a background
// goroutine. It calls supplied in the event loop with the entries that it has read from the log.
func (s *Storage) NewSupplier(send snapshot.Send,
	supplied func(*paxos.Supply, []paxos.Entry)) *Supplier {
	k := &Supplier{s: s, onSupplied: supplied, log: s.Log.NewReader(),
		snapshots: snapshot.NewSupplier(s.Offered(), send),
		arena:     make([]paxos.Entry, s.cfg.Limits.BatchEntries)}
	k.job = base.Job{Kind: base.DiskJob, Work: k.runJob, Done: k.finishJob}
	return k
}

// Supply handles a peer's request for entries, which also acknowledges all earlier entries. Slots
// that this node received in a snapshot can be supplied only as a snapshot.
func (k *Supplier) Supply(want *paxos.Supply, t frame.Tag, link Link) {
	k.streams[want.To].onFetch(k.s.turn.Now, want, t, link)
	k.s.Snapshots.pins.noteEntries(k.s.turn.Now, want)
}

// Confirm records that a peer has all entries before the slot lacks. It is called for every Fetch
// message, including those that the replica does not pass on to Supply.
func (k *Supplier) Confirm(from paxos.NodeID, lacks paxos.Slot) {
	k.streams[from].acknowledge(k.s.turn.Now, lacks)
}

// Streams reports whether old entries are currently being streamed to a peer.
func (k *Supplier) Streams(to paxos.NodeID) bool { return k.streams[to].active(k.s.turn.Now) }

// OnFetchSnapshot handles a peer's request for a piece of a snapshot.
func (k *Supplier) OnFetchSnapshot(from paxos.NodeID, f *frame.Frame) {
	k.s.Snapshots.pins.noteSnapshot(k.s.turn.Now, from, f.Snapshot)
	k.s.Exports.noteFetch(f.Snapshot)
	if f.Snapshot == snapshot.Any && k.s.queue.Disk != nil {
		k.s.Exports.noteNeed(1)
	}
	if len(k.queue) < maxQueuedRequests {
		k.queue = append(k.queue, supplyRequest{supply: paxos.Supply{To: from}, tag: f.Tag,
			slot: f.Snapshot, piece: true, offset: f.Offset})
	}
}

// Work starts reading in the background if there is anything to send. It skips peers that are not
// connected yet, because a peer's request may arrive before this node has dialed it.
func (k *Supplier) Work(connected func() paxos.NodeSet) {
	if k.job.Running() {
		return
	}
	for i := range k.streams {
		if s := &k.streams[i]; s.due && connected().Has(paxos.NodeID(i)) {
			k.queue = append(k.queue, k.nextRequest(s))
		}
	}
	if len(k.queue) > 0 {
		k.requests, k.queue, k.diverged = k.queue, nil, k.Diverged
		k.s.turn.Start(&k.job)
	}
}

func (k *Supplier) nextRequest(s *stream) supplyRequest {
	limits := &k.s.cfg.Limits
	w := supplyRequest{supply: s.request, tag: s.tag, budget: s.sendWindow(),
		slot: k.s.Snapshots.pins[s.request.To].snapshot}
	w.supply.Span.Lo, s.due = s.next, false
	count := streamedBatches * limits.BatchEntries
	if !s.link.Streams {
		w.budget, count = limits.BatchBytes, limits.BatchEntries
	}
	if !s.request.Snapshot {
		for i := range paxos.Slot(min(w.supply.Span.Len(), uint64(count))) {
			w.lsns = append(w.lsns, k.s.Journal.slots.Of(s.next+i))
		}
	}
	return w
}

func (k *Supplier) runJob() {
	for i := range k.requests {
		w := &k.requests[i]
		var err error
		if !w.piece {
			w.entries, w.damage = k.read(w)
		}
		switch {
		case k.diverged:
		case w.piece:
			err = k.snapshots.Piece(w.supply.To, w.tag, w.slot, w.offset)
		case w.damage != nil && len(w.entries) == 0:
			w.offered = true
			err = k.snapshots.Offer(w.supply.To, w.tag, w.slot, w.supply.Span.Lo)
		}
		if err != nil && k.s.queue.Disk != nil {
			k.logFailure(w.supply.To, err)
			w.badExport = true
		} else if err != nil {
			k.s.Log.NoteDamage(err)
			k.logFailure(w.supply.To, err)
			w.damage = errors.Join(w.damage, err)
		}
	}
}

func (k *Supplier) finishJob() error {
	for i := range k.requests {
		w := &k.requests[i]
		if len(w.entries) > 0 {
			k.send(w)
		}
		if w.badExport {
			k.s.Exports.discard()
		} else if w.offered && k.s.queue.Disk != nil {
			k.s.Exports.noteNeed(w.supply.Span.Lo)
		}
		// A repair writes a new snapshot, which the peer can fetch instead of the damaged file.
		k.s.Repair.beginIfDamage(w.damage)
	}
	k.requests = nil
	return nil
}

// send sends the entries that were read, in as many messages as they need.
func (k *Supplier) send(w *supplyRequest) {
	s, limits := &k.streams[w.supply.To], &k.s.cfg.Limits
	if s.next != w.supply.Span.Lo {
		return // the peer has asked for something else meanwhile
	}
	most := limits.BatchBytes
	if s.link.Streams {
		most = min(most, streamedBytes)
	}
	for entries := w.entries; len(entries) > 0 && (s.link.Streams || len(s.sent) == 0); {
		n, size := 1, len(entries[0].Data)
		for ; n < min(len(entries), limits.BatchEntries) && size+len(entries[n].Data) <= most; n++ {
			size += len(entries[n].Data)
		}
		w.supply.Span.Lo = s.next
		k.onSupplied(&w.supply, entries[:n])
		s.noteSent(n, size+n*entryOverhead)
		entries = entries[n:]
	}
}

// logFailure logs a read error. It logs the same error at most once a minute, because the peer
// keeps repeating its request.
func (k *Supplier) logFailure(to paxos.NodeID, err error) {
	text, now := err.Error(), k.s.cfg.Now()
	if text != k.failure || now-k.failedAt >= paxos.Time(time.Minute) {
		k.failure, k.failedAt = text, now
		k.s.cfg.Logger.Error("a snapshot cannot be read", "to", to, "err",
			snapshot.DescribeDamage(err))
	}
}

// entryOverhead is the approximate size of an entry in a message, not counting its command.
const entryOverhead = 24

// read copies the requested entries from the log until the budget is used up. It stops without an
// error at a record that is not durable yet. It stops with disk.ErrReleased at a slot whose record
// has been removed or never existed.
func (k *Supplier) read(w *supplyRequest) (entries []paxos.Entry, err error) {
	if w.supply.Snapshot {
		return nil, disk.ErrReleased
	}
	k.rec = paxos.Record{}
	for i, budget := 0, w.budget; i < len(w.lsns) && budget > 0; i++ {
		if w.lsns[i] == 0 {
			return entries, disk.ErrReleased
		}
		if err := k.load(w.lsns[i]); err != nil {
			if errors.Is(err, disk.ErrNotDurable) || errors.Is(err, disk.ErrClosed) {
				err = nil // the peer asks again
			}
			return entries, err
		}
		e := k.rec.Entries[w.supply.Span.Lo+paxos.Slot(i)-k.rec.Span.Lo]
		e.Data = bytes.Clone(e.Data)
		entries, budget = append(entries, e), budget-len(e.Data)-entryOverhead
	}
	return entries, nil
}

// load reads a record, unless it is the one that was read last.
func (k *Supplier) load(lsn paxos.LSN) error {
	if k.rec.LSN == lsn {
		return nil
	}
	b, err := k.log.Read(uint64(lsn))
	if err != nil {
		return err
	}
	_, err = paxos.DecodeRecord(b, &k.rec, k.arena)
	return err
}
