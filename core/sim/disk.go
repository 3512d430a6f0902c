package sim

// Disk is the storage of one node. It has named fields, each of which keeps only the last record
// written to it, and one append-only log, called the stream. A write is pending until it becomes
// durable, and a crash loses pending writes.
type Disk struct {
	diskImage
	pending        []pendingWrite
	bytes          []byte // the data of the pending writes, concatenated
	lastLSN        LSN    // sequence number of the last write
	durable        LSN
	wipeCount      int        // number of wipes; restoring a backup does not reset it
	survivingImage *diskImage // for a lying disk, the contents that will survive the next crash
	backup         *diskImage
}

type pendingWrite struct {
	lsn   LSN
	field uint8
	trim  LSN
	size  int
}

// emptied returns an empty disk that reuses the memory of d.
func (d *Disk) emptied() Disk {
	return Disk{diskImage: diskImage{fields: d.fields[:0], stream: d.stream[:0]},
		pending: d.pending[:0], bytes: d.bytes[:0]}
}

// Field returns the durable record of a field, or nil if there is none or it is damaged. The slice
// refers to the disk's own memory, so the caller must not modify or retain it.
func (d *Disk) Field(field uint8) []byte {
	if int(field) >= len(d.fields) || d.damagedField(field) {
		return nil
	}
	return d.fields[field]
}

// Records calls yield for each durable record in the disk's append-only log, in order, until it
// returns false. A damaged record is passed as nil. The slices refer to the disk's own memory, so
// yield must not modify or retain them.
func (d *Disk) Records(yield func(lsn LSN, record []byte) bool) {
	d.records(func(lsn LSN, record []byte) bool {
		if len(d.badRecords) > 0 && d.damagedRecord(lsn) {
			record = nil
		}
		return yield(lsn, record)
	})
}

// Wipes returns the disk's identity number. It starts at 0, and each wipe assigns the next number,
// because a wiped disk counts as a different disk (B-11). Restoring a backup also restores the
// number that the disk had at the time.
func (d *Disk) Wipes() int { return d.wipes }

// Last returns the highest sequence number that this disk has assigned to a write.
func (d *Disk) Last() LSN { return d.lastLSN }

// Durable returns the sequence number up to which all writes are durable.
func (d *Disk) Durable() LSN { return d.durable }

// write adds a pending record.
func (d *Disk) write(lsn LSN, field uint8, record []byte) {
	d.pending = append(d.pending, pendingWrite{lsn: lsn, field: field, size: len(record)})
	d.bytes = append(d.bytes, record...)
	d.lastLSN = lsn
}

// trim discards all log records before the given sequence number. It takes effect once the pending
// writes are durable.
func (d *Disk) trim(below LSN) {
	if len(d.pending) == 0 {
		d.trimBefore(below)
		return
	}
	// The snapshot that replaces these records may still be pending. If the trim took effect first,
	// a crash would lose both.
	d.pending = append(d.pending, pendingWrite{lsn: d.lastLSN, trim: below})
}

// sync makes everything pending up to lsn durable.
func (d *Disk) sync(to LSN) {
	n := 0
	for n < len(d.pending) && d.pending[n].lsn <= to {
		n++
	}
	d.persistFirst(n)
	d.durable = max(d.durable, to)
}

// persistFirst makes the first n pending writes durable.
func (d *Disk) persistFirst(n int) {
	size := 0
	for _, w := range d.pending[:n] {
		d.persistWrite(w, d.bytes[size:size+w.size])
		size += w.size
		d.durable = max(d.durable, w.lsn)
	}
	d.pending = append(d.pending[:0], d.pending[n:]...)
	d.bytes = append(d.bytes[:0], d.bytes[size:]...)
}

func (d *Disk) persistWrite(w pendingWrite, record []byte) {
	switch {
	case w.trim != 0:
		d.trimBefore(w.trim)
	case w.field == Stream:
		d.stream = appendUint64(appendUint64(d.stream, uint64(w.lsn)), uint64(w.size))
		d.stream = append(d.stream, record...)
	default:
		for int(w.field) >= len(d.fields) {
			d.fields = append(d.fields, nil)
		}
		d.badFields &^= 1 << w.field // overwriting a damaged field repairs it
		d.fields[w.field] = append(d.fields[w.field][:0], record...)
		// Keep an empty record non-nil, because nil means that the field was never written.
		if d.fields[w.field] == nil {
			d.fields[w.field] = []byte{}
		}
	}
}

// pendingRecords returns how many records are pending.
func (d *Disk) pendingRecords() int {
	n := 0
	for i := range d.pending {
		if d.pending[i].trim == 0 {
			n++
		}
	}
	return n
}

// pendingUpTo returns the number of pending writes at or before lsn.
func (d *Disk) pendingUpTo(lsn LSN) int64 {
	n := int64(0)
	for i := range d.pending {
		if d.pending[i].lsn <= lsn {
			n++
		}
	}
	return n
}

// empty reports whether nothing is on the disk.
func (d *Disk) empty() bool {
	for _, f := range d.fields {
		if f != nil {
			return false
		}
	}
	return len(d.stream) == 0
}

// crash drops the pending writes. If the disk has been reporting writes as durable without storing
// them (see World.Lie), it loses those too. The sequence numbers of lost writes are not reused.
func (d *Disk) crash() {
	d.pending, d.bytes = d.pending[:0], d.bytes[:0]
	d.durable = d.lastLSN
	if d.survivingImage != nil {
		// Restore a copy of the true contents, because the next crash needs them again.
		d.diskImage = d.survivingImage.copy()
	}
}

// persistSelected makes the i-th oldest pending record durable if kept[i] is set. The caller must
// crash the disk next.
//
// The append-only log cannot have gaps, so once one of its records is lost, its later records are
// lost too. A pending trim takes effect only if every record before it was kept, and Durable
// advances only up to the first lost record.
func (d *Disk) persistSelected(kept []bool) {
	i, size, holes, hole := 0, 0, false, false
	for _, w := range d.pending {
		if w.trim != 0 {
			if !holes {
				d.trimBefore(w.trim)
			}
			continue
		}
		if i < len(kept) && kept[i] && !(hole && w.field == Stream) {
			d.persistWrite(w, d.bytes[size:size+w.size])
			if !holes {
				d.durable = w.lsn
			}
		} else {
			// Only the append-only log must be free of gaps. A named field that was written after a
			// lost record may still be kept.
			holes, hole = true, hole || w.field == Stream
		}
		i, size = i+1, size+w.size
	}
}

// damageField damages a stored field. If the disk only pretends to store writes (see World.Lie), it
// also damages the field in the true contents, which a crash restores.
func (d *Disk) damageField(field uint8) {
	d.badFields |= 1 << field
	if d.survivingImage != nil && d.survivingImage.fields[field] != nil {
		d.survivingImage.badFields |= 1 << field
	}
}

// damageRecord damages a stored record of the append-only log.
func (d *Disk) damageRecord(lsn LSN) {
	d.damage(lsn)
	if d.survivingImage == nil {
		return
	}
	d.survivingImage.records(func(at LSN, _ []byte) bool {
		if at == lsn {
			d.survivingImage.damage(lsn)
		}
		return at < lsn
	})
}

// loseField erases a durable field, to simulate a disk that lied about a write.
func (d *Disk) loseField(field uint8) {
	if int(field) < len(d.fields) {
		d.fields[field] = nil
		d.badFields &^= 1 << field
	}
}

// wipe empties the disk. The sequence numbers of earlier writes are not reused.
func (d *Disk) wipe() {
	d.wipeCount++
	clear(d.fields)
	d.diskImage = diskImage{fields: d.fields, stream: d.stream[:0], wipes: d.wipeCount}
	// Empty the true contents of a disk that only pretends to store writes. Otherwise d.crash below
	// would restore them.
	if d.survivingImage != nil {
		empty := d.diskImage.copy()
		d.survivingImage = &empty
	}
	d.crash()
}

// appendState appends the canonical encoding of the durable and pending contents of the disk. It
// omits the sequence numbers of records, so two disks that a process cannot distinguish have equal
// encodings.
func (d *Disk) appendState(dst []byte) []byte {
	dst = d.diskImage.appendState(dst)
	if d.survivingImage != nil {
		dst = d.survivingImage.appendState(append(dst, "lies"...))
	}
	if d.backup != nil {
		dst = d.backup.appendState(append(dst, "backup"...))
	}
	rest := d.bytes
	for _, w := range d.pending {
		dst = append(dst, w.field)
		dst = appendUint64(dst, uint64(w.trim))
		dst = appendBytes(dst, rest[:w.size])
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

// appendBytes appends a 1, the length of b, and b. For nil it appends a single 0, so that nil
// differs from the empty record.
func appendBytes(dst, b []byte) []byte {
	if b == nil {
		return append(dst, 0)
	}
	return append(appendUint64(append(dst, 1), uint64(len(b))), b...)
}
