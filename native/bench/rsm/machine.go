package main

import (
	"encoding/binary"
	"hash/crc32"
	"io"
	"sync"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// A checksumMachine is the state machine that every library replicates. It counts the commands and
// keeps a checksum that depends on their contents and their order. Commands have no result.
type checksumMachine struct {
	mu    sync.Mutex // The benchmark reads the state while the library applies commands.
	state State
}

// State is the state of a machine.
type State struct {
	Applied  uint64
	Checksum uint32
}

func (m *checksumMachine) apply(command []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state.Applied++
	m.state.Checksum = crc32.Update(m.state.Checksum, castagnoli, command)
}

func (m *checksumMachine) currentState() State {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state
}

// snapshot encodes the current state for restore.
func (m *checksumMachine) snapshot() []byte {
	s := m.currentState()
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, s.Applied), s.Checksum)
}

func (m *checksumMachine) restore(r io.Reader) error {
	var b [12]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state = State{binary.BigEndian.Uint64(b[:8]), binary.BigEndian.Uint32(b[8:])}
	return nil
}
