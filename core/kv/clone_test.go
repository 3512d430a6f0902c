package kv

import (
	"crypto/sha256"
	"encoding/hex"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"
	"weak"

	"github.com/stretchr/testify/require"
)

// applyClientCommands applies commands of several clients, some out of order and some twice. It
// returns a hash of all responses, all state hashes and the final snapshot. Call it with round 0,
// 1, 2, ... to continue the same history.
func applyClientCommands(s *Store, round int, seed uint64) string {
	const commands = 3000
	r, sum := rand.New(rand.NewPCG(uint64(round), seed)), sha256.New()
	for i := round * commands; i < (round+1)*commands; i++ {
		key, past := edgeCaseKey(r, 1<<r.IntN(15)), s.Stats().Revision-r.Int64N(1500)
		request := put(key, string(make([]byte, r.IntN(200))))
		switch n := r.IntN(1000); {
		case i == 2*commands:
			request = setLevel(1)
		case n < 2:
			request = Request{Op: OpCompact, Revision: past}
		case n < 6:
			request = Request{Op: OpHash, Revision: past}
		case n < 50:
			request = del(key, key+"1")
		case n < 150:
			request = get(key, key+"3")
			request.Range.Revision = past
		}
		client, seq := uint64(1+i/2000+r.IntN(3)), uint64(i+r.IntN(1<<r.IntN(10)))
		sum.Write(s.ApplyOnce(client, seq, AppendRequest(nil, &request), nil))
		sum.Write(encodedHash(s))
	}
	sum.Write(s.AppendState(nil))
	return hex.EncodeToString(sum.Sum(nil)[:8])
}

var churnLimits = Limits{Sessions: 4, Window: 4000, ReplyBytes: 300}

func TestResponsesHashesAndSnapshotsMatchOlderReleases(t *testing.T) {
	s := New(churnLimits)
	var got []string
	for round := range 4 {
		got = append(got, applyClientCommands(s, round, 0))
	}
	require.Equal(t, []string{
		"7c86d9766efa0768", "74aea8cdfadc2391", "52b688c288bce7bd", "ca7e9120ae255195",
	}, got)
}

func TestStoreAndItsClonesAllowConcurrentWrites(t *testing.T) {
	s := New(churnLimits)
	for round := range 3 {
		state, clone := s.AppendState(nil), s.Clone()
		stores, got := []*Store{s, clone, clone.Clone()}, make([]string, 3)
		var done sync.WaitGroup
		for i, s := range stores {
			done.Go(func() { got[i] = applyClientCommands(s, round, uint64(i)) })
		}
		done.Wait()
		for i := range stores {
			alone, err := restoreStore(state)
			require.NoError(t, err)
			require.Equal(t, applyClientCommands(alone, round, uint64(i)), got[i])
		}
		s = stores[round]
	}
}

func TestLargeValueIsFreedThoughItsKeyHasManyVersions(t *testing.T) {
	s := New(Limits{})
	do(t, s, put("hot", string(make([]byte, 1<<16))))
	large := weak.Make(s.keys.find(toBytes("hot")).head)
	for range 1000 {
		do(t, s, put("hot", "small"))
	}
	do(t, s, Request{Op: OpCompact, Revision: 10})
	runtime.GC()
	require.True(t, large.Value() == nil)
	runtime.KeepAlive(s)
}
