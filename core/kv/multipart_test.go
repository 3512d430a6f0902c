package kv

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func storeAtLargeLevel(t *testing.T) *Store {
	s := New(Limits{Leases: 2})
	require.Equal(t, OK, do(t, s, Request{Op: OpLevel, Level: LargeLevel}).Code)
	return s
}

func markLarge(r Request) Request {
	r.Large = true
	return r
}

// splitRequest encodes r and splits it into OpPart requests of at most size bytes of data each.
func splitRequest(command uint64, r Request, size int) (parts []Request) {
	whole := AppendRequest(nil, &r)
	for at := 0; at < len(whole); at += size {
		end := min(at+size, len(whole))
		parts = append(parts, Request{Op: OpPart, Part: &Part{Command: command, Offset: at,
			Data: whole[at:end], Last: end == len(whole)}})
	}
	return parts
}

func manyPuts(n int) Request {
	var all Txn
	for i := range n {
		all.Success = append(all.Success, put(fmt.Sprint("k", i), "v"))
	}
	return txn(all)
}

func TestLargeCommandsAreRefusedBelowTheirFeatureLevel(t *testing.T) {
	for _, r := range []Request{manyPuts(16384), put(strings.Repeat("k", 40_000), "v")} {
		require.NotEqual(t, OK, r.Check())
		r = markLarge(r)
		require.Equal(t, LargeLevel, int(LevelNeeded(AppendRequest(nil, &r))))
		old := New(Limits{})
		require.NotEqual(t, OK, do(t, old, r).Code)
		require.EqualValues(t, 1, old.Stats().Revision)
		s := storeAtLargeLevel(t)
		require.Equal(t, OK, do(t, s, r).Code)
		require.EqualValues(t, 2, s.Stats().Revision)
		copied, err := restoreStore(s.AppendState(nil))
		require.NoError(t, err)
		require.Equal(t, s.Hash(), copied.Hash())
	}
}

func TestMultipartCommandAppliesAtomically(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	value := strings.Repeat("v", 3<<20)
	s, parts := storeAtLargeLevel(t), splitRequest(7, markLarge(put("big", value)), 300_000)
	last := len(parts) - 1
	for _, i := range random.Perm(last) {
		require.Equal(t, OK, do(t, s, parts[i]).Code)
		require.Equal(t, OK, do(t, s, put("small", "v")).Code)
		require.Empty(t, do(t, s, get("big", "")).KVs)
		copied, err := restoreStore(s.AppendState(nil))
		require.NoError(t, err)
		require.Equal(t, s.Hash(), copied.Hash())
		s = copied
	}
	before := s.Clone()
	require.Equal(t, OpPut, do(t, s, parts[last]).Op)
	require.True(t, value == string(do(t, s, get("big", "")).KVs[0].Value))
	require.Nil(t, s.Unfinished())
	require.Equal(t, map[uint64]int{7: last * 300_000}, before.Unfinished())
}

func TestIncompleteMultipartCommandHasNoEffect(t *testing.T) {
	parts := splitRequest(7, markLarge(put("key", "some value")), 5)
	discard := Request{Op: OpPart, Part: &Part{Command: 7}}
	last := len(parts) - 1
	for name, sent := range map[string][]Request{
		"none":      nil,
		"a gap":     parts[1:last],
		"the end":   parts[:last-1],
		"twice":     append(parts[:last:last], parts[0]),
		"discarded": append(parts[:last:last], discard),
	} {
		s := storeAtLargeLevel(t)
		empty := s.Hash()
		for _, part := range sent {
			require.Equal(t, OK, do(t, s, part).Code, name)
		}
		require.Equal(t, PartsLost, do(t, s, parts[last]).Code, name)
		require.Equal(t, empty, s.Hash(), name)
	}
}

func TestUnfinishedMultipartCommandsAreEvictedOldestFirst(t *testing.T) {
	for _, c := range []struct{ bytes, fit int }{{1, maxBufferedCommandParts},
		{MaxPartBytes, maxMultipartBufferBytes / MaxPartBytes}} {
		s, data := storeAtLargeLevel(t), make([]byte, c.bytes)
		for command := range uint64(c.fit + 1) {
			do(t, s, Request{Op: OpPart, Part: &Part{Command: command, Data: data}})
		}
		require.Len(t, s.Unfinished(), c.fit)
		require.NotContains(t, s.Unfinished(), uint64(0))
	}
}

func TestStoreHoldsAMillionLeasesAtFeatureLevel4(t *testing.T) {
	testenv.Slow(t)
	s := storeAtLargeLevel(t)
	var command, response []byte
	for id := range int64(1_000_000) {
		r := grant(id+1, 60)
		command = AppendRequest(command[:0], &r)
		response = s.Apply(command, response[:0])
	}
	copied, err := restoreStore(s.AppendState(nil))
	require.NoError(t, err)
	require.Equal(t, 1_000_000, copied.Stats().Leases)
	require.Equal(t, s.Hash(), copied.Hash())
}

// The stored snapshot uses the features of level 4. It holds three leases although the limit is
// two, a key longer than MaxKeyBytes, and the first of the two parts of a large put.
func TestGoldenSnapshotOfFeatureLevel4CanStillBeRestored(t *testing.T) {
	s, parts := storeAtLargeLevel(t), splitRequest(7, markLarge(put("key", "some value")), 12)
	for _, r := range []Request{grant(1, 60), grant(2, 60), grant(3, 60), parts[0],
		markLarge(put(strings.Repeat("k", MaxKeyBytes+1), "v"))} {
		require.Equal(t, OK, do(t, s, r).Code)
	}
	stored, err := os.ReadFile("testdata/level4.snapshot")
	require.NoError(t, err)
	require.True(t, bytes.Equal(stored, s.AppendState(nil)))
	s, err = restoreStore(stored)
	require.NoError(t, err)
	require.Equal(t, OK, do(t, s, parts[1]).Code)
	require.Equal(t, "some value", string(do(t, s, get("key", "")).KVs[0].Value))
}
