package keychanges

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodlab/synod/core/kv"
)

// A Cluster is the part of the etcd API that a revert uses. [Client] implements it.
type Cluster interface {
	// id returns the cluster's ID, which is known after the first read.
	id() uint64
	// space returns the size of the store, and the quota of the node that answers.
	space(ctx context.Context) (Space, error)
	// read executes a linearizable range request.
	read(ctx context.Context, q kv.Range) (*kv.Response, error)
	// changes calls visit with the events of each revision in s that w selects, in order. If it
	// reaches a compacted revision, it returns a compactedError.
	changes(ctx context.Context, w kv.Watch, s span, visit func([]kv.Event) error) error
	// lease reports whether a lease exists, and returns its keys if withKeys is set.
	lease(ctx context.Context, id int64, withKeys bool) (exists bool, keys [][]byte, err error)
	// commit executes writes in one transaction, and returns its revision. It returns 0 if a
	// condition failed.
	commit(ctx context.Context, writes []write) (revision int64, err error)
}

// A write puts or deletes a key, provided that the key was last modified at revision ifMod. An
// ifMod of 0 requires the key to be absent.
type write struct {
	key   []byte
	ifMod int64
	pair  *kv.KeyValue // nil deletes the key
}

// The methods of a Cluster wrap these errors.
var (
	errBusy           = errors.New("the cluster is overloaded")
	errUnknownOutcome = errors.New("the outcome of a write is unknown")
	errTooLarge       = errors.New("the request or its response is too large")
	errNoLease        = errors.New("a lease has ended")
	errReadCompacted  = errors.New("the history was compacted while it was being read")
	// ErrDenied means that the user lacks a permission.
	ErrDenied = errors.New("the user lacks a permission")
	// ErrNoSpace means that the store has reached its quota, or that the disks are full.
	ErrNoSpace = errors.New("the cluster has too little space")
)

// compactedError reports that the history is compacted at this revision. The events of that
// revision are still available, but not the values that they replaced.
type compactedError int64

// Error implements error.
func (e compactedError) Error() string {
	return fmt.Sprintf("the history is compacted at revision %d", int64(e))
}

// watchOf returns a watch of the keys under a prefix.
func watchOf(prefix string) kv.Watch {
	w := kv.Watch{Key: []byte(prefix), End: []byte{0}} // this End means no upper bound
	if prefix == "" {
		w.Key = []byte{0}
	}
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] < 0xff {
			w.End = append([]byte(prefix[:i]), prefix[i]+1)
			break
		}
	}
	return w
}

// currentRevision returns the cluster's revision. It needs permission only for the keys of w.
func currentRevision(ctx context.Context, c Cluster, w kv.Watch) (int64, error) {
	r, err := c.read(ctx, kv.Range{Key: w.Key, CountOnly: true})
	if err != nil {
		return 0, err
	}
	return r.Revision, nil
}

// scan calls visit for each pair that w selects at a revision. It reads them in pages, whose length
// it adapts to the size of the values. With revision 0, each page is read at the current revision.
func scan(ctx context.Context, c Cluster, w kv.Watch, revision int64,
	visit func(*kv.KeyValue)) error {
	const maxPagePairs, pageBytes = 2048, 2 << 20
	q := kv.Range{Key: w.Key, End: w.End, Revision: revision, Limit: 4}
	for {
		page, err := c.read(ctx, q)
		if errors.Is(err, errTooLarge) && q.Limit > 1 {
			q.Limit = 1
			continue
		} else if err != nil {
			return err
		}
		size := 0
		for i := range page.KVs {
			size += len(page.KVs[i].Key) + len(page.KVs[i].Value)
			visit(&page.KVs[i])
		}
		if !page.More {
			return nil
		}
		q.Key = []byte(string(page.KVs[len(page.KVs)-1].Key) + "\x00")
		q.Limit = max(1, min(2*q.Limit, maxPagePairs, q.Limit*pageBytes/int64(size)))
	}
}
