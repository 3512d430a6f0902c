package plain

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

const (
	snapshotFormatV1 = 1
	snapshotFormatV2 = 2 // it adds a position
	snapshotFormatV3 = 3 // it adds the transfer of a state

	snapshotHeaderBytes = 33
	encodedSessionBytes = 24 + sessionSeqWindow/8
)

// Freeze implements base.Machine. For a machine on disk it returns a checkpoint, after making the
// machine durable. The log is trimmed only below a checkpoint, and so never above the durable slot.
func (m *Machine) Freeze(slot paxos.Slot) io.WriterTo {
	if m.diskMachine == nil {
		return m.Export(slot)
	}
	if m.uncommitted.commands > 0 || m.storedBookmark == nil {
		m.commitBatch(m.metadata.applied)
	}
	m.syncToDisk()
	if m.fatalErr != nil {
		return failedSnapshot{m.fatalErr}
	}
	head := m.metadata
	head.omitsUserData = true
	return bytes.NewReader(head.appendTo(nil))
}

// Export implements base.DiskMachine.
func (m *Machine) Export(slot paxos.Slot) io.WriterTo {
	if err := m.Commit(); err != nil {
		return failedSnapshot{err}
	}
	head := m.metadata
	commandBytes := m.appliedCommandBytes
	if head.applied.resultDigest == 0 && head.applied.slot <= slot {
		head.applied = appliedPosition{} // the snapshot's slot implies it
	}
	return sizeReportingSnapshot{
		head.appendTo(nil),
		m.userMachine.Snapshot(),
		func(size int64) {
			m.lastSnapshotSize.Store(&snapshotSizeSample{size, commandBytes})
		},
	}
}

// Adopt implements base.Machine.
func (m *Machine) Adopt(slot paxos.Slot, image *base.Image) error {
	r, err := image.Open()
	if err == nil {
		err = errors.Join(m.restoreSnapshot(slot, image, r), r.Close())
	}
	if err != nil {
		return fmt.Errorf("rsm: restoring the snapshot of slot %d: %w", slot, err)
	}
	m.lastSnapshotSize.Store(&snapshotSizeSample{image.State.(int64), m.appliedCommandBytes})
	return nil
}

func (m *Machine) restoreSnapshot(slot paxos.Slot, image *base.Image, r io.Reader) error {
	s, err := readReplicatedMetadata(r)
	if err = cmp.Or(err, m.Commit()); err != nil {
		return err
	}
	if !s.omitsUserData && s.applied == (appliedPosition{}) {
		s.applied = appliedPosition{
			slot:           slot,
			commandHash:    s.commandHash,
			machineVersion: s.featureLevel,
		}
	}

	holds := m.diskMachine != nil && m.metadata.applied.slot >= s.applied.slot
	if holds {
		m.checkDataMatchesLog(s.applied.slot, s.applied.commandHash)
		s.applied = m.metadata.applied
	} else if s.omitsUserData && m.userMachine != nil {
		return errors.New("it is a checkpoint of a DiskMachine, and this machine lacks its data")
	}

	if !image.MustRoundTrip {
		m.unproven.Store(true)
	}
	unused := m.diskMachine == nil && m.appliedSlot == 0
	s.omitsUserData = false
	m.metadata = s
	m.appliedSlot = slot
	m.activateMachineVersion()
	if holds || m.userMachine == nil {
		return m.fatalErr
	}

	// The user's Restore may never have met the initial state, which is often empty. Only newer
	// code needs the call anyway, because it may have to set fields that the format lacks.
	newerCode := m.maxVersion > s.featureLevel && m.maxVersion != image.WriterLevel
	return m.replaceUserData(m.MustRoundTrip(), func() (lost string, err error) {
		checked := &errorTrackingReader{Reader: r}
		if !unused || !m.beginsAs(checked, newerCode) {
			lost, err = m.restoreAndCheck(checked)
			// Only a new machine shows what a restart would lose.
			if unused && lost == "" {
				m.unproven.Store(false)
			}
		} else if s.applied.resultDigest == 0 {
			m.initialUpTo.Store(uint64(slot))
		}
		return lost, cmp.Or(checked.err, err)
	})
}

// RestoreLoss implements base.UserMachine.
func (m *Machine) RestoreLoss() *base.RestoreLoss { return m.loss.Load() }

// MustRoundTrip implements base.UserMachine.
func (m *Machine) MustRoundTrip() bool { return !m.unproven.Load() }

// replaceUserData calls restore, which has the results of restoreAndCheck, between the steps that
// a machine on disk needs to survive a crash. m.metadata must already describe the new data.
func (m *Machine) replaceUserData(mustRoundTrip bool, restore func() (string, error)) error {
	m.fatalErr = cmp.Or(m.fatalErr, m.noteRestore(true))
	if m.fatalErr != nil {
		return m.fatalErr
	}
	// The old bookmark must not outlive the data that it describes.
	if err := m.commitDurably(appliedPosition{slot: restoreInProgressSlot}); err != nil {
		return err
	}

	lost, err := restore()
	if err != nil {
		m.fatalErr = err
		return err
	}
	var loss *base.RestoreLoss
	if lost != "" {
		loss = &base.RestoreLoss{
			Detail:  describeLoss(lost),
			Refuses: mustRoundTrip,
		}
	}
	m.loss.Store(loss)
	m.rebuilt = true

	// Nor may the new bookmark reach the disk before the new data.
	if m.diskMachine != nil {
		_, m.fatalErr = m.diskMachine.Sync()
	}
	if err := m.commitDurably(m.metadata.applied); err != nil {
		return err
	}
	return m.noteRestore(false)
}

// errorTrackingReader remembers the first error, so that a part of a snapshot is never taken for
// the whole, even if the user's code ignores the error.
type errorTrackingReader struct {
	io.Reader
	err error
}

func (r *errorTrackingReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	if err != io.EOF {
		r.err = cmp.Or(r.err, err)
	}
	return n, err
}

// peekAll returns the rest of the input without consuming it, unless it is longer than limit.
func (r *errorTrackingReader) peekAll(limit int) (rest []byte, ok bool) {
	rest, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	r.Reader = io.MultiReader(bytes.NewReader(rest), r.Reader)
	return rest, err == nil && len(rest) <= limit
}

// appendTo appends the encoded state, which precedes the user's data in a snapshot.
func (m *replicatedMetadata) appendTo(b []byte) []byte {
	t := &m.sessions
	format := byte(snapshotFormatV1)
	switch {
	case m.incoming.begunAt != 0:
		format = snapshotFormatV3
	case m.omitsUserData || m.applied != (appliedPosition{}):
		format = snapshotFormatV2
	}
	b = le.AppendUint64(le.AppendUint16(append(b, format), m.featureLevel), m.commandHash)
	b = le.AppendUint64(le.AppendUint64(b, t.maxEvictedClient), t.lruClock)
	b = le.AppendUint16(le.AppendUint32(b, uint32(len(m.membershipMemo))), uint16(len(t.list)))
	b = append(b, m.membershipMemo...)
	for _, k := range t.list {
		b = le.AppendUint64(le.AppendUint64(le.AppendUint64(b, k.client), k.maxSeq), k.lastUse)
		b = append(b, k.executedBitmap[:]...)
	}
	if format == snapshotFormatV1 {
		return b
	}

	dataFollows := byte(1)
	if m.omitsUserData {
		dataFollows = 0
	}
	b = m.applied.appendTo(append(b, dataFollows))
	if format == snapshotFormatV3 {
		b = m.incoming.appendTo(b)
	}
	return b
}

// readReplicatedMetadata decodes the output of appendTo. If it fails after reading the feature
// level, it still returns that level.
func readReplicatedMetadata(r io.Reader) (s replicatedMetadata, err error) {
	b := make([]byte, snapshotHeaderBytes)
	if _, err := io.ReadFull(r, b); err != nil {
		return s, err
	}

	s.featureLevel = le.Uint16(b[1:])
	s.commandHash = le.Uint64(b[3:])
	s.sessions = sessionTable{maxEvictedClient: le.Uint64(b[11:]), lruClock: le.Uint64(b[19:])}
	memoBytes := le.Uint32(b[27:])
	count := int(le.Uint16(b[31:]))
	format := b[0]
	switch {
	case format < snapshotFormatV1 || format > snapshotFormatV3:
		return s, fmt.Errorf("its state has format %d, and this program reads formats up to %d",
			format, snapshotFormatV3)
	case memoBytes > base.MaxMemoBytes || count > maxSessions:
		return s, fmt.Errorf("its header exceeds the limits: %d bytes of plans and %d sessions",
			memoBytes, count)
	}

	b = make([]byte, int(memoBytes)+count*encodedSessionBytes)
	if _, err := io.ReadFull(r, b); err != nil {
		return s, err
	}
	s.membershipMemo = string(b[:memoBytes])
	for b = b[memoBytes:]; len(b) > 0; b = b[encodedSessionBytes:] {
		s.sessions.list = append(s.sessions.list, &session{
			client:         le.Uint64(b),
			maxSeq:         le.Uint64(b[8:]),
			lastUse:        le.Uint64(b[16:]),
			executedBitmap: [sessionSeqWindow / 8]byte(b[24:]),
		})
	}

	if format == snapshotFormatV1 {
		return s, nil
	}

	b = make([]byte, 1+appliedPositionBytes)
	if _, err := io.ReadFull(r, b); err != nil {
		return s, err
	}
	s.omitsUserData = b[0] == 0
	s.applied = decodeAppliedPosition(b[1:])
	invalidSlot := (format == snapshotFormatV2 && !s.omitsUserData && s.applied.slot == 0) ||
		s.applied.slot == restoreInProgressSlot
	if b[0] > 1 || invalidSlot {
		return s, errors.New("the position of its data is not valid")
	}
	if format == snapshotFormatV3 {
		s.incoming, err = readIncomingState(r)
	}
	return s, err
}

// Load checks a snapshot by reading it to its end. The result holds only the size of the user's
// data, not the data itself, because a user's machine can be restored only in place.
func (Codec) Load(r io.Reader) (base.Image, error) {
	s, err := readReplicatedMetadata(r)
	if err != nil {
		return base.Image{Level: s.featureLevel}, err
	}
	size, err := io.Copy(io.Discard, r)
	return base.Image{
		Level:      s.effectiveMachineVersion(),
		State:      size,
		Checkpoint: s.omitsUserData,
		DataSlot:   s.applied.slot,
	}, err
}

// failedSnapshot is the view of a machine that has failed.
type failedSnapshot struct{ err error }

func (s failedSnapshot) WriteTo(io.Writer) (int64, error) { return 0, s.err }

// sizeReportingSnapshot writes a snapshot, and then calls onWritten with the size of the user's
// part.
type sizeReportingSnapshot struct {
	header    []byte
	userData  io.WriterTo
	onWritten func(size int64)
}

// WriteTo implements io.WriterTo.
func (s sizeReportingSnapshot) WriteTo(w io.Writer) (int64, error) {
	if s.userData == nil {
		return 0, errors.New("the machine's Snapshot returned nil")
	}
	// The bytes are counted here, because WriteTo methods often return a wrong count.
	counted := &countingWriter{Writer: w}
	// Call the view even after an error, because that call releases whatever the view holds.
	_, counted.err = w.Write(s.header)
	_, err := s.userData.WriteTo(counted)
	if err = cmp.Or(counted.err, err); err == nil {
		s.onWritten(counted.size)
	}
	return int64(len(s.header)) + counted.size, err
}

// countingWriter counts the bytes written. It also remembers the first error, so that an incomplete
// snapshot is never committed, even if the user's code ignores the error.
type countingWriter struct {
	io.Writer
	size int64
	err  error
}

func (w *countingWriter) Write(b []byte) (int, error) {
	if w.err != nil {
		return 0, w.err
	}
	n, err := w.Writer.Write(b)
	w.size = w.size + int64(n)
	w.err = err
	return n, err
}
