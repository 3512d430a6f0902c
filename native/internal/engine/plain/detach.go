package plain

import (
	"bytes"
	"errors"
	"io"

	"github.com/synodlab/synod/core/paxos"
)

// Detach converts the machine's part of the snapshot of a slot into the initial state of a new
// group. It also returns the last slot that the user's data includes, which may be a later one.
func Detach(slot paxos.Slot, r io.Reader) (last paxos.Slot, initial io.Reader, err error) {
	s, err := readReplicatedMetadata(r)
	if err != nil {
		return 0, nil, err
	}
	if s.omitsUserData {
		return 0, nil, errors.New("it is a checkpoint without the machine's data")
	}
	return max(slot, s.applied.slot), io.MultiReader(bytes.NewReader(s.encodeVersionOnly()), r), nil
}

// Detached is like Detach for the current state, which must not change until it has been written.
func (m *Machine) Detached() (last paxos.Slot, initial io.WriterTo) {
	return max(m.appliedSlot, m.metadata.applied.slot), snapshotForNewGroup{m}
}

// encodeVersionOnly keeps only the version. The sessions and the plans for members name processes
// and disks of the old group.
func (m *replicatedMetadata) encodeVersionOnly() []byte {
	return (&replicatedMetadata{featureLevel: m.effectiveMachineVersion()}).appendTo(nil)
}

// snapshotForNewGroup takes its view only when it is written, so that no view is left unreleased.
type snapshotForNewGroup struct{ machine *Machine }

func (sn snapshotForNewGroup) WriteTo(w io.Writer) (int64, error) {
	if err := sn.machine.Commit(); err != nil {
		return 0, err
	}
	return sizeReportingSnapshot{
		sn.machine.metadata.encodeVersionOnly(),
		sn.machine.userMachine.Snapshot(),
		func(int64) {},
	}.WriteTo(w)
}
