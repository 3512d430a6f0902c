package sim

import "slices"

// diskImage is the durable content of a disk, as a restart finds it or a backup holds it.
type diskImage struct {
	fields     [][]byte // by field; nil if never written
	stream     []byte   // the append-only log; each record follows its LSN and length
	wipes      int      // the number of the disk: see Disk.Wipes
	badFields  uint64   // set of damaged fields
	badRecords []LSN    // damaged records of the append-only log, in order
}

// copy returns a copy of the disk contents that shares no memory with m.
func (m *diskImage) copy() diskImage {
	c := diskImage{fields: make([][]byte, len(m.fields)), stream: slices.Clone(m.stream),
		wipes: m.wipes, badFields: m.badFields, badRecords: slices.Clone(m.badRecords)}
	for i, f := range m.fields {
		c.fields[i] = slices.Clone(f)
	}
	return c
}

// records calls yield for each record of the append-only log, damaged or not, until it returns
// false.
func (m *diskImage) records(yield func(lsn LSN, record []byte) bool) {
	for rest := m.stream; len(rest) > 0; {
		lsn, size := LSN(getUint64(rest)), int(getUint64(rest[8:]))
		if !yield(lsn, rest[16:16+size]) {
			return
		}
		rest = rest[16+size:]
	}
}

// trimBefore drops the records of the append-only log whose sequence numbers are less than below.
func (m *diskImage) trimBefore(below LSN) {
	cut := 0
	m.records(func(lsn LSN, record []byte) bool {
		if lsn >= below {
			return false
		}
		cut += 16 + len(record)
		return true
	})
	m.stream = append(m.stream[:0], m.stream[cut:]...)
	for len(m.badRecords) > 0 && m.badRecords[0] < below {
		m.badRecords = m.badRecords[1:]
	}
}

// truncate drops the last n records of the append-only log.
func (m *diskImage) truncate(n int) {
	var ends []int
	at := 0
	m.records(func(_ LSN, record []byte) bool {
		ends = append(ends, at)
		at += 16 + len(record)
		return true
	})
	if n > 0 && len(ends) > 0 {
		from := max(len(ends)-n, 0)
		lost := LSN(getUint64(m.stream[ends[from]:]))
		m.stream = m.stream[:ends[from]]
		// Also remove the dropped records from the list of damaged ones. Otherwise an intact disk
		// would count as damaged, and its node would stay down.
		m.badRecords = slices.DeleteFunc(m.badRecords, func(l LSN) bool { return l >= lost })
	}
}

// damage makes the record with sequence number lsn in the append-only log fail its checksum.
func (m *diskImage) damage(lsn LSN) {
	if at, found := slices.BinarySearch(m.badRecords, lsn); !found {
		m.badRecords = slices.Insert(m.badRecords, at, lsn)
	}
}

func (m *diskImage) damagedField(field uint8) bool {
	return field < 64 && m.badFields>>field&1 == 1
}

func (m *diskImage) damagedRecord(lsn LSN) bool {
	_, found := slices.BinarySearch(m.badRecords, lsn)
	return found
}

// Damaged reports whether a stored record fails its checksum. This includes the last record,
// because it was durable when it was acknowledged (B-07). A record torn by a crash was never
// durable, and is simply absent.
func (m *diskImage) Damaged() bool { return m.badFields != 0 || len(m.badRecords) > 0 }

// appendState appends the canonical encoding of the disk contents, including which records are
// damaged.
func (m *diskImage) appendState(dst []byte) []byte {
	dst = appendUint64(dst, uint64(m.wipes))
	for _, f := range m.fields {
		dst = appendBytes(dst, f)
	}
	dst = appendUint64(dst, uint64(len(m.stream)))
	m.records(func(lsn LSN, record []byte) bool {
		dst = appendBytes(dst, record)
		if len(m.badRecords) > 0 && m.damagedRecord(lsn) {
			dst = append(dst, '!')
		}
		return true
	})
	if m.badFields != 0 {
		dst = appendUint64(append(dst, '!'), m.badFields)
	}
	return dst
}
