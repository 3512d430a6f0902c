package sim

// Disk is the storage of one node. It has named fields, each of which keeps only the last record
// written to it, and one append-only log, called the stream. A write is pending until it becomes
// durable, and a crash loses pending writes.
type Disk struct {
	diskImage
	pendingWrites   []pendingWrite
	pendingData     []byte // the data of the pending writes, concatenated
	lastLSN         LSN    // sequence number of the last write
	durableLSN      LSN
	wipeCount       int        // number of wipes; restoring a backup does not reset it
	imageAfterCrash *diskImage // for a lying disk, the contents that will survive the next crash
	backup          *diskImage
}

type pendingWrite struct {
	lsn           LSN
	diskField     uint8
	trimBeforeLSN LSN
	size          int
}

// recycled returns an empty disk that reuses the memory of d.
func (d *Disk) recycled() Disk {
	return Disk{
		diskImage:     diskImage{recordByField: d.recordByField[:0], logBytes: d.logBytes[:0]},
		pendingWrites: d.pendingWrites[:0],
		pendingData:   d.pendingData[:0],
	}
}

// Field returns the durable record of a field, or nil if there is none or it is damaged. The slice
// refers to the disk's own memory, so the caller must not modify or retain it.
func (d *Disk) Field(field uint8) []byte {
	if int(field) >= len(d.recordByField) || d.isDurableFieldDamaged(field) {
		return nil
	}
	return d.recordByField[field]
}

// Records calls yield for each durable record in the disk's append-only log, in order, until it
// returns false. A damaged record is passed as nil. The slices refer to the disk's own memory, so
// yield must not modify or retain them.
func (d *Disk) Records(yield func(lsn LSN, record []byte) bool) {
	d.forEachLogRecord(func(lsn LSN, record []byte) bool {
		if len(d.damagedLSNs) > 0 && d.isRecordDamaged(lsn) {
			record = nil
		}
		return yield(lsn, record)
	})
}

// Undamaged returns a view of the disk in which no record is damaged. It lets a [Salvager] model
// the redundant summary from which a real node can tell what it has lost. The view shares the
// disk's memory, so the caller must not retain it.
func (d *Disk) Undamaged() *Disk {
	view := *d
	view.damagedFields = 0
	view.damagedLSNs = nil
	return &view
}

// Wipes returns the disk's identity number. It starts at 0, and each wipe assigns the next number,
// because a wiped disk counts as a different disk (B-11). Restoring a backup also restores the
// number that the disk had at the time.
func (d *Disk) Wipes() int { return d.wipeGeneration }

// Last returns the highest sequence number that this disk has assigned to a write.
func (d *Disk) Last() LSN { return d.lastLSN }

// Durable returns the sequence number up to which all writes are durable.
func (d *Disk) Durable() LSN { return d.durableLSN }

// write adds a pending record.
func (d *Disk) write(lsn LSN, field uint8, record []byte) {
	d.pendingWrites = append(d.pendingWrites,
		pendingWrite{lsn: lsn, diskField: field, size: len(record)})
	d.pendingData = append(d.pendingData, record...)
	d.lastLSN = lsn
}

// trimLog discards all log records before the given sequence number. It takes effect once the
// pending writes are durable.
func (d *Disk) trimLog(below LSN) {
	if len(d.pendingWrites) == 0 {
		d.trimBefore(below)
		return
	}
	// The snapshot that replaces these records may still be pending. If the trim took effect first,
	// a crash would lose both.
	d.pendingWrites = append(d.pendingWrites, pendingWrite{lsn: d.lastLSN, trimBeforeLSN: below})
}

// sync makes everything pending up to lsn durable.
func (d *Disk) sync(to LSN) {
	n := 0
	for n < len(d.pendingWrites) && d.pendingWrites[n].lsn <= to {
		n++
	}
	d.persistOldestWrites(n)
	d.durableLSN = max(d.durableLSN, to)
}

// persistOldestWrites makes the first n pending writes durable.
func (d *Disk) persistOldestWrites(n int) {
	size := 0
	for _, w := range d.pendingWrites[:n] {
		d.persistWrite(w, d.pendingData[size:size+w.size])
		size += w.size
		d.durableLSN = max(d.durableLSN, w.lsn)
	}
	d.pendingWrites = append(d.pendingWrites[:0], d.pendingWrites[n:]...)
	d.pendingData = append(d.pendingData[:0], d.pendingData[size:]...)
}

func (d *Disk) persistWrite(w pendingWrite, record []byte) {
	switch {
	case w.trimBeforeLSN != 0:
		d.trimBefore(w.trimBeforeLSN)
	case w.diskField == Stream:
		d.logBytes = appendUint64(appendUint64(d.logBytes, uint64(w.lsn)), uint64(w.size))
		d.logBytes = append(d.logBytes, record...)
	default:
		for int(w.diskField) >= len(d.recordByField) {
			d.recordByField = append(d.recordByField, nil)
		}
		d.damagedFields &^= 1 << w.diskField // overwriting a damaged field repairs it
		d.recordByField[w.diskField] = append(d.recordByField[w.diskField][:0], record...)
		// Keep an empty record non-nil, because nil means that the field was never written.
		if d.recordByField[w.diskField] == nil {
			d.recordByField[w.diskField] = []byte{}
		}
	}
}

// countPendingRecords returns how many records are pending.
func (d *Disk) countPendingRecords() int {
	n := 0
	for i := range d.pendingWrites {
		if d.pendingWrites[i].trimBeforeLSN == 0 {
			n++
		}
	}
	return n
}

// pendingWritesUpTo returns the number of pending writes at or before lsn.
func (d *Disk) pendingWritesUpTo(lsn LSN) int64 {
	n := int64(0)
	for i := range d.pendingWrites {
		if d.pendingWrites[i].lsn <= lsn {
			n++
		}
	}
	return n
}

// isEmpty reports whether nothing is on the disk.
func (d *Disk) isEmpty() bool {
	for _, f := range d.recordByField {
		if f != nil {
			return false
		}
	}
	return len(d.logBytes) == 0
}

// crash drops the pending writes. If the disk has been reporting writes as durable without storing
// them (see World.Lie), it loses those too. The sequence numbers of lost writes are not reused.
func (d *Disk) crash() {
	d.pendingWrites = d.pendingWrites[:0]
	d.pendingData = d.pendingData[:0]
	d.durableLSN = d.lastLSN
	if d.imageAfterCrash != nil {
		// Restore a copy of the true contents, because the next crash needs them again.
		d.diskImage = d.imageAfterCrash.clone()
	}
}

// persistSelectedWrites makes the i-th oldest pending record durable if kept[i] is set. The caller
// must crash the disk next.
//
// The append-only log cannot have gaps, so once one of its records is lost, its later records are
// lost too. A pending trim takes effect only if every record before it was kept, and Durable
// advances only up to the first lost record.
func (d *Disk) persistSelectedWrites(kept []bool) {
	i := 0
	size := 0
	holes := false
	hole := false

	for _, w := range d.pendingWrites {
		if w.trimBeforeLSN != 0 {
			if !holes {
				d.trimBefore(w.trimBeforeLSN)
			}
			continue
		}

		if i < len(kept) && kept[i] && !(hole && w.diskField == Stream) {
			d.persistWrite(w, d.pendingData[size:size+w.size])
			if !holes {
				d.durableLSN = w.lsn
			}
		} else {
			// Only the append-only log must be free of gaps. A named field that was written after a
			// lost record may still be kept.
			holes = true
			hole = hole || w.diskField == Stream
		}
		i++
		size += w.size
	}
}

// damageDurableField damages a stored field. If the disk only pretends to store writes (see
// World.Lie), it also damages the field in the true contents, which a crash restores.
func (d *Disk) damageDurableField(field uint8) {
	d.damagedFields |= 1 << field
	if d.imageAfterCrash != nil && d.imageAfterCrash.recordByField[field] != nil {
		d.imageAfterCrash.damagedFields |= 1 << field
	}
}

// damageRecord damages a stored record of the append-only log.
func (d *Disk) damageRecord(lsn LSN) {
	d.damageLogRecord(lsn)
	if d.imageAfterCrash == nil {
		return
	}
	d.imageAfterCrash.forEachLogRecord(func(at LSN, _ []byte) bool {
		if at == lsn {
			d.imageAfterCrash.damageLogRecord(lsn)
		}
		return at < lsn
	})
}

// eraseDurableField erases a durable field, to simulate a disk that lied about a write.
func (d *Disk) eraseDurableField(field uint8) {
	if int(field) < len(d.recordByField) {
		d.recordByField[field] = nil
		d.damagedFields &^= 1 << field
	}
}

// wipe empties the disk. The sequence numbers of earlier writes are not reused.
func (d *Disk) wipe() {
	d.wipeCount++
	clear(d.recordByField)
	d.diskImage = diskImage{
		recordByField:  d.recordByField,
		logBytes:       d.logBytes[:0],
		wipeGeneration: d.wipeCount,
	}
	// Empty the true contents of a disk that only pretends to store writes. Otherwise d.crash below
	// would restore them.
	if d.imageAfterCrash != nil {
		empty := d.diskImage.clone()
		d.imageAfterCrash = &empty
	}
	d.crash()
}

// encodeState appends the canonical encoding of the durable and pending contents of the disk. It
// omits the sequence numbers of records, so two disks that a process cannot distinguish have equal
// encodings.
func (d *Disk) encodeState(dst []byte) []byte {
	dst = d.diskImage.encodeState(dst)
	if d.imageAfterCrash != nil {
		dst = d.imageAfterCrash.encodeState(append(dst, "lies"...))
	}
	if d.backup != nil {
		dst = d.backup.encodeState(append(dst, "backup"...))
	}
	rest := d.pendingData
	for _, w := range d.pendingWrites {
		dst = append(dst, w.diskField)
		dst = appendUint64(dst, uint64(w.trimBeforeLSN))
		dst = appendLengthPrefixed(dst, rest[:w.size])
		rest = rest[w.size:]
	}
	return dst
}

func appendUint64(dst []byte, x uint64) []byte {
	return append(dst, byte(x), byte(x>>8), byte(x>>16), byte(x>>24),
		byte(x>>32), byte(x>>40), byte(x>>48), byte(x>>56))
}

func getUint64(b []byte) uint64 {
	_ = b[7]
	return uint64(b[0]) | uint64(b[1])<<8 | uint64(b[2])<<16 | uint64(b[3])<<24 |
		uint64(b[4])<<32 | uint64(b[5])<<40 | uint64(b[6])<<48 | uint64(b[7])<<56
}

// appendLengthPrefixed appends a 1, the length of b, and b. For nil it appends a single 0, so that
// nil differs from the empty record.
func appendLengthPrefixed(dst, b []byte) []byte {
	if b == nil {
		return append(dst, 0)
	}
	return append(appendUint64(append(dst, 1), uint64(len(b))), b...)
}
