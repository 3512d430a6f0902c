package etcd

import (
	"context"
	"sync"
	"time"
)

// A sharedCheck lets any number of streams wait for a condition of the node. It evaluates the
// condition periodically for all of them, and not at all while nobody waits.
type sharedCheck struct {
	holds    func() bool
	interval time.Duration
	// minDuration is how long the condition must hold without interruption.
	minDuration time.Duration

	mu        sync.Mutex
	waiters   map[*func()]struct{} // nil while no check is scheduled
	trueSince time.Time            // the first of the latest checks that all succeeded, or zero
}

// afterFunc arranges for f to be called once the condition holds, unless stop is called first. The
// caller must just have found the condition false. f must not block.
func (c *sharedCheck) afterFunc(f func()) (stop func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waiters == nil {
		c.waiters = make(map[*func()]struct{})
		time.AfterFunc(c.interval, c.check)
	}
	c.waiters[&f] = struct{}{}
	c.trueSince = time.Time{}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.waiters, &f)
	}
}

// await waits until the condition holds, ctx is done, or stopped is closed. stopped may be nil.
func (c *sharedCheck) await(ctx context.Context, stopped <-chan struct{}) error {
	if c.holds() {
		return nil
	}
	reached := make(chan struct{})
	stop := c.afterFunc(func() { close(reached) })
	defer stop()
	select {
	case <-reached:
		return nil
	case <-stopped:
		return ErrStopped
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (c *sharedCheck) check() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.waiters) == 0 {
		c.waiters = nil
		return
	}
	time.AfterFunc(c.interval, c.check)
	if !c.holds() {
		c.trueSince = time.Time{}
		return
	}
	if c.trueSince.IsZero() {
		c.trueSince = time.Now()
	}
	if time.Since(c.trueSince) >= c.minDuration {
		for f := range c.waiters {
			(*f)()
		}
		clear(c.waiters)
	}
}
