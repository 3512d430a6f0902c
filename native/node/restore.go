package node

import (
	"context"
	"fmt"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/backup"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

// NewBuilder returns a builder for the store that is passed to Restore. It uses the same store
// limits as every node.
func NewBuilder() *kv.Builder {
	b := kv.NewBuilder(storeLimits)
	b.AllowLarge()
	return b
}

// Restore creates the data directory of a new cluster with the keys, leases, users and roles of s,
// which must have been built with NewBuilder. This node is the only voter. Other nodes can join it
// and be added with Change. The cluster gets a new ID, so nodes of any other cluster cannot take
// part, even if they have the same state.
//
// The store resumes at a revision that is taken from the clock, above all that the old cluster or
// an earlier restore has used, so fencing tokens keep rising. It has at most 14 digits, unless that
// of s has more. The history is compacted there, which ends every earlier watch. Each key keeps its
// own revisions. If the clock is implausible, or behind s, Restore resumes well above s, and logs a
// warning to c.Logger.
//
// Restore uses Dir, Cluster, Node and Limits from c, and the settings for how files are written.
// Peers may be nil; otherwise it is saved as the addresses of the nodes that will join. The
// directory must not contain a log, or a file that Restore would overwrite. If Restore fails or is
// interrupted, call it again. Until then, Open refuses a directory in which it has left a part of s.
func Restore(ctx context.Context, c Config, s *kv.Store) error {
	config := c.engineConfig()
	revision := backup.ResumeRevision(&config, s.Stats().Revision, 0)

	b := NewBuilder()
	b.Compact(revision)
	if code := b.Add(s); code != kv.OK {
		return fmt.Errorf("node: the store to restore exceeds a node's limits: %v", code)
	}
	resumed, _ := b.Store(revision)
	return Import(ctx, c, resumed)
}

// Import is like Restore, but keeps the revision and the history of s. Use it to move a store that
// has accepted no write since s was saved, as in a migration from etcd. Otherwise, the new cluster
// uses the revisions of those writes again, and running watchers miss events.
func Import(ctx context.Context, c Config, s *kv.Store) error {
	files := map[string][]byte{datafile.Restored: nil}
	if len(c.Peers) > 0 {
		files[datafile.Addresses] = peer.AddressesOf(c.Peers)
	}
	snapshot := storeSnapshotWriter{s.Clone(), func(int64) {}}
	return backup.RestoreStore(ctx, c.engineConfig(), storage.RestoredSlot, snapshot, files)
}
