package storage

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/bufpool"
)

func TestBatchKeepsRecordsOfMixedSizesUntilTheyAreAppended(t *testing.T) {
	var b recordBatch
	var want [][]byte
	for i := range 60 {
		size := []int{1, bufpool.MinBytes, bufpool.MinBytes / 2, 1e5}[i%4]
		rec := &paxos.Record{LSN: paxos.LSN(i),
			Entries: []paxos.Entry{{Data: bytes.Repeat([]byte{byte(i)}, size)}}}
		b.add(rec, 0)
		want = append(want, paxos.AppendRecord(nil, rec))
		if i%3 == 0 {
			require.True(t, bytes.Equal(want[0], b.records[b.nextToAppend].data), "after %d", i)
			b.dropNext()
			want = want[1:]
		}
		require.Equal(t, len(bytes.Join(want, nil)), b.remainingBytes)
	}
}

func TestTrailerDescribesTheEarlierPartsOfASplitWrite(t *testing.T) {
	// A segment takes 14 of these votes, so the longest write fills two and ends in a third.
	for votes := 15; votes <= 31; votes += 4 {
		h := newLogBuilder(t)
		h.saveWriters(true, logWriterJSON{Process: 1})
		h.summary.writerProcess = 1
		j := h.Journal
		j.summarizer.summary = h.summary
		for s := paxos.Slot(1); s <= paxos.Slot(votes); s++ {
			data := append(fmt.Appendf(nil, "slot %d.", s), make([]byte, 4000)...)
			j.Add(&paxos.Record{LSN: paxos.LSN(s + 1), Kind: paxos.Accepted, Ballot: 1,
				Span: paxos.Span{Lo: s, Hi: s + 1}, Chosen: s - 1,
				Entries: []paxos.Entry{{Kind: paxos.Value, Client: 1, Seq: 1, Data: data}}})
		}
		j.Work()
		require.NoError(t, h.loopTurn.RunStarted())
		require.EqualValues(t, votes+1, j.Durable)

		// The node dies before it writes a summary, and loses a vote in the last full segment.
		segments := h.Log.Segments()
		require.Greater(t, len(segments), 1)
		lost := paxos.Slot(segments[len(segments)-1].First - 2)
		h.disk.Edit(segments[len(segments)-2].Name, func(b []byte) {
			b[bytes.Index(b, fmt.Appendf(nil, "slot %d.", lost))]++
		})
		require.NoError(t, h.Log.Close())
		h.open()

		v, err := h.surveyLogForDamage()
		require.NoError(t, err)
		require.Equal(t, lost, v.LastMissing())
		require.True(t, v.HasChosen(lost-1), "its record is readable")
		require.EqualValues(t, 1, v.ChosenVote(lost), "a peer's vote at that ballot can replace it")
	}
}
