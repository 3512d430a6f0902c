package revert

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/node"
)

// CheckSpace returns ErrNoSpace if the pending writes would exceed the quota, which would stop the
// writes of all clients. The API does not tell how many versions the store holds, so the estimate
// is a lower bound, and Apply may still reach the quota.
func (p *Plan) CheckSpace(ctx context.Context) error {
	size, quota, err := p.cluster.space(ctx)
	if errors.Is(err, errDenied) || (err == nil && quota <= 0) {
		return nil
	} else if err != nil {
		return err
	}

	after := kv.Stats{Bytes: size}
	all := watchOf("")
	r, err := p.cluster.read(ctx, kv.Range{Key: all.Key, End: all.End, CountOnly: true})
	if err == nil {
		after.Keys = r.Count
		after.Versions = r.Count
	} else if !errors.Is(err, errDenied) && !errors.Is(err, errTooLarge) {
		return err
	}

	hasHistory := !p.usedBackup && p.gap == span{}
	puts := false
	for _, e := range p.sorted {
		status := p.status(e)
		if status == ToDelete {
			after.Keys--
		}
		if status != ToRecreate && status != ToChangeBack {
			continue
		}

		puts = true
		after.Bytes += int64(len(e.key) + len(e.old.Value))
		after.Versions++
		replaced := int64(1) // the old version
		if status == ToRecreate {
			after.Keys++
			replaced++ // and the deletion
		}
		if hasHistory {
			after.Versions += replaced
		}
	}

	// A full store still accepts deletions.
	if needed := node.QuotaNeeded(after); puts && needed > quota {
		return fmt.Errorf("%w: the revert would grow the store to at least %d bytes, but its quota is %d",
			ErrNoSpace, needed, quota)
	}
	return nil
}

// SafeCompaction returns the highest revision at which a compaction keeps all the history that this
// revert needs. It returns 0 unless the cluster is known to have older history to discard.
func (p *Plan) SafeCompaction(ctx context.Context) int64 {
	revision := p.Mistake.bounds().first - 1
	if revision <= 1 {
		return 0
	}
	older := kv.Range{Key: p.watch.Key, CountOnly: true, Revision: revision - 1}
	if _, err := p.cluster.read(ctx, older); err != nil {
		return 0
	}
	return revision
}
