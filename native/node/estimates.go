package node

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/synodlab/synod/native/internal/engine/base"
)

// maxBytesAwaitingEstimate limits the writes of one connection that wait for a long estimate.
const maxBytesAwaitingEstimate = 64 << 20

var errEstimatesBusy = fmt.Errorf("%w: too many costly writes are ahead of this one, so it was not executed",
	ErrBusy)

// estimateTurns limits the long estimates of cost that run at once, so that they leave processors
// for heartbeats. A connection waits for one turn at a time, so connections alternate.
type estimateTurns struct {
	free chan struct{} // holds a value for each unused turn

	mu          sync.Mutex
	connections map[any]*estimatingConnection
}

type estimatingConnection struct {
	free  chan struct{} // holds a value unless one of its writes has a turn or is next for one
	bytes int64
}

func newEstimateTurns() *estimateTurns {
	return &estimateTurns{
		free:        newSemaphore(max(1, runtime.GOMAXPROCS(0)/2)),
		connections: map[any]*estimatingConnection{},
	}
}

func newSemaphore(size int) chan struct{} {
	free := make(chan struct{}, size)
	for range size {
		free <- struct{}{}
	}
	return free
}

// count adds bytes to those that a connection has waiting, and returns the total.
func (t *estimateTurns) count(connection any, bytes int64) (*estimatingConnection, int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.connections[connection]
	if c == nil {
		c = &estimatingConnection{free: newSemaphore(1)}
		t.connections[connection] = c
	}
	c.bytes += bytes
	if c.bytes == 0 {
		delete(t.connections, connection)
	}
	return c, c.bytes
}

// run waits for a turn for a command of the given size, and calls estimate. It returns ErrBusy if
// the turn does not come before the deadline of ctx.
func (t *estimateTurns) run(ctx context.Context, load base.Load, size int, estimate func()) error {
	cfg := load.Config
	sender := base.SenderOf(ctx)
	bytes := int64(base.BlockedCallBytes(size))
	c, waiting := t.count(sender.Connection, bytes)
	defer t.count(sender.Connection, -bytes)

	limit := min(cmp.Or(cfg.MemoryBytes/16, maxBytesAwaitingEstimate), maxBytesAwaitingEstimate)
	if waiting > max(limit, bytes) {
		load.Counters.Refusals.Add(cfg.Now(), base.RefusedForMemory, sender, bytes)
		return errEstimatesBusy
	}

	// Give up before the deadline, so that the client learns that its write was not executed.
	patience := 2 * cfg.LeaderWait()
	if at, known := ctx.Deadline(); known {
		patience = at.Sub(cfg.Env.Now()) / 8 * 7
	}
	giveUpAt := cfg.Env.Now().Add(patience)

	for _, free := range [...]chan struct{}{c.free, t.free} {
		err := cfg.Env.Wait(ctx, free, nil, max(giveUpAt.Sub(cfg.Env.Now()), time.Nanosecond))
		if err == base.ErrTimeout {
			load.Counters.Refusals.Add(cfg.Now(), base.RefusedForDeadline, sender, bytes)
			return errEstimatesBusy
		} else if err != nil {
			return err
		}
		defer func() { free <- struct{}{} }()
	}

	if err := ctx.Err(); err != nil {
		return err
	}
	estimate()
	return nil
}
