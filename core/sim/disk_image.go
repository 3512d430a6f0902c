package sim

import "slices"

// diskImage is the durable content of a disk, as a restart finds it or a backup holds it.
type diskImage struct {
	recordByField  [][]byte // by field; nil if never written
	logBytes       []byte   // the append-only log; each record follows its LSN and length
	wipeGeneration int      // the number of the disk: see Disk.Wipes
	damagedFields  uint64   // set of damaged fields
	damagedLSNs    []LSN    // damaged records of the append-only log, in order
}

// clone returns a copy of the disk contents that shares no memory with m.
func (m *diskImage) clone() diskImage {
	c := diskImage{recordByField: make([][]byte, len(m.recordByField)),
		logBytes: slices.Clone(m.logBytes), wipeGeneration: m.wipeGeneration,
		damagedFields: m.damagedFields, damagedLSNs: slices.Clone(m.damagedLSNs)}
	for i, f := range m.recordByField {
		c.recordByField[i] = slices.Clone(f)
	}
	return c
}

// forEachLogRecord calls yield for each record of the append-only log, damaged or not, until it
// returns false.
func (m *diskImage) forEachLogRecord(yield func(lsn LSN, record []byte) bool) {
	for rest := m.logBytes; len(rest) > 0; {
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
	m.forEachLogRecord(func(lsn LSN, record []byte) bool {
		if lsn >= below {
			return false
		}
		cut += 16 + len(record)
		return true
	})
	m.logBytes = append(m.logBytes[:0], m.logBytes[cut:]...)
	for len(m.damagedLSNs) > 0 && m.damagedLSNs[0] < below {
		m.damagedLSNs = m.damagedLSNs[1:]
	}
}

// truncate drops the last n records of the append-only log.
func (m *diskImage) truncate(n int) {
	var ends []int
	at := 0
	m.forEachLogRecord(func(_ LSN, record []byte) bool {
		ends = append(ends, at)
		at += 16 + len(record)
		return true
	})
	if n > 0 && len(ends) > 0 {
		from := max(len(ends)-n, 0)
		lost := LSN(getUint64(m.logBytes[ends[from]:]))
		m.logBytes = m.logBytes[:ends[from]]
		// Also remove the dropped records from the list of damaged ones. Otherwise an intact disk
		// would count as damaged, and its node would stay down.
		m.damagedLSNs = slices.DeleteFunc(m.damagedLSNs, func(l LSN) bool { return l >= lost })
	}
}

// damageLogRecord makes the record with sequence number lsn in the append-only log fail its
// checksum.
func (m *diskImage) damageLogRecord(lsn LSN) {
	if at, found := slices.BinarySearch(m.damagedLSNs, lsn); !found {
		m.damagedLSNs = slices.Insert(m.damagedLSNs, at, lsn)
	}
}

func (m *diskImage) isDurableFieldDamaged(field uint8) bool {
	return field < 64 && m.damagedFields>>field&1 == 1
}

func (m *diskImage) isRecordDamaged(lsn LSN) bool {
	_, found := slices.BinarySearch(m.damagedLSNs, lsn)
	return found
}

// Damaged reports whether a stored record fails its checksum. This includes the last record,
// because it was durable when it was acknowledged (B-07). A record torn by a crash was never
// durable, and is simply absent.
func (m *diskImage) Damaged() bool { return m.damagedFields != 0 || len(m.damagedLSNs) > 0 }

// encodeState appends the canonical encoding of the disk contents, including which records are
// damaged.
func (m *diskImage) encodeState(dst []byte) []byte {
	dst = appendUint64(dst, uint64(m.wipeGeneration))
	for _, f := range m.recordByField {
		dst = appendLengthPrefixed(dst, f)
	}
	dst = appendUint64(dst, uint64(len(m.logBytes)))
	m.forEachLogRecord(func(lsn LSN, record []byte) bool {
		dst = appendLengthPrefixed(dst, record)
		if len(m.damagedLSNs) > 0 && m.isRecordDamaged(lsn) {
			dst = append(dst, '!')
		}
		return true
	})
	if m.damagedFields != 0 {
		dst = appendUint64(append(dst, '!'), m.damagedFields)
	}
	return dst
}
