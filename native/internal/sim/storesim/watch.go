package storesim

import (
	"bytes"
	"context"
	"errors"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/sim"
	"github.com/synodlab/synod/native/node"
)

// watcher is a client that watches all keys on one process.
type watcher struct {
	nextRevision int64 // the first revision not yet seen; 0 until the watch has started
}

// watch subscribes to a node's changes, as the watch service of the etcd API does, for as long as
// the process runs.
func (w *kvWorkload) watch(p *sim.Process) {
	c := new(watcher)
	w.watchers[p] = c
	defer delete(w.watchers, p)
	dawdle := func() {
		if w.world.Chance(20) { // simulate a slow watcher, which compactions can overtake
			p.Sleep(w.world.Between(time.Millisecond, 300*time.Millisecond))
		}
	}
	for {
		err := kvNodeOfProcess(p).FollowEvents(context.Background(), func(store *kv.Store) {
			w.checkStoredWatchEvents(p, c, store)
			dawdle()
		}, func(events []kv.Event) {
			w.checkWatchEvents(p, c, events, events[len(events)-1].KV.Mod)
			dawdle()
		})
		if errors.Is(err, node.ErrStopped) {
			return
		}
		p.Sleep(100 * time.Millisecond)
	}
}

// checkStoredWatchEvents checks the events in a copy of the store that are new to the watcher.
func (w *kvWorkload) checkStoredWatchEvents(p *sim.Process, c *watcher, store *kv.Store) {
	stats := store.Stats()
	if stats.Revision+1 < c.nextRevision {
		w.world.Fail("watch order", "node %d went back from revision %d to %d", p.ID(),
			c.nextRevision-1, stats.Revision)
	}
	// A node that has installed a snapshot may lack older events, and reports them as compacted.
	c.nextRevision = max(c.nextRevision, stats.CompactRevision, 1)
	got, _, code := store.Watch(&allKeysWatch, kv.Position{Revision: c.nextRevision}, math.MaxInt,
		nil)
	if code != kv.OK {
		w.world.Fail("watch order", "node %d refused a watch from %d: %v", p.ID(), c.nextRevision,
			code)
	}
	w.checkWatchEvents(p, c, got, stats.Revision)
}

// checkWatchEvents checks that the watcher's next events, up to revision last, match the reference
// history exactly, including their order.
func (w *kvWorkload) checkWatchEvents(p *sim.Process, c *watcher, got []kv.Event, last int64) {
	first := func(revision int64) int {
		return sort.Search(len(w.expectedWatchEvents), func(i int) bool {
			return w.expectedWatchEvents[i].KV.Mod >= revision
		})
	}
	from := c.nextRevision
	c.nextRevision = last + 1
	want := w.expectedWatchEvents[first(from):first(max(c.nextRevision, from))]
	if !slices.EqualFunc(got, want, watchEventsEqual) {
		w.world.Fail("watch order",
			"node %d returned %d events for revisions %d to %d, which differ from the %d expected",
			p.ID(), len(got), from, last, len(want))
	}
}

func watchEventsEqual(a, b kv.Event) bool {
	return a.Delete == b.Delete && a.KV.Mod == b.KV.Mod && bytes.Equal(a.KV.Key, b.KV.Key) &&
		bytes.Equal(a.KV.Value, b.KV.Value)
}

// awaitWatcherCatchUp waits until the watcher of p has received every revision that the node has
// applied so far. It returns an error after half a second.
func (w *kvWorkload) awaitWatcherCatchUp(p *sim.Process) error {
	revision := kvNodeOfProcess(p).Stats().Revision
	for range 10 {
		if c := w.watchers[p]; c != nil && c.nextRevision > revision {
			return nil
		}
		p.Sleep(50 * time.Millisecond)
	}
	return errors.New("the watcher did not receive the latest events")
}
