package node

import (
	"context"
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
)

// An eventLog lists the events that it is given.
type eventLog struct {
	t      *testing.T
	next   int64
	events []string
}

func (l *eventLog) addEvents(events []kv.Event) {
	for _, e := range events {
		l.events = append(l.events, fmt.Sprint(e.KV.Mod, e.KV.Key, len(e.KV.Value), e.Delete))
		l.next = e.KV.Mod + 1
	}
}

func (l *eventLog) addFromStore(store *kv.Store) {
	all := kv.Watch{Key: []byte{0}, End: []byte{0}}
	events, _, code := store.Watch(&all, kv.Position{Revision: l.next}, math.MaxInt, nil)
	assert.Equal(l.t, kv.OK, code)
	l.addEvents(events)
}

// Each backlog builds up while the subscriber is busy.
func TestBusySubscriberGetsAllWatchEventsOfAnyBacklog(t *testing.T) {
	testenv.Smoke(t)
	withQuietNode(t, func(t *testing.T, n *quietNode) {
		want, got := &eventLog{t: t, next: 1}, &eventLog{t: t, next: 1}
		execute := func(command []byte) {
			do(t, n.Node, command)
			want.addFromStore(n.machine.cloneStore())
		}
		write := func(keys, size int) {
			for i := range keys {
				execute(put(fmt.Sprint(i), strings.Repeat("v", size)))
			}
		}
		all := kv.Delete{Key: []byte{0}, End: []byte{0}}

		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		resume := make(chan struct{})
		go func() {
			_ = n.FollowEvents(ctx, got.addFromStore, func(events []kv.Event) {
				if string(events[0].KV.Key) == "busy" {
					<-resume
				}
				got.addEvents(events)
			})
		}()

		for i, backlog := range []func(){
			func() { write(3, 1) },
			func() { write(maxBufferedEvents+5, 1) },
			func() { execute(encode(kv.Request{Op: kv.OpDelete, Delete: all})) },
			func() { write(5+maxBufferedEventBytes/30_000, 30_000) },
			func() {
				for keys := range 4 {
					write(1+keys, 1)
					execute(compactCommand(n.Stats().Revision))
				}
				write(2, 1)
			},
		} {
			synctest.Wait()
			execute(put("busy", "v"))
			synctest.Wait()
			backlog()
			resume <- struct{}{}
			synctest.Wait()
			require.Equal(t, want.events, got.events, "backlog %d", i)
		}
	})
}
