package kv

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func conditionalUpdate() []byte {
	return AppendRequest(nil, &Request{Op: OpTxn, Txn: &Txn{
		Compare: []Compare{{Key: []byte("a"), Target: CompareMod, Result: Greater, Number: -1}},
		Success: []Request{put("a", "1")},
		Failure: []Request{{Op: OpRange, Range: Range{Key: []byte("a")}}},
	}})
}

func FuzzQuickAgreesWithDecodedRequest(f *testing.F) {
	a, z := []byte("a"), []byte("z")
	f.Add(conditionalUpdate())
	for _, r := range []Request{put("a", "1"), {Op: OpCompact},
		{Op: OpDelete, Delete: Delete{Key: a}}, {Op: OpDelete, Delete: Delete{Key: a, End: z}},
		{Op: OpRange, Range: Range{Key: a, End: z}},
		{Op: OpTxn, Txn: &Txn{Compare: []Compare{{Key: a, End: z}}}},
		{Op: OpTxn, Txn: &Txn{Success: slices.Repeat([]Request{put("a", "1")}, maxCheapTxnOps+1)}},
	} {
		f.Add(AppendRequest(nil, &r))
		f.Add(AppendRequest(nil, &Request{Op: OpTxn, Txn: &Txn{Failure: []Request{r}}}))
	}
	wide := func(r Request) bool { return r.Op >= OpTxn || len(r.Range.End)+len(r.Delete.End) > 0 }
	f.Fuzz(func(t *testing.T, command []byte) {
		var r Request
		got := Quick(command)
		if DecodeRequest(command, &r) != nil {
			return
		}
		want := !wide(r)
		if x := r.Txn; x != nil {
			want = max(len(x.Compare), len(x.Success), len(x.Failure)) <= maxCheapTxnOps &&
				!slices.ContainsFunc(slices.Concat(x.Success, x.Failure), wide) &&
				!slices.ContainsFunc(x.Compare, func(c Compare) bool { return len(c.End) > 0 })
		}
		require.Equal(t, want, got)
	})
}
