package kv

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCompactionRefusesReadsBelowItAndKeepsThoseAtIt(t *testing.T) {
	s := storeForSorting(t)
	require.Equal(t, OK, do(t, s, Request{Op: OpCompact, Revision: 7}).Code)
	at := func(rev int64) Response {
		return do(t, s, with(get("\x00", "\x00"), func(r *Request) { r.Range.Revision = rev }))
	}
	require.Equal(t, Compacted, at(6).Code)
	require.Equal(t, "abc", joinKeys(at(7)))
	require.Equal(t, "0", string(at(7).KVs[1].Value))
	require.Equal(t, "abcd", joinKeys(at(0)))
	require.EqualValues(t, 9, s.Stats().Revision, "a compaction is no revision")
}

func TestCompactionRefusesCompactedAndFutureRevisions(t *testing.T) {
	s := storeForSorting(t)
	for _, c := range []struct {
		rev  int64
		want Code
	}{
		{10, FutureRevision}, {0, OK}, {0, Compacted},
		{5, OK}, {4, Compacted}, {9, OK}, {9, Compacted},
	} {
		out := do(t, s, Request{Op: OpCompact, Revision: c.rev})
		require.Equal(t, c.want, out.Code, "%d", c.rev)
	}
}

func TestCompactionFreesUnreachableVersions(t *testing.T) {
	s := New(Limits{})
	for range 1000 {
		do(t, s, put("hot", "0123456789"))
	}
	do(t, s, put("dead", "1"))
	do(t, s, del("dead", ""))
	require.EqualValues(t, 1002, s.Stats().Versions)
	do(t, s, put("other", "1"))
	do(t, s, Request{Op: OpCompact, Revision: s.Stats().Revision})
	again := Request{Op: OpCompact, Revision: s.Stats().CompactRevision}
	for range 1003 / compactionBatchSize {
		require.True(t, s.Sweeping())
		require.Equal(t, Compacted, do(t, s, again).Code)
	}
	require.False(t, s.Sweeping())
	require.Equal(t, Stats{
		Revision: 1004, CompactRevision: 1004, Keys: 2, Versions: 2, Bytes: 19,
	}, s.Stats())
	require.Equal(t, 1, s.changeLog.Len(), "that of the compacted revision")
	require.Len(t, versionsIn(&s.keys, nil), 2)
}

func TestCompactionCleanupIsSpreadOverLaterCommands(t *testing.T) {
	s := New(Limits{})
	for range 10 * compactionBatchSize {
		do(t, s, put("hot", "1"))
	}
	do(t, s, put("other", "1"))
	do(t, s, Request{Op: OpCompact, Revision: s.Stats().Revision})
	require.Equal(t, 9*compactionBatchSize+1, s.changeLog.Len())
}

func TestCompactionCleanupChangesNoResponse(t *testing.T) {
	s := New(Limits{})
	for round := range 3 {
		for i := range byte(100) {
			if key := string([]byte{'k', i}); round == 1 && i%3 == 0 {
				do(t, s, del(key, ""))
			} else {
				do(t, s, put(key, "x"))
			}
		}
	}
	const rev = 250
	before := do(t, s, Request{Op: OpHash})
	do(t, s, Request{Op: OpCompact, Revision: rev})
	past := with(get("\x00", "\x00"), func(r *Request) { r.Range.Revision = rev })
	compacted, pairs := do(t, s, Request{Op: OpHash}), do(t, s, past)
	require.NotEqual(t, before.Hash, compacted.Hash)
	for s.changeLog.Len() > 0 {
		if oldest, _ := s.changeLog.Min(); oldest.modRevision >= rev {
			return
		}
		require.Equal(t, compacted, do(t, s, Request{Op: OpHash}))
		require.Equal(t, pairs, do(t, s, past))
	}
	t.Fatal("changes above the compacted revision were swept")
}

// Deleting and then compacting is how an operator frees space after a NoSpace alarm.
func TestCompactionFreesTheSpaceOfDeletedKeys(t *testing.T) {
	s := New(Limits{})
	do(t, s, setLevel(1))
	for i := range byte(200) {
		do(t, s, put(string([]byte{'k', i}), "0123456789"))
		do(t, s, put(string([]byte{'k', i}), "0123456789"))
	}
	do(t, s, put("a", "1"))
	gone := do(t, s, del("k", "l"))
	do(t, s, Request{Op: OpCompact, Revision: gone.Revision})
	for s.Sweeping() {
		do(t, s, get("a", ""))
		again, err := restoreStore(s.AppendState(nil))
		require.NoError(t, err)
		require.Equal(t, s.Hash(), again.Hash())
		s = again
	}
	require.EqualValues(t, 200*2+2, s.Stats().Bytes, "the deletions stay for a watch")
	events, _, code := s.Watch(&watchAllKeys, Position{Revision: gone.Revision}, 1<<20, nil)
	require.Equal(t, OK, code)
	require.Len(t, events, 200)
	do(t, s, put("a", "2"))
	do(t, s, Request{Op: OpCompact, Revision: gone.Revision + 1})
	for s.Sweeping() {
		do(t, s, get("a", ""))
	}
	require.EqualValues(t, 2, s.Stats().Bytes)
	require.EqualValues(t, 1, s.Stats().Versions)
}

func TestNextCompactionFreesVersionsKeptByThePreviousOne(t *testing.T) {
	s := New(Limits{})
	do(t, s, put("a", "1"))
	do(t, s, put("b", "1"))
	do(t, s, txn(Txn{Success: []Request{put("a", "2"), del("b", "")}})) // revision 4
	do(t, s, Request{Op: OpCompact, Revision: 4})
	require.EqualValues(t, 4, s.Stats().Versions, "a watch may begin at 4, and read there")
	do(t, s, put("c", "1"))
	do(t, s, Request{Op: OpCompact, Revision: 5})
	require.EqualValues(t, 2, s.Stats().Versions)
	require.EqualValues(t, 4, s.Stats().Bytes)
	require.Equal(t, "ac", joinKeys(do(t, s, get("a", "\x00"))))
}

func TestOwedSweepsKeepUpWithAnyNumberOfChanges(t *testing.T) {
	for _, changes := range []int{1, 33, 64, 128, 3000} {
		s, write := storeAtLargeLevel(t), markLarge(manyPuts(changes))
		for range 20 {
			do(t, s, write)
			require.True(t, s.Sweeping() || s.SweepsOwed() == 0)
			for range s.SweepsOwed() {
				do(t, s, Request{Op: OpCompact, Revision: s.compactRevision})
			}
			do(t, s, Request{Op: OpCompact, Revision: s.revision})
			require.LessOrEqual(t, s.Stats().Versions, int64(3*changes))
		}
	}
}
