package witness

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
)

// releasedRows holds the storage of a released witness. It accepted four values from node 1 in
// round 5, and was told that the first two are chosen.
const releasedRows = "testdata/%s-rows.txt"

var releasedBallot = paxos.NewBallot(5, 1, 1)

// sendToWitness sends a message to the witness in rows, and returns the kind of the reply and the
// votes in it.
func sendToWitness(t *testing.T, rows memTable, m paxos.Message) (kind paxos.Kind, votes []string) {
	g := paxos.Genesis{Name: "released", Limits: paxos.Limits{Window: 8, EntryBytes: 64,
		WindowBytes: 1024, BatchEntries: 8, BatchBytes: 512}}
	g.Founders[1][0], g.Founders[2][0] = 1, 2
	o := New(rows, func() uint64 { return 77 }, func(b []byte) {
		require.Equal(t, paxos.WitnessDisk(77), paxos.DiskID(b[1:]))
		var answer paxos.Message
		_, err := paxos.DecodeMessage(b[replyHeaderBytes:], &answer, make([]paxos.Entry, 8))
		require.NoError(t, err)
		kind = answer.Kind
		if kind != paxos.Promise {
			return
		}
		for _, e := range answer.Entries {
			require.Equal(t, releasedBallot, answer.VBallot)
			votes = append(votes, string(e.Data))
		}
	})
	m.To, m.Life = 3, 1
	require.NoError(t, o.Step(0, paxos.AppendMessage(g.AppendTo([]byte{0: formatVersion, 8: 0}),
		&m)))
	return kind, votes
}

func TestWitnessRestoresPromiseAndVotesStoredByEarlierReleases(t *testing.T) {
	testenv.EachRelease(t, "0.2", func(t *testing.T, commit string) {
		rows, text := memTable{}, testenv.ReadFile(t, fmt.Sprintf(releasedRows, commit))
		for line := range strings.Lines(string(text)) {
			var key paxos.Slot
			var row []byte
			_, err := fmt.Sscanf(line, "%d %x", &key, &row)
			require.NoError(t, err)
			rows[key] = row
		}
		prepare := paxos.Message{Kind: paxos.Prepare, From: 2, Ballot: paxos.NewBallot(4, 1, 2),
			Chosen: 2, Span: paxos.Span{Lo: 3, Hi: paxos.Forever}}
		kind, _ := sendToWitness(t, rows, prepare)
		require.Equal(t, paxos.Nack, kind)
		prepare.Ballot = paxos.NewBallot(6, 1, 2)
		_, votes := sendToWitness(t, rows, prepare)
		require.Equal(t, []string{"value 3", "value 4"}, votes)
		_, votes = sendToWitness(t, rows,
			paxos.Message{Kind: paxos.Fetch, From: 2, Span: paxos.Span{Lo: 1, Hi: 3}})
		require.Equal(t, []string{"value 1", "value 2"}, votes)
	})
}

func TestPinReleaseWritesGoldenWitnessStorage(t *testing.T) {
	commit, rows := testenv.Pinning(t), memTable{}
	for slot := paxos.Slot(1); slot <= 4; slot++ {
		kind, _ := sendToWitness(t, rows, paxos.Message{Kind: paxos.Accept, From: 1,
			Ballot: releasedBallot, Chosen: min(slot-1, 2),
			Span: paxos.Span{Lo: slot, Hi: slot + 1},
			Entries: []paxos.Entry{{Kind: paxos.Value, Client: 9, Seq: uint64(slot),
				Data: fmt.Append(nil, "value ", slot)}}})
		require.Equal(t, paxos.Accepted, kind)
	}
	var text []byte
	for _, key := range slices.Sorted(maps.Keys(rows)) {
		text = fmt.Appendf(text, "%d %x\n", key, rows[key])
	}
	testenv.WriteFile(t, fmt.Sprintf(releasedRows, commit), text)
}
