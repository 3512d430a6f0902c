package kv

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"weak"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRepackChangesNothingInAStoreOrItsClones(t *testing.T) {
	repacked, untouched := New(churnLimits), New(churnLimits)
	round := 0
	applyRound := func() {
		require.Equal(t, applyClientCommands(untouched, round, 1),
			applyClientCommands(repacked, round, 1))
		round++
	}
	applyRound()
	applyRound()

	var readers sync.WaitGroup
	defer readers.Wait()
	for step := range repacked.Clone().RepackSteps(64 << 10) {
		clone, want := repacked.Clone(), untouched.AppendState(nil)
		readers.Go(func() { assert.Equal(t, want, clone.AppendState(nil)) })
		step(repacked)
		// The commands overwrite, delete and compact versions that later steps would move.
		if round < 6 {
			applyRound()
		}
	}
	require.Equal(t, 6, round)
	applyRound()
}

func TestRepackLetsGoOfEveryOriginal(t *testing.T) {
	s := New(Limits{})
	lease := do(t, s, Request{Op: OpLeaseGrant, Lease: Lease{ID: 7, TTL: 60}})
	require.Equal(t, OK, lease.Code)
	for i := range 300 {
		r := put(fmt.Sprint("k", i%50), strings.Repeat("v", i))
		r.Put.Lease = int64(i % 3 / 2 * 7)
		do(t, s, r)
	}
	do(t, s, del("k1", "k2"))
	do(t, s, Request{Op: OpCompact, Revision: 100})

	var originals []weak.Pointer[keyVersion]
	s.keys.ascend(nil, func(c *versionChain) bool {
		for i := range c.len() {
			originals = append(originals, weak.Make(c.version(i)))
		}
		return true
	})
	before := s.AppendState(nil)
	clone := s.Clone()
	for step := range clone.RepackSteps(64 << 10) {
		step(s)
	}
	for _, original := range originals {
		v := original.Value()
		c := clone.keys.find(v.key())
		require.Same(t, v, c.version(c.countUpToRevision(v.modRevision)-1), "a clone was changed")
	}

	runtime.GC()
	for _, original := range originals {
		require.Nil(t, original.Value())
	}
	require.Equal(t, before, s.AppendState(nil))
}

func TestRepackFreesTheMemoryAroundSurvivors(t *testing.T) {
	unusedBytes := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapInuse - m.HeapAlloc)
	}
	// With half of the values left, copies that only filled the gaps would free nothing.
	for _, keepEvery := range []int{2, 10} {
		base := unusedBytes()
		s := New(Limits{})
		for i := range 8000 {
			prefix := map[bool]string{true: "keep", false: "drop"}[i%keepEvery == 0]
			do(t, s, put(fmt.Sprint(prefix, i*7919%8000), strings.Repeat("v", 2500)))
		}
		do(t, s, del("drop", "droq"))
		do(t, s, Request{Op: OpCompact, Revision: do(t, s, put("a", "")).Revision})
		for s.Sweeping() {
			do(t, s, get("a", ""))
		}

		wasted := unusedBytes() - base
		for range 2 {
			for step, endsBatch := range s.Clone().RepackSteps(512 << 10) {
				step(s)
				if endsBatch {
					runtime.GC()
				}
			}
			require.Less(t, unusedBytes()-base, wasted/4, keepEvery)
		}
		runtime.KeepAlive(s)
	}
}

func TestRepackOfAFrequentlyWrittenKeyMakesLittleGarbage(t *testing.T) {
	const versions = 50_000
	s := New(Limits{})
	// Each version has a neighbor in memory that becomes garbage, so its block is sparsely used.
	var neighbors []*keyVersion
	for range versions {
		do(t, s, put("counter", "1"))
		neighbors = append(neighbors, newKeyVersion([]byte("counter"), []byte("1")))
	}
	runtime.KeepAlive(neighbors)
	steps := s.Clone().RepackSteps(64 << 20)

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for step := range steps {
		step(s)
	}
	runtime.ReadMemStats(&after)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(200*versions))
}
