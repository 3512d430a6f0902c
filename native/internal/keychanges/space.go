package keychanges

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/node"
)

// A Space is the size of a store and its quota, both in bytes and including overhead.
type Space struct {
	Used  int64
	Quota int64 // not positive if there is none
}

// LimitTo lowers the quota to another node's, if that is smaller.
func (s *Space) LimitTo(quota int64) {
	if quota > 0 && (s.Quota <= 0 || quota < s.Quota) {
		s.Quota = quota
	}
}

// CheckSpace returns ErrNoSpace if the pending writes would reach a quota, which would stop the
// writes of all clients. It asks the node that will receive them. The argument voters adds the
// caller's knowledge of the other nodes, and may be the zero value.
func (p *Plan) CheckSpace(ctx context.Context, voters Space) error {
	space, err := p.cluster.space(ctx)
	if err != nil && !errors.Is(err, ErrDenied) {
		return err
	}
	space.Used = max(space.Used, voters.Used)
	space.LimitTo(voters.Quota)

	var added kv.Stats
	puts := false
	for _, e := range p.sorted {
		status := p.status(e)
		if !status.pending() {
			continue
		}

		added.Versions++
		added.Bytes += int64(len(e.key))
		if status == ToDelete {
			added.Keys--
			continue
		}

		puts = true
		added.Bytes += int64(len(e.old.Value))
		if status == ToRecreate {
			added.Keys++
		}
	}

	// A full store still accepts deletions.
	needed := node.QuotaNeeded(added)
	if puts && space.Quota > 0 && space.Used+needed >= space.Quota {
		return fmt.Errorf("%w: the revert needs %d bytes, but the store already uses %d, and the smallest quota is %d",
			ErrNoSpace, needed, space.Used, space.Quota)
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
