package node

import (
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/examine"
)

// A Directory is the result of Examine. It describes the contents of a node's data directory, with
// the fields that `synod disk inspect --json` prints.
type Directory = examine.Directory

// A DirectoryFile describes one file in a data directory. Fields that are unknown or do not apply
// are zero.
type DirectoryFile = examine.File

// A DirectoryFault is a position in a file at which the data is damaged or incomplete.
type DirectoryFault = examine.Fault

// A DirectoryState is the state that a node would have after starting from a directory, before it
// contacts its peers.
type DirectoryState = examine.State

// Examine inspects the data directory of a stopped node without modifying it. Damage is reported in
// the returned Directory, not as an error. An error means that the directory cannot be examined,
// for example because it does not exist or was written by an unsupported version.
//
// If verify is true, Examine also replays the log from the oldest possible starting point, and
// checks that the resulting store matches each later snapshot. If a node is running in the
// directory, Examine reports only the information that does not change, and verify fails with a
// *disk.LockedError. If progress is not nil, it is called with the completed fraction, from 0 to 1.
func Examine(dir string, verify bool, progress func(share float64)) (*Directory, error) {
	return examine.Kind{
		Codec:    storeCodec{},
		Snapshot: describeSnapshot,
		NewMachine: func() (base.Machine, func(*DirectoryState)) {
			m := newReplayStateMachine()
			return m, func(s *DirectoryState) { describeStore(m.store, s) }
		},
	}.Examine(dir, verify, progress)
}

func describeSnapshot(image *base.Image, f *DirectoryFile) (hash uint64, err error) {
	store := image.State.(*loadedStore).store
	t := store.Stats()
	f.Revision = t.Revision
	f.Keys = t.Keys
	return store.Hash(), nil
}

func describeStore(store *kv.Store, s *DirectoryState) {
	t := store.Stats()
	s.Revision = t.Revision
	s.Compacted = t.CompactRevision
	s.Keys = t.Keys
	s.Versions = t.Versions
	s.Leases = t.Leases
	var hash kv.Response
	answer := store.Read(kv.AppendRequest(nil, &kv.Request{Op: kv.OpHash}), nil)
	if kv.DecodeResponse(answer, &hash) == nil {
		s.Hash = uint32(hash.Hash) ^ uint32(hash.Hash>>32)
	}
}
