package storage

import (
	"errors"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
)

// Both files have the form of EncodeFacts.
const (
	// ProbationFile marks the only founder of a new cluster, which stops serving if it meets a
	// rival. It holds the number of minutes for which the node has served.
	ProbationFile = "PROBATION"
	// RivalFile holds the Rival that has stopped the node. It counts only together with
	// ProbationFile, so removing that one file ends the stop for good.
	RivalFile = "RIVAL"
)

// A Rival is a node of another cluster with the same name.
type Rival struct {
	Node    paxos.NodeID `json:"node"`
	Cluster string       `json:"cluster"` // the first 8 bytes of its ID, in hexadecimal
}

// Probation is the content of ProbationFile and RivalFile. With the zero value, neither exists.
type Probation struct {
	Active    bool
	Served    time.Duration
	StoppedBy *Rival // it points to the zero value if RivalFile is damaged
}

// BeginProbation durably marks a directory. It must be called before the directory's cluster can
// start, so that no crash leaves a founder unmarked.
func BeginProbation(log *disk.Log) error {
	return log.WriteFile(ProbationFile, EncodeFacts(log.ID(), 0))
}

// LoadProbation reads the files. It must be called after BeginWriting.
func (s *Storage) LoadProbation() Probation {
	minutes, active := loadMarker[int](s, ProbationFile)
	rival, stopped := loadMarker[Rival](s, RivalFile)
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

// loadMarker reads a file whose existence matters more than its data. An unreadable file therefore
// counts, but one that was copied from another directory does not.
func loadMarker[T any](s *Storage, name string) (data T, counts bool) {
	b, err := s.Log.ReadFile(name)
	if disk.Missing(err) {
		return data, false
	}
	s.SideFiles.SetInitial(name, b)
	data, err = DecodeFacts[T](s.Log.ID(), b)
	return data, !errors.Is(err, errOtherDisk)
}

// SaveProbation updates the files in the background. Calling it again repeats a failed write.
func (s *Storage) SaveProbation(p Probation) {
	var minutes, rival []byte
	if p.Active {
		minutes = EncodeFacts(s.Log.ID(), int(p.Served/time.Minute))
	}
	if p.StoppedBy != nil {
		rival = EncodeFacts(s.Log.ID(), p.StoppedBy)
	}
	s.SideFiles.Set(ProbationFile, minutes)
	s.SideFiles.Set(RivalFile, rival)
}
