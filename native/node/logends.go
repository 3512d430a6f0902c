package node

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/wire"
)

// A disk that lost durable records, or an old copy of a data directory that was put back, would
// vote against its own promises (B-11). So each node remembers the last record that every voting
// disk reported as durable, and refuses the disk if that record is gone. The record's number is not
// enough, because the log may have grown past it since. A log therefore also lists the processes
// that wrote it, each with its first record, and nodes exchange these lists in the handshake.

// writersFile lists the processes that wrote a disk's log. If it is lost, the other nodes can no
// longer check what the disk held, and admit it.
const writersFile = "WRITERS"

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
	b, err := log.ReadFile(writersFile)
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

// writer is a wire.Writer.
type writer struct {
	Process uint64 `json:"process"`
	After   uint64 `json:"after"`
}

// sumOf is the checksum of what is kept of logs, as it is in JSON. A wrong digit there would have a
// sound disk refused, and an operator empty it.
func sumOf(kept any) uint32 {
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
	if all.Sum != sumOf(all.Writers) {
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

// beginWriting adds this process to those that wrote the log, which ends with the record end. It is
// durable before any peer hears of what this process writes: a writer that a crash forgot would
// make a sound disk look like an old copy.
func beginWriting(c *Config, log *disk.Log, process, end uint64) (
	told [wire.MaxWriters]wire.Writer) {
	old, err := readHistory(log)
	if err != nil {
		c.Logger.Warn("the list of the log's writers is unreadable and will be written anew",
			"file", filepath.Join(c.Dir, writersFile), "err", err)
	}
	known, marked := old.Writers, min(cmp.Or(old.MarkedFrom, end+1), end+1)
	for len(known) > 0 && known[len(known)-1].After > end {
		known = known[:len(known)-1] // nothing of what it wrote is left
	}
	known = append(known, writer{process, end})
	known = known[max(0, len(known)-wire.MaxWriters):]
	b, err := json.Marshal(&logHistory{writers{writersVersion, known, sumOf(known)}, marked})
	if err == nil {
		err = log.WriteFile(writersFile, append(b, '\n'))
	}
	if err != nil {
		c.Logger.Warn("a file of the data directory cannot be written: if this disk forgets what "+
			"it has, the other nodes will not notice", "file", writersFile, "err", err)
		return told
	}
	for i, w := range known {
		told[i] = wire.Writer{Incarnation: w.Process, After: w.After}
	}
	return told
}

// logEnd is the last record that a disk was known to have.
type logEnd struct {
	disk   paxos.DiskID
	writer uint64 // the process that wrote it
	record uint64 // 0: nothing is known
}

// endOf returns the end of a log that is durable up to record. There is none if nobody knows who
// wrote the record.
func endOf(h *wire.Hello, record uint64) (end logEnd) {
	for _, w := range h.Writers {
		if w.Incarnation != 0 && w.After < record {
			end = logEnd{paxos.DiskID(h.Disk), w.Incarnation, record}
		}
	}
	return end
}

// isIn reports whether the record is still in the log of a disk, as far as can be told.
func (e *logEnd) isIn(h *wire.Hello) bool {
	if e.record == 0 || e.disk != paxos.DiskID(h.Disk) || h.Writers[0].Incarnation == 0 {
		return true
	}
	for i, w := range h.Writers {
		if w.Incarnation != e.writer {
			continue
		}
		last := i+1 == len(h.Writers) || h.Writers[i+1].Incarnation == 0
		return last || e.record <= h.Writers[i+1].After
	}
	return e.record <= h.Writers[0].After // its writer may have been before those that are told
}

// admit refuses a disk that has lost records.
func (r *roster) admit(h wire.Hello) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	id := paxos.NodeID(h.Node)
	if r.ends[id].isIn(&h) {
		r.lost = r.lost.Without(id)
		return nil
	}
	r.lost = r.lost.With(id)
	// The other end hears 123 bytes of it.
	return fmt.Errorf("node %d has lost records of its log: an old copy, or a bad disk. Empty its "+
		"directory, then `synod member replace %d`", h.Node, h.Node)
}

// lacksMajority reports whether so many voters have lost records that the others are no majority.
func (r *roster) lacksMajority() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	voters := r.members.Voters()
	return voters&r.lost != 0 && 2*(voters&^r.lost).Len() <= voters.Len()
}

// meet notes the handshake of a disk that was admitted.
func (r *roster) meet(h *wire.Hello) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.met[h.Node] = *h
}

// noteRecord notes up to which record the log of a peer is durable. Of disks that do not vote
// nothing is remembered: they cannot break a promise.
func (r *roster) noteRecord(from paxos.NodeID, process, record uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := &r.met[from]
	if h.Incarnation != process || r.members.Disk(from) != paxos.DiskID(h.Disk) {
		return
	}
	if end := endOf(h, record); end.record != 0 {
		r.ends[from] = end
	}
}

// logEnds returns what is known of all logs.
func (r *roster) logEnds() [paxos.MaxNodes]logEnd {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ends
}

// recallEnd takes back what was known of a log before the start.
func (r *roster) recallEnd(id paxos.NodeID, end logEnd) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ends[id] = end
}
