package kv

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// maybeCloneOrRestore returns s, a clone of s, or a store restored from a snapshot of s.
func maybeCloneOrRestore(t *rapid.T, s *Store) *Store {
	switch rapid.IntRange(0, 9).Draw(t, "fate") {
	case 0:
		restored, err := restoreStore(s.AppendState(nil))
		require.NoError(t, err)
		require.Equal(t, s.Stats(), restored.Stats())
		require.Equal(t, s.Hash(), restored.Hash(), "the sum from nothing is the sum kept")
		return restored
	case 1:
		return s.Clone()
	}
	return s
}

func TestStoreMatchesTheReferenceModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, m := New(Limits{}), newNaiveStore()
		for range rapid.IntRange(1, 60).Draw(t, "commands") {
			r := drawRequest(t, m.revision(), 0)
			require.Equal(t, m.apply(r), do(t, s, r), "%+v", r)
			require.Equal(t, m.revision(), s.Stats().Revision)
			s = maybeCloneOrRestore(t, s)
		}
		require.EqualValues(t, len(m.revisions[len(m.revisions)-1]), s.Stats().Keys)
		require.Len(t, m.leases, s.Stats().Leases)
	})
}

func TestWatchMatchesTheReferenceModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, m := New(Limits{}), newNaiveStore()
		for range rapid.IntRange(1, 40).Draw(t, "commands") {
			r := drawRequest(t, m.revision(), 0)
			m.apply(r)
			do(t, s, r)
			s = maybeCloneOrRestore(t, s)
		}
		w, from := drawWatch(t), rapid.Int64Range(-1, m.revision()+1).Draw(t, "from")
		maxBytes := rapid.IntRange(0, 600).Draw(t, "bytes")
		var all []Event
		for at := (Position{Revision: from}); ; {
			events, next, code := s.Watch(&w, at, maxBytes, nil)
			if from < m.compacted {
				require.Equal(t, Compacted, code)
				return
			}
			require.Equal(t, OK, code)
			checkWatchBatch(t, &w, at, next, events, maxBytes)
			all, at = append(all, events...), next
			if next.Revision > m.revision() {
				break
			}
		}
		require.Equal(t, m.watch(&w, from), all)
		for _, e := range all {
			require.True(t, w.Wants(&e))
		}
	})
}

// checkWatchBatch checks the events from one call of Watch. They must lie between the positions at
// and next, and must respect the size limit, maxBytes.
func checkWatchBatch(t *rapid.T, w *Watch, at, next Position, events []Event, maxBytes int) {
	bytes := 0
	for i := range events {
		bytes += events[i].Bytes()
		mod := events[i].KV.Mod
		require.True(t, mod < next.Revision || (next.Sub > 0 && mod == next.Revision))
		require.GreaterOrEqual(t, mod, at.Revision)
	}
	if len(events) > 1 && (w.Fragment || events[0].KV.Mod != events[len(events)-1].KV.Mod) {
		require.LessOrEqual(t, bytes, maxBytes)
	}
	require.True(t, w.Fragment || next.Sub == 0)
}

func TestReplicasAgreeAfterCloneOrRestore(t *testing.T) { // B-32, B-35
	limits := Limits{Sessions: 3, Window: 4, ReplyBytes: 40}
	rapid.Check(t, func(t *rapid.T) {
		a, b := New(limits), New(limits)
		for range rapid.IntRange(1, 60).Draw(t, "commands") {
			r := drawRequest(t, a.Stats().Revision, 0)
			command := AppendRequest(nil, &r)
			client := rapid.Uint64Range(1, 6).Draw(t, "client")
			seq := rapid.Uint64Range(1, 20).Draw(t, "seq")
			apply, again := a.ApplyOnce, b.ApplyOnce
			if rapid.Bool().Draw(t, "in order") {
				apply, again = a.ApplyNext, b.ApplyNext
			}
			require.Equal(t, apply(client, seq, command, nil), again(client, seq, command, nil))
			b = maybeCloneOrRestore(t, b)
			require.Equal(t, a.Hash(), b.Hash())
		}
		require.Equal(t, a.AppendState(nil), b.AppendState(nil))
	})
}
