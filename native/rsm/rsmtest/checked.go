package rsmtest

import (
	"encoding/binary"
	"fmt"
	"io"

	"github.com/synodlab/synod/native/rsm"
)

// The names of the failures that indicate a bug in the user's state machine.
const (
	notDeterministic = "the machine is not deterministic"
	losesState       = "a snapshot does not bring the state back"
	versionsDiffer   = "the old and the new code disagree"
)

const determinismAdvice = "Apply must not depend on the clock, on random numbers, on the order " +
	"of a map, on where batches end, or on anything outside the machine."

// checkedMachine wraps the user's state machine on one node. It compares the machine with a
// reference machine, which applies each command once and never restores a snapshot.
type checkedMachine struct {
	*instance
	applied     uint64 // the number of commands in its state
	runsOldCode bool   // it runs the code from before the upgrade
	restored    bool

	onDisk    bool
	image     crashImage
	restoring bool // see crashImage
	committed bool // Commit has been called since the last Restore
}

// openChecked opens the machine of a node, on the files that the node's last process has left.
func (s *service) openChecked(old bool, image crashImage) *checkedMachine {
	open := s.openNew
	if old {
		open = s.openOld
	}
	m := &checkedMachine{instance: s.open(open, image.files), runsOldCode: old, image: image}
	if _, m.onDisk = m.user.(rsm.DiskMachine); m.onDisk && image.files != nil {
		m.checkFiles()
	}
	return m
}

// machine returns m as a machine of the same kind as the user's.
func (m *checkedMachine) machine() rsm.Machine {
	if m.onDisk {
		return checkedDiskMachine{m}
	}
	return m
}

func tagOf(entry []byte) int { return int(binary.LittleEndian.Uint64(entry)) }

func (m *checkedMachine) VersionOf(entry []byte) (version int, known bool) {
	return m.versionOf(m.s.commands[tagOf(entry)])
}

func (m *checkedMachine) Apply(slot uint64, entry []byte) []byte {
	s, tag := m.s, tagOf(entry)
	if m.applied++; m.applied > uint64(len(s.history)) {
		s.ledger.Executed(tag, m.applied)
		s.extendHistory(appliedCommand{slot: slot, tag: tag, version: m.version})
	}
	want := s.history[m.applied-1]
	if want.slot != slot || want.tag != tag || want.version != m.version {
		s.fail("exactly once", "two nodes apply different commands as number %d", m.applied)
	}
	result := m.apply(slot, s.commands[tag])
	if result != want.result {
		m.fail(fmt.Sprintf("%s returns %.200q on one machine and %.200q on another",
			s.describe(m.applied), want.result, result))
	}
	if m.onDisk && s.w.Chance(32) { // a crash in the middle of a batch
		m.captureCrashImage()
	}
	return []byte(result)
}

// Snapshot writes the number of commands, and then the user's state.
func (m *checkedMachine) Snapshot() io.WriterTo {
	return m.snapshot(binary.LittleEndian.AppendUint64(nil, m.applied))
}

func (m *checkedMachine) Restore(r io.Reader) (err error) {
	if err := binary.Read(r, binary.LittleEndian, &m.applied); err != nil {
		return err
	}
	m.restored, m.restoring, m.committed = true, true, false
	source := &snapshotReader{Reader: r}
	m.call("Restore", func() error { err = m.user.Restore(source); return nil })
	if err == nil {
		m.checkState()
	} else if !source.failed { // a simulated fault is not the machine's failure
		m.s.fail(losesState, "Restore fails on the snapshot after %d commands: %v%s", m.applied,
			err, m.s.upgradeHint())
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
	r.failed = r.failed || err != nil && err != io.EOF
	return n, err
}

func (m *checkedMachine) checkState() {
	if diff := m.difference(); diff != "" {
		m.fail(diff)
	}
}

// difference compares the state with that of a new machine that applies the same commands. The
// views do not fit the old code, whose state is compared after the upgrade instead.
func (m *checkedMachine) difference() string {
	if m.runsOldCode {
		return ""
	}
	want := m.s.open(m.s.openNew, nil)
	defer want.close()
	m.s.replay(want, m.applied)
	want.UseVersion(m.version)
	if diff := diffStates(want.state(), m.state()); diff != "" {
		return fmt.Sprintf("two machines differ after %d commands:\n%.4000s", m.applied, diff)
	}
	return ""
}

// fail reports a difference between this machine and the reference, with its likely cause.
func (m *checkedMachine) fail(difference string) {
	switch {
	case m.runsOldCode:
		m.failAs(versionsDiffer, difference, fmt.Sprintf("The first runs the new code, and the "+
			"second the old code. The version in effect is %d.", m.version))
	case m.restored:
		m.failAs(losesState, difference, "The first has applied every command, and the second was "+
			"restored. Snapshot must write the whole state, later commands must not change the "+
			"view that it returns, and Restore must discard the old state.")
	default:
		m.s.fail(notDeterministic, "%s\n%s", difference, determinismAdvice)
	}
}

// failAs reports the named failure, unless nondeterminism explains the difference.
func (m *checkedMachine) failAs(name, difference, advice string) {
	switch s := m.s; {
	case s.failed():
	case !s.replaysAgree() || s.clockDependence() != "":
		s.fail(notDeterministic, "%s\n%s", difference, determinismAdvice)
	default:
		s.fail(name, "%s\n%s%s", difference, advice, s.upgradeHint())
	}
}
