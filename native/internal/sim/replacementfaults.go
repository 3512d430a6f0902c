package sim

import (
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/sim/memfs"
	"github.com/synodlab/synod/native/wire"
)

// This file has the faults that are aimed at the automatic replacement of disks.

// replacementTrialsPerRun is how often a run with that setting calls replaceDiskUnderFault.
const replacementTrialsPerRun = 2

// The names under which a result counts the trials.
const (
	refusedDiskTrial   = "refused disk"
	returningDiskTrial = "returning disk"
	rivalDiskTrial     = "two machines with one number"
)

// A diskSuccession says how a machine's new disk is expected to get the vote.
type diskSuccession struct {
	predecessor         paxos.Life // the incarnation that voted when the disk was put in
	operatorIsImpatient bool       // the operator replaces the disk without waiting for the leader
}

// A removableDisk is a disk without unrepaired damage, together with the oracles' knowledge of it.
type removableDisk struct {
	files                              *memfs.Disk
	writes                             diskWriteHistory
	succession                         diskSuccession
	everDamaged, rolledBack, tornWrite bool
}

func (w *World) emptyDisk(m *Machine) removableDisk {
	return removableDisk{
		files: memfs.New(diskCapacityBytes),
		succession: diskSuccession{
			w.replacements.newest.Members.Life(m.ID),
			w.Plan.AutoReplace > 0 && w.Chance(5),
		},
	}
}

func (m *Machine) currentDisk() removableDisk {
	return removableDisk{
		m.disk,
		m.diskWrites,
		m.succession,
		m.diskEverDamaged,
		m.diskRolledBack,
		m.hasTornWrite,
	}
}

func (m *Machine) setDisk(d removableDisk) {
	m.disk = d.files
	m.diskWrites = d.writes
	m.succession = d.succession
	m.diskEverDamaged = d.everDamaged
	m.diskRolledBack = d.rolledBack
	m.hasTornWrite = d.tornWrite
	m.unrepairedDamage = nil
	m.earlierDiskCopies = nil
}

// wantsReplacementTrial reports whether a cluster that has recovered should lose another disk.
func (w *World) wantsReplacementTrial() bool {
	return w.Plan.replacesAutomatically() && w.Plan.Nodes >= 3 && len(w.Plan.Faults) > 0 &&
		!w.faultEnabled(membershipChangeFault) && !w.hasUnrepairedDamage() &&
		!w.divergence.over && w.operator.replacementTrials < replacementTrialsPerRun
}

// replaceDiskUnderFault gives a node an empty disk, and lets another disk claim its number for a
// while. The random faults of a run end too soon to test a wait of this length.
func (w *World) replaceDiskUnderFault() {
	o := &w.operator
	o.replacementTrials++
	p := w.pickDiskLossVictim()
	if p == nil {
		return
	}

	wait := max(w.Plan.AutoReplace, w.Plan.probation())
	m, hello, lasts := p.machine, p.network.cfg.Hello(), w.Between(0, 2*wait)
	w.crash(p, 0)
	old := m.currentDisk()
	w.replaceDisk(m)
	m.nextStartAt = w.now + Pick(w.Random, 0, w.Between(0, wait))

	trial := Pick(w.Random, refusedDiskTrial, returningDiskTrial, rivalDiskTrial)
	w.result.Faults[trial]++
	switch {
	case trial == returningDiskTrial: // before or after it has been replaced
		w.After(lasts, func() { w.swapDisk(m, &old) })
		lasts += wait + w.Plan.probation()
	case trial == refusedDiskTrial:
		w.keepDialing(hello, lasts, w.AnyProcess())
	case w.Chance(2):
		hello.Life = 0
		hello.Disk = [16]byte{0: 1, 1: byte(o.replacementTrials)}
		w.keepDialing(hello, lasts, w.AnyProcess())
	default:
		w.takeTurns(m, lasts, w.Between(time.Second, wait))
	}

	w.After(w.Between(0, lasts), func() {
		if p := w.AnyProcess(); p != nil && w.Chance(2) {
			Pick(w.Random, w.crash, w.pauseProcess, w.partition, w.stallStateMachine, w.fillDisk)(
				p, w.Between(0, 3*time.Second))
		}
	})

	w.extendFaultPhase(lasts + 2*wait)
	o.lastTrialAt = w.now + lasts
	o.recoveredNodes = 0
}

// swapDisk restarts a machine with another disk, and stores the previous one in other.
func (w *World) swapDisk(m *Machine, other *removableDisk) {
	if m.process != nil {
		w.kill(m.process, 0)
	}
	w.logEvent(m.ID, "starts with another disk")
	previous := m.currentDisk()
	m.setDisk(*other)
	*other = previous
	m.diskWiped = true
	m.nextStartAt = w.now
}

// takeTurns makes a machine alternate between its disk and a second new one, as two machines with
// one number would if only one of them ran at a time.
func (w *World) takeTurns(m *Machine, lasts, turn time.Duration) {
	other := w.emptyDisk(m)
	for at := turn; at < lasts; at += turn {
		w.After(at, func() { w.swapDisk(m, &other) })
	}
}

// keepDialing simulates a second machine with the number of a running node. It reaches only the
// machine of one process, which refuses it after the checks that come first in package wire.
func (w *World) keepDialing(hello wire.Hello, lasts time.Duration, target *Process) {
	if target == nil || uint8(target.ID()) == hello.Node {
		return
	}
	for at := time.Duration(0); at < lasts; at += w.Between(time.Second, 2*time.Second) {
		w.After(at, func() {
			if p := w.runningProcess(target.ID()); p != nil && !p.paused && !p.network.closed {
				w.noteContact(p, &hello)
				_ = p.network.cfg.Judge(hello) // it is refused in any case
			}
		})
	}
}

// restoreVotes runs `synod member replace` for a machine that has a new disk, unless the cluster
// must do that by itself. It reports whether any machine has such a disk.
func (w *World) restoreVotes() bool {
	wiped := slices.DeleteFunc(w.nonRetiredMachines(),
		func(m *Machine) bool { return !m.diskWiped })
	for _, m := range wiped {
		switch p := w.runningProcess(m.ID); {
		case p == nil:
		case w.hasVote(p):
			// The lost disk counts as a fault until all slots in which it votes are chosen.
			m.diskWiped = paxos.Slot(p.Engine.Status().Chosen)+1 < w.replacements.newest.From
		case w.replacements.newest.Members.Disk(m.ID) == paxos.DiskID(p.Engine.Status().Disk):
		case m.succession.operatorIsImpatient || !w.mustGetVoteAutomatically(m):
			w.replaceMember(m)
		}
	}
	return len(wiped) > 0
}
