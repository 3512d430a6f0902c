package storesim

import (
	"context"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/sim"
)

// freeQuota follows the manual's steps for a full store, in a run with a small quota. It ignores
// errors, because it is called again for as long as writes are refused.
func (w *kvWorkload) freeQuota(ctx context.Context, p *sim.Process) {
	if w.world.Plan.QuotaBytes == 0 {
		return
	}
	n := kvNodeOfProcess(p)
	_, _ = n.Do(ctx, encodeRequest(kv.Request{
		Op:     kv.OpDelete,
		Delete: kv.Delete{Key: allKeysWatch.Key, End: allKeysWatch.End},
	}))
	_, _ = n.Do(ctx, compaction(n))
	// The cluster must clear the alarms of removed nodes by itself.
	if alarms := n.Stats().Alarms.NoSpace &^ uint64(p.Engine.Status().Excluded); alarms != 0 {
		_, _ = n.Do(ctx,
			encodeRequest(kv.Request{Op: kv.OpAlarm, Clear: kv.Alarms{NoSpace: alarms}}))
	}
}
