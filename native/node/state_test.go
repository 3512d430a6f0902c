package node

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/engine/base"
)

func TestNodeStateReturnsAStoreCopyAndAChangeChannel(t *testing.T) {
	c := newCluster(t, 1, nil)
	c.startAll()
	n := c.nodes[1]
	do(t, n, put("k", "old"))
	before, changed, err := n.State()
	require.NoError(t, err)
	select {
	case <-changed:
		t.Fatal("nothing was executed since")
	default:
	}
	do(t, n, put("k", "new"))
	<-changed
	after, _, err := n.State()
	require.NoError(t, err)
	require.Equal(t, "old", string(decodeOK(t, before.Read(get("k"), nil)).KVs[0].Value))
	require.Equal(t, "new", string(decodeOK(t, after.Read(get("k"), nil)).KVs[0].Value))
}

func TestCompactionKeepsUndeliveredWatchEvents(t *testing.T) {
	testenv.Smoke(t)
	c := newCluster(t, 1, nil)
	c.startAll()
	n := c.nodes[1]
	do(t, n, put("k", "0"))
	ctx, cancel := context.WithCancel(t.Context())
	stores, ended := make(chan *kv.Store), make(chan error)
	go func() { ended <- n.Follow(ctx, func(s *kv.Store) { stores <- s }) }()
	next := kv.Position{Revision: (<-stores).Stats().Revision + 1}
	const rounds = 4
	for i := range rounds { // meanwhile the subscriber is busy with one copy
		do(t, n, put("k", fmt.Sprint(1+2*i)))
		do(t, n, put("k", fmt.Sprint(2+2*i)))
		do(t, n, encode(kv.Request{Op: kv.OpCompact, Revision: n.Stats().Revision}))
	}
	var values []string
	for len(values) < 2*rounds {
		events, after, code := (<-stores).Watch(&kv.Watch{Key: []byte("k")}, next, 1<<20, nil)
		require.Equal(t, kv.OK, code)
		for i := range events {
			values = append(values, string(events[i].KV.Value))
		}
		next = after
	}
	require.Equal(t, "1 2 3 4 5 6 7 8", strings.Join(values, " "))
	cancel()
	for {
		select {
		case <-stores:
		case err := <-ended:
			require.ErrorIs(t, err, context.Canceled)
			return
		}
	}
}

func TestSnapshotInstallKeepsUndeliveredWatchEvents(t *testing.T) {
	testenv.Smoke(t)
	m, _ := newStore()
	late := &storeSubscriber{revision: m.store.Stats().Revision}
	current := &storeSubscriber{}
	m.subscribers = []*storeSubscriber{late, current}
	m.store.Apply(put("k", "1"), nil)
	current.revision = m.store.Stats().Revision
	require.NoError(t, m.Adopt(9, &base.Image{State: &loadedStore{store: kv.New(kv.Limits{})}}))
	require.Len(t, late.pendingStoreCopies, 1)
	require.EqualValues(t, 2, late.pendingStoreCopies[0].Stats().Revision)
	require.Empty(t, current.pendingStoreCopies, "it has seen all that there was")
}

func TestCompactionCopiesTheStoreOnlyIfASubscriberNeedsTheHistory(t *testing.T) {
	m, execute := newStore()
	f := &storeSubscriber{revision: m.store.Stats().Revision}
	m.subscribers = []*storeSubscriber{f}
	// The leader repeats a compaction like this to free memory.
	for range 2 * maxStoreCopiesPerSubscriber {
		execute(put("k", "v"))
		execute(compactCommand(f.revision))
	}
	require.Empty(t, f.pendingStoreCopies)
	execute(compactCommand(m.store.Stats().Revision))
	require.Len(t, f.pendingStoreCopies, 1)
	_, next, code := f.pendingStoreCopies[0].Watch(&kv.Watch{Key: []byte("k")},
		kv.Position{Revision: 2}, 1<<20, nil)
	require.Equal(t, kv.OK, code)
	require.EqualValues(t, 2*maxStoreCopiesPerSubscriber+2, next.Revision)
}
