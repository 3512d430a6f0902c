package storage

import (
	"bytes"
	"fmt"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// newJournaledLog returns a log that a test continues through its journal.
func newJournaledLog(t *testing.T) *logBuilder {
	h := newLogBuilder(t)
	h.saveWriters(true, logWriterJSON{Process: 1})
	h.Journal.summarizer.summary = h.summary
	h.Journal.summarizer.summary.writerProcess = 1
	return h
}

// writeVotes gives the journal one write, with a large vote for each slot from first to last.
func (h *logBuilder) writeVotes(first, last paxos.Slot) {
	for s := first; s <= last; s++ {
		data := append(fmt.Appendf(nil, "slot %d.", s), make([]byte, 4000)...)
		h.Journal.Add(&paxos.Record{LSN: paxos.LSN(s + 1), Kind: paxos.Accepted, Ballot: 1,
			Span: paxos.Span{Lo: s, Hi: s + 1}, Chosen: s - 1,
			Entries: []paxos.Entry{{Kind: paxos.Value, Client: 1, Seq: 1, Data: data}}})
	}
	h.Journal.Work()
	require.NoError(h.t, h.loopTurn.RunStarted())
}

// requireExactLoss damages a vote before any summary is written. The node must then know that it
// has lost only this vote, and at which ballot.
func (h *logBuilder) requireExactLoss(file string, lost paxos.Slot) {
	h.disk.Edit(file, func(b []byte) { b[bytes.Index(b, fmt.Appendf(nil, "slot %d.", lost))]++ })
	require.NoError(h.t, h.Log.Close())
	h.open()

	v, err := h.surveyLogForDamage()
	require.NoError(h.t, err)
	require.Equal(h.t, lost, v.LastMissing())
	require.True(h.t, v.HasChosen(lost-1), "its record is readable")
	require.EqualValues(h.t, 1, v.ChosenVote(lost), "a peer's vote at that ballot can replace it")
}

func TestTrailerDescribesTheEarlierPartsOfASplitWrite(t *testing.T) {
	// A segment takes about 14 of these votes, so the longest write fills two and ends in a third.
	for last := paxos.Slot(15); last <= 31; last += 4 {
		h := newJournaledLog(t)
		h.writeVotes(1, last)
		require.EqualValues(t, last+1, h.Journal.Durable)

		segments := h.Log.Segments()
		require.Greater(t, len(segments), 1)
		firstSlotOfLastBatch := paxos.Slot(segments[len(segments)-1].First - 1)
		h.requireExactLoss(segments[len(segments)-2].Name, firstSlotOfLastBatch-1)
	}
}

func TestTrailerDescribesABatchThatHadToWaitForSpace(t *testing.T) {
	h := newJournaledLog(t)
	h.disk.FailCallsWith(syscall.ENOSPC, func(c memfs.Call) bool { return c.Method == "WriteAt" })
	h.writeVotes(1, 3)
	h.Journal.Retry()
	h.writeVotes(4, 5)
	require.True(t, h.Journal.diskFull)

	h.disk.FailCalls(nil)
	h.Journal.Retry()
	h.Journal.Work()
	require.NoError(t, h.loopTurn.RunStarted())
	require.EqualValues(t, 6, h.Journal.Durable)
	h.requireExactLoss("log-00000001", 3)
}
