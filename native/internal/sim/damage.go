package sim

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// The kinds of damage.
const (
	flippedBit       = "flipped"     // one bit is flipped
	zeroedBlock      = "zeroed"      // one block reads as zeros
	unreadableBlock  = "unreadable"  // reading one block fails with EIO
	lostWrite        = "lost"        // the last write to a block never reached the device
	misdirectedWrite = "misdirected" // that write went to the wrong place in the same file
	strayWrite       = "overwritten" // a block is overwritten with the last block of the log
	truncatedFile    = "truncated"
	missingFile      = "missing"
	outdatedFile     = "outdated" // the file is replaced with an earlier copy
)

// DamageKinds returns the name of each kind of damage.
func DamageKinds() []string {
	return []string{
		flippedBit, zeroedBlock, unreadableBlock, lostWrite, misdirectedWrite,
		strayWrite, truncatedFile, missingFile, outdatedFile,
	}
}

// A Damage is one kind of damage at one place in a data directory.
type Damage struct {
	Kind, File string
	At         int // a byte offset, or for an outdated file the number of the earlier copy
}

func (d Damage) String() string { return fmt.Sprintf("%s/%s/%d", d.Kind, d.File, d.At) }

// affectsOneBlock reports whether the damage is confined to one block, and leaves no valid data
// there.
func (d Damage) affectsOneBlock() bool {
	return d.Kind == flippedBit || d.Kind == zeroedBlock || d.Kind == unreadableBlock
}

// affectsWholeFile reports whether the damage happens in the file system instead of on the device.
func (d Damage) affectsWholeFile() bool {
	return d.Kind == truncatedFile || d.Kind == missingFile || d.Kind == outdatedFile ||
		d.isMisplaced()
}

// saveDiskCopy saves a copy of a machine's disk, from which outdated files are taken.
func (m *Machine) saveDiskCopy() {
	const most = 3
	m.earlierDiskCopies = append(m.earlierDiskCopies[max(len(m.earlierDiskCopies)-most+1, 0):],
		m.disk.Copy())
}

// applyDamage damages a disk, which is either the disk of m or a copy of it.
func (w *World) applyDamage(d Damage, m *Machine, disk *memfs.Disk) {
	at := int64(d.At)
	data := disk.Stored(d.File)

	switch d.Kind {
	case flippedBit:
		disk.Corrupt(d.File, at, []byte{data[at] ^ 1<<(at%8)})
	case zeroedBlock:
		disk.Corrupt(d.File, at, make([]byte, diskBlockBytes))
	case unreadableBlock:
		disk.FailReads(d.File, at)
	case lostWrite, misdirectedWrite:
		from, old := disk.LastWrite(d.File, at)
		disk.Corrupt(d.File, from, old)
		if d.Kind == misdirectedWrite && from >= diskBlockBytes {
			disk.Corrupt(d.File, from-diskBlockBytes, data[from:min(int(from)+len(old), len(data))])
		}
	case strayWrite:
		name := newestFile(disk, isLogFile)
		log := disk.Stored(name)
		from := 0
		if records := w.parseLogSegment(name, log); len(records) > 0 {
			from = (records[len(records)-1].endOffset - 1) &^ (diskBlockBytes - 1)
		}
		disk.Corrupt(d.File, at, log[from:min(from+diskBlockBytes, len(log))])
	case truncatedFile:
		disk.Truncate(d.File, at)
	case missingFile:
		disk.Replace(d.File, nil)
	case peerFile, foreignFile:
		disk.Replace(d.File, w.misplacedContents(d))
	case outdatedFile:
		if old := m.earlierDiskCopies[d.At].Stored(d.File); old != nil && data != nil {
			disk.Replace(d.File, old)
		}
	}
}

// possibleDiskDamage lists each kind of damage for each record, block and file of a machine. Of the
// unused blocks at the end of a file, it includes only the first.
func (w *World) possibleDiskDamage(m *Machine) (all []Damage) {
	for _, name := range m.disk.Names() {
		if strings.HasPrefix(name, "damaged-") {
			continue
		}

		add := func(at int, kinds ...string) {
			for _, kind := range kinds {
				all = append(all, Damage{kind, name, at})
			}
		}
		data := m.disk.Stored(name)
		used := len(bytes.TrimRight(data, "\x00"))
		if name == "spare" || name == "next" || name == "ballast" { // these hold no information
			used = 0
		}

		add(0, missingFile)
		for i := range m.earlierDiskCopies {
			add(i, outdatedFile)
		}
		for at := 0; at < min(used+diskBlockBytes, len(data)); at += diskBlockBytes {
			add(at, zeroedBlock, unreadableBlock, lostWrite, misdirectedWrite, strayWrite,
				truncatedFile)
			inUse := bytes.TrimRight(data[at:min(at+diskBlockBytes, len(data))], "\x00")
			add(at+len(inUse)/2, flippedBit)
		}
		if used > 0 {
			add(0, flippedBit)
			add(used-1, truncatedFile)
		}

		if !isLogFile(name) {
			continue
		}
		for _, r := range w.parseLogSegment(name, data) {
			// Take turns between the fields of the frame and the middle of the record.
			size := r.endOffset - r.startOffset
			offsets := [...]int{0, size / 2, 5, size / 2, 8, size - 1}
			add(r.startOffset+offsets[int(r.LSN)%len(offsets)], flippedBit)
		}
	}

	return all
}

// distinctDiskDamage is like possibleDiskDamage, but omits damage that changes nothing, or that
// leaves the same bytes as other damage.
func (w *World) distinctDiskDamage(m *Machine) []Damage {
	type result struct {
		file, contents string
		exists         bool
	}
	seen := map[result]bool{}
	for _, name := range m.disk.Names() {
		seen[result{name, string(m.disk.Stored(name)), true}] = true
	}
	return slices.DeleteFunc(w.possibleDiskDamage(m), func(d Damage) bool {
		after := m.disk.Copy()
		w.applyDamage(d, m, after)
		r := result{d.File, string(after.Stored(d.File)), d.Kind != missingFile}
		defer func() { seen[r] = true }()
		return seen[r]
	})
}
