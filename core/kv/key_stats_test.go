package kv

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestKeyStatsAddUpToTheStoresCounters(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := New(Limits{})
		for range rapid.IntRange(0, 60).Draw(t, "commands") {
			r := drawRequest(t, s.revision, 0)
			s.Apply(AppendRequest(nil, &r), nil)
		}
		left := s.Stats()
		for first := range 256 {
			s.KeyStats([]byte{byte(first)}, func(key []byte, live, history Stats) bool {
				var want Stats
				s.Range(&Range{Key: key}, func(p *KeyValue) {
					want = Stats{Keys: 1, Versions: 1, Bytes: int64(len(key) + len(p.Value))}
				})
				require.Equal(t, want, live)
				left.Keys -= live.Keys + history.Keys
				left.Versions -= live.Versions + history.Versions
				left.Bytes -= live.Bytes + history.Bytes
				return true
			})
		}
		require.Zero(t, [...]int64{left.Keys, left.Versions, left.Bytes})
		calls := 0
		s.KeyStats(nil, func([]byte, Stats, Stats) bool { calls++; return false })
		require.LessOrEqual(t, calls, 1)
	})
}
