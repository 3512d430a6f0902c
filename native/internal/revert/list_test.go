package revert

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
	for i := range 3 {
		remove(fmt.Sprintf("/a/01/%02d", i), "")
	}
	late := w.store.Clone()
	for range 30 {
		w.execute(byClient, w.randomPut([]byte("/a/heartbeat")))
	}
	list := func(backup *kv.Store) (*Listing, string) {
		l, err := List(t.Context(), w, testPrefix, backup)
		require.NoError(t, err)
		var text strings.Builder
		l.Print(&text)
		return l, text.String()
	}
	deletions := []change{{span{32, 32}, 5, 0, 0, []byte("/a/00/00")},
		{span{33, 35}, 3, 0, 0, []byte("/a/01/00")}}
	l, _ := list(nil)
	require.Subset(t, l.changes(), deletions)
	require.Less(t, len(l.changes()), 15)

	w.compact(w.revision())
	_, text := list(nil)
	require.Contains(t, text, "--backup")
	l, _ = list(late)
	require.Subset(t, l.changes(), deletions)
	_, text = list(early)
	require.Contains(t, text, "--revision unknown")
}

func TestRevisionsAreParsedAndMerged(t *testing.T) {
	r, err := ParseRevisions("20-30, 7,8,25-26,31\n")
	require.NoError(t, err)
	require.Equal(t, "7-8,20-31", r.String())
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
