package snapshot

import "github.com/synodlab/synod/core/paxos"

// Load reads one snapshot to its end, for somebody who checks them all.
func (f *Files) Load(slot paxos.Slot) (*State, error) { return f.read(uint64(slot)) }
