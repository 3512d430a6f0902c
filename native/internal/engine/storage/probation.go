package storage

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
)

// A Rival is a node of another cluster with the same name.
type Rival struct {
	Node    paxos.NodeID `json:"node"`
	Cluster string       `json:"cluster"` // the first 8 bytes of its ID, in hexadecimal
}

// Probation is the content of datafile.Probation and datafile.Rival, which both have the form of EncodeFacts.
// With the zero value, neither exists.
type Probation struct {
	Active    bool
	Served    time.Duration
	StoppedBy *Rival // it points to the zero value if datafile.Rival is damaged
}

// BeginProbation durably marks a directory. It must be called before the directory's cluster can
// start, so that no crash leaves a founder unmarked.
func BeginProbation(log *disk.Log) error {
	return log.WriteFile(datafile.Probation, EncodeFacts(log.ID(), 0))
}

// LoadProbation reads the files. It must be called after BeginWriting.
func (s *Storage) LoadProbation() Probation {
	minutes, active := LoadFacts[int](s.SideFiles, datafile.Probation)
	rival, stopped := LoadFacts[Rival](s.SideFiles, datafile.Rival)
	// An earlier release ignores the files, and may have served for any length of time.
	if !active || !s.onlyWritersKnowRivals {
		return Probation{}
	}

	p := Probation{Active: true, Served: time.Duration(minutes) * time.Minute}
	if stopped {
		p.StoppedBy = &rival
	}
	return p
}

// SaveProbation updates the files in the background.
func (s *Storage) SaveProbation(p Probation) {
	var minutes, rival []byte
	if p.Active {
		minutes = EncodeFacts(s.Log.ID(), int(p.Served/time.Minute))
	}
	if p.StoppedBy != nil {
		rival = EncodeFacts(s.Log.ID(), p.StoppedBy)
	}

	s.SideFiles.Set(datafile.Probation, minutes)
	s.SideFiles.Set(datafile.Rival, rival)
}
