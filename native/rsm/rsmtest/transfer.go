package rsmtest

import (
	"bytes"
	"io"
	"os"
)

// A simulation makes few transfers, and would find the two classic bugs of a machine on disk only
// by chance. This file aims at them: a view that begins too late, and a Restore that leaves files
// which cannot be opened after a crash.

// checkTransfer moves the state after half of the commands to another machine. The other commands
// overtake the view, and the receiver crashes at several points of Restore.
func (s *simulation) checkTransfer() {
	half := len(s.appliedCommands) / 2
	sender := s.openMachine(s.openNewVersion, nil)
	defer sender.close()
	s.replayAppliedCommands(sender, uint64(half))
	version, view := sender.version, sender.snapshot(nil)
	for _, c := range s.appliedCommands[half:] {
		if c.machineVersion == version {
			sender.apply(c.slot, s.commandsByID[c.id])
		}
	}
	sender.commit(placeholderBookmark)
	var data bytes.Buffer
	if _, err := view.WriteTo(&data); err != nil {
		return // WriteTo has reported the failure
	}

	restore := func(files dirContents, from func(dir string) io.Reader) {
		m := &checkedMachine{
			machineInstance:      s.openMachine(s.openNewVersion, files),
			appliedCount:         uint64(half),
			restoredFromSnapshot: true,
		}
		defer m.close()
		m.UseVersion(version)
		m.commit(placeholderBookmark)
		m.sync()
		m.callMethodUnderTest("Restore", func() error { return m.userMachine.Restore(from(m.dir)) })
		if !s.failed() {
			m.UseVersion(version) // as a node does after Restore
			m.checkAgainstReference()
		}
	}
	crashes := &crashingReader{rest: data.Bytes()}
	restore(nil, func(dir string) io.Reader { crashes.dir = dir; return crashes })
	if s.failed() {
		return
	}
	for _, files := range crashes.images {
		restore(files, func(string) io.Reader { return bytes.NewReader(data.Bytes()) })
	}
	if f := s.failure.Load(); f != nil {
		s.failure.Store(&failedCheck{
			failureLostCommit,
			"after a crash within Restore, " + f.name +
				": " + f.detail + "\n" +
				"Restore may leave partial data, but you must be able to open the files and restore them again. " +
				"Write a new file, and rename it when it is complete.",
		})
	}
}

// checkInitialTransfer restores the initial state, and applies all commands to it. A node skips
// that Restore for a machine without versions, but needs it after a downgrade or a changed default.
func (s *simulation) checkInitialTransfer() {
	m := &checkedMachine{machineInstance: s.openMachine(s.openNewVersion, nil)}
	defer m.close()
	var data bytes.Buffer
	if _, err := m.Snapshot().WriteTo(&data); err != nil || m.Restore(&data) != nil {
		return // the method has reported the failure
	}
	if !s.failed() {
		m.appliedCount = uint64(len(s.appliedCommands))
		s.replayAppliedCommands(m.machineInstance, m.appliedCount)
		m.checkAgainstReference()
	}
}

// A crashingReader supplies a snapshot, and copies the machine's directory at its start, in its
// middle and at its end. Those are the files that a crash would leave.
type crashingReader struct {
	dir    string
	rest   []byte
	read   int
	images []dirContents
}

func (r *crashingReader) Read(b []byte) (int, error) {
	total := r.read + len(r.rest)
	stops := [...]int{0, total / 2, total, total}
	if n := len(r.images); n < 3 && r.read == stops[n] {
		files, err := readDirContents(os.DirFS(r.dir))
		if err != nil {
			return 0, err
		}
		r.images = append(r.images, files)
	}
	if len(r.rest) == 0 {
		return 0, io.EOF
	}
	n := copy(b, r.rest[:stops[len(r.images)]-r.read])
	r.rest = r.rest[n:]
	r.read += n
	return n, nil
}
