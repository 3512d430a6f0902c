package witness

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
)

type memTable map[paxos.Slot][]byte

func (t memTable) Next(from paxos.Slot) (at paxos.Slot, row []byte) {
	for s, b := range t {
		if b != nil && s >= from && (row == nil || s < at) {
			at, row = s, b
		}
	}
	return at, row
}

func (t memTable) Put(s paxos.Slot, row []byte) { t[s] = slices.Clone(row) }

// request sends a request to a newly created Object, as happens after the object was suspended.
func (t memTable) request(random uint64, b []byte) (answer []byte, err error) {
	o := Object{storage: t, randomUint64: func() uint64 { return random },
		sendReply: func(b []byte) { answer = b }}
	err = o.Step(0, b)
	return answer, err
}

func requestOf(cluster string, entryBytes int) []byte {
	g := paxos.Genesis{Name: cluster, Limits: paxos.OneSlot(entryBytes)}
	g.Founders[1][0] = 1
	return g.AppendTo([]byte{0: formatVersion, 8: 0})
}

func TestWitnessStorageKeepsItsDiskIDAndCluster(t *testing.T) {
	rows := memTable{}
	for random := range uint64(2) {
		answer, err := rows.request(random, requestOf("a", 8))
		require.NoError(t, err)
		require.Equal(t, paxos.WitnessDisk(0), paxos.DiskID(answer[1:]))
	}
	for want, b := range map[error][]byte{errWrongCluster: requestOf("b", 8),
		errLimitsTooLarge:   requestOf("a", 2<<20),
		errMalformedRequest: append(requestOf("a", 8), 1)} {
		_, err := rows.request(0, b)
		require.ErrorIs(t, err, want)
	}
	rows[0][0]++
	_, err := rows.request(0, requestOf("a", 8))
	require.ErrorIs(t, err, errUnreadableStorage)
}

func FuzzStorageOpensAfterAnyMessages(f *testing.F) {
	var all []byte
	for kind := paxos.Beat; kind <= paxos.ReadOK; kind++ {
		all = paxos.AppendMessage(all, &paxos.Message{Kind: kind, From: 1, To: 3, Life: 1,
			Ballot: paxos.NewBallot(1, 1, 1), Span: paxos.Span{Lo: 1, Hi: 2},
			Chosen: paxos.Slot(kind / paxos.Chosen), Entries: []paxos.Entry{{Kind: paxos.Noop}}})
		f.Add(all)
	}
	f.Fuzz(func(t *testing.T, messages []byte) {
		rows := memTable{}
		if _, err := rows.request(0, append(requestOf("a", 8), messages...)); err != nil {
			require.ErrorIs(t, err, errMalformedRequest)
		}
		_, err := rows.request(0, requestOf("a", 8))
		require.NoError(t, err)
	})
}

type countingTable struct {
	memTable
	puts int
}

func (c *countingTable) Put(s paxos.Slot, row []byte) {
	c.puts++
	c.memTable.Put(s, row)
}

func TestRepeatedHealthProbeMakesExactlyOneStorageWrite(t *testing.T) {
	rows := &countingTable{memTable: memTable{}}
	o := New(rows, func() uint64 { return 1 }, func([]byte) {})
	require.NoError(t, o.Step(0, requestOf("a", 8)))
	rows.puts = 0
	require.NoError(t, o.Step(0, requestOf("a", 8)))
	require.Equal(t, 1, rows.puts)
}
