package storage

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"

	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/wire"
)

// WritersFile lists the processes that wrote a disk's log. If it is lost, the other nodes can no
// longer check what the disk held, and admit it.
const WritersFile = "WRITERS"

// writersVersion is the version of the file's format. Adding a field does not change it.
const writersVersion = 1

// writers are what the file holds, as JSON.
type writers struct {
	Version int      `json:"version"`
	Writers []writer `json:"writers"` // the last ones, the oldest first
	Sum     uint32   `json:"sum"`     // of them
}

// logHistory is the whole file.
type logHistory struct {
	writers
	// MarkedFrom is the record from which on the log marks every installed snapshot; 0 is none.
	// Versions that write no marks drop this field when they start.
	MarkedFrom uint64 `json:"marked_from,omitempty"`
}

// readHistory reads the file. If it is missing or there is an error, the history is empty.
func readHistory(log *disk.Log) (h logHistory, err error) {
	b, err := log.ReadFile(WritersFile)
	if errors.Is(err, fs.ErrNotExist) {
		return h, nil
	}
	if err == nil {
		_, err = parseWriters(b)
	}
	if err == nil {
		err = json.Unmarshal(b, &h)
	}
	if err != nil {
		return logHistory{}, err
	}
	return h, nil
}

// MarkedFrom returns the record from which on the log marks every installed snapshot, or 0.
func (s *Storage) MarkedFrom() uint64 {
	h, _ := readHistory(s.Log) // without the file, no record counts as marked
	return h.MarkedFrom
}

// writer is a wire.Writer.
type writer struct {
	Process uint64 `json:"process"`
	After   uint64 `json:"after"`
}

// SumOf is the checksum of what is kept of logs, as it is in JSON. A wrong digit there would have a
// sound disk refused, and an operator empty it.
func SumOf(kept any) uint32 {
	b, err := json.Marshal(kept)
	if err != nil {
		panic(err) // numbers and texts can always be written
	}
	return crc32.ChecksumIEEE(b)
}

func parseWriters(b []byte) ([]writer, error) {
	var all writers
	if err := json.Unmarshal(b, &all); err != nil {
		return nil, err
	}
	if all.Version != writersVersion {
		return nil, fmt.Errorf("version %d, expected %d", all.Version, writersVersion)
	}
	if all.Sum != SumOf(all.Writers) {
		return nil, errors.New("it is damaged: its sum does not fit it")
	}
	// Handshakes take no others.
	for i, w := range all.Writers {
		if w.Process == 0 || i > 0 && w.After < all.Writers[i-1].After {
			return nil, fmt.Errorf("writer %d of them cannot be", i+1)
		}
	}
	return all.Writers, nil
}

// BeginWriting adds this process to those that wrote the log, which must be replayed. The list is
// durable before any peer hears of what this process writes: a writer that a crash forgot would
// make a sound disk look like an old copy.
func (s *Storage) BeginWriting(process uint64) (told [wire.MaxWriters]wire.Writer) {
	c, log, end := s.cfg, s.Log, s.Log.Status().Durable
	old, err := readHistory(log)
	if err != nil {
		c.Logger.Warn("the list of the log's writers is unreadable and will be written anew",
			"file", filepath.Join(c.Dir, WritersFile), "err", err)
	}
	s.Upgraded = old.MarkedFrom == 0
	known, marked := old.Writers, min(cmp.Or(old.MarkedFrom, end+1), end+1)
	for len(known) > 0 && known[len(known)-1].After > end {
		known = known[:len(known)-1] // nothing of what it wrote is left
	}
	known = append(known, writer{process, end})
	known = known[max(0, len(known)-wire.MaxWriters):]
	b, err := json.Marshal(&logHistory{writers{writersVersion, known, SumOf(known)}, marked})
	if err == nil {
		err = log.WriteFile(WritersFile, append(b, '\n'))
	}
	if err != nil {
		c.Logger.Warn("a file of the data directory cannot be written: if this disk forgets what "+
			"it has, the other nodes will not notice", "file", WritersFile, "err", err)
		return told
	}
	for i, w := range known {
		told[i] = wire.Writer{Incarnation: w.Process, After: w.After}
	}
	return told
}

// CheckWriters reports whether b is a sound WritersFile.
func CheckWriters(b []byte) error {
	_, err := parseWriters(b)
	return err
}
