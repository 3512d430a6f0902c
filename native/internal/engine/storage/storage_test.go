package storage

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

const magic = "synodnd2"

type testCodec struct{ base.Codec }

func (testCodec) Format() base.Format { return base.Format{Magic: magic} }

// savedWriters returns the content of a datafile.Writers, which lists the processes that wrote a log.
func savedWriters(t testing.TB) []byte {
	all := []logWriterJSON{{Process: 71, After: 0}, {Process: 72, After: 150}}
	b, err := json.Marshal(&checksummedLogWriters{logWritersFileVersion, all, Checksum(all)})
	require.NoError(t, err)
	return b
}

func TestLogWriterHistoryFileIsRejectedIfADigitIsCorrupted(t *testing.T) {
	file := savedWriters(t)
	known, err := parseLogWritersFile(file)
	require.NoError(t, err)
	require.Len(t, known, 2)
	for i, c := range file {
		if '0' <= c && c <= '9' {
			changed := bytes.Clone(file)
			changed[i] = '0' + (c-'0'+1)%10
			require.Error(t, CheckWriters(changed), "%s", changed)
		}
	}
}

func FuzzWritersAndHeadersAreRefusedOrRoundTrip(f *testing.F) {
	f.Add(savedWriters(f))
	f.Add([]byte(magic + "\x01\x00\x00\x00\x00\x00\x00\x00\x00\x04test"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if known, err := parseLogWritersFile(b); err == nil {
			again, err := json.Marshal(&checksummedLogWriters{logWritersFileVersion, known,
				Checksum(known)})
			require.NoError(t, err)
			read, err := parseLogWritersFile(again)
			require.NoError(t, err)
			require.Equal(t, known, read)
		}
		if h, err := ParseHeader(b, magic); err == nil {
			c := base.Config{Node: h.Node, Cluster: h.Name, Codec: testCodec{}}
			require.Equal(t, b, appendSegmentHeader(nil, &c, h.Top, h.Format))
		}
	})
}

func TestDirectoryOfAnotherVersionOrStateMachineIsRefused(t *testing.T) {
	c := base.Config{Dir: "data/1", Node: 1, Cluster: "a", Codec: testCodec{}}
	for header, wantErr := range map[string]string{
		"synodnd1\x01": "data directory data/1: the log's header has format 1, and this program " +
			"reads format 2: an older version wrote it",
		"synodnd3\x01": "a newer version wrote it; start that version, or a later one",
		"synodsm1\x01": ErrOtherMachine.Error(),
	} {
		log, err := disk.Open(c.Dir, disk.Options{FS: memfs.New(1 << 20).Mount(),
			SegmentBytes: 16 << 10, Header: func(b []byte) []byte { return append(b, header...) }})
		require.NoError(t, err)
		err = checkDataDirMatchesConfig(&c, log)
		require.ErrorAs(t, err, new(*base.MismatchError))
		require.ErrorContains(t, err, wantErr)
	}
}

func TestRecordsAreWrittenInOrderOnceSpaceIsFreed(t *testing.T) {
	small := memfs.New(1 << 20)
	c := &base.Config{Dir: "unused", Cluster: "test", Node: 1, Files: small.Mount(),
		Peers: map[paxos.NodeID]string{1: placeholderPeerAddress}, Codec: testCodec{},
		SegmentBytes: 256 << 10, Limits: paxos.Limits{Window: 64, EntryBytes: 4096,
			WindowBytes: 64 << 10, BatchEntries: 16, BatchBytes: 8 << 10}}
	require.NoError(t, c.Fill())
	g, turn, r := c.Genesis(), base.NewTurn(c), recording.New(c.Logger)
	g.Founders[1] = paxos.DiskID{1}
	require.NoError(t, r.Open(c.Core(g, g.Founders[1], 0)))
	j := newJournal(c, turn, r)
	require.NoError(t, j.open())
	defer j.log.Close()
	require.NoError(t, j.log.Replay(nil, nil))
	work := func() {
		j.Work()
		require.NoError(t, turn.RunStarted())
	}

	small.Resize(small.Used())
	rec := &paxos.Record{Kind: paxos.Accepted, Ballot: 1, Entries: []paxos.Entry{{
		Kind: paxos.Value, Client: 1, Seq: 1, Data: make([]byte, 4000)}}}
	for !j.Overloaded() {
		rec.LSN++
		rec.Span = paxos.Span{Lo: paxos.Slot(rec.LSN), Hi: paxos.Slot(rec.LSN) + 1}
		j.Add(rec)
		work()
	}
	require.True(t, j.diskFull)
	durable := j.Durable
	require.Equal(t, durable, j.summarizer.summary.lastLSN,
		"the summary describes only durable records")
	j.Retry()
	work()
	require.True(t, j.diskFull)
	require.Equal(t, durable, j.Durable)

	small.Resize(1 << 20)
	j.Retry()
	work()
	work()
	require.False(t, j.diskFull || j.Overloaded())
	require.Equal(t, rec.LSN, j.Durable)
}
