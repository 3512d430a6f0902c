package sim

import (
	"cmp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestEventQueueBehavesLikeASortedList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var q eventQueue
		var list []scheduledEvent
		order := uint64(0)
		for range rapid.IntRange(0, 200).Draw(t, "n") {
			if len(list) == 0 || rapid.IntRange(0, 2).Draw(t, "push") > 0 {
				order++
				it := scheduledEvent{dueTime: Micros(rapid.IntRange(0, 20).Draw(t, "at")),
					targetIndex: uint32(order)}
				q.push(it)
				it.insertionOrder = order
				list = append(list, it)
				continue
			}
			slices.SortFunc(list, func(x, y scheduledEvent) int {
				return cmp.Or(cmp.Compare(x.dueTime, y.dueTime),
					cmp.Compare(x.insertionOrder, y.insertionOrder))
			})
			require.Equal(t, list[0], q.pop())
			list = list[1:]
		}
		require.Len(t, q.items, len(list))
	})
}
