package keychanges

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/virtualtime"
)

// stalling is a cluster that loses its quorum after the first transaction.
type stalling struct{ *world }

func (s stalling) commit(ctx context.Context, writes []write) (int64, error) {
	if s.commits == 0 {
		return s.world.commit(ctx, writes)
	}
	<-ctx.Done()
	return 0, ctx.Err()
}

func TestInterruptedRevertSoonStopsWaitingForAQuorum(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := newWorld(1)
		for i := range kv.MaxTxnOps + 1 {
			w.execute(byClient, kv.Request{Op: kv.OpPut, Put: kv.Put{Key: append([]byte(testPrefix), byte(i))}})
		}
		w.execute(byMistake, kv.Request{Op: kv.OpDelete, Delete: kv.Delete{Key: []byte("/a/"), End: []byte("/a0")}})
		mistake := Revisions{{w.revision(), w.revision()}}
		plan, err := NewPlan(t.Context(), stalling{w}, Options{Prefix: testPrefix, Mistake: mistake})
		require.NoError(t, err)

		ctx, interrupt := context.WithCancel(t.Context())
		defer time.AfterFunc(time.Second, interrupt).Stop()
		began := time.Now()
		require.ErrorIs(t, plan.Apply(ctx, func(float64) {}), context.Canceled)

		require.Equal(t, time.Second+stopTimeout, time.Since(began))
		require.True(t, plan.InDoubt())
		require.Equal(t, Revisions{{w.revision(), w.revision()}}, plan.Undo())
	})
}
