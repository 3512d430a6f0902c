package node

import (
	"bytes"
	"errors"
	"sync"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/snapshot"
)

// supplyQueue bounds the requests that wait for the supplier. Beyond it they are dropped: a node
// that is behind asks again.
const supplyQueue = 16

// supplier reads chosen entries that left memory from the log, for peers that lack them, so that
// the loop never waits for the disk. Of what the log holds no more, it offers a snapshot.
type supplier struct {
	cfg       *Config
	inbox     *inbox
	log       *disk.Reader
	snapshots *snapshot.Supplier
	requests  chan supplyRequest
	once      sync.Once

	failure  string    // the error that was logged last
	failedAt time.Time // and when

	rec   paxos.Record // read last; its entries point into what the reader lent
	arena []paxos.Entry
}

// supplyRequest is what a peer lacks: entries, or a piece of a snapshot.
type supplyRequest struct {
	supply paxos.Supply
	lsns   []paxos.LSN // of the records that name the slots, from the first on
	tag    frame.Tag
	slot   paxos.Slot // of the snapshot; 0: entries are wanted
	offset int64      // of the piece in its file
}

// suppliedEntries are entries for a peer.
type suppliedEntries struct {
	supply  paxos.Supply
	entries []paxos.Entry
}

func newSupplier(cfg *Config, in *inbox, log *disk.Reader, s *snapshot.Supplier) *supplier {
	return &supplier{cfg: cfg, inbox: in, log: log, snapshots: s,
		requests: make(chan supplyRequest, supplyQueue)}
}

// supply has the entries read that a peer lacks. Slots that came with a snapshot can be had with
// one only.
func (s *supplier) supply(want *paxos.Supply, index *slots, t frame.Tag) {
	w := supplyRequest{supply: *want, tag: t}
	if !want.Snapshot {
		count := min(want.Span.Len(), uint64(s.cfg.Limits.BatchEntries))
		for i := range paxos.Slot(count) {
			w.lsns = append(w.lsns, index.of(want.Span.Lo+i))
		}
	}
	s.add(w)
}

// onFetchSnapshot takes in a peer's wish for a piece of a snapshot.
func (s *supplier) onFetchSnapshot(from paxos.NodeID, f *frame.Frame) {
	s.add(supplyRequest{supply: paxos.Supply{To: from}, tag: f.Tag, slot: f.Snapshot,
		offset: f.Offset})
}

func (s *supplier) add(w supplyRequest) {
	select {
	case s.requests <- w:
	default:
	}
}

func (s *supplier) close() { s.once.Do(func() { close(s.requests) }) }

// run answers until close.
func (s *supplier) run() {
	s.arena = make([]paxos.Entry, s.cfg.Limits.BatchEntries)
	for w := range s.requests {
		if w.slot != 0 {
			if err := s.snapshots.Piece(w.supply.To, w.tag, w.slot, w.offset); err != nil {
				s.logFailure("a snapshot cannot be read", w.supply.To, err)
			}
			continue
		}
		entries, err := s.read(&w)
		switch {
		case len(entries) > 0:
			s.inbox.put(func(b *batch) {
				b.supplied = append(b.supplied, suppliedEntries{w.supply, entries})
			})
		case errors.Is(err, disk.ErrReleased):
			s.snapshots.Offer(w.supply.To, w.tag)
		}
		if err != nil && !errors.Is(err, disk.ErrReleased) {
			s.logFailure("the log cannot supply a peer", w.supply.To, err)
		}
	}
}

// logFailure logs what went wrong, the same once a minute: a peer that gets no answer asks again
// soon.
func (s *supplier) logFailure(what string, to paxos.NodeID, err error) {
	if text := what + err.Error(); text != s.failure || time.Since(s.failedAt) >= time.Minute {
		s.failure, s.failedAt = text, time.Now()
		s.cfg.Logger.Error(what, "to", to, "err", err)
	}
}

// read copies as many of the entries as one message may hold. A record that is not durable yet ends
// them without an error; one that was released, or that never named the slot, with ErrReleased.
func (s *supplier) read(w *supplyRequest) (entries []paxos.Entry, err error) {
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
func (s *supplier) load(lsn paxos.LSN) error {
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
