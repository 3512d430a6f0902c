package sim

import (
	"bytes"
	"hash/crc32"
	"slices"

	"github.com/synodlab/synod/core/invariant"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/conform"
	"github.com/synodlab/synod/native/wire"
)

// history records the entries that the cluster has chosen. Every replica and every state machine is
// checked against it.
type history struct {
	checker *invariant.Checker // nil until the first replica is opened
	model   conform.Monitor    // gets no times, because nodes use no read leases
	disks   map[voterID]paxos.DiskID
	entries []uint64              // a digest of each slot's entry, including its command
	bytes   int                   // the total size of the chosen commands
	hashes  map[paxos.Slot]uint64 // the expected hash of the state after each slot
}

// voterID identifies a voter by its node number and the incarnation number of its disk.
type voterID struct {
	node        paxos.NodeID
	incarnation paxos.Life
}

// recordHello records the disk ID in a handshake under the sender's node number and incarnation
// number.
func (h *history) recordHello(hello *wire.Hello) {
	h.disks[voterID{paxos.NodeID(hello.Node), paxos.Life(hello.Life)}] = hello.Disk
}

// observer implements recording.Observer for one process.
type observer struct {
	p        *Process
	disk     paxos.DiskID
	replica  *paxos.Replica
	checker  *invariant.Checker
	config   paxos.Config
	replayed []paxos.Record
	started  bool
}

func (o *observer) Opened(c *paxos.Config, r *paxos.Replica) {
	h := &o.p.w.history
	if h.checker == nil {
		h.checker = invariant.New(&c.Genesis)
	}
	o.disk, o.replica, o.checker, o.replayed = c.Disk, r, h.checker, nil
	o.config = *c
	if o.p.machine.restored {
		h.model.Stop()
		o.checker = new(invariant.Checker) // checks nothing
	}
}

// Replayed saves a replayed record, which is passed to the invariant checker only after the node
// has started successfully. The checker treats replayed records as durable. However, a killed
// process may have left the record unsynced, and the log is synced only at the end of the replay.
func (o *observer) Replayed(rec *paxos.Record) {
	kept := *rec
	kept.Entries = slices.Clone(rec.Entries)
	for i := range kept.Entries {
		kept.Entries[i].Data = bytes.Clone(kept.Entries[i].Data)
	}
	o.replayed = append(o.replayed, kept)
}

func (o *observer) Started() {
	o.p.w.checkDurability(o.p.machine, o.replica, o.replayed)
	for i := range o.replayed {
		o.checker.Replayed(o.disk, &o.replayed[i])
		o.model().Replayed(o.disk, &o.replayed[i])
	}
	o.replayed, o.started = nil, true
	o.checker.Started(o.disk, o.replica)
	o.model().Started(&o.config, o.replica)
}

func (o *observer) Persisted(lsn paxos.LSN) {
	o.p.machine.journal.persist(lsn, o.p.w.now)
	o.checker.Persisted(o.disk, lsn)
	o.model().Persisted(o.disk, 0, lsn)
}

func (o *observer) Read(round uint64) {
	o.checker.Read(o.disk, o.replica, round)
	o.model().Read(o.disk, round)
}

func (o *observer) ReadFor(n paxos.NodeID, l paxos.Life, vouched paxos.Ballot, index paxos.Slot) {
	o.model().ReadFor(o.disk, o.p.w.history.disks[voterID{n, l}], vouched, index)
}

func (o *observer) Vouched(b paxos.Ballot)    { o.model().Vouched(o.disk, b) }
func (o *observer) Proposed(r paxos.Refusal)  { o.checker.Proposed(o.replica, r) }
func (o *observer) model() *conform.Monitor   { return &o.p.w.history.model }
func (o *observer) Supplied(m *paxos.Message) { o.checker.Sent(o.disk, m) }

func (o *observer) Received(m *paxos.Message) {
	w := o.p.w
	from := w.history.disks[voterID{m.From, m.Life}]
	if w.witness != nil && m.From == witnessID {
		from = w.witness.disk
		o.checker.Believe(from, m)
	}
	o.checker.Received(from, m)
	if o.started {
		o.model().Stepped(o.disk, from, 0, m)
	}
}

func (o *observer) Drained(out *paxos.Output) {
	w := o.p.w
	if o.started {
		o.p.machine.journal.add(out.Write)
		o.p.chargeWorkTime(out)
		o.checker.Drained(o.disk, o.replica, out)
		o.model().Drained(o.disk, 0, out)
	}
	if text := o.checker.Violation(); text != "" {
		w.Fail("invariant", "node %d: %s", o.p.ID(), text)
	}
	if err := o.model().Err(); err != nil {
		w.Fail("model", "%v", err)
	}
	for i := range out.Chosen {
		w.recordChosen(o.p, out.First+paxos.Slot(i), &out.Chosen[i])
	}
}

// recordChosen is called before a process executes an entry. It adds a new entry to the history,
// and checks that an entry for a known slot matches the history.
func (w *World) recordChosen(p *Process, slot paxos.Slot, e *paxos.Entry) {
	h := &w.history
	digest := e.Digest() ^ uint64(crc32.ChecksumIEEE(e.Data))
	switch known := paxos.Slot(len(h.entries)); {
	case w.ended:
	case slot == known+1:
		h.entries, h.bytes = append(h.entries, digest), h.bytes+len(e.Data)
		if hash, ok := w.service.Chosen(slot, e); ok {
			h.hashes[slot] = hash
		}
	case slot > known || h.entries[slot-1] != digest:
		w.Fail("agreement", "node %d executed a different entry in slot %d than the other nodes",
			p.ID(), slot)
	}
}

// checkState compares the state hash of a process with the expected hash for the last slot that the
// process has applied.
func (w *World) checkState(p *Process) {
	s := p.Engine.Status()
	if s.Unhashed {
		return // the machine is ahead of the log, and is checked when the log has caught up
	}
	if want, known := w.history.hashes[s.Applied]; !known {
		w.history.hashes[s.Applied] = s.Hash
	} else if s.Hash != want {
		w.Fail("equal states", "node %d has the wrong state after slot %d", p.ID(), s.Applied)
	}
	if s.OtherStores != 0 {
		w.Fail("equal states", "node %d reports that other nodes have a different state", p.ID())
	}
}
