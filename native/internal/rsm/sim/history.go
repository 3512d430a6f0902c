package sim

import (
	"bytes"
	"hash/crc32"
	"slices"

	"github.com/synodlab/synod/core/invariant"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/wire"
)

// history is what the cluster has chosen. It checks every replica and every state against that.
type history struct {
	checker *invariant.Checker // nil until the cluster is founded
	disks   map[life]paxos.DiskID
	entries []uint64              // a digest of each slot's entry, with its command
	bytes   int                   // of all their commands
	hashes  map[paxos.Slot]uint64 // of the state after a slot
}

type life struct {
	node paxos.NodeID
	life paxos.Life
}

// met notes which disk speaks for a node.
func (h *history) met(hello *wire.Hello) {
	h.disks[life{paxos.NodeID(hello.Node), paxos.Life(hello.Life)}] = hello.Disk
}

// observer implements recording.Observer for one process.
type observer struct {
	p        *Process
	disk     paxos.DiskID
	replica  *paxos.Replica
	checker  *invariant.Checker
	replayed []paxos.Record
	started  bool
}

func (o *observer) Opened(c *paxos.Config, r *paxos.Replica) {
	h := &o.p.w.history
	if h.checker == nil {
		h.checker = invariant.New(&c.Genesis)
	}
	o.disk, o.replica, o.checker, o.replayed = c.Disk, r, h.checker, nil
}

// Replayed keeps a record until the start succeeds. The checker would take it for durable, but a
// killed process may have left it unsynced, and only the end of a replay syncs it.
func (o *observer) Replayed(rec *paxos.Record) {
	kept := *rec
	kept.Entries = slices.Clone(rec.Entries)
	for i := range kept.Entries {
		kept.Entries[i].Data = bytes.Clone(kept.Entries[i].Data)
	}
	o.replayed = append(o.replayed, kept)
}

func (o *observer) Started() {
	for i := range o.replayed {
		o.checker.Replayed(o.disk, &o.replayed[i])
	}
	o.replayed, o.started = nil, true
	o.checker.Started(o.disk, o.replica)
}

func (o *observer) Persisted(lsn paxos.LSN)   { o.checker.Persisted(o.disk, lsn) }
func (o *observer) Proposed(r paxos.Refusal)  { o.checker.Proposed(o.replica, r) }
func (o *observer) Read(round uint64)         { o.checker.Read(o.disk, o.replica, round) }
func (o *observer) Supplied(m *paxos.Message) { o.checker.Sent(o.disk, m) }

func (o *observer) Received(m *paxos.Message) {
	w := o.p.w
	from := w.history.disks[life{m.From, m.Life}]
	if w.witness != nil && m.From == witnessID {
		from = w.witness.disk
		o.checker.Believe(from, m)
	}
	o.checker.Received(from, m)
}

func (o *observer) Drained(out *paxos.Output) {
	w := o.p.w
	if o.started {
		o.checker.Drained(o.disk, o.replica, out)
	}
	if text := o.checker.Violation(); text != "" {
		w.Fail("invariant", "node %d: %s", o.p.ID(), text)
	}
	for i := range out.Chosen {
		w.chosen(o.p, out.First+paxos.Slot(i), &out.Chosen[i])
	}
}

// chosen notes that a process is about to execute an entry.
func (w *World) chosen(p *Process, slot paxos.Slot, e *paxos.Entry) {
	h := &w.history
	digest := e.Digest() ^ uint64(crc32.ChecksumIEEE(e.Data))
	switch known := paxos.Slot(len(h.entries)); {
	case w.over:
	case slot == known+1:
		h.entries, h.bytes = append(h.entries, digest), h.bytes+len(e.Data)
		if hash, ok := w.service.Chosen(slot, e); ok {
			h.hashes[slot] = hash
		}
	case slot > known || h.entries[slot-1] != digest:
		w.Fail("agreement", "node %d executes another entry in slot %d than the others", p.ID(),
			slot)
	}
}

// checkState compares the state of a process with what it should be after the same slot.
func (w *World) checkState(p *Process) {
	s := p.Engine.Status()
	if want, known := w.history.hashes[s.Applied]; !known {
		w.history.hashes[s.Applied] = s.Hash
	} else if s.Hash != want {
		w.Fail("equal states", "node %d has a wrong state after slot %d", p.ID(), s.Applied)
	}
	if s.OtherStores != 0 {
		w.Fail("equal states", "node %d says that other nodes have different states", p.ID())
	}
}
