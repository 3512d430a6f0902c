package storage

import (
	"bytes"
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
