package node

import (
	"context"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/rsm/peer"
	"github.com/synodlab/synod/native/internal/rsm/storage"
)

// NewBuilder returns a builder of a store for Restore, with the limits that all nodes have.
func NewBuilder() *kv.Builder {
	b := kv.NewBuilder(storeLimits)
	b.AllowLarge()
	return b
}

// Restore makes the data directory of a new cluster, whose first state is that of a store which
// came from NewBuilder. Its only voter is this node; others join it, and are admitted by Change. It
// has an id of its own, so no node of another cluster can take part, whatever state that had.
//
// Of the configuration Dir, Cluster, Node and Limits count, and how files are written. Peers may be
// nil; if not, the directory keeps them as the addresses of nodes that will come. The
// directory must not hold a log. If Restore fails, or ctx ends it, what is there never looks like a
// directory that is whole: a node refuses to start in it.
func Restore(ctx context.Context, c Config, s *kv.Store) error {
	files := map[string][]byte{}
	if len(c.Peers) > 0 {
		files[peer.AddressesFile] = peer.AddressesOf(c.Peers)
	}
	return storage.Create(ctx, c.settings(), frozenStore{s.Clone(), func(int64) {}}, files)
}
