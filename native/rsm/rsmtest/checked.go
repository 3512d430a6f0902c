package rsmtest

import (
	"encoding/binary"
	"fmt"
	"io"

	"github.com/synodlab/synod/native/rsm"
	"github.com/synodlab/synod/wasm/durable/fields"
)

// The names of the failures that indicate a bug in the user's state machine.
const (
	failureNondeterminism   = "the machine is not deterministic"
	failureBadSnapshot      = "a snapshot does not bring the state back"
	failureVersionsDisagree = "the old and the new code disagree"
)

const determinismAdvice = "Apply must not depend on the clock, on random numbers, on the order of a map, on where batches end, or on anything outside the machine."

// checkedMachine wraps the user's state machine on one node. It compares the machine with a
// reference machine, which applies each command once and never restores a snapshot.
type checkedMachine struct {
	*machineInstance
	appliedCount         uint64 // the number of commands in its state
	runsOldCode          bool   // it runs the code from before the upgrade
	restoredFromSnapshot bool

	storesStateOnDisk     bool
	crashImage            crashImage
	hasUnsyncedRestore    bool // see crashImage
	committedSinceRestore bool // Commit has been called since the last Restore
}

// openCheckedMachine opens the machine of a node, on the files that the node's last process has
// left.
func (s *simulation) openCheckedMachine(old bool, image crashImage) *checkedMachine {
	open := s.openNewVersion
	if old {
		open = s.openOldVersion
	}
	m := &checkedMachine{
		machineInstance: s.openMachine(open, image.files),
		runsOldCode:     old,
		crashImage:      image,
	}
	_, m.storesStateOnDisk = m.userMachine.(rsm.DiskMachine)
	if m.storesStateOnDisk && image.files != nil {
		m.checkStateAfterCrash()
	}
	return m
}

// asRSMMachine returns m as a machine of the same kind as the user's.
func (m *checkedMachine) asRSMMachine() rsm.Machine {
	if m.storesStateOnDisk {
		return checkedOnDiskMachine{m}
	}
	return m
}

func commandIDOfEntry(entry []byte) int { return int(binary.LittleEndian.Uint64(entry)) }

func (m *checkedMachine) VersionOf(entry []byte) (version int, known bool) {
	return m.versionRequiredByCommand(m.sim.commandsByID[commandIDOfEntry(entry)])
}

func (m *checkedMachine) Apply(slot uint64, entry []byte) []byte {
	s := m.sim
	tag := commandIDOfEntry(entry)
	m.appliedCount++
	if m.appliedCount > uint64(len(s.appliedCommands)) {
		s.linearizabilityChecker.Executed(tag, m.appliedCount)
		s.applyToReferenceMachine(appliedCommand{slot: slot, id: tag, machineVersion: m.version})
	}
	want := s.appliedCommands[m.appliedCount-1]
	if want.slot != slot || want.id != tag || want.machineVersion != m.version {
		s.fail("exactly once", "two nodes apply different commands as number %d", m.appliedCount)
	}
	result := m.apply(slot, s.commandsByID[tag])
	if result != want.result {
		m.reportDivergence(fmt.Sprintf("%s returns %.200q on one machine and %.200q on another",
			s.describeCommand(m.appliedCount), want.result, result))
	}
	if m.storesStateOnDisk && s.world.Chance(32) { // a crash in the middle of a batch
		m.captureCrashImage()
	}
	return []byte(result)
}

// Snapshot writes the number of commands, and then the user's state.
func (m *checkedMachine) Snapshot() io.WriterTo {
	return m.snapshot(binary.LittleEndian.AppendUint64(nil, m.appliedCount))
}

func (m *checkedMachine) Restore(r io.Reader) (err error) {
	if err := binary.Read(r, binary.LittleEndian, &m.appliedCount); err != nil {
		return err
	}
	m.restoredFromSnapshot = true
	m.hasUnsyncedRestore = true
	m.committedSinceRestore = false
	source := &snapshotReader{Reader: r}
	m.callMethodUnderTest("Restore", func() error {
		err = m.userMachine.Restore(source)
		return nil
	})
	if err == nil {
		m.UseVersion(m.version) // A node does this too, but only after the comparison below.
		m.checkAgainstReference()
	} else if !source.failed { // a simulated fault is not the machine's failure
		m.sim.fail(failureBadSnapshot, "Restore fails on the snapshot after %d commands: %v%s",
			m.appliedCount, err, m.sim.upgradeHint())
	}
	return err
}

// snapshotReader remembers whether a read has failed.
type snapshotReader struct {
	io.Reader
	failed bool
}

func (r *snapshotReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	r.failed = r.failed || (err != nil && err != io.EOF)
	return n, err
}

func (m *checkedMachine) checkAgainstReference() {
	if diff := m.diffFromReference(); diff != "" {
		m.reportDivergence(diff)
	}
}

// diffFromReference compares the state with that of a new machine that applies the same commands.
// The views do not fit the old code, whose state is compared after the upgrade instead.
func (m *checkedMachine) diffFromReference() string {
	if m.runsOldCode {
		return ""
	}
	want := m.sim.openMachine(m.sim.openNewVersion, nil)
	defer want.close()
	m.sim.replayAppliedCommands(want, m.appliedCount)
	want.UseVersion(m.version)
	if diff := diffStates(want.comparableState(), m.comparableState()); diff != "" {
		return fmt.Sprintf("two machines differ after %d commands:\n%.4000s", m.appliedCount, diff)
	}
	return ""
}

// reportDivergence reports a difference between this machine and the reference, with its likely
// cause.
func (m *checkedMachine) reportDivergence(difference string) {
	switch {
	case m.runsOldCode:
		m.reportNamedDivergence(failureVersionsDisagree, difference,
			fmt.Sprintf("The first runs the new code, and the second the old code. The version in effect is %d.",
				m.version))
	case m.restoredFromSnapshot:
		m.reportNamedDivergence(failureBadSnapshot, difference,
			"The first has applied every command, and the second was restored. "+
				"Snapshot must write the whole state, later commands must not change the view that it returns, and Restore must discard the old state. "+
				"If a field may be lost, mark it as a cache with the struct tag `"+fields.CacheTag+"`.")
	default:
		m.sim.fail(failureNondeterminism, "%s\n%s", difference, determinismAdvice)
	}
}

// reportNamedDivergence reports the named failure, unless nondeterminism explains the difference.
func (m *checkedMachine) reportNamedDivergence(name, difference, advice string) {
	switch s := m.sim; {
	case s.failed():
	case !s.replayIsDeterministic() || s.findClockDependence() != "":
		s.fail(failureNondeterminism, "%s\n%s", difference, determinismAdvice)
	default:
		s.fail(name, "%s\n%s%s", difference, advice, s.upgradeHint())
	}
}
