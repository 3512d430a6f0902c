package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A record holds only consecutive slots. If it spanned a gap, it would claim a vote for the missing
// slot.
func TestLogRecordHoldsOnlyConsecutiveSlots(t *testing.T) {
	s := newSolo(t, 3, 0)
	b := NewBallot(1, 1, 1)
	for _, slot := range []Slot{1, 2, 4} {
		s.step(s.accept(1, b, slot, 0, "x"))
	}
	s.drain()
	var spans []Span
	for _, rec := range s.out.Write {
		spans = append(spans, rec.Span)
	}
	require.Equal(t, []Span{{1, 3}, {4, 5}}, spans)
}

// Slot s reuses the memory of slot s - Limits.Window. If no record says yet that the older slot is
// chosen, such a record must be written first, or the log could not be replayed.
func TestSlotIsLoggedAsChosenBeforeItsMemoryIsReused(t *testing.T) {
	s := newSolo(t, 3, 0)
	b := NewBallot(1, 1, 1)
	var log []Record
	keep := func() {
		for _, rec := range s.drain().Write {
			rec.Entries = cloneEntries(rec.Entries)
			log = append(log, rec)
		}
		s.r.Persisted(s.r.Written())
		s.drain()
		s.execute()
	}
	for slot := Slot(1); slot <= 16; slot += 4 {
		s.step(s.accept(1, b, slot, 0, "a", "b", "c", "d"))
		keep()
	}
	s.step(Message{Kind: Chosen, From: 1, To: 0, Life: 1, Ballot: b, Chosen: 16})
	keep()
	require.EqualValues(t, 16, s.r.AppliedTo())
	require.Zero(t, log[len(log)-1].Chosen, "a longer prefix alone needs no record")
	s.step(s.accept(1, b, 17, 16, "e"))
	keep()
	mark := log[len(log)-2]
	require.Equal(t, Record{Kind: Chosen, LSN: mark.LSN, Chosen: 16, Entries: mark.Entries}, mark)
	require.Equal(t, Span{17, 18}, log[len(log)-1].Span)

	c := configOf(3, 0, smallLimits(), 1)
	r, err := Open(&c)
	require.NoError(t, err)
	var header Record
	s.r.Header(&header)
	header.LSN = 1
	again := &soloReplica{t: t, clusterSize: 3, r: r}
	for _, rec := range append([]Record{header}, log...) {
		require.NoError(t, r.Replay(&rec))
		again.drain()
		again.execute()
	}
	var e Entry
	require.EqualValues(t, 16, r.Prefix())
	require.Equal(t, b, r.Accepted(17, &e))
}

// A driver may begin a new segment, and delete the old ones, before it calls Start.
func TestHeaderKeepsAReplayedPromiseBeforeStart(t *testing.T) {
	c := configOf(3, 0, smallLimits(), 1)
	var header Record
	soloOf(t, 3, c).r.Header(&header)
	promise := NewBallot(7, 1, 1)
	header.LSN = 1
	header.Ballot = promise

	r, err := Open(&c)
	require.NoError(t, err)
	require.NoError(t, r.Replay(&header))
	var next Record
	r.Header(&next)
	require.Equal(t, promise, next.Ballot)
}
