package node

import (
	"errors"
	"slices"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/internal/rsm/snapshot"
)

// snapshots has the state of the store written now and then, so that the log can be released.
type snapshots struct {
	cfg     *Config
	clock   clock
	room    *diskRoom
	replica *recording.Replica
	machine *stateMachine
	journal *journal
	hold    *hold
	files   *snapshot.Files
	writer  *snapshot.Writer

	highest  uint64     // client id in the log
	writing  bool       // a snapshot is being written
	fits     bool       // the disk has room for one, if it takes a little less than was reckoned
	surely   bool       // it has room in any case
	needed   int64      // bytes that it takes
	held     int64      // bytes of keys and values in the store, at the last look at the disk
	pause    paxos.Time // before which none is written, since the last one found no room
	released paxos.Slot // up to which the log is not needed
	triedAt  paxos.Time // when that could not be noted, for want of room
	lastFor  paxos.Slot // the newest one when the log was let have its last file
	lastFile uint64     // the number of that, of those begun since the start
	thinned  paxos.Slot // of the last one that was to be the only one
	thinAt   paxos.Time // when that is tried again
	rewrites []*rewrite // that Defragment waits for
}

const (
	// versionBytes, leaseBytes and replyBytes are what a snapshot holds of a version besides key
	// and value, of a lease, and of an answer that is remembered.
	versionBytes = 32
	replyBytes   = 48
	// thinEvery is the time between two attempts to do with the same snapshot: if it is damaged,
	// the one before it stays.
	thinEvery = paxos.Time(time.Minute)
)

// needs returns how many bytes a snapshot of the present store takes, rather more than less.
func (s *snapshots) needs(stats *kv.Stats) int64 {
	executed, window := int64(s.replicaApplied()-s.files.Newest()), int64(storeLimits.Window)
	answers := s.files.Answers()
	answers = max(answers, min(answers+replyBytes*executed,
		replyBytes*window*int64(stats.Sessions)))
	bytes := stats.Bytes + versionBytes*stats.Versions + leaseBytes*int64(stats.Leases) + answers
	return bytes + bytes/16 + s.cfg.SegmentBytes/16
}

func (s *snapshots) replicaApplied() paxos.Slot {
	if !s.replica.IsOpen() {
		return 0
	}
	return max(s.replica.AppliedTo(), s.files.Newest())
}

// reserve returns how much of the free room the log must leave for the next snapshot, which takes
// needs bytes. free has what there is of the one that is being written.
func (s *snapshots) reserve(free, needs int64) int64 {
	// It is rather less that it takes, and to try costs little.
	s.needed, s.fits, s.surely = needs, free >= needs-needs/4, free >= needs
	if s.fits || !s.files.Alone() || !s.room.waits.Load() {
		return needs
	}
	// Others took the room. The log may have one more file, to hear of deletions; what is left then
	// is for the small snapshot that follows them.
	begun := s.journal.log.Status().Stats.Segments
	if newest := s.files.Newest(); newest != s.lastFor || s.lastFile == 0 {
		s.lastFor, s.lastFile = newest, begun+1
	}
	if begun < s.lastFile {
		return s.cfg.SegmentBytes / 4
	}
	return needs
}

// due reports whether it is time for a snapshot. The log grows by half as much as the last one was
// long or the store holds now, and by Config.SnapshotBytes at least. So each byte of the log has
// about two more written, also while the store grows.
// Half costs a byte more than the whole would; in return the directory takes four times the data
// and not five, while the third snapshot is written, and a start has half as much log to read.
func (s *snapshots) due() bool {
	if s.writing || s.clock.now() < s.pause {
		return false
	}
	if !s.room.tight.Load() {
		// After a large compaction the last one is a waste of room, and what a node would get that
		// has little.
		return s.journal.sinceSnapshot >= max(s.cfg.SnapshotBytes, s.files.Size()/2, s.held/2) ||
			s.files.Size() >= 2*s.needed+s.cfg.SegmentBytes && s.needed > 0 && !s.machine.sweeps()
	}
	if !s.fits || !s.surely && !s.files.Alone() { // without the older one there is more
		return false
	}
	// It makes room: only the new one stays, and the present file of the log. A log that waits may
	// take what a snapshot needs when there is one.
	closed := int64(s.journal.log.Status().Files-1) * s.cfg.SegmentBytes
	gain := s.files.All() + closed - s.needed
	return s.journal.waits() || gain >= max(s.cfg.SegmentBytes/4, s.needed/8) &&
		!s.machine.sweeps()
}

// onWritten hears that a snapshot is durable, or why it is not.
func (s *snapshots) onWritten(err error) {
	s.writing = false
	if disk.Full(err) {
		s.pause = s.clock.now() + retryEvery
	}
}

// checkpoint has a snapshot written when it is time for one. It is called when all that was handed
// out is executed.
func (s *snapshots) checkpoint() {
	if !s.due() || !s.write() {
		s.thin()
	}
}

// write has a snapshot written, and reports false if there is no newer state for one.
func (s *snapshots) write() bool {
	var rec paxos.Record
	if !s.hold.checkpoint(&rec) || rec.Chosen <= s.files.Newest() {
		return false
	}
	// The replica lends the record's entry until the next call; the writer needs it for longer.
	entry := rec.Entries[0]
	entry.Data = slices.Clone(entry.Data)
	rec.Entries = []paxos.Entry{entry}
	s.writing, s.journal.sinceSnapshot = true, 0
	s.writer.Write(&snapshot.State{Record: rec, Highest: s.highest, Store: s.machine.clone()})
	return true
}

// thin has the older snapshot removed, and the log that belongs to it, where room is short.
func (s *snapshots) thin() {
	if !s.room.tight.Load() || s.writing || s.files.Alone() {
		return
	}
	now, newest := s.clock.now(), s.files.Newest()
	if newest != s.thinned || now >= s.thinAt {
		s.writing, s.thinned, s.thinAt = true, newest, now+thinEvery
		s.writer.Thin()
	}
}

// release releases the part of the log that the oldest snapshot covers.
func (s *snapshots) release() error {
	to := s.files.Covered()
	if to <= s.released || s.clock.now() < s.triedAt+retryEvery && s.triedAt != 0 {
		return nil
	}
	// First the replica: it tells peers which entries can be had here one by one.
	s.replica.Snapshotted(to)
	err := s.journal.release(to)
	if errors.Is(err, disk.ErrNoRoom) {
		s.triedAt = s.clock.now()
		return nil
	}
	s.released, s.triedAt = to, 0
	return err
}

// adopt makes the state of a snapshot that of the store.
func (s *snapshots) adopt(state *snapshot.State) {
	s.machine.replace(state.Store)
	s.highest = max(s.highest, state.Highest)
}
