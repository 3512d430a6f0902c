package sim

import "github.com/synodlab/synod/core/trace"

// This file implements disk faults: writes interrupted by a crash, disks that are slow, stall, lie
// or corrupt records, and disks restored from an old backup.

// Tear says at which point a crash interrupts the writing of a record.
type Tear uint8

// The points at which a crash can interrupt a write. All earlier records are durable in each case.
const (
	NoTear     Tear = iota
	TearBefore      // the record is not written
	TearWithin      // it is half written, so a restart discards it as a torn tail
	TearAfter       // it is durable, but the node is not notified
)

// syncDiskUpTo makes the writes of node n durable up to the given sequence number. It returns false
// if Hooks.Writes crashed the node during one of those writes.
func (w *World) syncDiskUpTo(n Node, to LSN) (alive bool) {
	d := &w.nodes[n].disk
	if w.Hooks.Writes == nil {
		d.sync(to)
		return true
	}

	size := 0
	for i := range d.pendingWrites {
		p := &d.pendingWrites[i]
		record := d.pendingData[size : size+p.size]
		size += p.size
		if p.lsn > to {
			break
		}

		// Skip requests to trim the log. They write no record, so the hook must not count them.
		if p.trimBeforeLSN != 0 {
			continue
		}
		if tear := w.Hooks.Writes(n, p.diskField, record); tear != NoTear {
			w.crashAtWrite(n, tear, i)
			return false
		}
	}

	d.sync(to)
	return true
}

// crashAtWrite crashes n at the i-th of its pending writes.
func (w *World) crashAtWrite(n Node, tear Tear, i int) {
	d := &w.nodes[n].disk
	if tear == TearAfter {
		i++
	}
	d.persistOldestWrites(i)
	// Trace the durable votes before calling w.crashNode, which drops the trace records that were
	// waiting for the disk.
	w.traceDurableVotes(n, d.durableLSN)
	if tear == TearWithin {
		w.traceFact(n, trace.Fact{Kind: trace.TornWrite})
	}
	w.crashNode(n)
}

// traceDurableVotes adds to the trace the promises and votes of node n that reached the disk just
// before a crash. They bind the node after a restart, even though it never learned that they were
// durable. The node's other pending output is discarded.
func (w *World) traceDurableVotes(n Node, to LSN) {
	nd := &w.nodes[n]
	if nd.disk.imageAfterCrash != nil {
		return // the disk only pretends to store writes, so the crash loses the votes
	}
	w.traceVotesAwaitingSync(n, to)
	w.stepOutput.reset(nd.disk.lastLSN)
	w.stepOutput.displayTracker = nil // the node is crashing, so leave its state table unchanged
	w.stepInput = Input{Kind: Durable, Now: nd.clock.localTime(w.Now), LSN: to}
	nd.process.Step(&w.stepInput, &w.stepOutput)
	for i := range w.stepOutput.effects {
		if e := &w.stepOutput.effects[i]; e.kind == effectEmitTrace {
			w.traceVote(n, &w.stepOutput.traceRecords[e.messageOrRecordIndex])
		}
	}
}

// traceVotesAwaitingSync traces the promises and votes of a crashing node that waited for writes up
// to the given sequence number. It traces each of them only once, however often it is called.
func (w *World) traceVotesAwaitingSync(n Node, to LSN) {
	nd := &w.nodes[n]
	for i := range nd.outputsAwaitingSync {
		if h := &nd.outputsAwaitingSync[i]; h.isTraceRecord && !h.traced && h.lsn <= to {
			w.traceVote(n, &h.traceRecord)
			h.traced = true
		}
	}
}

func (w *World) traceVote(n Node, r *Record) {
	if r.Kind == trace.Promise || r.Kind == trace.Accept {
		r.Node = n
		w.addTraceRecord(*r)
	}
}

// RecordKind returns a display name for a disk record. That is the name of its field or, for a
// record of the append-only log, the result of Schema.Record.
func (w *World) RecordKind(field uint8, record []byte) string {
	switch {
	case int(field) < len(w.protocolSchema.Fields):
		return w.protocolSchema.Fields[field]
	case field == Stream && w.protocolSchema.Record != nil:
		return w.protocolSchema.Record(record)
	}
	return ""
}

// Unsynced appends the kinds of the pending records of n, oldest first.
func (w *World) Unsynced(dst []string, n Node) []string {
	d := &w.nodes[n].disk
	rest := d.pendingData
	for _, p := range d.pendingWrites {
		if p.trimBeforeLSN == 0 {
			dst = append(dst, w.RecordKind(p.diskField, rest[:p.size]))
		}
		rest = rest[p.size:]
	}
	return dst
}

// Stored appends the kinds of the durable records of node n: first the fields that have been
// written, in order, and then the records of the append-only log.
func (w *World) Stored(dst []string, n Node) []string {
	d := &w.nodes[n].disk
	for f, record := range d.recordByField {
		if record != nil {
			dst = append(dst, w.RecordKind(uint8(f), record))
		}
	}
	d.forEachLogRecord(func(_ LSN, record []byte) bool {
		dst = append(dst, w.RecordKind(Stream, record))
		return true
	})
	return dst
}

// CrashKeeping is like Crash, but the i-th pending record, in the order of Unsynced, survives if
// kept[i] is set. The disk's append-only log is cut off at its first lost record.
func (w *World) CrashKeeping(n Node, kept []bool) (refusal string) {
	nd := &w.nodes[n]
	if !nd.up {
		return "the node is already down"
	}
	count := 0
	for _, k := range kept {
		if k {
			count++
		}
	}
	before := nd.disk.durableLSN
	// Trace votes only up to the first lost record. A vote is not released until all earlier writes
	// are durable.
	nd.disk.persistSelectedWrites(kept)
	if nd.disk.durableLSN > before {
		w.traceDurableVotes(n, nd.disk.durableLSN)
	}
	w.traceFact(n, trace.Fact{Kind: trace.DiskKeeps, Amount: int64(count), Total: int64(len(kept))})
	w.crashNode(n)
	w.countEvent()
	return ""
}

// Damage makes the i-th durable record, in the order of Stored, fail its checksum if which[i] is
// set. The damage goes unnoticed until n restarts. Overwriting a damaged field repairs it.
func (w *World) Damage(n Node, which []bool) (refusal string) {
	d := &w.nodes[n].disk
	i := 0
	count := 0
	for f, record := range d.recordByField {
		if record == nil {
			continue
		}
		if i < len(which) && which[i] {
			d.damageDurableField(uint8(f))
			count++
		}
		i++
	}

	d.forEachLogRecord(func(lsn LSN, _ []byte) bool {
		if i < len(which) && which[i] {
			d.damageRecord(lsn)
			count++
		}
		i++
		return true
	})

	if count == 0 {
		return "the disk has no such record"
	}

	w.traceFact(n, trace.Fact{Kind: trace.DiskCorrupts, Amount: int64(count), Total: int64(i)})
	w.countEvent()
	return ""
}

func bootsFromDamagedDisk(p Process) bool {
	s, ok := p.(Salvager)
	return ok && s.Salvages()
}

// traceDamagedDisk records the alarm of a node that stays down because its disk is damaged.
func (w *World) traceDamagedDisk(n Node) {
	r := trace.New(trace.Note, n)
	r.Note = w.Log.Names.Of(Alarm)
	r.Value = w.Log.Names.Of("its disk holds a damaged record: it does not start")
	w.addTraceRecord(r)
	w.countEvent()
}

// Truncate crashes node n if it is up, and removes the last count durable records of its
// append-only log. This simulates a disk that lost acknowledged writes, or a log that an operator
// truncated.
func (w *World) Truncate(n Node, count int) (refusal string) {
	nd := &w.nodes[n]
	if nd.up {
		w.crashNode(n)
	}
	if len(nd.disk.logBytes) == 0 {
		return "the disk holds no record stream"
	}
	nd.disk.truncate(count)
	w.traceFact(n, trace.Fact{Kind: trace.DiskForgets, Amount: int64(count)})
	return ""
}

// SetSync sets the time that writes of node n take to become durable. Pending writes start over
// from now. If sync is 0, writes complete immediately. Otherwise they complete on their own only
// while automatic delivery is turned on (see Arm and Rest).
func (w *World) SetSync(n Node, sync Micros) (refusal string) {
	w.traceFact(n, trace.Fact{Kind: trace.DiskSync, Amount: int64(sync)})
	w.setSyncDelay(n, sync, false)
	return ""
}

// Stall stalls the disk of node n until SetSync or Behave is called. In the meantime, only a call
// to Sync completes its writes.
func (w *World) Stall(n Node) (refusal string) {
	if w.nodes[n].diskStalled {
		return "the disk is already stalled"
	}
	w.traceFact(n, trace.Fact{Kind: trace.DiskStalls})
	w.setSyncDelay(n, w.nodes[n].syncDelay, true)
	return ""
}

func (w *World) setSyncDelay(n Node, sync Micros, stalled bool) {
	nd := &w.nodes[n]
	nd.syncDelay = sync
	nd.diskStalled = stalled
	nd.diskSyncEventGeneration++
	w.countEvent()
	switch {
	case stalled || len(nd.disk.pendingWrites) == 0:
	case sync == 0:
		// The queued syncs were just invalidated, so complete the pending writes here.
		w.completeDiskSync(n, nd.disk.lastLSN)
	case !w.manualDelivery:
		w.scheduleDiskSync(n, nd.disk.lastLSN)
	}
}

// Lie makes the disk of n report later writes as durable but lose them in the next crash. The disk
// keeps lying after a wipe or a restore.
func (w *World) Lie(n Node) (refusal string) {
	d := &w.nodes[n].disk
	if d.imageAfterCrash != nil {
		return "the disk is already lying"
	}
	truth := d.diskImage.clone()
	d.imageAfterCrash = &truth
	w.traceFact(n, trace.Fact{Kind: trace.DiskLies})
	w.countEvent()
	return ""
}

// Behave undoes Lie, Stall and SetSync. Writes that the disk of n reported as durable become truly
// durable, and its speed returns to Settings.Sync.
func (w *World) Behave(n Node) (refusal string) {
	w.nodes[n].disk.imageAfterCrash = nil
	w.traceFact(n, trace.Fact{Kind: trace.DiskBehaves})
	w.setSyncDelay(n, w.settings.Sync, false)
	return ""
}

// Backup saves a copy of the durable contents of the disk of n, replacing any previous backup.
func (w *World) Backup(n Node) (refusal string) {
	d := &w.nodes[n].disk
	from := &d.diskImage
	// If the disk only pretends to store writes, copy just the data that is truly durable.
	if d.imageAfterCrash != nil {
		from = d.imageAfterCrash
	}
	copied := from.clone()
	d.backup = &copied
	w.traceFact(n, trace.Fact{Kind: trace.DiskCopied})
	w.countEvent()
	return ""
}

// Restore crashes node n and replaces its disk with the backup. That also restores the disk's
// identity number (see Disk.Wipes), but the sequence numbers of writes are not reused. Call Restart
// afterwards.
func (w *World) Restore(n Node) (refusal string) {
	nd := &w.nodes[n]
	if nd.disk.backup == nil {
		return "the disk has no backup"
	}
	if nd.up {
		w.crashNode(n)
	}
	nd.disk.diskImage = nd.disk.backup.clone()
	// If the disk only pretends to store writes (see Lie), reset its true contents too. Otherwise
	// the next crash would undo the restore.
	if nd.disk.imageAfterCrash != nil {
		truth := nd.disk.backup.clone()
		nd.disk.imageAfterCrash = &truth
	}
	w.traceFact(n, trace.Fact{Kind: trace.DiskRestored})
	return ""
}
