package storage

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// The enumeration of disk damage covers logs that this version wrote. These tests cover records
// that an earlier release wrote, of which no summary or trailer says anything.

const window = 8

// logBuilder is a log that a test writes record by record.
type logBuilder struct {
	*Storage
	t       *testing.T
	disk    *memfs.Disk
	summary logSummary
}

func newLogBuilder(t *testing.T) *logBuilder {
	h := &logBuilder{t: t, disk: memfs.New(1 << 20)}
	h.open()
	require.NoError(t, h.Log.Replay(nil, nil))
	g := h.cfg.Genesis()
	g.Founders[1] = paxos.DiskID(h.Log.ID())
	require.NoError(t, h.OpenCore(&g))
	var format paxos.Record
	h.core.Header(&format)
	h.add(format)
	return h
}

func (h *logBuilder) open() {
	c := &base.Config{Dir: "unused", Cluster: "test", Node: 1, Files: h.disk.Mount(),
		Peers: map[paxos.NodeID]string{1: placeholderPeerAddress}, Codec: testCodec{},
		SegmentBytes: 64 << 10, Limits: paxos.Limits{Window: window, EntryBytes: 100,
			WindowBytes: 1000, BatchEntries: 4, BatchBytes: 400}}
	require.NoError(h.t, c.Fill())
	var err error
	h.Storage, err = Open(base.NewContext(c), nil, nil)
	require.NoError(h.t, err)
}

func (h *logBuilder) add(rec paxos.Record) {
	rec.LSN = h.summary.lastLSN + 1
	h.summary.addRecord(&rec)
	_, err := h.Log.Append(paxos.AppendRecord(nil, &rec))
	require.NoError(h.t, err)
	_, err = h.Log.Sync()
	require.NoError(h.t, err)
}

// addVote adds a vote, in a record that states the given chosen prefix.
func (h *logBuilder) addVote(b paxos.Ballot, s, chosen paxos.Slot) {
	h.add(paxos.Record{Kind: paxos.Accepted, Ballot: b, Span: paxos.Span{Lo: s, Hi: s + 1},
		Chosen: chosen, Entries: []paxos.Entry{{Kind: paxos.Value, Client: 1, Seq: 1,
			Data: fmt.Appendf(nil, "record %d.", h.summary.lastLSN+1)}}})
}

func (h *logBuilder) summarize() {
	require.NoError(h.t, h.Log.WriteSummary(disk.Summary{LSN: uint64(h.summary.lastLSN),
		Data: h.summary.appendTo(nil, math.MaxInt)}))
}

func (h *logBuilder) saveWriters(summarized bool, all ...logWriterJSON) {
	list := checksummedLogWriters{logWritersFileVersion, all, Checksum(all)}
	b, err := json.Marshal(logWritersFile{list, 1, summarized, true})
	require.NoError(h.t, err)
	require.NoError(h.t, h.Log.WriteFile(datafile.Writers, b))
}

// surveyWithout damages the vote in a record, and surveys the log.
func (h *logBuilder) surveyWithout(lsn int) (*Survey, error) {
	h.disk.Edit("log-00000001", func(b []byte) {
		b[bytes.Index(b, fmt.Appendf(nil, "record %d.", lsn))]++
	})
	require.NoError(h.t, h.Log.Close())
	h.open()
	return h.surveyLogForDamage()
}

func TestLostLogRecordsOfUnknownContentAreAssumedToHaveHeldVotes(t *testing.T) {
	for _, summarized := range []bool{false, true} {
		h := newLogBuilder(t)
		h.addVote(1, 1, 0)
		h.addVote(1, 2, 1)
		if summarized { // the summary is older than the gap
			h.summarize()
		}
		h.addVote(2, 2, 1) // record 4 replaces the vote in slot 2
		h.addVote(2, 3, 2)
		v, err := h.surveyWithout(4)
		require.NoError(t, err)
		require.True(t, v.HasChosen(1), "it was chosen before the gap")
		require.False(t, v.HasChosen(2))
		require.Equal(t, paxos.Certain, v.ChosenVote(2), "the ballot is unknown")
		require.True(t, v.isLatestRecordReadable(3), "its record follows the gap")
		require.EqualValues(t, 2, v.expectedLog.ballots.at(2+window),
			"the gap may have held a vote")
		require.Zero(t, v.expectedLog.ballots.at(3+window))
	}
}

func TestUndecidedVoteThatBecomesUnreadableIsNotTakenForAChosenEntry(t *testing.T) {
	h := newLogBuilder(t)
	h.addVote(1, 1, 0)
	g := h.Genesis
	require.NoError(t, h.Log.Close())
	h.open()
	var err error
	h.Survey, err = h.surveyLogForDamage()
	require.NoError(t, err)
	require.NoError(t, h.OpenCore(g))

	h.disk.Edit("log-00000001", func(b []byte) { b[bytes.Index(b, []byte("record 2."))]++ })
	err = h.replayVotes()
	require.Error(t, err)
	require.NotErrorAs(t, err, new(*disk.CorruptError), "that error would start a salvage")
	require.Equal(t, paxos.Certain, h.Survey.ChosenVote(1))
}

func TestSizeOfASingleLostRecordLimitsWhichVotesItMayHaveHeld(t *testing.T) {
	h := newLogBuilder(t)
	h.saveWriters(false, logWriterJSON{Process: 1})
	for s := range paxos.Slot(4) {
		h.addVote(1, s+1, s)
	}
	v, err := h.surveyWithout(3)
	require.NoError(t, err)
	require.EqualValues(t, 2, v.LastMissing())
	require.EqualValues(t, 4, v.expectedLog.maxSlot,
		"a record with slot 2 cannot have held later votes")
}

func TestLostLogTailPreventsStartupUnlessTheSummaryFileIsUpToDate(t *testing.T) {
	for name, tc := range map[string]struct {
		summary, summarized, truncated, starts bool
		after                                  uint64
	}{
		"no summary":       {truncated: true},
		"outdated summary": {summary: true, truncated: true},
		"current summary": {summary: true, summarized: true, truncated: true,
			starts: true},
		"a writer began after the end": {after: 9},
		"intact":                       {after: 2, starts: true},
	} {
		h := newLogBuilder(t)
		if tc.summary {
			h.summarize()
		}
		h.addVote(1, 1, 0)
		h.saveWriters(tc.summarized, logWriterJSON{Process: 1, After: tc.after})
		if b := h.disk.Stored("log-00000001"); tc.truncated {
			b = b[:bytes.Index(b, []byte("record 2."))]
			require.NoError(t, h.Log.WriteFile("log-00000001", b))
		}
		require.NoError(t, h.Log.Close())
		h.open()
		_, err := h.surveyLogForDamage()
		require.Equal(t, tc.starts, err == nil, "%s: %v", name, err)
	}
}

func TestLogIsCorruptIfALostRecordMayHaveHeldTheLatestPromise(t *testing.T) {
	h := newLogBuilder(t)
	h.addVote(1, 1, 0)
	h.add(paxos.Record{Kind: paxos.Chosen, Span: paxos.Span{Lo: 1, Hi: 1}, Chosen: 1})
	_, err := h.surveyWithout(2)
	require.ErrorAs(t, err, new(*disk.CorruptError))
}

func TestLogSummaryDoesNotApplyToRecordsAnOlderReleaseOverwrote(t *testing.T) {
	for _, grown := range []bool{false, true} {
		h := newLogBuilder(t)
		h.addVote(1, 1, 0)
		// The summary describes records 3 to 5, which an earlier release has cut off.
		lost := logSummary{promised: 7, maxSlot: 2, ballots: ballotsBySlot{{1, 1}, {2, 7}, {3, 0}},
			writerProcess: 1}
		require.NoError(t, h.Log.WriteSummary(disk.Summary{LSN: 5,
			Data: lost.appendTo(nil, math.MaxInt)}))
		h.saveWriters(false, logWriterJSON{Process: 1}, logWriterJSON{Process: 2, After: 2})
		h.addVote(2, 5, 0)
		for i := paxos.Slot(0); grown && i < 3; i++ {
			h.addVote(2, 6+i, 0)
		}
		v, err := h.surveyWithout(3)
		require.NoError(t, err)
		require.EqualValues(t, 7, v.expectedLog.promised, "the highest promise is kept")
		require.False(t, v.isLatestRecordReadable(2))
		require.Equal(t, grown, v.expectedLog.ballots.at(5) != 0,
			"only a later batch reveals the loss")
	}
}
