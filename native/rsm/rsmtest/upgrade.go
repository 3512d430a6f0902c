package rsmtest

import (
	"github.com/synodlab/synod/native/internal/sim"
	"github.com/synodlab/synod/native/rsm"
)

// An upgrade has two phases. In the first half of a run, nodes switch back and forth between the
// old and the new code, and clients avoid the commands that would prevent that. In the second half,
// all nodes move to the new code, and clients send every command.

// oldMachineInfo describes the machine from before an upgrade.
type oldMachineInfo struct {
	version           int
	storesStateOnDisk bool
}

func (s *simulation) inspectOldMachine() (c oldMachineInfo) {
	if s.openOldVersion == nil {
		return c
	}
	m := s.openMachine(s.openOldVersion, nil)
	defer m.close()
	_, c.storesStateOnDisk = m.userMachine.(rsm.DiskMachine)
	c.version = m.Version()
	return c
}

func (s *simulation) mayDowngrade() bool {
	return s.openOldVersion != nil && s.world.Now() < s.world.Plan.Duration/2
}

// chooseWhetherToRunOldCode reports whether a new process runs the old code, and schedules the
// node's next deploy. last is the machine of the node's previous process, or nil.
func (s *simulation) chooseWhetherToRunOldCode(p *sim.Process, last *checkedMachine) (old bool) {
	if !s.mayDowngrade() {
		return false
	}
	s.world.Redeploy(p, s.world.Between(0, s.world.Plan.Duration/4))
	// A node whose state has moved to disk cannot go back to a machine in memory.
	return last == nil ||
		(!last.runsOldCode && (s.preUpgradeMachine.storesStateOnDisk || !last.storesStateOnDisk))
}

// commandPreventsDowngrade reports whether a command has to wait for the second phase.
func (s *simulation) commandPreventsDowngrade(m *checkedMachine, command []byte) bool {
	version, known := m.versionRequiredByCommand(command)
	return s.mayDowngrade() && known && version > s.preUpgradeMachine.version
}

func (s *simulation) upgradeHint() string {
	if s.openOldVersion == nil {
		return ""
	}
	return "\n" +
		"Until UseVersion announces a higher version, the new code must apply commands, and write snapshots and files, exactly as the old code does."
}
