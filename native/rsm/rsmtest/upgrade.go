package rsmtest

import (
	"github.com/synodlab/synod/native/internal/rsm/sim"
	"github.com/synodlab/synod/native/rsm"
)

// An upgrade has two phases. In the first half of a run, nodes switch back and forth between the
// old and the new code, and clients avoid the commands that would prevent that. In the second half,
// all nodes move to the new code, and clients send every command.

// oldCode describes the machine from before an upgrade.
type oldCode struct {
	version int
	onDisk  bool
}

func (s *service) inspectOldCode() (c oldCode) {
	if s.openOld == nil {
		return c
	}
	m := s.open(s.openOld, nil)
	defer m.close()
	_, c.onDisk = m.user.(rsm.DiskMachine)
	c.version = m.Version()
	return c
}

func (s *service) mayRollBack() bool {
	return s.openOld != nil && s.w.Now() < s.w.Plan.Duration/2
}

// chooseCode reports whether a new process runs the old code, and schedules the node's next deploy.
// last is the machine of the node's previous process, or nil.
func (s *service) chooseCode(p *sim.Process, last *checkedMachine) (old bool) {
	if !s.mayRollBack() {
		return false
	}
	s.w.Redeploy(p, s.w.Between(0, s.w.Plan.Duration/4))
	// A node whose state has moved to disk cannot go back to a machine in memory.
	return last == nil || !last.runsOldCode && (s.old.onDisk || !last.onDisk)
}

// preventsRollBack reports whether a command has to wait for the second phase.
func (s *service) preventsRollBack(m *checkedMachine, command []byte) bool {
	version, known := m.versionOf(command)
	return s.mayRollBack() && known && version > s.old.version
}

func (s *service) upgradeHint() string {
	if s.openOld == nil {
		return ""
	}
	return "\nUntil UseVersion announces a higher version, the new code must apply commands, and " +
		"write snapshots and files, exactly as the old code does."
}
