package durable

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/synodlab/synod/wasm/durable/fields"
)

// A Machine is the state that a group replicates. It has the methods of rsm.Machine. If it also has
// those of rsm.VersionedMachine, they govern deploys and rollbacks.
//
// If one of these three methods panics, or Restore fails, the replica halts. It keeps its log, and
// continues from there when you deploy corrected code.
type Machine interface {
	// Apply executes a command and returns its result. It must be deterministic, must accept any
	// bytes, and may keep command.
	//
	// The slot increases with each command, so it can serve as a fencing token. After an import or
	// a recovery, it resumes at a number that is taken from the clock, and needs up to 53 bits.
	Apply(slot uint64, command []byte) (result []byte)
	// Snapshot returns the whole state. Equal states must give equal bytes, because the replicas
	// compare them. Package rsm does not require that, so test it with [CheckSnapshots].
	//
	// A replica keeps its log, and reports the field, if a restored machine differs in any field.
	// Give the tag `synod:"cache"` to a field that may be lost.
	Snapshot() io.WriterTo
	// Restore replaces the whole state with one that a Snapshot has written.
	Restore(io.Reader) error
}

// versioned has the methods that rsm.VersionedMachine adds.
type versioned interface {
	Version() int
	VersionOf(command []byte) (version int, known bool)
	UseVersion(version int)
}

// onDisk has the methods that rsm.DiskMachine adds.
type onDisk interface {
	Commit(bookmark []byte) error
	Sync() (bookmark []byte, err error)
}

var errOnDisk = errors.New("the machine is an rsm.DiskMachine, but a Worker has no files")

// registered holds the arguments of Register.
var registered struct {
	newMachine func() Machine
	query      func(Machine, []byte) []byte
}

// Register makes a machine available to the Durable Objects that run this program. Call it once,
// from an init function, because the program's main function never runs.
//
// Each call of newMachine must return a new machine in its initial state. The function query
// answers [Group.Read], and must not change the state. If it panics, that read fails, and the
// replica reloads its state from storage.
func Register[M Machine](newMachine func() M, query func(machine M, query []byte) []byte) {
	if newMachine == nil || query == nil {
		panic("durable: Register needs both a constructor and a function for queries")
	}
	if registered.newMachine != nil {
		panic("durable: Register was called twice; build a separate program for each machine")
	}
	registered.newMachine = func() Machine { return newMachine() }
	registered.query = func(m Machine, q []byte) []byte { return query(m.(M), q) }
}

// An instance calls a machine. It treats one without versions as if it had version 0.
type instance struct {
	machine   Machine
	versions  versioned      // nil if the machine has none
	announced int            // the last argument of UseVersion, or -1
	initial   fields.Digests // the fields as the constructor left them
}

func newInstance(m Machine) *instance {
	versions, _ := m.(versioned)
	return &instance{machine: m, versions: versions, announced: -1, initial: fields.Digest(m)}
}

// at returns the machine, after telling it which version applies to the next call.
func (in *instance) at(version int) Machine {
	if in.versions != nil && in.announced != version {
		in.versions.UseVersion(version)
		in.announced = version
	}
	return in.machine
}

// restore replaces the state with a snapshot in the format of a version.
func (in *instance) restore(version int, snapshot []byte) error {
	if err := in.at(version).Restore(bytes.NewReader(snapshot)); err != nil {
		return err
	}
	// Restore may have reset the whole machine, including the version that it was told.
	in.announced = -1
	in.at(version)
	return nil
}

const maxVersion = 65535

// version returns the highest version that the machine supports.
func (in *instance) version() (int, error) {
	if _, ok := in.machine.(onDisk); ok {
		return 0, errOnDisk
	}
	if in.versions == nil {
		return 0, nil
	}
	version := in.versions.Version()
	if version < 0 || version > maxVersion {
		return 0, fmt.Errorf("the machine's Version must be from 0 to %d, not %d",
			maxVersion, version)
	}
	return version, nil
}

// versionOf returns the version that a command needs, and whether the machine supports it.
func (in *instance) versionOf(command []byte) (version int, supported bool) {
	if in.versions == nil {
		return 0, true
	}
	version, known := in.versions.VersionOf(command)
	return version, known && version >= 0 && version <= in.versions.Version()
}

var errUnstable = errors.New(
	"two snapshots of the same state differ, but equal states must give equal bytes; write the keys of a map in sorted order, and do not use encoding/gob")

// A snapshot is repeated until it reaches one of these limits.
const (
	maxRepeats       = 128
	maxRepeatedBytes = 2 << 10
)

// snapshot returns the machine's snapshot in the format of a version. It repeats a small one,
// because two iterations over a small map often have the same order by chance.
func (in *instance) snapshot(version int) ([]byte, error) {
	first, err := writeSnapshot(in.at(version))
	if err != nil {
		return nil, err
	}
	for n := 1; n <= maxRepeats && n*len(first) <= maxRepeatedBytes; n++ {
		if err := expectSnapshot(in.machine, first, errUnstable); err != nil {
			return nil, err
		}
	}
	return first, nil
}

func writeSnapshot(m Machine) ([]byte, error) {
	view := m.Snapshot()
	if view == nil {
		return nil, errors.New("the snapshot is nil")
	}
	var b bytes.Buffer
	_, err := view.WriteTo(&b)
	return b.Bytes(), err
}
