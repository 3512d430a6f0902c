package sim

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"strings"

	"github.com/synodlab/synod/core/paxos"
)

// This file reads segments by the table in the documentation of package disk.

const frameBytes = 20

// record is the place of a record with its frame, and its index in its batch.
type record struct{ lo, hi, index int }

func lastSegment(names []string) (last string) {
	for _, name := range names {
		if strings.HasPrefix(name, "log-") {
			last = name
		}
	}
	return last
}

// recordsOf returns the whole records of a segment.
func recordsOf(b []byte) (all []record) {
	const block, fixedHeader = 4096, 56
	le, castagnoli := binary.LittleEndian, crc32.MakeTable(crc32.Castagnoli)
	at := (fixedHeader + int(le.Uint32(b[52:])) + 4 + block - 1) &^ (block - 1)
	for used := len(bytes.TrimRight(b, "\x00")); at < used && at+frameBytes <= len(b); {
		size := int(le.Uint32(b[at+4:]))
		end := at + frameBytes + size
		if size < paxos.RecordHeaderBytes || end > len(b) || le.Uint32(b[at+12:]) != 0 ||
			le.Uint32(b[at:]) != crc32.Update(le.Uint32(b[48:]), castagnoli, b[at+4:end]) {
			at++ // there may be more records behind the damage
			continue
		}
		all, at = append(all, record{at, end, int(le.Uint32(b[at+16:]))}), end
	}
	return all
}

// inLastBatch reports whether a byte of the newest segment belongs to its last batch. This is the
// one place that the fault model excludes.
func inLastBatch(b []byte, at int) bool {
	all := recordsOf(b)
	if len(all) == 0 {
		return false
	}
	last := all[len(all)-1]
	return all[max(len(all)-1-last.index, 0)].lo <= at && at < last.hi
}

// vote is the place of a record of accepted entries.
type vote struct {
	record
	file  string
	slots paxos.Span
}

func (v vote) overlaps(s paxos.Span) bool { return s.Lo < v.slots.Hi && v.slots.Lo < s.Hi }

// logContents is what the acknowledged records of a log say.
type logContents struct {
	votes  []vote // except for the last, whose promise no later vote restates
	named  map[paxos.Slot]int
	prefix paxos.Slot
}

func (w *World) readLog(m *Machine) logContents {
	c := logContents{named: map[paxos.Slot]int{}}
	names, arena := m.disk.Names(), make([]paxos.Entry, w.Plan.Limits.BatchEntries)
	for _, name := range names {
		if !strings.HasPrefix(name, "log-") {
			continue
		}
		m.disk.Edit(name, func(b []byte) {
			all := recordsOf(b)
			for i, r := range all {
				var rec paxos.Record
				_, _ = paxos.DecodeRecord(b[r.lo+frameBytes:r.hi], &rec, arena) // its CRC is right
				for s := rec.Span.Lo; s < rec.Span.Hi; s++ {
					c.named[s]++
				}
				if name == lastSegment(names) && i >= len(all)-1-all[len(all)-1].index {
					continue
				}
				if c.prefix = max(c.prefix, rec.Chosen); rec.Kind == paxos.Accepted {
					c.votes = append(c.votes, vote{r, name, rec.Span})
				}
			}
		})
	}
	c.votes = c.votes[:max(len(c.votes)-1, 0)]
	return c
}
