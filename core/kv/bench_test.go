package kv

import (
	"bytes"
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"
)

// putWorkload applies puts of 100 bytes to 10,000 keys, over and over, compacting now and then as
// an operator would.
type putWorkload struct {
	store    *Store
	command  []byte
	response []byte
	compact  []byte
	count    uint64
}

func newPutWorkload() *putWorkload {
	p := &putWorkload{store: New(Limits{})}
	for range 19_999 {
		p.put()
	}
	return p
}

func (p *putWorkload) put() {
	p.count++
	r := Request{Op: OpPut, Put: Put{Key: make([]byte, 16), Value: make([]byte, 100)}}
	if p.command == nil {
		p.command = AppendRequest(nil, &r)
	}
	// The key follows the version, operation, flags, lease and key length.
	binary.BigEndian.PutUint64(p.command[5:], p.count%10_000)
	p.response = p.store.Apply(p.command, p.response[:0])
	if p.count%10_000 == 0 {
		compact := Request{Op: OpCompact, Revision: p.store.Stats().Revision}
		p.compact = AppendRequest(p.compact[:0], &compact)
		p.response = p.store.Apply(p.compact, p.response[:0])
	}
}

func BenchmarkPut(b *testing.B) {
	p := newPutWorkload()
	b.ReportAllocs()
	for b.Loop() {
		p.put()
	}
}

func BenchmarkPutOnce(b *testing.B) {
	p := newPutWorkload()
	seq := uint64(0)
	b.ReportAllocs()
	for b.Loop() {
		seq++
		p.response = p.store.ApplyOnce(1, seq, p.command, p.response[:0])
	}
}

func BenchmarkPutShared(b *testing.B) {
	p := newPutWorkload()
	seq := uint64(0)
	b.ReportAllocs()
	for b.Loop() {
		seq++
		p.response, _ = p.store.ApplyShared(1, seq, p.command, p.response[:0], 0)
	}
}

func BenchmarkGet(b *testing.B) {
	p := newPutWorkload()
	r := Request{Op: OpRange, Range: Range{Key: p.command[5:21]}}
	command := AppendRequest(nil, &r)
	b.ReportAllocs()
	for b.Loop() {
		p.response = p.store.Apply(command, p.response[:0])
	}
}

func BenchmarkRangeOf1000(b *testing.B) {
	p := newPutWorkload()
	r := Request{Op: OpRange, Range: Range{Key: []byte{0}, End: []byte{0}, Limit: 1000}}
	command := AppendRequest(nil, &r)
	b.ReportAllocs()
	for b.Loop() {
		p.response = p.store.Apply(command, p.response[:0])
	}
}

func BenchmarkClone(b *testing.B) {
	p := newPutWorkload()
	b.ReportAllocs()
	for b.Loop() {
		p.store.Clone()
	}
}

// BenchmarkMapPut measures a lower bound for a put: a Go map that keeps one version of each key.
func BenchmarkMapPut(b *testing.B) {
	p, m := newPutWorkload(), map[string][]byte{}
	b.ReportAllocs()
	for b.Loop() {
		p.count++
		binary.BigEndian.PutUint64(p.command[5:], p.count%10_000)
		m[string(p.command[5:21])] = bytes.Clone(p.command[22:])
	}
}

func BenchmarkHash(b *testing.B) {
	p := newPutWorkload()
	b.ReportAllocs()
	for b.Loop() {
		p.store.Hash()
	}
}

// BenchmarkWatchOf10000 measures a watch that catches up with all the puts of newPutWorkload.
func BenchmarkWatchOf10000(b *testing.B) {
	p, events := newPutWorkload(), make([]Event, 0, 10_000)
	from := Position{Revision: p.store.compactRevision}
	b.ReportAllocs()
	for b.Loop() {
		for at := from; at.Revision <= p.store.revision; {
			events, at, _ = p.store.Watch(&watchAllKeys, at, 1<<20, events[:0])
		}
	}
}

func BenchmarkSnapshot(b *testing.B) {
	p := newPutWorkload()
	var state []byte
	b.ReportAllocs()
	for b.Loop() {
		state = p.store.AppendState(state[:0])
	}
	b.SetBytes(int64(len(state)))
}

func BenchmarkRestore(b *testing.B) {
	state := newPutWorkload().store.AppendState(nil)
	b.SetBytes(int64(len(state)))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := restoreStore(state); err != nil {
			b.Fatal(err)
		}
	}
}

func TestPutAllocatesOnce(t *testing.T) {
	p := newPutWorkload()
	command := p.command
	allocs := testing.AllocsPerRun(2000, func() {
		p.response = p.store.Apply(command, p.response[:0])
	})
	require.LessOrEqual(t, allocs, 1.0, "one for the version, few for trees")
	var seq uint64
	require.LessOrEqual(t, testing.AllocsPerRun(2000, func() {
		seq++
		p.response, _ = p.store.ApplyShared(1, seq, command, p.response[:0], 0)
	}), 1.0)
}

func TestReadAllocatesNothing(t *testing.T) {
	p := newPutWorkload()
	r := Request{Op: OpRange, Range: Range{Key: p.command[5:21], End: []byte{0}, Limit: 10}}
	command := AppendRequest(nil, &r)
	allocs := testing.AllocsPerRun(100, func() {
		p.response = p.store.Apply(command, p.response[:0])
	})
	require.Zero(t, allocs)
}

func TestConditionalUpdateAllocatesAtMostOnce(t *testing.T) {
	s, command := New(Limits{}), conditionalUpdate()
	var answer []byte
	var seq uint64
	allocs := testing.AllocsPerRun(2000, func() {
		seq++
		if Quick(command) {
			answer = s.ApplyOnce(1, seq, command, answer[:0])
		}
	})
	require.EqualValues(t, seq, s.Stats().Versions)
	require.LessOrEqual(t, allocs, 1.0)
	require.LessOrEqual(t, testing.AllocsPerRun(2000, func() {
		seq++
		answer, _ = s.ApplyShared(1, seq, command, answer[:0], 0)
	}), 1.0)
}
