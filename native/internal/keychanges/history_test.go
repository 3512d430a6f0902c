package keychanges

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/revtime"
)

type listedVersion struct {
	revision   int64
	key, value string
}

// remainingVersions returns the versions of the keys under testPrefix that a compaction at cut leaves.
func (w *world) remainingVersions(cut, now int64) (all []listedVersion) {
	for key, versions := range w.versions {
		for i, v := range versions {
			currentAtCut := v.pair != nil && (i+1 == len(versions) || versions[i+1].revision > cut)
			if strings.HasPrefix(key, testPrefix) && v.revision <= now && (v.revision >= cut || currentAtCut) {
				listed := listedVersion{revision: v.revision, key: key}
				if v.pair != nil {
					listed.value = string(v.pair.Value)
				}
				all = append(all, listed)
			}
		}
	}
	slices.SortFunc(all, func(a, b listedVersion) int { return cmp.Compare(b.revision, a.revision) })
	return all
}

func TestHistoryListsTheNewestRemainingVersions(t *testing.T) {
	for seed := range uint64(150) {
		w := newWorld(seed)
		for range w.IntN(400) {
			w.act(byClient)
			if w.oneIn(300) {
				w.compact(w.revision())
			}
		}
		w.busy = true
		limit := []int{0, 1, 7, 100}[seed%4]
		h, err := ReadHistory(t.Context(), w, HistoryOptions{Key: testPrefix, IsPrefix: true, Limit: limit})
		require.NoError(t, err)

		want := w.remainingVersions(w.store.Stats().CompactRevision, h.now)
		require.Equal(t, limit != 0 && len(want) > limit, h.more, seed)
		require.Len(t, h.versions, min(len(want), cmp.Or(limit, len(want))), seed)
		seen := map[listedVersion]bool{}
		for i, e := range h.versions {
			got := listedVersion{e.KV.Mod, string(e.KV.Key), string(e.KV.Value)}
			require.Equal(t, want[i].revision, got.revision, seed)
			require.True(t, slices.Contains(want, got) && !seen[got], seed)
			seen[got] = true
		}
	}
}

func TestHistoryHasNoUnreportedGapAfterAConcurrentCompaction(t *testing.T) {
	for seed := range uint64(100) {
		w := newWorld(seed)
		for range 300 {
			w.act(byClient)
		}
		w.compacting = true
		h, err := ReadHistory(t.Context(), w, HistoryOptions{Key: testPrefix, IsPrefix: true})
		require.NoError(t, err)
		for _, v := range w.remainingVersions(h.cutAt, h.now) {
			require.True(t, slices.ContainsFunc(h.versions, func(e kv.Event) bool {
				return e.KV.Mod == v.revision && string(e.KV.Key) == v.key
			}), "seed %d lacks %v", seed, v)
		}
	}
}

// countingCluster counts the events that its reader receives.
type countingCluster struct {
	*world
	events int
}

func (c *countingCluster) changes(ctx context.Context, w kv.Watch, s span, visit func([]kv.Event) error) error {
	return c.world.changes(ctx, w, s, func(events []kv.Event) error {
		c.events += len(events)
		return visit(events)
	})
}

func TestFirstScreenOfALongHistoryReadsLittleOfIt(t *testing.T) {
	w := newWorld(1)
	for _, key := range []string{"old", "new"} {
		command := kv.AppendRequest(nil, &kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte(key)}})
		for range 50_000 {
			w.store.Apply(command, nil)
		}
	}
	for key, newest := range map[string]int64{"old": 50_001, "new": 100_001} {
		c := &countingCluster{world: w}
		h, err := ReadHistory(t.Context(), c, HistoryOptions{Key: key, Limit: 20})
		require.NoError(t, err)
		require.Equal(t, newest, h.versions[0].KV.Mod)
		require.Less(t, c.events, 1500)
	}
}

func TestHistoryShowsAnyValueAsText(t *testing.T) {
	w := newWorld(1)
	values := []string{"plain", "", "a\x1b[2J\tb\n", "\xff", "\u009b2J", " x", `"x"`, strings.Repeat("é", 999)}
	for _, value := range values {
		w.execute(byClient, kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte("k"), Value: []byte(value)}})
	}
	h, err := ReadHistory(t.Context(), w, HistoryOptions{Key: "k"})
	require.NoError(t, err)

	var table, text bytes.Buffer
	h.Print(&table)
	require.NoError(t, h.WriteJSON(&text))
	require.Equal(t, len(values)+1, strings.Count(table.String(), "\n"))
	require.NotRegexp(t, "[\x00-\t\x0b-\x1f\x7f-\u009f\ufffd]", table.String()+text.String())

	var decoded struct{ Versions []jsonVersion }
	require.NoError(t, json.Unmarshal(text.Bytes(), &decoded))
	slices.Reverse(decoded.Versions)
	for i, v := range decoded.Versions {
		require.Equal(t, values[i], *cmp.Or(v.Value, new(string(v.ValueBase64))))
	}
}

func TestEmptyListingNamesItsPeriod(t *testing.T) {
	w := newWorld(1)
	times := Times{Until: time.Unix(1_800_000_000, 0)}
	h, err := ReadHistory(t.Context(), w, HistoryOptions{Key: "/absent", Times: times})
	require.NoError(t, err)
	l, err := List(t.Context(), w, Options{Prefix: "/absent", Times: times}, false)
	require.NoError(t, err)

	var text strings.Builder
	h.Print(&text)
	l.Print(&text)
	require.Equal(t, 2, strings.Count(text.String(), times.Until.Format(time.DateTime)))
}

func TestPeriodSelectsTheVersionsThatMayLieInIt(t *testing.T) {
	w := newWorld(1)
	start := time.Unix(1_800_000_000, 0)
	minute := func(revision int64) time.Time { return start.Add(time.Duration(revision) * time.Minute) }
	var marks revtime.Marks
	for revision := int64(1); revision < 30; revision++ {
		marks.Add(revision, minute(revision), minute(revision+1).Add(-time.Second))
		w.execute(byClient, w.randomPut([]byte("/a/1")))
	}
	marks.Add(30, minute(30), time.Time{})
	source := revtime.Source{Answer: revtime.Answer{Marks: marks, UnixMilli: minute(31).UnixMilli()},
		Asked: minute(31), Answered: minute(31)}
	times := Times{Since: minute(10), Until: minute(12), Ask: func(context.Context, uint64) *revtime.Clock {
		return revtime.NewClock(source, func() []revtime.Source { return nil })
	}}

	for _, compaction := range []int64{1, 11} {
		w.compact(compaction)
		h, err := ReadHistory(t.Context(), w, HistoryOptions{Key: "/a/1", Times: times})
		require.NoError(t, err)
		l, err := List(t.Context(), w, Options{Prefix: testPrefix, Times: times}, true)
		require.NoError(t, err)

		first := max(compaction, 10)
		require.Len(t, h.versions, int(13-first))
		require.EqualValues(t, 12, h.versions[0].KV.Mod)
		require.Equal(t, span{first, first}, l.changes()[0].span)
		require.Len(t, l.changes(), len(h.versions))

		var text strings.Builder
		l.Print(&text)
		require.Contains(t, text.String(), fmt.Sprint(minute(12).Format(time.DateTime), " "))
	}
}
