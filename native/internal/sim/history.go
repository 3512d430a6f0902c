package sim

import (
	"bytes"
	"hash/crc32"
	"slices"

	"github.com/synodlab/synod/core/invariant"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/sim/conform"
	"github.com/synodlab/synod/native/wire"
)

// chosenLogChecker records the entries that the cluster has chosen. Every replica and every state
// machine is checked against it.
type chosenLogChecker struct {
	invariants         *invariant.Checker // nil until the first replica is opened
	conformanceMonitor conform.Monitor    // gets no times, because nodes use no read leases
	diskByVoter        map[voterID]paxos.DiskID
	entryDigests       []uint64              // a digest of each slot's entry, including its command
	commandBytes       int                   // the total size of the chosen commands
	stateHashes        map[paxos.Slot]uint64 // the expected hash of the state after each slot
}

// voterID identifies a voter by its node number and the incarnation number of its disk.
type voterID struct {
	node        paxos.NodeID
	incarnation paxos.Life
}

// recordVoterDiskID records the disk ID in a handshake under the sender's node number and
// incarnation number.
func (c *chosenLogChecker) recordVoterDiskID(hello *wire.Hello) {
	c.diskByVoter[voterID{paxos.NodeID(hello.Node), paxos.Life(hello.Life)}] = hello.Disk
}

// replicaObserver implements recording.Observer for one process.
type replicaObserver struct {
	process         *Process
	diskID          paxos.DiskID
	replica         *paxos.Replica
	invariants      *invariant.Checker
	config          paxos.Config
	replayedRecords []paxos.Record
	started         bool
}

func (o *replicaObserver) Opened(c *paxos.Config, r *paxos.Replica) {
	h := &o.process.world.chosenLog
	if h.invariants == nil {
		h.invariants = invariant.New(&c.Genesis)
	}
	o.diskID = c.Disk
	o.replica = r
	o.invariants = h.invariants
	o.replayedRecords = nil
	o.config = *c
	if o.process.machine.diskRolledBack {
		h.conformanceMonitor.Stop()
		o.invariants = new(invariant.Checker) // checks nothing
	}
}

// Replayed saves a replayed record, which is passed to the invariant checker only after the node
// has started successfully. The checker treats replayed records as durable. However, a killed
// process may have left the record unsynced, and the log is synced only at the end of the replay.
func (o *replicaObserver) Replayed(rec *paxos.Record) {
	o.process.world.truth.noteReplay(o.process, rec)
	kept := *rec
	kept.Entries = slices.Clone(rec.Entries)
	for i := range kept.Entries {
		kept.Entries[i].Data = bytes.Clone(kept.Entries[i].Data)
	}
	o.replayedRecords = append(o.replayedRecords, kept)
}

func (o *replicaObserver) Started() {
	o.process.world.checkDurability(o.process.machine, o.replica, o.replayedRecords)
	if slices.ContainsFunc(o.replayedRecords,
		func(r paxos.Record) bool { return r.Kind == paxos.Unreadable }) {
		o.process.world.result.Faults[startWithLostVotes]++
	}
	for i := range o.replayedRecords {
		o.invariants.Replayed(o.diskID, &o.replayedRecords[i])
		o.conformanceMonitor().Replayed(o.diskID, &o.replayedRecords[i])
	}
	o.replayedRecords = nil
	o.started = true
	o.invariants.Started(o.diskID, o.replica)
	o.conformanceMonitor().Started(&o.config, o.replica)
}

func (o *replicaObserver) Persisted(lsn paxos.LSN) {
	o.process.machine.diskWrites.markDurable(lsn, o.process.world.now)
	o.invariants.Persisted(o.diskID, lsn)
	o.conformanceMonitor().Persisted(o.diskID, 0, lsn)
}

func (o *replicaObserver) Read(round uint64) {
	o.invariants.Read(o.diskID, o.replica, round)
	o.conformanceMonitor().Read(o.diskID, round)
}

func (o *replicaObserver) ReadFor(n paxos.NodeID, l paxos.Life, vouched paxos.Ballot,
	index paxos.Slot) {
	o.conformanceMonitor().ReadFor(o.diskID, o.process.world.chosenLog.diskByVoter[voterID{n, l}],
		vouched, index)
}

func (o *replicaObserver) Vouched(b paxos.Ballot)   { o.conformanceMonitor().Vouched(o.diskID, b) }
func (o *replicaObserver) Proposed(r paxos.Refusal) { o.invariants.Proposed(o.replica, r) }
func (o *replicaObserver) conformanceMonitor() *conform.Monitor {
	return &o.process.world.chosenLog.conformanceMonitor
}
func (o *replicaObserver) Supplied(m *paxos.Message) { o.invariants.Sent(o.diskID, m) }

func (o *replicaObserver) Received(m *paxos.Message) {
	w := o.process.world
	from := w.chosenLog.diskByVoter[voterID{m.From, m.Life}]
	if w.witness != nil && m.From == witnessID {
		from = w.witness.diskID
		o.invariants.Believe(from, m)
	}
	o.invariants.Received(from, m)
	w.truth.noteMessage(o.process, m)
	if o.started {
		o.conformanceMonitor().Stepped(o.diskID, from, 0, m)
	}
}

func (o *replicaObserver) Drained(out *paxos.Output) {
	w := o.process.world
	if o.started {
		o.process.machine.diskWrites.add(out.Write)
		o.process.machine.noteVoters(o.replica)
		w.noteVotes(out.Write)
		w.truth.noteOutput(o.process, o.replica, out)
		w.checkReplacements(o.process, o.replica, out)
		o.process.chargeDiskAndApplyTime(out)
		o.invariants.Drained(o.diskID, o.replica, out)
		o.conformanceMonitor().Drained(o.diskID, 0, out)
	}
	if text := o.invariants.Violation(); text != "" {
		w.Fail("invariant", "%s", text)
	}
	if err := o.conformanceMonitor().Err(); err != nil {
		w.Fail("model", "%v", err)
	}
	for i := range out.Chosen {
		w.recordChosen(o.process, out.First+paxos.Slot(i), &out.Chosen[i])
	}
}

// recordChosen is called before a process executes an entry. It adds a new entry to the history,
// and checks that an entry for a known slot matches the history.
func (w *World) recordChosen(p *Process, slot paxos.Slot, e *paxos.Entry) {
	h := &w.chosenLog
	digest := e.Digest() ^ uint64(crc32.ChecksumIEEE(e.Data))
	switch known := paxos.Slot(len(h.entryDigests)); {
	case w.runEnded:
	case slot == known+1:
		h.entryDigests = append(h.entryDigests, digest)
		h.commandBytes += len(e.Data)
		w.checkNotSettled(slot, e)
		if hash, ok := w.serviceUnderTest.Chosen(slot, e); ok {
			h.stateHashes[slot] = hash
		}
	case slot > known || h.entryDigests[slot-1] != digest:
		w.Fail("agreement", "node %d executed a different entry in slot %d than the other nodes",
			p.ID(), slot)
	}
}

// hasWrongState compares the state hash of a process with the expected hash for the last slot that
// the process has applied.
func (w *World) hasWrongState(p *Process) bool {
	s := p.Engine.Status()
	if s.Unhashed {
		return false // the machine is ahead of the log, and is checked when the log has caught up
	}
	want, known := w.chosenLog.stateHashes[s.Applied]
	if !known {
		w.chosenLog.stateHashes[s.Applied] = s.Hash
	}
	return known && s.Hash != want
}

// checkStateHash checks that a process has the right state and knows it, unless its state has been
// corrupted.
func (w *World) checkStateHash(p *Process) {
	if p.runsFaultyCode {
		return
	}
	switch d, s, wrong := &w.divergence, p.Engine.Status(), w.hasWrongState(p); {
	case d.machine != nil && !d.mayHaveSpread && s.WrongStores.Without(d.machine.ID) != 0:
		w.Fail("equal states", "node %d blames a node that has the right state", p.ID())
	case d.active() && p.machine == d.machine:
	case wrong && d.mayHaveSpread:
		// The wrong state may now have a majority, so the guarantees no longer hold.
		w.logEvent(p.ID(), "has installed a snapshot that nobody knew to be wrong")
		w.runEnded = true
	case wrong:
		w.Fail("equal states", "node %d has the wrong state after slot %d", p.ID(), s.Applied)
	case p.refusesAsWrong():
		w.Fail("equal states", "node %d has the right state, but refuses to serve it", p.ID())
	case s.OtherStores != 0 && d.machine == nil && !w.hasLateFault:
		w.Fail("equal states", "node %d reports that other nodes have a different state", p.ID())
	}
}
