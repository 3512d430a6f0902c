package storage

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
)

// randomBallots returns a map of a few ballots to the first slots, and the same map as an array.
func randomBallots(r *rand.Rand) (m ballots, plain [40]paxos.Ballot) {
	for range r.IntN(30) {
		lo, b := 1+r.IntN(30), paxos.Ballot(r.IntN(4))
		hi := lo + 1 + r.IntN(8)
		m.set(paxos.Span{Lo: paxos.Slot(lo), Hi: paxos.Slot(hi)}, b)
		for s := lo; s < hi; s++ {
			plain[s] = b
		}
	}
	return m, plain
}

func TestRunLengthEncodedBallotsMatchAPlainArray(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		a, plainA := randomBallots(r)
		b, plainB := randomBallots(r)
		both, changes := maxBallots(a, b), 0
		for s := 1; s < len(plainA); s++ {
			require.Equal(t, plainA[s], a.at(paxos.Slot(s)))
			require.Equal(t, max(plainA[s], plainB[s]), both.at(paxos.Slot(s)))
			if plainA[s] != plainA[s-1] {
				changes++
			}
		}
		require.Len(t, a, changes)
	}
}

func TestShortenedLogMetadataIsExactForTheSlotsThatItStillCovers(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 200 {
		f := logFacts{lsn: 9, promised: 8, maxSlot: 40, chosen: 6, floor: 5, process: 4}
		f.ballots, _ = randomBallots(r)
		short, _ := parseFacts(disk.Summary{LSN: 9, Data: f.appendTo(nil, 3)})
		require.Equal(t, f.promised, short.promised)
		for s := short.omitted + 1; s <= f.maxSlot; s++ {
			require.Equal(t, f.ballots.at(s), short.ballots.at(s))
		}
	}
}

func TestUpdatingLogMetadataAllocatesNothing(t *testing.T) {
	var f logFacts
	rec, buf := paxos.Record{Kind: paxos.Accepted, Ballot: 1}, make([]byte, 0, 100)
	require.Zero(t, testing.AllocsPerRun(100, func() {
		rec.Span = paxos.Span{Lo: f.maxSlot + 1, Hi: f.maxSlot + 2}
		f.addRecord(&rec)
		f.appendTo(buf, trailerRuns)
	}))
}

func FuzzFactsThatAreAcceptedCanBeWrittenAgain(f *testing.F) {
	seed := logFacts{promised: 3, maxSlot: 9, ballots: ballots{{2, 3}, {5, paxos.Certain}, {10, 0}}}
	f.Add(seed.appendTo(nil, math.MaxInt))
	f.Fuzz(func(t *testing.T, b []byte) {
		parsed, _ := parseFacts(disk.Summary{Data: b})
		again, _ := parseFacts(disk.Summary{Data: parsed.appendTo(nil, math.MaxInt)})
		again.omitted = parsed.omitted
		require.Equal(t, parsed, again)
	})
}
