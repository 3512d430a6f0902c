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

// supplyQueue bounds the requests that wait for the supplier. Beyond it they are dropped: a node
// that is behind asks again.
const supplyQueue = 16

// Supplier reads chosen entries that have left memory from the log, for peers that lack them. If
// the log no longer holds them, it offers a snapshot.
type Supplier struct {
	cfg      *base.Config
	turn     *base.Turn
	index    *slots
	supplied func(*paxos.Supply, []paxos.Entry)
	queue    []supplyRequest

	job base.Job
	// The rest belongs to the job while it runs.
	requests  []supplyRequest
	log       *disk.Reader
	snapshots *snapshot.Supplier
	failure   string       // the error that was logged last
	failedAt  paxos.Time   // and when
	rec       paxos.Record // read last; its entries point into the reader's buffer
	arena     []paxos.Entry
}

// supplyRequest is what a peer lacks: entries, or a piece of a snapshot.
type supplyRequest struct {
	supply paxos.Supply
	lsns   []paxos.LSN // of the records that name the slots, from the first on
	tag    frame.Tag
	slot   paxos.Slot // of the snapshot; 0: entries are wanted
	offset int64      // of the piece in its file

	entries []paxos.Entry // the result
}

// NewSupplier returns a supplier that sends snapshots by send. The loop gives the entries that were
// read to supplied.
func (s *Storage) NewSupplier(send snapshot.Send,
	supplied func(*paxos.Supply, []paxos.Entry)) *Supplier {
	k := &Supplier{cfg: s.cfg, turn: s.turn, index: &s.Journal.slots, supplied: supplied,
		log: s.Log.NewReader(), snapshots: snapshot.NewSupplier(s.Files, send),
		arena: make([]paxos.Entry, s.cfg.Limits.BatchEntries)}
	k.job = base.Job{Kind: base.DiskJob, Work: k.work, Done: k.done}
	return k
}

// Supply queues a request for entries that a peer lacks. Slots that came with a snapshot can be
// supplied only as a snapshot.
func (s *Supplier) Supply(want *paxos.Supply, t frame.Tag) {
	w := supplyRequest{supply: *want, tag: t}
	if !want.Snapshot {
		count := min(want.Span.Len(), uint64(s.cfg.Limits.BatchEntries))
		for i := range paxos.Slot(count) {
			w.lsns = append(w.lsns, s.index.of(want.Span.Lo+i))
		}
	}
	s.add(w)
}

// OnFetchSnapshot takes in a peer's request for a piece of a snapshot.
func (s *Supplier) OnFetchSnapshot(from paxos.NodeID, f *frame.Frame) {
	s.add(supplyRequest{supply: paxos.Supply{To: from}, tag: f.Tag, slot: f.Snapshot,
		offset: f.Offset})
}

func (s *Supplier) add(w supplyRequest) {
	if len(s.queue) < supplyQueue {
		s.queue = append(s.queue, w)
	}
}

// Work starts the job if requests are waiting.
func (s *Supplier) Work() {
	if len(s.queue) > 0 && !s.job.Running() {
		s.requests, s.queue = s.queue, nil
		s.turn.Start(&s.job)
	}
}

func (s *Supplier) work() {
	for i := range s.requests {
		w := &s.requests[i]
		if w.slot != 0 {
			if err := s.snapshots.Piece(w.supply.To, w.tag, w.slot, w.offset); err != nil {
				s.logFailure("a snapshot cannot be read", w.supply.To, err)
			}
			continue
		}
		var err error
		switch w.entries, err = s.read(w); {
		case err == nil:
		case !errors.Is(err, disk.ErrReleased):
			s.logFailure("the log cannot supply a peer", w.supply.To, err)
		case len(w.entries) == 0:
			s.snapshots.Offer(w.supply.To, w.tag)
		}
	}
}

func (s *Supplier) done() error {
	for i := range s.requests {
		if w := &s.requests[i]; len(w.entries) > 0 {
			s.supplied(&w.supply, w.entries)
		}
	}
	s.requests = nil
	return nil
}

// logFailure logs what went wrong, the same once a minute: a peer that gets no answer asks again
// soon.
func (s *Supplier) logFailure(what string, to paxos.NodeID, err error) {
	text, now := what+err.Error(), s.cfg.Now()
	if text != s.failure || now-s.failedAt >= paxos.Time(time.Minute) {
		s.failure, s.failedAt = text, now
		s.cfg.Logger.Error(what, "to", to, "err", err)
	}
}

// read copies as many of the entries as one message may hold. A record that is not durable yet ends
// them without an error; one that was released, or that never named the slot, with ErrReleased.
func (s *Supplier) read(w *supplyRequest) (entries []paxos.Entry, err error) {
	if w.supply.Snapshot {
		return nil, disk.ErrReleased
	}
	room := s.cfg.Limits.BatchBytes
	s.rec = paxos.Record{}
	for i, lsn := range w.lsns {
		if lsn == 0 {
			return entries, disk.ErrReleased
		}
		if err := s.load(lsn); err != nil {
			if errors.Is(err, disk.ErrNotDurable) || errors.Is(err, disk.ErrClosed) {
				err = nil // the peer asks again
			}
			return entries, err
		}
		e := s.rec.Entries[w.supply.Span.Lo+paxos.Slot(i)-s.rec.Span.Lo]
		if room -= len(e.Data); room < 0 {
			return entries, nil
		}
		e.Data = bytes.Clone(e.Data)
		entries = append(entries, e)
	}
	return entries, nil
}

// load reads a record, unless it is the one that was read last.
func (s *Supplier) load(lsn paxos.LSN) error {
	if s.rec.LSN == lsn {
		return nil
	}
	b, err := s.log.Read(uint64(lsn))
	if err != nil {
		return err
	}
	_, err = paxos.DecodeRecord(b, &s.rec, s.arena)
	return err
}
