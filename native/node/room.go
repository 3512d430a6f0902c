package node

import (
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
)

const (
	// lookEvery is the time between two looks at the disk, unless much was written.
	lookEvery = 100 * paxos.Time(time.Millisecond)
	// retryEvery is the time after which something is written again that a full disk had no room
	// for.
	retryEvery = paxos.Time(time.Second)
	// usualKey is how long keys are taken to be, where all might be deleted.
	usualKey = 128
)

// diskRoom sees that the disk always has room for a snapshot of the present store and for another
// file of the log. Without a snapshot neither the log nor deleted versions can go: then nothing
// that a client does could make room again. So writes are refused while there is room for both, and
// the log takes none that a snapshot needs.
//
// It may end all the same, since others use the disk, too. Then the log is a slow one: records wait
// in memory, and nothing is acknowledged that they would allow. See journal.write.
type diskRoom struct {
	cfg       *Config
	journal   *journal
	machine   *stateMachine
	snapshots *snapshots

	lookAt   paxos.Time // when the disk is looked at next
	appended int64      // what had been written to the log when it was looked at last
	lacked   bool       // there was too little room then
	lacks    int64      // bytes that are missing; 0 for none
	waitsAt  paxos.Time // since when the log waits for room; 0: it does not
	from     paxos.Slot // what was chosen then

	refuses atomic.Bool // what adds to the store
	waits   atomic.Bool // the log has waited for so long that people should know
	tight   atomic.Bool // what a snapshot makes needless has to go soon
}

// look judges how much room there is. It reports whether that has changed what the node does.
func (r *diskRoom) look(now paxos.Time) (changed bool) {
	waits := r.journal.waits()
	if waits == (r.waitsAt != 0) && now < r.lookAt &&
		r.journal.appended-r.appended < r.cfg.SegmentBytes/16 {
		return false
	}
	r.lookAt, r.appended = now+lookEvery, r.journal.appended
	changed = r.noteWaiting(now, waits)

	log, segment := r.journal.log, r.cfg.SegmentBytes
	begun := r.snapshots.files.Written()
	free, known := log.Free()
	if r.snapshots.files.Written() != begun {
		r.lookAt = now // the two do not belong together
		return changed
	}
	if !known {
		free = math.MaxInt64 / 4 // the log finds out
	}
	stats := r.machine.stats()
	needs := r.snapshots.needs(&stats)
	r.snapshots.held = stats.Bytes
	r.lacks = 0
	if least := r.least(&stats, needs); free < least {
		r.lacks = max(least-free-log.Taken(), 0)
	}
	// A file that was just removed may be counted neither as free nor as taken.
	lacked := r.lacked
	r.lacked = r.lacks > 0
	changed = r.refuse(lacked && r.lacked || r.waits.Load()) || changed

	free += begun
	next := free
	if log.HasSpare() {
		next += segment
	}
	r.tight.Store(waits || r.refuses.Load() || next < needs+segment)
	log.KeepFree(r.snapshots.reserve(free, needs))
	return changed
}

// noteWaiting notes whether the log waits for room. It may do so for a moment, while a snapshot is
// written that gives some back.
func (r *diskRoom) noteWaiting(now paxos.Time, waits bool) (changed bool) {
	switch {
	case !waits:
		r.waitsAt = 0
	case r.waitsAt == 0:
		r.waitsAt, r.from = now, r.journal.replica.Prefix()
	}
	long := waits && (r.waits.Load() || !r.snapshots.writing && now >= r.waitsAt+retryEvery)
	if r.waits.Swap(long) == long {
		return false
	}
	if long {
		r.cfg.Logger.Error(waitText, "dir", r.cfg.Dir)
	} else {
		r.cfg.Logger.Warn("the disk has room for the log again", "dir", r.cfg.Dir)
	}
	return true
}

// least is how much the disk must hold, what the node has there included: the last snapshot and the
// next one, the present file of the log, the next, and one that a snapshot does not cover yet. What
// is on its way when writes are refused comes on top, and what it takes to delete everything.
func (r *diskRoom) least(stats *kv.Stats, needs int64) int64 {
	segment := r.cfg.SegmentBytes
	deletions := min(stats.Bytes, usualKey*stats.Keys) + versionBytes*stats.Keys
	return 2*needs + needs/4 + deletions + 3*segment + segment/4
}

// refuse has writes refused, or not, and reports whether that is new.
func (r *diskRoom) refuse(refuses bool) (changed bool) {
	if r.refuses.Swap(refuses) == refuses {
		return false
	}
	if refuses {
		r.cfg.Logger.Warn(r.refusal(), "dir", r.cfg.Dir)
	} else {
		r.cfg.Logger.Warn("the disk has room for writes again", "dir", r.cfg.Dir)
	}
	return true
}

// trouble says what an operator should know, "" for nothing.
func (r *diskRoom) trouble() string {
	switch {
	case r.waits.Load():
		return waitText
	case r.refuses.Load():
		return r.refusal()
	}
	return ""
}

const waitText = "the disk is full: what this node has to write waits in memory, and so does its " +
	"vote; make room, or delete keys and compact"

func (r *diskRoom) refusal() string {
	return fmt.Sprintf("the disk is nearly full: writes are refused; make room for %d MiB, or "+
		"delete keys and compact, then `etcdctl alarm disarm`", r.lacks>>20+1)
}

// adds reports whether a command may add to the store, as in etcd: a transaction does if any of its
// branches may.
func adds(command []byte) bool {
	var r kv.Request
	return kv.DecodeRequest(command, &r) == nil && (r.Op == kv.OpLeaseGrant || r.PutBytes() > 0)
}

// metric is the state of the disk as a number.
func (r *diskRoom) metric() float64 {
	switch {
	case r.waits.Load():
		return 2
	case r.refuses.Load():
		return 1
	}
	return 0
}

// workRoom writes what waits for room, and looks how much there is.
func (l *loop) workRoom(now paxos.Time, written bool) error {
	r := l.room
	if l.journal.waits() && (written || now >= l.journal.retryAt) {
		l.journal.retryAt = now + retryEvery
		if err := l.journal.retry(); err != nil {
			return err
		}
	}
	if r.look(now) {
		l.statusAt = 0 // the status must not lag behind
	}
	if r.tight.Load() {
		l.snapshots.checkpoint()
	}
	return nil
}

// reportRoom is what a node with too little room does twice a second: all are to refuse writes, and
// another one is to lead if the others go on without this disk.
func (l *loop) reportRoom() {
	r := l.room
	r.lookAt = 0
	r.look(l.clock.now()) // an alarm that was cleared must not come back by what was true before
	if r.refuses.Load() && !l.machine.sweeps() {
		l.raise(kv.Alarms{NoSpace: 1 << l.cfg.Node})
	}
	l.snapshots.checkpoint() // one may be due though no command comes
	if !r.waits.Load() || l.replica.Role() != paxos.Leader || l.replica.Prefix() <= r.from {
		return
	}
	if next := l.transfers.successor(l.peers.connected()); next != paxos.NoNode {
		l.cfg.Logger.Warn("the disk is full: this node leaves the lead to another",
			"successor", next)
		l.replica.Transfer(next)
	}
}
