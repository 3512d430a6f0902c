package storage

import (
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// measureEvery is the time between two measurements of the free space, unless much was written.
const measureEvery = 100 * paxos.Time(time.Millisecond)

// FullText is the trouble of a node whose log waits for space.
const FullText = "the disk is full: what this node has to write waits in memory, and so does its " +
	"vote; free some space, and it goes on by itself"

// Space makes sure that the disk can always take a snapshot of the present state and another file
// of the log. Without a snapshot neither the log nor deleted data can be removed, and then no
// client could free space again. So a node says that it lacks space while both still fit, and the
// log takes no space that a snapshot needs. The other nodes go on without it if they are a quorum.
// Otherwise all refuse the commands that add data, and the reserve is left for deletions.
//
// The disk may fill up anyway, because others use it too. The log then acts like a slow one:
// records wait in memory, and nothing that depends on them is acknowledged.
//
// Space also watches for a disk that has stalled.
type Space struct {
	s *Storage

	measureAt paxos.Time
	appended  int64 // Journal.appended at the last measurement
	lacked    bool  // the last measurement found too little space
	missing   int64 // the number of bytes that are missing
	changed   bool  // the trouble has changed since the last call of Changed

	fullSince paxos.Time // since when the log waits for space; 0 if it does not
	stalled   bool
	lacking   paxos.NodeSet // the voters without space
	prefix    paxos.Slot    // what was chosen when the log last made progress

	lacks   atomic.Bool // this disk has less space than its reserve needs
	wanted  atomic.Bool // some voter lacks space
	refuses atomic.Bool // too few voters have space, so commands that add data are refused
	full    atomic.Bool // the log has waited for so long that an operator should know
	tight   atomic.Bool // the files that a snapshot replaces must be removed soon

	job base.Job
	// The rest belongs to the job while it runs.
	needs, least int64 // bytes for the next snapshot, and for everything
	found        measurement
}

type measurement struct {
	valid    bool
	free     int64
	taken    int64 // by the node's files; measured only if free is less than least
	begun    int64 // the size of the snapshot that is being written
	hasSpare bool
}

func newSpace(s *Storage) *Space {
	k := &Space{s: s}
	k.job = base.Job{Kind: base.DiskJob, Work: k.measure, Done: k.judge}
	return k
}

// Refuses reports whether commands that add data should be refused. Any goroutine may call it, and
// also Wanted, Lacks, Full, Tight and Metric.
func (k *Space) Refuses() bool { return k.refuses.Load() }

// Wanted reports whether any voter lacks space.
func (k *Space) Wanted() bool { return k.wanted.Load() }

// Lacks reports whether this disk has less space than its reserve needs.
func (k *Space) Lacks() bool { return k.lacks.Load() }

// Full reports whether the log has been waiting for space.
func (k *Space) Full() bool { return k.full.Load() }

// Stalled reports whether a write of the log has been taking too long.
func (k *Space) Stalled() bool { return k.stalled }

// Tight reports whether the disk has no space to spare.
func (k *Space) Tight() bool { return k.tight.Load() }

// Metric returns 1 if the disk lacks space, 2 if the log waits for space, and otherwise 0.
func (k *Space) Metric() float64 {
	switch {
	case k.full.Load():
		return 2
	case k.lacks.Load():
		return 1
	}
	return 0
}

// Changed reports whether Trouble has changed since the last call.
func (k *Space) Changed() (changed bool) {
	changed, k.changed = k.changed, false
	return changed
}

// Trouble returns what an operator should know, or "".
func (k *Space) Trouble() string {
	switch {
	case k.stalled:
		return k.stallText()
	case k.full.Load():
		return FullText
	case k.refuses.Load() && k.s.cfg.Dialect.RefuseForSpace != nil:
		return k.refusal()
	case k.lacks.Load():
		return k.lackText()
	}
	return ""
}

// NoteCluster notes which voters lack space, and whether the others are too few.
func (k *Space) NoteCluster(lacking paxos.NodeSet, refuses bool) {
	k.lacking = lacking
	k.wanted.Store(lacking != 0)
	if k.refuses.Swap(refuses) == refuses || k.s.cfg.Dialect.RefuseForSpace == nil {
		return
	}
	if refuses {
		k.s.cfg.Logger.Warn(k.refusal())
	} else {
		k.s.cfg.Logger.Warn("enough voters have disk space again, so writes are accepted")
	}
}

// ShouldNotLead reports whether the log is stuck while the other voters go on choosing. They would
// be better off with another leader.
func (k *Space) ShouldNotLead() bool {
	return (k.full.Load() || k.stalled) && k.s.replica.Prefix() > k.prefix
}

// work watches the journal, and starts a measurement if one is due.
func (k *Space) work() {
	j, now := k.s.Journal, k.s.turn.Now
	k.noteStall()
	if j.full != (k.fullSince != 0) {
		k.measureAt = 0
	}
	k.noteFull()
	if k.job.Running() || now < k.measureAt && j.appended-k.appended < k.s.cfg.SegmentBytes/16 {
		return
	}
	k.measureAt, k.appended = now+measureEvery, j.appended
	// The disk must hold the last snapshot and the next one, the present file of the log, the next
	// file, and one that no snapshot covers yet. On top of that come the commands that are in
	// flight when writes begin to be refused, and the space that it takes to delete everything.
	segment, state := k.s.cfg.SegmentBytes, &k.s.queue.Summary
	k.needs = state.SnapshotBytes + state.SnapshotBytes/16 + segment/16
	k.least = 2*k.needs + k.needs/4 + state.DeletionBytes + 3*segment + segment/4
	k.s.turn.Start(&k.job)
}

// measure is the job.
func (k *Space) measure() {
	log, files := k.s.Log, k.s.Files
	m := measurement{begun: files.Written(), hasSpare: log.HasSpare()}
	free, known := log.Free()
	// The two numbers do not belong together if the snapshot has grown in between.
	m.valid = files.Written() == m.begun
	if m.free = free; !known {
		m.free = math.MaxInt64 / 4 // the log will find out
	}
	if m.free < k.least {
		m.taken = log.Taken()
	}
	k.found = m
}

// judge takes in a measurement.
func (k *Space) judge() error {
	m, s := &k.found, k.s
	if !m.valid {
		k.measureAt = 0
		return nil
	}
	k.missing = max(k.least-m.free-m.taken, 0)
	// A file that was just removed may count as neither free nor taken, so one measurement is not
	// enough.
	lacked := k.lacked
	k.lacked = k.missing > 0
	k.noteLack(lacked && k.lacked || k.full.Load())

	free, segment := m.free+m.begun, s.cfg.SegmentBytes
	next := free
	if m.hasSpare {
		next += segment
	}
	k.tight.Store(s.Journal.full || k.lacks.Load() || next < k.needs+segment)
	s.Log.KeepFree(s.Snapshots.reserve(free, k.needs))
	return nil
}

// noteFull notes whether the log waits for space. It may do so for a moment without harm, while a
// snapshot is written that frees some.
func (k *Space) noteFull() {
	s, now := k.s, k.s.turn.Now
	switch {
	case !s.Journal.full:
		k.fullSince = 0
	case k.fullSince == 0:
		k.fullSince = now
	}
	long := s.Journal.full &&
		(k.full.Load() || !s.Snapshots.writing && now >= k.fullSince+retryEvery)
	if k.full.Load() == long {
		return
	}
	k.full.Store(long)
	k.changed, k.measureAt = true, 0
	if long {
		s.cfg.Logger.Error(FullText, "dir", s.cfg.Dir)
	} else {
		s.cfg.Logger.Warn("the disk has room for the log again", "dir", s.cfg.Dir)
	}
}

// stallLimit is how long a write of the log may take before the disk counts as stalled.
func (k *Space) stallLimit() time.Duration { return max(2*time.Second, 2*k.s.cfg.Election) }

func (k *Space) stallText() string {
	return fmt.Sprintf("the disk has stalled: a write to the log has taken more than %v, and this "+
		"node cannot vote until it ends; check the disk", k.stallLimit())
}

func (k *Space) noteStall() {
	s, busy := k.s, k.s.Journal.Busy()
	if busy == 0 && !s.Journal.full {
		k.prefix = s.replica.Prefix()
	}
	stalled := busy > k.stallLimit()
	if stalled == k.stalled {
		return
	}
	k.stalled, k.changed = stalled, true
	if stalled {
		s.cfg.Logger.Error(k.stallText(), "dir", s.cfg.Dir)
	} else {
		s.cfg.Logger.Warn("the disk works again", "dir", s.cfg.Dir)
	}
}

func (k *Space) noteLack(lacks bool) {
	if k.lacks.Swap(lacks) == lacks {
		return
	}
	k.changed = true
	if c := k.s.cfg; lacks {
		c.Logger.Warn(k.lackText(), "dir", c.Dir)
	} else {
		c.Logger.Warn("the disk has room for writes again", "dir", c.Dir)
	}
}

func (k *Space) lackText() string {
	return fmt.Sprintf("the disk is nearly full: free %d MiB, or this node will soon be unable "+
		"to vote", k.missing>>20+1)
}

func (k *Space) refusal() string {
	return "too few voters have disk space, so writes that add data are refused: free space on " +
		"node " + base.NodesText(k.lacking) + ", or delete keys and compact"
}
