package paxos

import (
	"bytes"
	"math/rand"
	"strconv"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
)

// This test compares the ring buffer with a plain map while slots are stored, replaced and released
// in random order. No unreleased slot may be lost or changed, and there must always be space for
// the first unreleased slot.
func TestLogRingBufferKeepsEveryUnreleasedSlot(t *testing.T) {
	for seed := int64(0); seed < 60; seed++ {
		rng := rand.New(rand.NewSource(seed))
		l := Limits{Window: 16, EntryBytes: 50, WindowBytes: 200, BatchEntries: 4, BatchBytes: 60}
		g := reuseLogRing(nil, &l)
		g.submittedLSN = 1
		model := map[Slot][]byte{}
		for range 400 {
			s := g.lastReleasedSlot + 1 + Slot(rng.Intn(18))
			if rng.Intn(3) == 0 {
				s = g.lastReleasedSlot + 1
			}
			data := bytes.Repeat([]byte{byte(rng.Int())}, rng.Intn(51))
			ok := g.put(s, 1, 1, &Entry{Kind: Value, Data: data})
			if s == g.lastReleasedSlot+1 {
				require.True(t, ok, "seed %d: the next slot must fit", seed)
			}
			if s > g.lastReleasedSlot+16 {
				require.False(t, ok)
			}
			if ok {
				model[s] = data
			}
			if _, have := model[g.lastReleasedSlot+1]; have && rng.Intn(3) == 0 {
				delete(model, g.lastReleasedSlot+1)
				g.releaseThrough(g.lastReleasedSlot + 1)
			}
			live := 0
			for s := g.lastReleasedSlot + 1; s < g.windowEnd(); s++ {
				want, have := model[s]
				c := g.headerForSlot(s)
				if have != (c != nil) {
					t.Fatalf("seed %d: slot %d is there: %v", seed, s, c != nil)
				}
				if !have {
					continue
				}
				e := *g.entry(s)
				if !bytes.Equal(want, e.Data) {
					t.Fatalf("seed %d: slot %d was changed", seed, s)
				}
				live += len(want)
			}
			require.Equal(t, live, g.unreleasedBytes)
		}
	}
}

// This test checks that putAll has the same effect as calling put for each entry.
func TestLogBatchInsertEqualsInsertingOneByOne(t *testing.T) {
	l := Limits{Window: 8, EntryBytes: 9, WindowBytes: 30, BatchEntries: 8, BatchBytes: 30}
	partial := 0
	for seed := int64(0); seed < 3000; seed++ {
		rng := rand.New(rand.NewSource(seed))
		together, apart := reuseLogRing(nil, &l), reuseLogRing(nil, &l)
		together.payloadsLocked, apart.payloadsLocked = true, true
		entry := func() Entry {
			return Entry{Kind: Value, Seq: rng.Uint64(), Data: make([]byte, rng.Intn(7))}
		}
		for range rng.Intn(40) {
			s, b, lsn, e := Slot(rng.Intn(20)), Ballot(1+rng.Intn(4)), LSN(rng.Intn(6)), entry()
			require.Equal(t, together.put(s, b, lsn, &e), apart.put(s, b, lsn, &e))
			if rng.Intn(6) == 0 {
				together.releaseThrough(s)
				apart.releaseThrough(s)
			}
		}
		sealed := LSN(rng.Intn(6))
		together.submittedLSN, apart.submittedLSN = sealed, sealed
		s, b, run := together.lastReleasedSlot+1+Slot(rng.Intn(4)), Ballot(1+rng.Intn(4)), []Entry{}
		for range rng.Intn(9) {
			run = append(run, entry())
		}
		n := 0
		for n < len(run) {
			at := s + Slot(n)
			if c := apart.headerForSlot(at); (c != nil && c.ballot >= b) ||
				!apart.put(at, b, 7, &run[n]) {
				break
			}
			n++
		}
		require.Equal(t, n, together.putAll(s, b, 7, run, totalPayloadBytes(run)), "seed %d", seed)
		require.Equal(t, apart.appendEncodedState(nil), together.appendEncodedState(nil), "seed %d",
			seed)
		require.Equal(t, apart.unreleasedBytes, together.unreleasedBytes, "seed %d", seed)
		require.Equal(t, apart.lastLSN, together.lastLSN, "seed %d", seed)
		if n > 0 && n < len(run) {
			partial++
		}
	}
	require.Positive(t, partial)
}

// This test compares two ring buffers, which must behave alike. One allocates its payload memory in
// small chunks and sometimes releases them. The other allocates it all up front.
func TestChunkedPayloadBufferBehavesLikeAContiguousOne(t *testing.T) {
	l := Limits{Window: 16, EntryBytes: 50, WindowBytes: 200, BatchEntries: 8, BatchBytes: 60}
	peakChunks := 0
	for seed := int64(0); seed < 100; seed++ {
		rng := rand.New(rand.NewSource(seed))
		whole, chunks := reuseLogRing(nil, &l), reuseLogRing(nil, &l)
		chunks.activeBuffer, chunks.spareBuffer = payloadBuffer{}, payloadBuffer{}
		chunks.activeBuffer.init(40)
		chunks.spareBuffer.init(40)
		chunks.resetActiveBuffer()
		whole.payloadsLocked, chunks.payloadsLocked = true, true
		for range 300 {
			s, run := whole.lastReleasedSlot+1+Slot(rng.Intn(6)), make([]Entry, rng.Intn(5))
			for i := range run {
				data := make([]byte, rng.Intn(51))
				rng.Read(data)
				run[i] = Entry{Kind: Value, Data: data}
			}
			b, bytes := Ballot(rng.Intn(9)), totalPayloadBytes(run)
			require.Equal(t, whole.putAll(s, b, 0, run, bytes), chunks.putAll(s, b, 0, run, bytes))
			borrowed := *chunks.entry(s)
			was := string(borrowed.Data)
			switch rng.Intn(8) {
			case 0:
				chunks.shrinkBuffers()
				require.Len(t, chunks.activeBuffer.chunks, 1)
			case 1:
				whole.allowPayloadReuse()
				chunks.allowPayloadReuse()
			case 2, 3, 4:
				if whole.headerForSlot(whole.lastReleasedSlot+1) != nil {
					whole.releaseThrough(whole.lastReleasedSlot + 1)
					chunks.releaseThrough(chunks.lastReleasedSlot + 1)
				}
			case 5:
				whole.reset(whole.lastReleasedSlot)
				chunks.reset(chunks.lastReleasedSlot)
			}
			require.Equal(t, was, string(borrowed.Data))
			require.Equal(t, whole.appendEncodedState(nil), chunks.appendEncodedState(nil),
				"seed %d", seed)
			require.Equal(t, whole.usedBytes, chunks.usedBytes)
			peakChunks = max(peakChunks, len(chunks.activeBuffer.chunks))
		}
	}
	require.Greater(t, peakChunks, 5)
}

func TestLogEntriesStayValidWhileTheirPayloadsAreLocked(t *testing.T) {
	l := Limits{Window: 4, EntryBytes: 10, WindowBytes: 20, BatchEntries: 1, BatchBytes: 10}
	g := reuseLogRing(nil, &l)
	g.payloadsLocked = true
	fill := func(b Ballot) bool {
		return g.put(1, b, 0, &Entry{Kind: Value, Data: bytes.Repeat([]byte{byte(b)}, 10)})
	}
	require.True(t, fill(1))
	borrowed := *g.entry(1)
	// Each put takes new space, so both payload buffers fill up.
	b := Ballot(2)
	for ; fill(b); b++ {
		require.Equal(t, bytes.Repeat([]byte{1}, 10), borrowed.Data)
		require.Less(t, int(b), g.bufferCapacity, "the ring never refuses an entry")
	}
	require.Greater(t, int(b)*10, g.bufferCapacity, "the ring has not used its second half")
	g.allowPayloadReuse()
	require.True(t, fill(b))
}

func TestRingBufferKeepsAnEntryWhileItsLogRecordIsBeingBuilt(t *testing.T) {
	l := Limits{Window: 4, EntryBytes: 10, WindowBytes: 20, BatchEntries: 1, BatchBytes: 10}
	g := reuseLogRing(nil, &l)
	require.True(t, g.put(1, 1, 1, &Entry{Kind: Noop}))
	require.False(t, g.put(1, 2, 2, &Entry{Kind: Noop}))
	g.submittedLSN = 1
	require.True(t, g.put(1, 2, 2, &Entry{Kind: Noop}))
}

// Config.Bytes assumes these struct sizes.
func TestStructSizesMatchTheMemoryEstimate(t *testing.T) {
	for estimate, size := range map[uintptr]uintptr{
		88: unsafe.Sizeof(Message{}),
		48: unsafe.Sizeof(Entry{}),
		72: unsafe.Sizeof(Record{}),
		24: unsafe.Sizeof(slotHeader{}),
	} {
		if strconv.IntSize == 64 {
			require.Equal(t, estimate, size)
		} else { // slices and padding are smaller, so the estimate is an upper bound
			require.LessOrEqual(t, size, estimate)
		}
	}
}

// Slots that are far apart can share a position in the ring buffer. The older one must not evict
// the newer one if it arrives late.
func TestLogRingBufferNeverEvictsASlotForAnOlderOne(t *testing.T) {
	l := Limits{Window: 4, EntryBytes: 10, WindowBytes: 20, BatchEntries: 1, BatchBytes: 10}
	g := reuseLogRing(nil, &l)
	g.releaseThrough(1)
	require.True(t, g.put(5, 1, 0, &Entry{Kind: Noop}))
	require.False(t, g.put(1, 2, 0, &Entry{Kind: Noop}))
	require.NotNil(t, g.headerForSlot(5))
}
