// Package snapshot keeps the machine's state in files beside the log, so that the log can be cut.
// It writes snapshots, reads the newest sound one at a start, fetches one from a peer, and supplies
// peers with them.
//
// It assumes that package disk tells a torn or damaged file from a whole one. Two snapshots are
// kept, and the log from the older one on, so the log can replace a damaged newer snapshot unless
// that one came from a peer.
package snapshot

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

var le = binary.LittleEndian

// State is a snapshot in memory. Its file holds the length of the record (4 bytes), the record,
// the highest client id (8 bytes), and then the machine's state.
type State struct {
	Record  paxos.Record // of kind Snapshot; owned
	Highest uint64       // the highest client id in the log up to here

	Frozen io.WriterTo // the state that is to be written
	Image  base.Image  // the state that was read
}

// Slot is the last slot whose command was executed in the state.
func (s *State) Slot() paxos.Slot { return s.Record.Chosen }

// Encode writes the file's content, unless stopped is closed meanwhile.
func (s *State) Encode(w io.Writer, stopped <-chan struct{}) error {
	rec := paxos.AppendRecord(nil, &s.Record)
	b := append(le.AppendUint32(nil, uint32(len(rec))), rec...)
	if _, err := w.Write(le.AppendUint64(b, s.Highest)); err != nil {
		return err
	}
	_, err := s.Frozen.WriteTo(stoppable{w, stopped})
	return err
}

// stoppable fails once stopped is closed. A large state takes seconds to write, and a node that
// stops must not wait for it.
type stoppable struct {
	io.Writer
	stopped <-chan struct{}
}

func (w stoppable) Write(b []byte) (int, error) {
	if base.Closed(w.stopped) {
		return 0, base.ErrStopped
	}
	return w.Writer.Write(b)
}

// maxRecordBytes bounds the record: members and quorums take a few kilobytes at most.
const maxRecordBytes = 1 << 20

// Read reads the content of a snapshot file to its end. With an error it may return a state that
// holds only the feature level.
func Read(r io.Reader, load func(io.Reader) (base.Image, error)) (*State, error) {
	s, err := readHead(r)
	if err != nil {
		return nil, err
	}
	s.Image, err = load(r)
	return s, err
}

// readHead reads what comes before the machine's state.
func readHead(r io.Reader) (*State, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	n := le.Uint32(size[:])
	if n > maxRecordBytes {
		return nil, fmt.Errorf("node: snapshot: a record of %d bytes", n)
	}
	b := make([]byte, n+8)
	if _, err := io.ReadFull(r, b); err != nil {
		return nil, err
	}
	s := &State{Highest: le.Uint64(b[n:])}
	used, err := paxos.DecodeRecord(b[:n], &s.Record, make([]paxos.Entry, 1))
	if err == nil && (used != int(n) || s.Record.Kind != paxos.Snapshot) {
		err = errors.New("node: snapshot: it does not begin with its record")
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}
