package kv

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var watchAllKeys = Watch{Key: []byte{0}, End: []byte{0}, PrevKV: true}

// formatEvents formats events as "+key" and "-key".
func formatEvents(events []Event) string {
	var words []string
	for _, e := range events {
		sign := "+"
		if e.Delete {
			sign = "-"
		}
		words = append(words, sign+string(e.KV.Key))
	}
	return strings.Join(words, " ")
}

// storeWithEvents returns a store with these puts (+) and deletions (-), one revision per line:
//
//	2  +a
//	3  +b
//	4  -a +c +b
//	5  +a
//	6  -a -b -c
func storeWithEvents(t *testing.T) *Store {
	s := New(Limits{})
	for _, r := range []Request{
		put("a", "1"), put("b", "1"),
		txn(Txn{Success: []Request{del("a", ""), put("c", "1"), put("b", "2")}}),
		put("a", "3"), del("a", "\x00"),
	} {
		require.Equal(t, OK, do(t, s, r).Code)
	}
	return s
}

func TestWatchDeliversEventsForItsKeysInOrder(t *testing.T) {
	s := storeWithEvents(t)
	for _, c := range []struct {
		w    Watch
		from int64
		want string
	}{
		{Watch{Key: toBytes("\x00"), End: toBytes("\x00")}, 1, "+a +b -a +c +b +a -a -b -c"},
		{Watch{Key: toBytes("\x00"), End: toBytes("\x00")}, 4, "-a +c +b +a -a -b -c"},
		{Watch{Key: toBytes("\x00"), End: toBytes("\x00")}, 6, "-a -b -c"},
		{Watch{Key: toBytes("\x00"), End: toBytes("\x00")}, 7, ""},
		{Watch{Key: toBytes("a")}, 0, "+a -a +a -a"},
		{Watch{Key: toBytes("a")}, 3, "-a +a -a"},
		{Watch{Key: toBytes("a"), End: toBytes("c")}, 3, "+b -a +b +a -a -b"},
		{Watch{Key: toBytes("b"), End: toBytes("\x00"), NoPut: true}, 0, "-b -c"},
		{Watch{Key: toBytes("b"), End: toBytes("\x00"), NoDelete: true}, 0, "+b +c +b"},
		{Watch{Key: toBytes("x")}, 0, ""},
	} {
		events, next, code := s.Watch(&c.w, Position{Revision: c.from}, 1<<20, nil)
		require.Equal(t, OK, code)
		require.Equal(t, c.want, formatEvents(events), "%+v from %d", c.w, c.from)
		require.Equal(t, Position{Revision: 7}, next)
		for _, e := range events {
			require.Nil(t, e.Prev, "nobody asked")
		}
	}
}

func TestWatchEventHasCurrentAndPreviousValues(t *testing.T) {
	s := storeWithEvents(t)
	events, _, _ := s.Watch(&watchAllKeys, Position{Revision: 4}, 1<<20, nil)
	prev := func(p KeyValue) *KeyValue { return &p }
	for i, want := range []Event{
		{true, &KeyValue{Key: toBytes("a"), Mod: 4}, prev(keyValue("a", "1", 2, 2, 1))},
		{false, prev(keyValue("c", "1", 4, 4, 1)), nil},
		{false, prev(keyValue("b", "2", 3, 4, 2)), prev(keyValue("b", "1", 3, 3, 1))},
		{false, prev(keyValue("a", "3", 5, 5, 1)), nil},
		{true, &KeyValue{Key: toBytes("a"), Mod: 6}, prev(keyValue("a", "3", 5, 5, 1))},
		{true, &KeyValue{Key: toBytes("b"), Mod: 6}, prev(keyValue("b", "2", 3, 4, 2))},
		{true, &KeyValue{Key: toBytes("c"), Mod: 6}, prev(keyValue("c", "1", 4, 4, 1))},
	} {
		require.Equal(t, want, events[i], "event %d", i)
	}
}

func TestWatchBeginsAtTheCompactedRevisionAndNotBefore(t *testing.T) {
	for sweeps := range 3 { // number of commands that clean up after the compaction
		s := storeWithEvents(t)
		do(t, s, Request{Op: OpCompact, Revision: 4})
		for range sweeps {
			do(t, s, get("a", ""))
		}
		_, next, code := s.Watch(&watchAllKeys, Position{Revision: 3}, 1<<20, nil)
		require.Equal(t, Compacted, code)
		require.Equal(t, Position{Revision: 3}, next)
		events, _, code := s.Watch(&watchAllKeys, Position{Revision: 4}, 1<<20, nil)
		require.Equal(t, OK, code)
		require.Equal(t, "-a +c +b +a -a -b -c", formatEvents(events), "the deletion at 4 too")
		for _, e := range events[:3] {
			require.Nil(t, e.Prev, "what was before 4 cannot be read")
		}
		require.Equal(t, "2", string(events[5].Prev.Value))
	}
}

func TestWatchWaitsForAFutureRevision(t *testing.T) {
	s := storeWithEvents(t)
	for _, from := range []Position{{7, 0}, {9, 0}} {
		events, next, code := s.Watch(&watchAllKeys, from, 1<<20, nil)
		require.Empty(t, events)
		require.Equal(t, from, next)
		require.Equal(t, OK, code)
	}
	do(t, s, put("z", "1"))
	events, next, _ := s.Watch(&watchAllKeys, Position{Revision: 7}, 1<<20, nil)
	require.Equal(t, "+z", formatEvents(events))
	require.Equal(t, Position{Revision: 8}, next)
}

func TestWatchOfAnEmptyOrOversizedKeyIsRefused(t *testing.T) {
	long := make([]byte, MaxLargeBytes+1)
	for want, w := range map[Code]Watch{EmptyKey: {}, TooLarge: {Key: toBytes("a"), End: long}} {
		require.Equal(t, want, w.Check())
		_, _, code := New(Limits{}).Watch(&w, Position{}, 1<<20, nil)
		require.Equal(t, want, code)
	}
}

// watchBatches reads all events in batches of at most maxBytes and joins them with " | ".
func watchBatches(t require.TestingT, s *Store, w Watch, from int64, maxBytes int) string {
	var all []string
	at := Position{Revision: from}
	for at.Revision <= s.Stats().Revision {
		events, next, code := s.Watch(&w, at, maxBytes, nil)
		require.Equal(t, OK, code)
		require.True(t, at.Before(next), "from %v to %v", at, next)
		at = next
		if len(events) > 0 {
			all = append(all, formatEvents(events))
		}
	}
	return strings.Join(all, " | ")
}

func TestWatchSplitsARevisionOnlyIfFragmentsAreAllowed(t *testing.T) {
	s, w := storeWithEvents(t), Watch{Key: toBytes("\x00"), End: toBytes("\x00")}
	const one = watchEventOverheadBytes + 2 // an event of a key and a value of one byte each
	for maxBytes, want := range map[int]string{
		0:       "+a | +b | -a +c +b | +a | -a -b -c",
		one:     "+a | +b | -a +c +b | +a | -a -b -c",
		2 * one: "+a +b | -a +c +b | +a | -a -b -c",
		4 * one: "+a +b | -a +c +b +a | -a -b -c",
		5 * one: "+a +b -a +c +b | +a -a -b -c",
		9 * one: "+a +b -a +c +b +a -a -b -c",
	} {
		require.Equal(t, want, watchBatches(t, s, w, 0, maxBytes), "%d bytes", maxBytes)
	}
	w.Fragment = true
	for maxBytes, want := range map[int]string{
		0:       "+a | +b | -a | +c | +b | +a | -a | -b | -c",
		2 * one: "+a +b | -a +c | +b +a | -a -b | -c",
		4 * one: "+a +b -a +c | +b +a -a -b | -c",
	} {
		require.Equal(t, want, watchBatches(t, s, w, 0, maxBytes), "%d bytes, split", maxBytes)
	}
	_, next, _ := s.Watch(&w, Position{Revision: 4}, 2*one, nil)
	require.Equal(t, Position{Revision: 4, Sub: 2}, next)
}

func TestWatchLimitIgnoresEventsAlreadyInTheCallersBuffer(t *testing.T) {
	s, w := storeWithEvents(t), Watch{Key: toBytes("a")}
	events, _, _ := s.Watch(&w, Position{}, 1, make([]Event, 2, 8))
	require.Len(t, events, 3)
}

func TestWatchScansBoundedHistoryPerCall(t *testing.T) {
	s := New(Limits{})
	for range 2*maxChangesPerWatchBatch + 5 {
		do(t, s, put("often", "1"))
	}
	do(t, s, put("rare", "1"))
	do(t, s, del("rare", ""))
	for w, want := range map[*Watch]int{
		{Key: toBytes("often"), End: toBytes("rarer")}: 3,
		// The changes of other keys are not examined.
		{Key: toBytes("rare"), End: toBytes("rarer")}: 1,
		{Key: toBytes("rare")}:                        1,
	} {
		w.NoPut = true
		calls, at := 0, Position{}
		var events []Event
		for ; at.Revision <= s.Stats().Revision; calls++ {
			events, at, _ = s.Watch(w, at, 1<<20, events)
		}
		require.Equal(t, want, calls)
		require.Equal(t, "-rare", formatEvents(events))
	}
}

func TestSingleKeyWatchMatchesRangeWatch(t *testing.T) {
	s := New(Limits{})
	for i := range 300 {
		key := string(rune('a' + i%3))
		switch {
		case i%7 == 3:
			do(t, s, del(key, ""))
		case i%100 == 99:
			do(t, s, Request{Op: OpCompact, Revision: s.Stats().Revision - 50})
		default:
			do(t, s, txn(Txn{Success: []Request{put(key, "1"), put("d", "1")}}))
		}
	}
	for _, key := range []string{"a", "b", "c", "d", "e"} {
		for revision := s.Stats().CompactRevision - 1; revision < 310; revision++ {
			from := Position{revision, revision % 2}
			one := Watch{Key: toBytes(key), PrevKV: true, Fragment: revision%3 == 0}
			few := one
			few.End = toBytes(key + "\x00")
			for _, maxBytes := range []int{100, 1 << 20} {
				events, next, code := s.Watch(&one, from, maxBytes, nil)
				wanted, wantedNext, wantedCode := s.Watch(&few, from, maxBytes, nil)
				require.Equal(t, wanted, events)
				require.Equal(t, wantedNext, next)
				require.Equal(t, wantedCode, code)
			}
		}
	}
}

func TestWatchEventsAreUnaffectedByLaterWrites(t *testing.T) {
	s := storeWithEvents(t)
	events, _, _ := s.Watch(&watchAllKeys, Position{}, 1<<20, nil)
	before := make([]KeyValue, len(events))
	for i, e := range events {
		before[i] = *e.KV
	}
	for range 10 {
		do(t, s, put("a", "new"))
		do(t, s, put("c", "new"))
	}
	do(t, s, Request{Op: OpCompact, Revision: s.Stats().Revision})
	for i, e := range events {
		require.Equal(t, before[i], *e.KV)
	}
}
