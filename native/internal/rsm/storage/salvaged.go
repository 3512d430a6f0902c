package storage

import (
	"encoding/json"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
)

// SalvagedFile lists gaps in the log that a snapshot makes up for. It is needed until the damaged
// segments are released. If it is lost before that, the node salvages them again.
const SalvagedFile = "SALVAGED"

// salvagedVersion is the version of the file's format.
const salvagedVersion = 1

// salvaged is the content of the file, as JSON.
type salvaged struct {
	Version int        `json:"version"`
	Slot    paxos.Slot `json:"slot"` // of the oldest snapshot that will do
	Gaps    []gap      `json:"gaps"`
	Sum     uint32     `json:"sum"` // of the rest
}

// gap is the first record that is lost, and the first after those.
type gap [2]uint64

func gapOf(g disk.Gap) gap { return gap{g.First, g.Next} }

// NoteSalvaged lets replays pass over gaps if they start from the snapshot of a slot, or from a
// later one. It waits for the disk.
func (s *Storage) NoteSalvaged(gaps []disk.Gap, slot paxos.Slot) error {
	if len(gaps) == 0 {
		return nil
	}
	note := salvaged{Version: salvagedVersion, Slot: slot}
	for _, g := range gaps {
		note.Gaps = append(note.Gaps, gapOf(g))
	}
	note.Sum = SumOf(note)
	b, _ := json.Marshal(note) // it cannot fail for numbers
	return s.Log.WriteFile(SalvagedFile, append(b, '\n'))
}

// salvagedGaps returns the gaps that a replay may pass over if it starts from this snapshot.
func (s *Storage) salvagedGaps(snapshot paxos.Slot) []gap {
	b, err := s.Log.ReadFile(SalvagedFile)
	if err != nil {
		return nil
	}
	s.SideFiles.Found(SalvagedFile, b)
	var note salvaged
	err = json.Unmarshal(b, &note)
	sum := note.Sum
	note.Sum = 0
	if err != nil || note.Version != salvagedVersion || sum != SumOf(note) || snapshot < note.Slot {
		return nil
	}
	return note.Gaps
}
