package storage

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/wire"
)

// logWritersFileVersion is the version of the file's format. Adding a field does not change it.
const logWritersFileVersion = 1

// checksummedLogWriters is the part of datafile.Writers that holds the list of writers and its checksum.
type checksummedLogWriters struct {
	Version int             `json:"version"`
	Writers []logWriterJSON `json:"writers"` // the most recent writers, oldest first
	Sum     uint32          `json:"sum"`     // checksum of Writers
}

// logWritersFile is the JSON content of datafile.Writers.
type logWritersFile struct {
	checksummedLogWriters
	// MarkedFrom is the first LSN of the part of the log that records every snapshot installation,
	// or 0 if there is no such part. Older releases write no such records, and drop this field when
	// they start.
	MarkedFrom uint64 `json:"marked_from,omitempty"`
	// Summarized is true if the last writer keeps the summary of the log up to date. Releases up to
	// 0.3 do not, and drop this field when they start.
	Summarized bool `json:"summarized,omitempty"`
	// KnowRivals is true if all writers have obeyed datafile.Probation. Releases up to 0.5 do not, and
	// drop this field when they start. It is not set again afterwards.
	KnowRivals bool `json:"know_rivals,omitempty"`
}

// readLogWritersFile reads the file. If it is missing or there is an error, the history is empty.
func readLogWritersFile(log *disk.Log) (h logWritersFile, err error) {
	b, err := log.ReadFile(datafile.Writers)
	if errors.Is(err, fs.ErrNotExist) {
		return h, nil
	}

	if err == nil {
		_, err = parseLogWritersFile(b)
	}
	if err == nil {
		err = json.Unmarshal(b, &h)
	}
	if err != nil {
		return logWritersFile{}, err
	}
	return h, nil
}

// UsedByRelease05 reports whether release 0.5 or an earlier one is known to have run in a data
// directory. It may be called before the directory is opened.
func UsedByRelease05(dir string) bool {
	var h logWritersFile
	b, err := os.ReadFile(filepath.Join(dir, datafile.Writers))
	return err == nil && json.Unmarshal(b, &h) == nil && !h.KnowRivals
}

// indexOfWriter returns the position of a process in the list, or -1.
func (f *logWritersFile) indexOfWriter(process uint64) int {
	return slices.IndexFunc(f.Writers, func(w logWriterJSON) bool { return w.Process == process })
}

// lastKeptLSNOfWriter returns the last record of a process that the next process has kept. It
// returns the highest possible LSN if no later process is known.
func (f *logWritersFile) lastKeptLSNOfWriter(process uint64) paxos.LSN {
	if i := f.indexOfWriter(process); i >= 0 && i+1 < len(f.Writers) {
		return paxos.LSN(f.Writers[i+1].After)
	}
	return math.MaxUint64
}

// logWriterJSON is the JSON form of a wire.Writer.
type logWriterJSON struct {
	Process uint64 `json:"process"`
	After   uint64 `json:"after"`
}

// Checksum returns the CRC-32 of a value's JSON encoding, as a checksum for metadata files. One
// wrong digit in such a file could make peers refuse a healthy disk, and lead an operator to wipe
// it.
func Checksum(kept any) uint32 {
	b, err := json.Marshal(kept)
	if err != nil {
		panic(err) // numbers and strings can always be encoded
	}
	return crc32.ChecksumIEEE(b)
}

func parseLogWritersFile(b []byte) ([]logWriterJSON, error) {
	var all checksummedLogWriters
	if err := json.Unmarshal(b, &all); err != nil {
		return nil, err
	}
	if all.Version != logWritersFileVersion {
		return nil, fmt.Errorf("version %d, expected %d", all.Version, logWritersFileVersion)
	}
	if all.Sum != Checksum(all.Writers) {
		return nil, errors.New("it is damaged: checksum mismatch")
	}

	// Handshakes reject a list with a zero process or with writers out of order.
	for i, w := range all.Writers {
		if w.Process == 0 || (i > 0 && w.After < all.Writers[i-1].After) {
			return nil, fmt.Errorf("writer %d in the list is invalid", i+1)
		}
	}
	return all.Writers, nil
}

// BeginWriting adds this process to the list of processes that have written the log, and returns
// the list for handshakes. The log must have been replayed. The list is made durable before any
// peer learns of this process's records. If a crash lost the new list entry, peers would mistake a
// healthy disk for an old copy. BeginWriting also brings the summary of the log up to date.
func (s *Storage) BeginWriting(process uint64) (announced [wire.MaxWriters]wire.Writer) {
	c := s.cfg
	log := s.Log
	end := log.Status().Durable
	summary, _ := log.Summaries()
	s.Summarizer.writeInitialLogSummary(s.Survey, process)
	s.Survey = nil

	old, err := readLogWritersFile(log)
	if err != nil {
		c.Logger.Warn("the list of the log's writers is unreadable and will be rewritten",
			"file", filepath.Join(c.Dir, datafile.Writers), "err", err)
	}
	s.Upgraded = old.MarkedFrom == 0
	s.onlyWritersKnowRivals = old.KnowRivals || len(old.Writers) == 0 || end == 0

	known := old.Writers
	marked := min(cmp.Or(old.MarkedFrom, end+1), end+1)
	f, _ := parseLogSummary(summary)
	if f.writerProcess != 0 && old.indexOfWriter(f.writerProcess) < 0 {
		known = nil // the list is out of date, and peers would blame the log for that
	}
	for len(known) > 0 && known[len(known)-1].After > end {
		known = known[:len(known)-1] // none of this writer's records are left
	}
	known = append(known, logWriterJSON{process, end})
	known = known[max(0, len(known)-wire.MaxWriters):]

	list := checksummedLogWriters{logWritersFileVersion, known, Checksum(known)}
	b, err := json.Marshal(&logWritersFile{
		checksummedLogWriters: list,
		MarkedFrom:            marked,
		Summarized:            !s.Summarizer.lastWriteFailed,
		KnowRivals:            s.onlyWritersKnowRivals,
	})
	if err == nil {
		err = s.SideFiles.WriteNow(datafile.Writers, append(b, '\n'))
	}
	if err != nil {
		c.Logger.Warn("cannot write a file in the data directory; the other nodes will not notice if this disk loses data",
			"file", datafile.Writers, "err", err)
		return announced
	}

	for i, w := range known {
		announced[i] = wire.Writer{Incarnation: w.Process, After: w.After}
	}
	return announced
}

// CheckWriters returns an error if b is not valid content for datafile.Writers.
func CheckWriters(b []byte) error {
	_, err := parseLogWritersFile(b)
	return err
}
