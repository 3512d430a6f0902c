// Package snapshot stores the machine's state in files next to the log, so that the log can be
// truncated. It writes snapshots, loads the newest intact one at startup, fetches snapshots from
// peers, and serves them to peers.
//
// It relies on package disk to detect torn or damaged files. Two snapshots are kept, along with the
// log from the older one on. A damaged newer snapshot can therefore be rebuilt from the log, unless
// it came from a peer.
package snapshot

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

var littleEndian = binary.LittleEndian

// State is a snapshot in memory. A snapshot file holds the length of Record (4 bytes), Record
// itself, the highest client ID (8 bytes), and then the state machine's data. The record also
// identifies the cluster; see State.Cluster.
type State struct {
	Record      paxos.Record // of kind Snapshot; shares no memory with the core
	MaxClientID uint64       // the highest client id in the log up to here

	Frozen io.WriterTo // the state that is to be written
	Image  base.Image  // the state that was read
}

// Slot returns the last slot that the snapshot covers.
func (s *State) Slot() paxos.Slot { return s.Record.Chosen }

// SetWriterLevel records base.Image.WriterLevel. It is stored in the low 16 bits of the record's
// field Ballot, which has no other use in a snapshot.
func (s *State) SetWriterLevel(level uint16) { s.Record.Ballot |= paxos.Ballot(level) }

// mustRoundTripBit is the bit of the record's field Ballot that holds base.Image.MustRoundTrip.
const mustRoundTripBit = 1 << 16

// SetMustRoundTrip records base.Image.MustRoundTrip.
func (s *State) SetMustRoundTrip() { s.Record.Ballot |= mustRoundTripBit }

// Encode writes the file's content, unless stopped is closed meanwhile.
func (s *State) Encode(w io.Writer, stopped <-chan struct{}) error {
	rec := paxos.AppendRecord(nil, &s.Record)
	b := append(littleEndian.AppendUint32(nil, uint32(len(rec))), rec...)
	if _, err := w.Write(littleEndian.AppendUint64(b, s.MaxClientID)); err != nil {
		s.Release(err)
		return err
	}
	_, err := s.Frozen.WriteTo(stoppableWriter{w, stopped})
	return err
}

// Release gives up a view that cannot be written because of err. The view may hold a transaction or
// a lock until its WriteTo is called, so it is called with a writer that fails.
func (s *State) Release(err error) { _, _ = s.Frozen.WriteTo(alwaysFailingWriter{err}) }

type alwaysFailingWriter struct{ err error }

func (w alwaysFailingWriter) Write([]byte) (int, error) { return 0, w.err }

// stoppableWriter is a writer that fails once stopped is closed. A large snapshot takes seconds to
// write, and a node that stops must not wait for it.
type stoppableWriter struct {
	io.Writer
	stopped <-chan struct{}
}

func (w stoppableWriter) Write(b []byte) (int, error) {
	if base.Closed(w.stopped) {
		return 0, base.ErrStopped
	}
	return w.Writer.Write(b)
}

// stoppableReader is the counterpart of stoppableWriter for reading.
type stoppableReader struct {
	io.ReadCloser
	stopped <-chan struct{}
}

func (r stoppableReader) Read(b []byte) (int, error) {
	if base.Closed(r.stopped) {
		return 0, base.ErrStopped
	}
	return r.ReadCloser.Read(b)
}

// maxHeaderRecordBytes limits the size of the metadata record at the start of a snapshot. The
// members and quorums in that record take a few kilobytes at most.
const maxHeaderRecordBytes = 1 << 20

// Read reads and decodes a whole snapshot file. If it fails, it may still return a State in which
// only the feature level is set.
func Read(r io.Reader, load func(io.Reader) (base.Image, error)) (*State, error) {
	s, err := readHeader(r)
	if err != nil {
		return nil, err
	}
	return s, s.loadImage(r, load)
}

// loadImage reads the machine's state, which follows the header.
func (s *State) loadImage(r io.Reader, load func(io.Reader) (base.Image, error)) (err error) {
	s.Image, err = load(r)
	s.Image.WriterLevel = uint16(s.Record.Ballot)
	s.Image.MustRoundTrip = s.Record.Ballot&mustRoundTripBit != 0
	return err
}

// readHeader reads the part of a snapshot that precedes the machine's state.
func readHeader(r io.Reader) (*State, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	n := littleEndian.Uint32(size[:])
	if n > maxHeaderRecordBytes {
		return nil, fmt.Errorf("node: snapshot: its record of %d bytes is too large", n)
	}
	b := make([]byte, n+8)
	if _, err := io.ReadFull(r, b); err != nil {
		return nil, err
	}
	s := &State{MaxClientID: littleEndian.Uint64(b[n:])}
	used, err := paxos.DecodeRecord(b[:n], &s.Record, make([]paxos.Entry, 1))
	malformed := err == nil && (used != int(n) || s.Record.Kind != paxos.Snapshot ||
		len(s.Record.Entries) != 1 || len(s.Record.Entries[0].Data) < diskTableBytes)
	if malformed {
		err = errors.New("node: snapshot: it does not begin with a snapshot record")
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}
