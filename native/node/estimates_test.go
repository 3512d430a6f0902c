package node

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/virtualtime"
)

func TestOneConnectionsEstimatesDoNotDelayAnother(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		cfg := new(base.Config)
		require.Error(t, cfg.Fill()) // it fails for lack of a directory, but sets Env
		defer cfg.Env.Close()
		load, turns := base.Load{Config: cfg, Counters: new(base.Counters)}, newEstimateTurns()
		turns.free = newSemaphore(1)
		estimate := func(connection string) error {
			ctx := base.WithSender(t.Context(), base.Sender{Connection: connection})
			ctx, cancel := context.WithTimeout(ctx, 8*time.Second)
			defer cancel()
			return turns.run(ctx, load, 100, func() { time.Sleep(900 * time.Millisecond) })
		}
		for range 100 {
			go func() {
				if err := estimate("heavy"); err != nil {
					assert.ErrorIs(t, err, ErrBusy)
				}
			}()
		}
		synctest.Wait()
		began := time.Now()
		require.NoError(t, estimate("light"))
		require.Equal(t, 1800*time.Millisecond, time.Since(began))
		time.Sleep(time.Minute)
		require.EqualValues(t, 93, load.Counters.Refusals.Total(base.RefusedForDeadline))
		turns.mu.Lock()
		defer turns.mu.Unlock()
		require.Empty(t, turns.connections)
	})
}
