package plain

import (
	"errors"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// An Inspector replays a data directory without the user's machine. It cannot compute the digest of
// results, so its hashes cover only the identities of the executed commands.
type Inspector struct {
	*Machine
	snapshotLacksData bool
}

// Facts describe a replayed directory.
type Facts struct {
	Version uint16 `json:"version"`
	// Checkpoint is true if the directory is incomplete without the files of a machine on disk.
	Checkpoint bool `json:"checkpoint"`
}

// NewInspector returns an Inspector in its initial state.
func NewInspector() *Inspector { return &Inspector{Machine: New(nil)} }

// Facts returns what the replay has shown so far.
func (ins *Inspector) Facts() Facts {
	return Facts{ins.metadata.effectiveMachineVersion(), ins.snapshotLacksData}
}

// Apply implements base.Machine.
func (ins *Inspector) Apply(slot paxos.Slot, e *paxos.Entry, wanted bool) base.Result {
	level := ins.Machine.Apply(slot, e, wanted).Level
	return base.Result{Hash: ins.metadata.commandHash, Level: level}
}

// Adopt implements base.Machine.
func (ins *Inspector) Adopt(slot paxos.Slot, image *base.Image) error {
	ins.snapshotLacksData = image.Checkpoint
	return ins.Machine.Adopt(slot, image)
}

// Summary implements base.Machine.
func (ins *Inspector) Summary() base.Summary {
	return base.Summary{Hash: ins.metadata.commandHash, Level: ins.metadata.featureLevel}
}

// InspectedHash returns the hash that an Inspector must have at the slot of a snapshot.
func InspectedHash(image *base.Image) (uint64, error) {
	r, err := image.Open()
	if err != nil {
		return 0, err
	}
	s, err := readReplicatedMetadata(r)
	return s.commandHash, errors.Join(err, r.Close())
}
