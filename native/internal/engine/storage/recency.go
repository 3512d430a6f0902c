package storage

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// Recency says that the slots up to Slot hold every write that was acknowledged before a time on
// this node's clock. It is the content of datafile.Recency, which has the form of EncodeFacts. The
// zero value says nothing.
type Recency struct {
	UnixMilli int64      `json:"unix_ms"`
	Slot      paxos.Slot `json:"slot"`
}

// CompleteAt returns the time before which a state with the slots up to last has every acknowledged
// write, or the zero time if that is unknown.
func (r Recency) CompleteAt(last paxos.Slot) time.Time {
	// Damage may have cost the log some of those slots.
	if r.UnixMilli == 0 || last < r.Slot {
		return time.Time{}
	}
	return time.UnixMilli(r.UnixMilli)
}

// LoadRecency reads the file at startup.
func (s *Storage) LoadRecency() Recency {
	r, _ := LoadFacts[Recency](s.SideFiles, datafile.Recency)
	return r
}

// SaveRecency updates the file in the background.
func (s *Storage) SaveRecency(r Recency) {
	s.SideFiles.Set(datafile.Recency, EncodeFacts(s.Log.ID(), r))
}

// readRecency reads the file of a stopped node. A damaged or foreign file says nothing.
func readRecency(c *base.Config, disk paxos.DiskID) Recency {
	b, _ := c.Files.ReadFile(datafile.Recency)
	r, _ := DecodeFacts[Recency](disk, b)
	return r
}
