package node

import (
	"sync"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/status"
	"github.com/synodlab/synod/native/internal/revtime"
)

const (
	// timesSaveInterval separates two writes of datafile.Times. A crash loses the marks since then.
	timesSaveInterval = 5 * paxos.Time(time.Second)
	// minClockJump is the least change between the wall clock and the monotonic clock that counts
	// as a jump. After a smaller one, the node keeps its old time, and readers
	// allow for the difference.
	minClockJump = 500 * time.Millisecond
)

// revisionTimes samples when the store's revisions were written. Unlike the ages for compaction, the
// samples use the wall clock.
type revisionTimes struct {
	mu    sync.Mutex
	marks revtime.Marks
	// origin is the wall clock's time when the monotonic clock was 0. It changes if either jumps.
	origin time.Time
	// ownRevision is the first revision whose mark may have a time from this process.
	ownRevision int64
	caughtUp    bool // the mark for the catch-up after the start has been added

	unsaved    bool
	nextSaveAt paxos.Time
}

// resume continues from the marks of an earlier process. The store is at revision.
func (t *revisionTimes) resume(saved revtime.Marks, revision int64) {
	// If the log has lost revisions, new writes may use their numbers again.
	if n := len(saved); n > 0 {
		t.unsaved = saved[n-1].Revision > revision
		t.ownRevision = min(saved[n-1].Revision, revision)
		t.marks = saved.Until(revision)
	}
}

// setClock notes the readings of both clocks at one moment.
func (t *revisionTimes) setClock(now paxos.Time, wall time.Time) {
	origin := wall.Round(0).Add(-time.Duration(now))
	jump := origin.Sub(t.origin)
	switch {
	case t.origin.IsZero():
		t.origin = origin
	case jump.Abs() >= minClockJump:
		t.origin = origin
		t.marks.CoverJump(t.ownRevision, jump)
		t.unsaved = true
	}
}

func (t *revisionTimes) wallTime(at paxos.Time) time.Time { return t.origin.Add(time.Duration(at)) }

// add records a revision that the store has reached by now.
func (t *revisionTimes) add(now paxos.Time, r status.NewestRevision) {
	var newest time.Time
	if r.Known {
		newest = t.wallTime(r.At)
	}
	// A mark that has only lasted longer is not worth a write, so an idle node writes nothing.
	if r.Revision > 0 && t.marks.Add(r.Revision, t.wallTime(now), newest) {
		t.unsaved = true
	}
}

// sampleRevisionTime adds marks for the store's state. The caller holds n.times.mu.
func (n *Node) sampleRevisionTime() (now paxos.Time) {
	t := &n.times
	atStart, latest := n.engine.NewestRevisions()
	revision := n.Stats().Revision

	// Read the clock last, because all these revisions must exist by then.
	wall := n.cfg.Env.Now()
	now = paxos.Time(wall.Sub(n.cfg.Epoch))
	t.setClock(now, wall)

	if atStart.Known && !t.caughtUp {
		t.caughtUp = true
		t.add(now, atStart)
	}
	t.add(now, latest)
	t.add(now, status.NewestRevision{Revision: revision})
	return now
}

// saveRevisionTimes samples the store. It writes the file if that is due, or if the node is stopping.
func (n *Node) saveRevisionTimes(stopping bool) {
	t := &n.times
	t.mu.Lock()
	defer t.mu.Unlock()

	now := n.sampleRevisionTime()
	if t.unsaved && (now >= t.nextSaveAt || stopping) {
		t.unsaved = false
		t.nextSaveAt = now + timesSaveInterval
		t.marks.Thin(t.wallTime(now))
		n.saveSideFile(datafile.Times, t.marks)
	}
}

// RevisionTimes returns this node's samples of when revisions were written, and the time on its
// clock. It is for package etcd, and may change in any release.
func (n *Node) RevisionTimes() (revtime.Marks, time.Time) {
	t := &n.times
	t.mu.Lock()
	defer t.mu.Unlock()
	now := n.sampleRevisionTime()
	return append(revtime.Marks{}, t.marks...), t.wallTime(now)
}
