// Package storage manages a node's data directory: the journal of log records, the snapshots, the
// small metadata files, and the free space that they need. It also sends old entries to peers that
// are catching up.
//
// # Damage
//
// The node records facts about its log away from the log itself (logsummary.go), so it never has to
// guess what a gap held. At startup, a [Survey] compares them with the readable records, and finds
// the slots whose entries are lost. There are three cases:
//
//   - A snapshot covers the slot, and nothing is needed.
//   - The slot is chosen. Package salvage fetches its entry from a peer before the node starts.
//   - The slot is undecided. The node starts, and its core leaves the slot out of its promises.
//
// In each case, and if a running node finds damage, [Repair] then replaces the files from memory.
// All of this follows the rules of recovery in package disk.
//
// A node that cannot write its log stops voting, but keeps running (unwritable.go), and finds out
// when a restart is safe (restart.go). Files of other clusters are set aside (foreign.go).
// `synod disk verify` reports them as damage, and the recovery from a survivor ignores them.
//
// A running node rereads its files in the background (scrub.go). The first full pass begins ten
// seconds after the start, and another follows each repair. A pass reads up to 4 MiB a second, and
// the node rests for six hours between two, or for one hour if it has the only copy of the data. It
// checks the headers of all files every minute, and begins to check a new snapshot within ten
// seconds. It notices within a second that its directory has vanished, or within two if it is idle.
//
// # Free space
//
// A disk is nearly full once it lacks space for two snapshots and about 3.4 log segments
// (budget.go). The segments take 220 MiB by default, and as little as 28 MiB on a small disk. The
// blocks that ext4 reserves for root do not count. If a node runs as root and already uses them, it
// starts anyway, and uses them only for its log and snapshots, so that clients can delete data.
// Root in a rootless container cannot use them. A node that starts on a full disk waits for space.
//
// A single request can exceed the limit by the data that it stores. If a new leader refuses writes
// for lack of space, those that were in flight may end with an unknown outcome. A snapshot that
// cannot be written does not cost the node its vote.
//
// When the disk is nearly full, the leader lets fewer writes run at once, so that a burst leaves
// the space for deleting. While a node sends a snapshot to a lagging peer, it keeps the log after
// that snapshot, if it has space. The transfer resumes after an interruption of less than a minute.
//
// # Concurrency
//
// Only the event loop may use this package's types. Each component makes its system calls in a job
// of its own, so a slow or stalled disk delays only the requests that need it. Open, Replay and
// Close block on the disk, and are called while the loop is not running.
//
// # Restarts after write errors
//
// A node that cannot write tests the disk several times a second at first, and up to two minutes
// apart after a long fault. The test begins by rewriting one block of a summary, and creates no
// file until that works, because a failed change of metadata disables the whole file system. Once
// the test passes, the node reads its log and its newest snapshot back from the device. If they are
// intact, `synod serve` restarts it within the same process, so it needs no supervisor. A node that
// has withdrawn because it runs on a copy of a directory never restarts.
//
// If the error keeps returning, only the first three restarts are quick. The node then stays up for
// 20 s, and twice as long after each further restart, up to five minutes, so that you can save its
// data. Ten minutes without a restart reset that count.
//
// A restart that fails is repeated, with pauses that grow to 2 s. Meanwhile, the node answers on
// none of its ports, and accepts only the directory that it had before. No start relies on a failed
// sync: the node drops the log from the page cache on Linux, and writes the last batch of records
// again.
//
// A restart takes about a second, plus the time to read the data twice. If the node is stopped
// instead, it tries to write a snapshot, and `synod serve` exits with 1 even if that succeeds. A
// vanished directory gives the same exit code, unless the node has recreated it.
package storage

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/apply"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

// Storage is an open data directory.
type Storage struct {
	Log        *disk.Log
	Files      *snapshot.Files
	Journal    *Journal
	Snapshots  *Snapshots
	Exports    *Exports
	Space      *Space
	SideFiles  *SideFiles
	Repair     *Repair
	Summarizer *Summarizer
	// Survey is the result of the last Replay's reading of the log, until BeginWriting is called.
	Survey *Survey
	// LostVotes is the damage that has cost votes in undecided slots, if Replay found any.
	LostVotes error
	// LostData is set by Replay if only a peer's whole snapshot can repair the machine.
	LostData error
	// Foreign lists the snapshots of other clusters that Replay has found.
	Foreign []*snapshot.ForeignError
	// Genesis is the cluster's initial configuration. It is nil until the core is open.
	Genesis *paxos.Genesis
	// Upgraded is true if the previous process in this directory may have been an earlier release.
	Upgraded bool
	// onlyWritersKnowRivals is logWritersFile.KnowRivals, once BeginWriting has been called.
	onlyWritersKnowRivals bool
	// Restored is true while the directory has datafile.Restored.
	Restored bool
	// RequiresInitialState makes Replay fail if the first snapshot is lost, even with a whole log.
	RequiresInitialState bool
	// HasOnlyCopy, if it is not nil, reports whether it is certain that no peer holds the data.
	HasOnlyCopy func() bool
	// SingleCopies, if it is not nil, returns how many chosen slots may exist only on this disk.
	SingleCopies func() paxos.Slot
	// Duplicated is set, by any goroutine, once another process is known to use a copy of the disk.
	Duplicated atomic.Bool

	cfg                *base.Config
	loopTurn           *base.Turn
	core               *recording.Core
	applyQueue         *apply.Queue
	scrubber           *scrubber
	restartCheck       *restartCheck
	machineSlotAtStart paxos.Slot       // the last slot that a machine on disk held at startup
	shutdown           *pendingShutdown // nil until BeforeStop is called
	summaryIsNewer     bool             // datafile.Writers does not list the summary's writer

	directoryLoss atomic.Pointer[directoryLoss] // nil while the directory is in place

	rescuing         bool               // no node will start from this replay; see rescue.go
	toleratedDamage  *disk.CorruptError // the first damage that a voter could not have ignored
	identityInvented bool
}

// Open opens the data directory and checks that it belongs to this node. Closing stopped aborts any
// snapshot that is being written.
func Open(c base.Context, q *apply.Queue, stopped <-chan struct{}) (*Storage, error) {
	cfg := c.Config
	turn := c.Turn
	r := c.Core
	j := newJournal(cfg, turn, r)
	if err := j.open(); err != nil {
		return nil, err
	}

	s := &Storage{
		Log:        j.log,
		Journal:    j,
		Files:      snapshot.NewFiles(cfg, j.log.Snapshots()),
		SideFiles:  newSideFiles(cfg, turn, j.log),
		cfg:        cfg,
		loopTurn:   turn,
		core:       r,
		applyQueue: q,
	}

	s.Summarizer = j.summarizer.attachStorage(s)
	s.Space = newDiskSpaceMonitor(s)
	s.Snapshots = newSnapshots(s, stopped)
	s.Files.Stopped = stopped
	s.Exports = &Exports{
		Files:       snapshot.NewExports(cfg, j.log.Exports()),
		storage:     s,
		nodeStopped: stopped,
	}
	s.Repair = &Repair{storage: s}
	s.scrubber = newScrubber(s)
	s.restartCheck = newRestartCheck(s)
	return s, nil
}

// OpenCore opens the core as a member of the cluster whose initial configuration is g.
func (s *Storage) OpenCore(g *paxos.Genesis) error {
	c := s.cfg.Core(*g, paxos.DiskID(s.Log.ID()), s.loopTurn.Random.Uint64())
	if err := s.core.Open(c); err != nil {
		return fmt.Errorf("node: opening the core: %w", err)
	}

	s.Genesis = g
	if s.Files.Owner() == nil { // the node is new, so there was no log to replay
		s.Files.SetOwner(snapshot.NewOwner(g))
	}
	return nil
}

// Work starts the background jobs that are due. The event loop calls it at the end of each
// iteration, after it has processed the core's output.
func (s *Storage) Work() {
	s.Space.checkDiskHealth()
	if s.shutdown != nil {
		s.shutdown.stopNodeIfDoneWaiting(s)
	}

	// The open log file could still be written, but no restart would find the votes in it.
	if s.lacksDirectory() {
		return
	}

	if s.core.IsOpen() {
		s.Repair.advanceFileReplacement()
		s.Exports.serveAndPruneSnapshots()
		s.Snapshots.startIfDue()
		s.scrubber.startIfDue()
	}

	s.restartCheck.startIfDue()
	s.Journal.Work()
	s.Summarizer.startSummaryWriteIfDue()
	s.SideFiles.Work()
}

// Close closes the directory. No background job may be running. If the node could not write its log
// at the end, the error says why.
func (s *Storage) Close() error {
	s.scrubber.endPass()
	s.Summarizer.close()
	return errors.Join(s.Unwritable(), s.core.Close(), s.Log.Close())
}
