package kv

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestClusterMetadataIsSwappedAtomicallyAndSnapshotted(t *testing.T) {
	s := alarmedStore(t, Alarms{NoSpace: 1, Corrupt: 1})
	swap := func(from, to string) Request {
		return Request{Op: OpMemo, Memo: &MemoChange{Old: toBytes(from), New: toBytes(to)}}
	}
	require.Equal(t, Malformed, do(t, s, swap("", "a")).Code, "older programs do not know it")
	do(t, s, setLevel(metadataFeatureLevel))
	without, largest := s.Hash(), strings.Repeat("m", MaxMemoBytes)
	require.Equal(t, Malformed, do(t, s, swap("", largest+"m")).Code)
	require.Equal(t, Malformed, do(t, s, txn(Txn{Success: []Request{swap("", "a")}})).Code)
	require.True(t, do(t, s, swap("", largest)).Succeeded)
	require.False(t, do(t, s, swap("", "a")).Succeeded)
	require.NotEqual(t, without, s.Hash())

	s, err := restoreStore(s.AppendState(nil))
	require.NoError(t, err)
	require.Equal(t, largest, s.Memo())
	require.True(t, do(t, s, swap(largest, "")).Succeeded)
	require.Equal(t, without, s.Hash())
}
