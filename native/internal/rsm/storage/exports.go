package storage

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/snapshot"
)

const (
	// transferIdleTime is the time without a request after which a transfer counts as over.
	transferIdleTime = 10 * paxos.Time(time.Second)
	// maxExportPause limits the pause after a failed export, which doubles with each failure.
	maxExportPause = 16 * retryEvery
)

// Exports writes whole snapshots on demand: for backups, and for the peers of a machine on disk,
// whose regular snapshots are only checkpoints. No restart depends on these files, so they are
// neither scrubbed nor repaired, and are removed when nobody needs them.
type Exports struct {
	// Files holds the exported snapshots.
	Files *snapshot.Files

	s        *Storage
	stopped  <-chan struct{}
	list     []*export       // oldest first
	requests []exportRequest // those that are waiting for a file
	wanted   bool            // a peer needs a newer file

	writing bool
	minSlot paxos.Slot // the file that is being written covers at least this slot
	failure error      // of the last attempt
	backoff paxos.Time
	retryAt paxos.Time
	job     base.Job
}

type export struct {
	slot      paxos.Slot
	refs      int
	keepUntil paxos.Time // peers may need the file until then
	fetchedAt paxos.Time // when it was written, or a peer last asked for a piece
	damaged   bool
}

type exportRequest struct {
	slot paxos.Slot
	done func(slot paxos.Slot, release func(), err error)
}

// Acquire calls done with the slot of an exported snapshot that covers everything applied so far.
// The file stays until the event loop calls release.
func (k *Exports) Acquire(done func(slot paxos.Slot, release func(), err error)) {
	if k.s.queue.Applied == 0 {
		done(0, nil, errors.New("nothing has been applied yet"))
		return
	}
	k.requests = append(k.requests, exportRequest{k.s.queue.Applied, done})
}

// Trouble returns the health message for a recent failure, or "".
func (k *Exports) Trouble() string {
	if k.failure == nil || !k.writing && k.s.turn.Now > k.retryAt+transferIdleTime {
		return ""
	}
	return "a snapshot for a peer or a backup could not be written: " + k.failure.Error()
}

// newest returns the newest file if it is intact and covers the given slot, and otherwise nil.
func (k *Exports) newest(slot paxos.Slot) *export {
	if n := len(k.list); n > 0 && k.list[n-1].slot >= slot && !k.list[n-1].damaged {
		return k.list[n-1]
	}
	return nil
}

// noteNeed records that a peer lacks a slot that the log cannot supply.
func (k *Exports) noteNeed(lacks paxos.Slot) {
	// A file is of little use once the log that follows it is gone, but a transfer may finish.
	e, now := k.newest(lacks), k.s.turn.Now
	if e != nil && (e.slot >= k.s.Journal.obsoleteUpTo || now < e.fetchedAt+transferIdleTime) {
		e.keepUntil = now + pinTime
	} else if !k.writing && now >= k.retryAt && lacks <= k.s.queue.Applied {
		k.wanted = true
	}
}

// noteFetch records that a peer has asked for a piece of a file.
func (k *Exports) noteFetch(slot paxos.Slot) {
	for _, e := range k.list {
		if e.slot == slot {
			e.fetchedAt, e.keepUntil = k.s.turn.Now, k.s.turn.Now+pinTime
		}
	}
}

// discard gives up the files after one of them could not be read. The peer's next request causes a
// new one to be written.
func (k *Exports) discard() {
	for _, e := range k.list {
		e.damaged = true
	}
}

// pinnedSlot returns the slot after which a peer that is about to fetch a file will need the log.
func (k *Exports) pinnedSlot() paxos.Slot {
	if k.writing {
		return k.minSlot
	}
	if e := k.newest(0); e != nil && k.s.turn.Now < e.fetchedAt+transferIdleTime {
		return e.slot
	}
	return paxos.Forever
}

func (k *Exports) bytes() int64 { return max(k.Files.Inventory().Size, k.Files.Written()) }

func (k *Exports) advance() {
	if k.writing || k.job.Running() {
		return
	}
	k.noteNewFile()
	k.serveRequests()
	before := len(k.list)
	if k.list = slices.DeleteFunc(k.list, k.unused); len(k.list) < before {
		k.removeOthers()
	} else if k.wanted || len(k.requests) > 0 {
		k.minSlot = k.s.queue.Applied
		k.writing = k.s.queue.Export(k.Files.Inventory().Newest, k.write)
		k.wanted = k.wanted && k.writing
	}
}

// noteNewFile lists a file that this component or package salvage has written.
func (k *Exports) noteNewFile() {
	slot, n, now := k.Files.Inventory().Newest, len(k.list), k.s.turn.Now
	if slot == 0 || n > 0 && k.list[n-1].slot >= slot {
		return
	}
	e := &export{slot: slot, fetchedAt: now}
	if k.wanted {
		e.keepUntil = now + pinTime
	}
	k.list, k.wanted = append(k.list, e), false
}

func (k *Exports) serveRequests() {
	k.requests = slices.DeleteFunc(k.requests, func(l exportRequest) bool {
		e := k.newest(l.slot)
		if e != nil {
			e.refs++
			l.done(e.slot, func() { e.refs-- }, nil)
		}
		return e != nil
	})
}

// unused reports whether a file can be removed. An interrupted transfer loses its file early if the
// space is needed.
func (k *Exports) unused(e *export) bool {
	now, crowded := k.s.turn.Now, k.wanted || len(k.requests) > 0 || k.s.Space.Tight()
	return e.refs == 0 &&
		(e.damaged || now >= e.keepUntil || crowded && now >= e.fetchedAt+transferIdleTime)
}

func (k *Exports) removeOthers() {
	var keep []uint64
	for _, e := range k.list {
		keep = append(keep, uint64(e.slot))
	}
	k.job = base.Job{Kind: base.DiskJob, Work: func() { k.Files.KeepOnly(keep) },
		Done: func() error { return nil }}
	k.s.turn.Start(&k.job)
}

func (k *Exports) write(state *snapshot.State) {
	var err error
	state.Frozen = &reservingWriter{view: state.Frozen, log: k.s.Log, reserve: k.s.cfg.SegmentBytes}
	k.job = base.Job{Kind: base.DiskJob, Work: func() { err = k.Files.Write(state, k.stopped) },
		Done: func() error { k.onWritten(err); return nil }}
	k.s.turn.Start(&k.job)
}

func (k *Exports) onWritten(err error) {
	if k.writing, k.failure = false, err; err == nil || base.Closed(k.stopped) {
		k.backoff = 0
		return
	}
	k.backoff = min(max(2*k.backoff, retryEvery), maxExportPause)
	k.retryAt = k.s.turn.Now + k.backoff
	k.s.cfg.Logger.Error(k.Trouble())
	for _, l := range k.requests {
		l.done(0, nil, fmt.Errorf("the snapshot could not be written: %w", err))
	}
	k.requests, k.wanted = nil, false
}

// reservingWriter writes a view, but fails before it takes the space that the log needs to
// continue. The size of a view is not known in advance.
type reservingWriter struct {
	view    io.WriterTo
	log     *disk.Log
	reserve int64

	w       io.Writer
	allowed int64 // the bytes that may be written before the next measurement
}

func (s *reservingWriter) WriteTo(w io.Writer) (int64, error) {
	s.w = w
	return s.view.WriteTo(s)
}

func (s *reservingWriter) Write(b []byte) (int, error) {
	if s.allowed -= int64(len(b)); s.allowed < 0 {
		step := s.reserve / 16
		if free, known := s.log.Free(); known && free < s.reserve+step+int64(len(b)) {
			return 0, disk.ErrNoRoom
		}
		s.allowed = step
	}
	return s.w.Write(b)
}
