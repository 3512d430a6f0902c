package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

// The pause after a restartCheck is a twentieth of the time for which checks have been running,
// within these bounds. It grows by restartCheckPausePerByte for the data that the check has read,
// which limits repeated checks to 50 MB a second.
const (
	minRestartCheckPause     = paxos.Time(200 * time.Millisecond)
	maxRestartCheckPause     = paxos.Time(2 * time.Minute)
	restartCheckPausePerByte = paxos.Time(20 * time.Nanosecond)
)

// restartCheck finds out whether a node whose log has failed can restart without losing anything.
//
// A node acknowledges only what is in a durable record or snapshot, so a failed write alone leaves
// nothing of value in memory. But the same fault may have destroyed earlier writes, and a failed
// log cannot be repaired. The check therefore requires that test writes succeed, and that the
// newest snapshot and every durable record can then be read from the device. Any error fails it.
//
// It does not ask the peers, which may all have the same fault. Nor does it ask whether a repair is
// pending, because a disk that refuses reads for a while starts one although nothing is lost.
type restartCheck struct {
	storage *Storage
	nextAt  paxos.Time
	firstAt paxos.Time // when the first check ended, or 0
	// diskWorks is true if the last check met no error other than damage.
	diskWorks bool
	advice    string // for the operator, from the last check
	// These two come from WhenRestartable.
	restart     func()
	pausedUntil paxos.Time
	// restarting is true once restart has been called, unless damage has been found since.
	restarting bool

	job base.Job
	// The remaining fields belong to the background job while it runs.
	bytesRead int64
	err       error
}

func newRestartCheck(s *Storage) *restartCheck {
	k := &restartCheck{storage: s, advice: waitAdvice}
	k.job = base.Job{Kind: base.DiskJob, Work: k.run, Done: k.finish}
	return k
}

// WhenRestartable calls restart once the log has failed, the disk works again, and a check has just
// found all acknowledged data on it. The node must then be closed promptly. The call does not come
// before the given pause has passed.
func (s *Storage) WhenRestartable(pause time.Duration, restart func()) {
	k := s.restartCheck
	k.restart = restart
	k.pausedUntil = s.loopTurn.Now + paxos.Time(pause)
	if pause > time.Second {
		k.advice = pauseAdvice
	}
}

// diskMayBeFailing reports whether the node should create no file of its own accord, because that
// can make a file system read-only. The snapshot at a shutdown is worth that risk.
func (s *Storage) diskMayBeFailing() bool {
	return s.Journal.failure.Load() != nil && !s.restartCheck.diskWorks && s.shutdown == nil
}

// holdsFiles reports whether a repair must wait, because it would replace files that were checked.
func (c *restartCheck) holdsFiles() bool { return c.job.Running() || c.restarting }

func (c *restartCheck) startIfDue() {
	s := c.storage
	due := s.Journal.failure.Load() != nil && s.loopTurn.Now >= c.nextAt
	// The snapshot of a repair must not wait for the end of the pause, and it needs a check first.
	pauses := s.loopTurn.Now < c.pausedUntil && (c.diskWorks || !s.Repair.Active.Load())
	filesIdle := !c.holdsFiles() && !s.Snapshots.writing && s.shutdown == nil
	if due && !pauses && filesIdle {
		s.loopTurn.Start(&c.job)
	}
}

// run runs in the background.
func (c *restartCheck) run() {
	c.bytesRead = 0
	// Reading may take long, so probe again in case the fault has returned or a file has gone.
	probe := c.storage.Log.Probe
	for _, step := range [...]func() error{probe, c.readLog, c.readSnapshot, probe} {
		c.err = step()
		if c.err != nil {
			return
		}
	}
}

func (c *restartCheck) readLog() error {
	r := c.storage.Log.NewReader()
	log := c.storage.Log.Status()
	for lsn := log.First; lsn <= log.Durable; lsn++ {
		b, err := r.Read(lsn)
		if err != nil {
			return err
		}
		c.bytesRead += int64(len(b))
	}
	return nil
}

func (c *restartCheck) readSnapshot() error {
	s := c.storage
	slot := s.Files.Inventory().Newest
	if err := s.Files.CheckNewest(); err != nil || slot == 0 {
		return err
	}

	r, err := s.Log.Snapshots().Open(uint64(slot))
	if err != nil {
		return err
	}
	defer r.Close()
	n, err := io.Copy(io.Discard, r)
	c.bytesRead += n
	return err
}

func (c *restartCheck) finish() error {
	s := c.storage
	now := s.loopTurn.Now
	damaged := errors.As(c.err, new(*disk.CorruptError))

	c.firstAt = cmp.Or(c.firstAt, now)
	pause := min(max((now-c.firstAt)/20, minRestartCheckPause), maxRestartCheckPause)
	c.nextAt = now + pause + paxos.Time(c.bytesRead)*restartCheckPausePerByte
	c.diskWorks = c.err == nil || damaged

	advice := restartAdvice
	switch {
	// A restart would forget that, and could then vote against the promises of the other copy.
	case s.Duplicated.Load():
		advice = duplicateAdvice
	case damaged:
		advice = fmt.Sprintf(damageAdvice, snapshot.DescribeDamage(c.err))
	case c.err != nil:
		advice = fmt.Sprintf("a test of the disk has failed too (%v); %s", c.err, waitAdvice)
	case now < c.pausedUntil:
		advice = pauseAdvice
	case c.restart != nil && s.shutdown == nil:
		c.restart()
		c.restart = nil
		c.restarting = true
	}

	if advice != c.advice {
		c.advice = advice
		s.Space.healthChanged = true
		s.cfg.Logger.Warn("this node cannot write its log; "+advice, "dir", s.cfg.Dir)
	}
	return nil
}
