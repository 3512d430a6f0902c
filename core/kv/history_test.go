package kv

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// rebuildFromHistory returns a store built from the history of another store.
func rebuildFromHistory(t require.TestingT, s *Store) *Store {
	b := NewBuilder(s.Limits())
	require.Equal(t, OK, b.Add(s))
	again, unleased := b.Store(s.revision)
	require.Zero(t, unleased)
	return again
}

// observableState returns everything that clients can observe about a store's keys and values,
// through current reads, historical reads and watches.
func observableState(t require.TestingT, s *Store) (out [][]byte) {
	for rev := max(s.compactRevision, 1); rev <= s.revision; rev++ {
		r := with(get("\x00", "\x00"), func(r *Request) { r.Range.Revision = rev })
		out = append(out, s.Read(AppendRequest(nil, &r), nil))
	}
	events, next, code := s.Watch(&watchAllKeys, Position{Revision: s.compactRevision}, 1<<30, nil)
	require.Equal(t, OK, code)
	require.Equal(t, s.revision+1, next.Revision)
	for _, e := range events {
		r := Response{KVs: []KeyValue{*e.KV}, More: e.Delete}
		out = append(out, AppendResponse(nil, &r))
	}
	for l := range s.LeasesRenewedAfter(0) {
		r := Request{Op: OpLeaseTimeToLive, Lease: Lease{ID: l.ID}, Keys: true}
		answer := s.Read(AppendRequest(nil, &r), nil)
		var decoded Response
		require.NoError(t, DecodeResponse(answer, &decoded))
		decoded.Leases[0].Renewal = 0 // a rebuilt store renumbers its renewals
		out = append(out, AppendResponse(nil, &decoded))
	}
	return out
}

func TestStoreRebuiltFromHistoryMatchesTheOriginal(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := New(Limits{})
		for range rapid.IntRange(0, 60).Draw(t, "commands") {
			r := drawRequest(t, s.revision, 0)
			s.Apply(AppendRequest(nil, &r), nil)
		}
		s.alarms = Alarms{} // alarms belong to the old cluster and are not copied
		again := rebuildFromHistory(t, s)
		require.Equal(t, observableState(t, s), observableState(t, again))
		require.Equal(t, s.Stats().Keys, again.Stats().Keys)
		// The rebuilt store must be consistent, and must behave like the original from here on.
		restored, err := restoreStore(again.AppendState(nil))
		require.NoError(t, err)
		require.Equal(t, again.Hash(), restored.Hash())
		for _, r := range []Request{
			put("a", "new"), del("b", "c"), {Op: OpCompact, Revision: s.revision}, put("a", "last"),
		} {
			command := AppendRequest(nil, &r)
			require.Equal(t, s.Apply(command, nil), again.Apply(command, nil))
		}
		require.Equal(t, observableState(t, s), observableState(t, again))
	})
}

func TestFreeingCompactedVersionsDoesNotChangeRevisionHistory(t *testing.T) {
	s := New(Limits{})
	for range 300 {
		do(t, s, put("a", "1"))
		do(t, s, put("b", "2"))
	}
	do(t, s, del("b", ""))
	do(t, s, Request{Op: OpCompact, Revision: 500})
	swept := s.Clone()
	for range 20 {
		do(t, swept, get("a", "")) // each command frees some compacted versions
	}
	require.NotEqual(t, s.Stats().Versions, swept.Stats().Versions)
	positions := func(s *Store) (out []Position) {
		for at := range s.History() {
			out = append(out, at)
		}
		return out
	}
	require.Equal(t, positions(s), positions(swept))
	require.Len(t, positions(s), 1+602-500+1, "a pair of before, and the changes from there on")
	require.True(t, slices.IsSortedFunc(positions(s), func(a, b Position) int {
		if a.Before(b) {
			return -1
		}
		return 1
	}))
}

func TestStoreCannotBeRebuiltFromAnInvalidHistory(t *testing.T) {
	change := func(mod int64) (Position, Event) {
		return Position{Revision: mod}, Event{KV: &KeyValue{Key: []byte("a"), Mod: mod, Create: 2,
			Version: 1}}
	}
	for name, c := range map[string]struct {
		want Code
		bend func(at *Position, p *KeyValue)
	}{
		"sound":  {OK, func(*Position, *KeyValue) {}},
		"no key": {EmptyKey, func(_ *Position, p *KeyValue) { p.Key = nil }},
		"long key": {TooLarge, func(_ *Position, p *KeyValue) {
			p.Key = make([]byte, MaxKeyBytes+1)
		}},
		"before the last": {Malformed, func(at *Position, p *KeyValue) {
			at.Revision, p.Mod = 2, 2
		}},
		"another revision": {Malformed, func(_ *Position, p *KeyValue) { p.Mod++ }},
		"created later":    {Malformed, func(_ *Position, p *KeyValue) { p.Create = 9 }},
		"no version":       {Malformed, func(_ *Position, p *KeyValue) { p.Version = 0 }},
		"negative place":   {Malformed, func(at *Position, _ *KeyValue) { at.Sub = -1 }},
		"far in the future": {Malformed, func(at *Position, _ *KeyValue) {
			at.Revision = 1<<62 + 1
		}},
		"twice a revision": {DuplicateKey, func(at *Position, p *KeyValue) {
			*at, p.Mod = Position{Revision: 3, Sub: 1}, 3
		}},
	} {
		b := NewBuilder(Limits{})
		require.Equal(t, OK, b.Change(change(3)))
		at, e := change(5)
		c.bend(&at, e.KV)
		require.Equal(t, c.want, b.Change(at, e), name)
	}
	b := NewBuilder(Limits{Leases: 1})
	require.Equal(t, LeaseNotFound, b.Lease(Lease{TTL: 5}))
	require.Equal(t, LeaseTTLTooLarge, b.Lease(Lease{ID: 1, TTL: MaxLeaseTTL + 1}))
	require.Equal(t, OK, b.Lease(Lease{ID: 1, TTL: 1}))
	require.Equal(t, LeaseExists, b.Lease(Lease{ID: 1, TTL: 5}))
	require.Equal(t, TooManyLeases, b.Lease(Lease{ID: 2, TTL: 5}))
}

func TestStoreRebuiltFromHistoryKeepsAKeyWhoseLeaseIsGone(t *testing.T) {
	b := NewBuilder(Limits{})
	for mod := int64(2); mod < 4; mod++ {
		e := Event{KV: &KeyValue{Key: []byte("a"), Mod: mod, Create: 2, Version: mod - 1, Lease: 7}}
		require.Equal(t, OK, b.Change(Position{Revision: mod}, e))
	}
	b.Compact(1_000)
	s, unleased := b.Store(0)
	require.Equal(t, 1, unleased)
	require.Equal(t, Stats{Revision: 1_000, CompactRevision: 1_000, Keys: 1, Versions: 1, Bytes: 1},
		s.Stats())
	require.Zero(t, do(t, s, get("a", "")).KVs[0].Lease)
	restored, err := restoreStore(s.AppendState(nil))
	require.NoError(t, err)
	require.True(t, bytes.Equal(s.AppendState(nil), restored.AppendState(nil)))
}
