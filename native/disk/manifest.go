package disk

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"

	"github.com/synodlab/synod/native/internal/datafile"
)

const (
	// manifestFormat is the version of all file formats in this package. Raise the number whenever
	// one of them changes. The manifest is read before any other file, so an older program can
	// report the version it found.
	manifestFormat = "synod disk 1"
	// manifestFormatDamaged replaces manifestFormat while the log is damaged, and differs in
	// nothing else. It keeps out the releases that ignore the summary, which would take lost
	// records for a torn write.
	manifestFormatDamaged = "synod disk 2"
	// These two take the place of the formats above after Log.MarkExternalState.
	manifestFormatExternalState   = "synod disk 3"
	manifestFormatDamagedExternal = "synod disk 4"
)

// ID is the identity of one data directory: 128 random bits.
type ID [16]byte

// String returns the ID as 32 hexadecimal digits.
func (id ID) String() string { return hex.EncodeToString(id[:]) }

// manifest is the content of the file DISK, which lists the segments that must exist. It is updated
// before old segments are removed and after a new segment is durable, so a listed segment can only
// be missing because of damage.
type manifest struct {
	id                           ID
	oldestSegment, newestSegment uint64 // segment numbers
	logDamaged                   bool
	hasExternalState             bool
}

func (m manifest) formatVersion() string {
	switch {
	case m.hasExternalState && m.logDamaged:
		return manifestFormatDamagedExternal
	case m.hasExternalState:
		return manifestFormatExternalState
	case m.logDamaged:
		return manifestFormatDamaged
	}
	return manifestFormat
}

// encode returns the contents of the file, with a CRC-32C in the last line.
func (m manifest) encode() []byte {
	b := fmt.Appendf(nil, "%s\nid %s\noldest %d\nnewest %d\n",
		m.formatVersion(), m.id, m.oldestSegment, m.newestSegment)
	return appendCRCLine(b)
}

// appendCRCLine appends a line with the CRC-32C of b. Every version of the manifest ends with this
// line.
func appendCRCLine(b []byte) []byte {
	return fmt.Appendf(b, "crc %08x\n", crc32.Checksum(b, crc32cTable))
}

// hasValidCRCLine reports whether the CRC in the last line of b matches the preceding bytes.
func hasValidCRCLine(b []byte) bool {
	last := bytes.LastIndex(b, []byte("crc "))
	return last > 0 && bytes.Equal(b, appendCRCLine(bytes.Clone(b[:last])))
}

// parseManifest parses the output of manifest.encode, and rejects anything else.
func parseManifest(b []byte) (manifest, error) {
	is := func(format string) bool { return bytes.HasPrefix(b, []byte(format+"\n")) }
	damaged := is(manifestFormatDamaged) || is(manifestFormatDamagedExternal)
	m := manifest{
		logDamaged:       damaged,
		hasExternalState: is(manifestFormatExternalState) || is(manifestFormatDamagedExternal),
	}

	err := CheckVersion(datafile.Manifest, string(b), m.formatVersion())
	if err != nil && hasValidCRCLine(b) {
		return manifest{}, err
	}

	var id []byte
	var crc uint32
	_, err = fmt.Sscanf(string(b), m.formatVersion()+"\nid %x\noldest %d\nnewest %d\ncrc %08x\n",
		&id, &m.oldestSegment, &m.newestSegment, &crc)
	if err == nil && len(id) == len(m.id) {
		m.id = ID(id)
	}

	validRange := m.oldestSegment != 0 && m.oldestSegment <= m.newestSegment
	if err != nil || !bytes.Equal(b, m.encode()) || !validRange {
		return manifest{}, newCorruptError(datafile.Manifest, 0, "not a valid disk manifest")
	}
	return m, nil
}

// readManifest reads the manifest, if there is one.
func readManifest(dir FS) (m manifest, found bool, err error) {
	b, err := readSmallFile(dir, datafile.Manifest)
	if errors.Is(err, fs.ErrNotExist) {
		return m, false, nil
	}
	if err != nil {
		return m, true, err
	}

	m, err = parseManifest(b)
	return m, true, err
}

// write replaces the manifest durably.
func (m manifest) write(dir FS) error { return replaceFile(dir, datafile.Manifest, m.encode()) }

// MarkExternalState records for good that the snapshots depend on data outside the directory. Every
// release up to 0.3 then refuses the directory with a *VersionError.
func (l *Log) MarkExternalState() error {
	l.ioMu.Lock()
	defer l.ioMu.Unlock()

	m := l.manifest
	if m.hasExternalState {
		return nil
	}
	m.hasExternalState = true
	return l.writeManifest(m)
}

// HasExternalState reports whether MarkExternalState was ever called on this directory.
func (l *Log) HasExternalState() bool {
	l.ioMu.Lock()
	defer l.ioMu.Unlock()
	return l.manifest.hasExternalState
}
