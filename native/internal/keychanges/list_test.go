package keychanges

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
)

func TestListingShowsASmallDeletionBesideLargeImports(t *testing.T) {
	w := newWorld(1)
	for i := range 30 { // revisions 2 to 31
		txn := new(kv.Txn)
		for j := range 100 {
			txn.Success = append(txn.Success, w.randomPut(fmt.Appendf(nil, "/a/%02d/%02d", i, j)))
		}
		w.execute(byClient, kv.Request{Op: kv.OpTxn, Txn: txn})
	}
	early := w.store.Clone()
	remove := func(key, end string) {
		w.execute(byMistake,
			kv.Request{Op: kv.OpDelete, Delete: kv.Delete{Key: []byte(key), End: []byte(end)}})
	}
	remove("/a/00/00", "/a/00/05")
	for i := range 12 {
		remove(fmt.Sprintf("/a/01/%02d", i), "")
	}
	late := w.store.Clone()
	for range 30 {
		w.execute(byClient, w.randomPut([]byte("/a/heartbeat")))
	}
	list := func(backup *kv.Store) (*Listing, string) { return w.list(t, backup, false) }
	deletions := []change{{span{32, 32}, 1, 5, 0, 0, []byte("/a/00/00")},
		{span{33, 44}, 12, 12, 0, 0, []byte("/a/01/00")}}
	l, _ := list(nil)
	require.Subset(t, l.changes(), deletions)
	require.Less(t, len(l.changes()), 16)

	w.compact(w.revision())
	_, text := list(nil)
	require.Contains(t, text, "--backup")
	l, _ = list(late)
	require.Subset(t, l.changes(), deletions)
	_, text = list(early)
	require.Contains(t, text, "--revision unknown")
	require.NotContains(t, text, "earlier backup")
	_, text = list(w.store.Clone())
	require.Contains(t, text, fmt.Sprint("history starts at revision ", w.revision()))
}

func (w *world) list(t *testing.T, backup *kv.Store, complete bool) (*Listing, string) {
	l, err := List(t.Context(), w,
		Options{Prefix: testPrefix, Backup: backup, BackupCluster: testCluster}, complete)
	require.NoError(t, err)
	var text strings.Builder
	l.Print(&text)
	return l, text.String()
}

func TestListingAccountsForEveryRevision(t *testing.T) {
	for seed := range uint64(200) {
		w := newWorld(seed)
		for range 1 + w.IntN(100) {
			w.act(byClient)
		}
		w.execute(byClient, kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte("/a/1")}})
		revisions, writes := map[int64]bool{}, 0
		for key, versions := range w.versions {
			for _, v := range versions {
				if strings.HasPrefix(key, testPrefix) {
					revisions[v.revision] = true
					writes++
				}
			}
		}
		all, _ := w.list(t, nil, true)
		require.Len(t, all.changes(), len(revisions))
		l, text := w.list(t, nil, false)
		rows := l.changes()
		require.Equal(t, w.revision(), rows[len(rows)-1].last, "the latest write is listed")
		require.Equal(t, writes, l.total.deleted+l.total.changed+l.total.created)
		require.Equal(t, len(rows) < len(revisions), strings.Contains(text, "--list-all"), text)
	}
}

func TestListingMergesOnlyALoopOfDeletions(t *testing.T) {
	for _, c := range []struct{ deletions, step, rows int }{{minSeries, maxSeriesStep, 1},
		{minSeries - 1, 1, 8}, {minSeries, maxSeriesStep + 1, 8}} {
		w, key := newWorld(1), func(i int) []byte { return fmt.Append(nil, "/a/", i) }
		for i := range c.deletions {
			w.execute(byClient, w.randomPut(key(i)))
		}
		for i := range c.deletions {
			w.execute(byMistake, kv.Request{Op: kv.OpDelete, Delete: kv.Delete{Key: key(i)}})
			for range c.step - 1 {
				w.execute(byClient, w.randomPut([]byte("/other")))
			}
		}
		l, text := w.list(t, nil, false)
		require.Len(t, l.top[0], c.rows, text)
	}
}

func TestRevisionsAreParsedAndMerged(t *testing.T) {
	r, err := ParseRevisions("20-30, 7,8,25-26,31\n")
	require.NoError(t, err)
	require.Equal(t, "7-8,20-31", r.String())
	r, err = ParseRevisions("3\r\n\r\n5-6,9\r\n4\n")
	require.NoError(t, err)
	require.Equal(t, "3-6,9", r.String())
	for _, text := range []string{"1 2", "\n", "1,\n2"} {
		_, err := ParseRevisions(text)
		require.Error(t, err, text)
	}
	for _, text := range []string{"", "0", "-1", "3-2", "1,", "1-", "+1", "9223372036854775807"} {
		_, err := ParseRevisions(text)
		require.Error(t, err, text)
	}
}

func TestPrefixSelectsExactlyItsKeys(t *testing.T) {
	texts := []string{"", "\x00", "a", "a\xff", "a\xff\x00", "b", "\xff", "\xff\xff"}
	for _, prefix := range texts {
		w := watchOf(prefix)
		for _, key := range texts[1:] {
			require.Equal(t, strings.HasPrefix(key, prefix),
				w.Wants(&kv.Event{KV: &kv.KeyValue{Key: []byte(key)}}), "%q %q", prefix, key)
		}
	}
}
