// Package snapshot keeps the state of the store in files beside the log, so that the log can end
// somewhere: it writes them, reads the newest sound one at a start, fetches one from a peer, and
// supplies peers with them.
//
// Assumed: package disk tells a torn or damaged file from a whole one. Two snapshots are kept, and
// the log from the older one on, so a damaged one costs nothing but time.
package snapshot

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
)

var le = binary.LittleEndian

// State is a snapshot in memory: the state of the store after a slot, and what belongs to it. A
// file holds the length of the record (4), the record, the highest client id (8), and the store.
type State struct {
	Record  paxos.Record // of kind Snapshot; owned
	Highest uint64       // client id in the log up to there
	Store   *kv.Store
	level   uint16 // feature level that was read, whether the rest could be or not
}

// Slot is the last slot whose command was executed in the state.
func (s *State) Slot() paxos.Slot { return s.Record.Chosen }

var errStopped = errors.New("node: the node stops")

// writeTo writes a state a chunk at a time, until stopped is closed. answers is how many bytes
// hold answers to commands.
func (s *State) writeTo(w io.Writer, stopped <-chan struct{}) (answers int64, err error) {
	rec := paxos.AppendRecord(nil, &s.Record)
	b := append(le.AppendUint32(nil, uint32(len(rec))), rec...)
	b = le.AppendUint64(b, s.Highest)
	p := s.Store.Snapshot()
	for more := true; more; {
		if _, err := w.Write(b); err != nil {
			return 0, err
		}
		if b[0] == answersChunk {
			answers += int64(len(b))
		}
		select { // a large store takes seconds to write: a node that stops must not wait for it
		case <-stopped:
			return 0, errStopped
		default:
		}
		b, more = p.Append(b[:0])
	}
	_, err = w.Write(b)
	return answers, err
}

// answersChunk is how package kv begins a chunk of answers; the first chunk begins otherwise.
const answersChunk = 5

// maxRecordBytes bounds the record: members and quorums take a few kilobytes at most.
const maxRecordBytes = 1 << 20

// Read reads the content of a snapshot file, to its end. With an error it may return a state that
// holds no more than the level.
func Read(r io.Reader) (*State, error) {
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
	l := kv.NewLoader()
	_, err = io.Copy(l, r)
	if s.level = l.Level(); err != nil {
		return s, err
	}
	s.Store, err = l.Store()
	return s, err
}
