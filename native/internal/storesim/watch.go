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
	"github.com/synodlab/synod/native/internal/rsm/sim"
	"github.com/synodlab/synod/native/node"
)

// watcher is a client that watches all keys at one process.
type watcher struct {
	next int64 // the first revision that it has not seen; 0 before it has begun
}

// watch follows a node as the watch service of the etcd API does, for as long as the process runs.
func (s *service) watch(p *sim.Process) {
	c := new(watcher)
	s.watchers[p] = c
	defer delete(s.watchers, p)
	for {
		err := nodeOf(p).Follow(context.Background(), func(store *kv.Store) {
			s.checkEvents(p, c, store)
			if s.w.Chance(20) { // a slow watcher lets compactions overtake it
				p.Sleep(s.w.Between(time.Millisecond, 300*time.Millisecond))
			}
		})
		if errors.Is(err, node.ErrStopped) {
			return
		}
		p.Sleep(100 * time.Millisecond)
	}
}

// checkEvents checks that the next events are exactly those of the history, in its order.
func (s *service) checkEvents(p *sim.Process, c *watcher, store *kv.Store) {
	stats := store.Stats()
	if stats.Revision+1 < c.next {
		s.w.Fail("watch order", "node %d goes back from revision %d to %d", p.ID(), c.next-1,
			stats.Revision)
	}
	// A node that has installed a snapshot may lack events, and then says that they are compacted.
	from := max(c.next, stats.CompactRevision, 1)
	got, _, code := store.Watch(&allKeys, kv.Position{Revision: from}, math.MaxInt, nil)
	first := func(revision int64) int {
		return sort.Search(len(s.events), func(i int) bool {
			return s.events[i].KV.Mod >= revision
		})
	}
	c.next = stats.Revision + 1
	want := s.events[first(from):first(max(c.next, from))]
	if code != kv.OK || !slices.EqualFunc(got, want, sameEvent) {
		s.w.Fail("watch order", "node %d gives %d events for revisions %d to %d, which are not "+
			"the %d of the history (%v)", p.ID(), len(got), from, stats.Revision, len(want), code)
	}
}

func sameEvent(a, b kv.Event) bool {
	return a.Delete == b.Delete && a.KV.Mod == b.KV.Mod && bytes.Equal(a.KV.Key, b.KV.Key) &&
		bytes.Equal(a.KV.Value, b.KV.Value)
}

// awaitWatcher checks that a process's watcher gets everything that its node has executed by now.
func (s *service) awaitWatcher(p *sim.Process) error {
	revision := nodeOf(p).Stats().Revision
	for range 10 {
		if c := s.watchers[p]; c != nil && c.next > revision {
			return nil
		}
		p.Sleep(50 * time.Millisecond)
	}
	return errors.New("its watcher gets no events")
}
