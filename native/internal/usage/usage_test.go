package usage

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
)

func put(s *kv.Store, key string, valueBytes, times int) {
	r := kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte(key), Value: make([]byte, valueBytes)}}
	for range times {
		s.Apply(kv.AppendRequest(nil, &r), nil)
	}
}

func measure(t require.TestingT, s *kv.Store, r Request) *Report {
	require.NoError(t, r.Check())
	report, err := Measure(context.Background(), s, r)
	require.NoError(t, err)
	return report
}

func TestReportNamesASmallPrefixThatIsRewrittenOften(t *testing.T) {
	s := kv.New(kv.Limits{})
	put(s, "/app/images/1", 100_000, 2)
	put(s, "/app/beats/1", 1, 51)
	put(s, "\x1b\xff"+strings.Repeat("k", 1000), 50_000, 1)
	r := measure(t, s, Request{Separator: "/", Depth: 2, Rows: 3})
	require.Equal(t, Row{Prefix: "/app/beats/", Keys: 1, LiveBytes: 13 + 80 + 70,
		HistoryBytes: 50 * (13 + 80), OldVersions: 50}, r.MostRewritten)
	require.Equal(t, "/app/", r.Rows[0].Prefix)
	require.Equal(t, "/app/images/", r.Rows[1].Prefix)
	require.Equal(t, `\x1b\xff`+strings.Repeat("k", maxShownBytes-2)+"...", r.Rows[2].Prefix)
	require.Equal(t, 1, r.Omitted)
	require.Equal(t, r.QuotaUsed, r.Total.Bytes())
}

func TestRowsAreExactAndTheLargest(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := kv.New(kv.Limits{})
		for _, key := range rapid.SliceOf(rapid.StringMatching(`[-/a]{1,7}`)).Draw(t, "keys") {
			put(s, key, 1, 1)
		}
		r := Request{Prefix: []byte(rapid.StringMatching(`[/a]?`).Draw(t, "prefix")),
			Separator: rapid.StringMatching(`//?`).Draw(t, "separator"),
			Depth:     rapid.IntRange(1, 4).Draw(t, "depth"), Rows: maxRows}
		all := measure(t, s, r).Rows
		r.Rows = 2
		few := measure(t, s, r)
		require.Equal(t, all[:len(all)-few.Omitted], few.Rows)
		for _, row := range all {
			if below := row.Prefix[len(r.Prefix):]; below != r.Separator &&
				strings.HasSuffix(below, r.Separator) {
				alone := DefaultRequest()
				alone.Prefix = []byte(row.Prefix)
				require.Equal(t, measure(t, s, alone).Total, row)
			}
		}
	})
}

func TestMemoryDoesNotGrowWithThePrefixes(t *testing.T) {
	testenv.Slow(t)
	const keys = 200_000
	s := kv.New(kv.Limits{})
	for i := range keys {
		put(s, fmt.Sprintf("/jobs/%d/state", i), 1, 1)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	require.EqualValues(t, keys, measure(t, s, DefaultRequest()).Rows[0].Keys)
	runtime.ReadMemStats(&after)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(keys))

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := Measure(ctx, s, DefaultRequest())
	require.ErrorIs(t, err, context.Canceled)
}
