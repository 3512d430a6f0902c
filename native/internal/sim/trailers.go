package sim

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/synodlab/synod/core/paxos"
)

// These describe a trailer, according to the format in the documentation of package disk.
const (
	trailerMagic     = "synodtr1"
	trailerLSNOffset = 16
)

// withTrailerCheck returns a disk job that also checks the trailer if it has begun a segment. That
// splits a write, and a process seldom ends right after one.
func (p *Process) withTrailerCheck(job func()) func() {
	return func() {
		job()
		if name := newestFile(p.machine.disk, isLogFile); name != p.checkedSegment && !p.dead {
			p.checkedSegment = name
			p.world.checkLastTrailer(p)
		}
	}
}

// checkLastTrailer checks that a process has left a trailer that describes every batch but the
// last. A repair relies on that, but random damage would reveal a violation only once in
// thousands of runs.
func (w *World) checkLastTrailer(p *Process) {
	m := p.machine
	j := &m.diskWrites
	// An earlier process may have left the remains of a torn write after the last record.
	hasWritten := j.durableCount > 0 && j.writes[j.durableCount-1].durableAt > p.startedAt
	if !hasWritten || !m.disk.Synced() || m.diskEverDamaged || p.metDiskError() {
		return
	}

	name := newestFile(m.disk, isLogFile)
	segment := m.disk.Stored(name)
	records := w.parseLogSegment(name, segment)
	if len(records) == 0 {
		return
	}

	// Harmless damage can leave a copy of older records beyond the end of the log.
	last := slices.MaxFunc(records, func(a, b storedLogRecord) int { return cmp.Compare(a.LSN, b.LSN) })
	trailer := segment[(last.endOffset+diskBlockBytes-1)&^(diskBlockBytes-1):]
	if !bytes.HasPrefix(trailer, []byte(trailerMagic)) {
		w.Fail("trailer", "node %d has no trailer after record %d", m.ID, last.LSN)
		return
	}
	described := paxos.LSN(binary.LittleEndian.Uint64(trailer[trailerLSNOffset:]))
	if described+1 != last.batchFirstLSN {
		w.Fail("trailer", "the last batch of node %d begins with record %d, but its trailer ends with %d",
			m.ID, last.batchFirstLSN, described)
	}
}
