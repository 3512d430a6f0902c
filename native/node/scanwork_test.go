package node

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
)

const (
	scannedPrefixKeys = 1000
	// scansPerSnapshot is how many scans of the prefix make a snapshot due. Their commands take
	// less than a tenth of the log that would.
	scansPerSnapshot = 200
)

func newScanningCluster(t *testing.T) *cluster {
	c := newCluster(t, 1, func(c *Config) {
		c.SnapshotBytes = scansPerSnapshot * scannedPrefixKeys
	})
	c.start(1)
	const batch = 50
	for first := 0; first < scannedPrefixKeys; first += batch {
		var puts []kv.Request
		for i := range batch {
			key := fmt.Append(nil, "k", first+i)
			puts = append(puts, kv.Request{Op: kv.OpPut, Put: kv.Put{Key: key}})
		}
		do(t, c.nodes[1], encode(kv.Request{Op: kv.OpTxn, Txn: &kv.Txn{Success: puts}}))
	}
	return c
}

// putIfUnchanged returns a write that first compares all keys from "k" up to end.
func putIfUnchanged(end string) []byte {
	unchanged := kv.Compare{Key: []byte("k"), End: []byte(end), Target: kv.CompareMod,
		Result: kv.Less, Number: 1 << 40}
	write := kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte("a")}}
	return encode(kv.Request{Op: kv.OpTxn,
		Txn: &kv.Txn{Compare: []kv.Compare{unchanged}, Success: []kv.Request{write}}})
}

func TestScansMakeASnapshotDueEvenAcrossARestart(t *testing.T) {
	t.Parallel()
	c := newScanningCluster(t)
	scan := func(times int) {
		for range times {
			do(t, c.nodes[1], putIfUnchanged("l"))
		}
	}
	scan(scansPerSnapshot * 3 / 4)
	c.stop(1)
	require.Empty(t, c.snapshotFiles(1))

	c.start(1)
	scan(scansPerSnapshot / 2)
	c.eventually("a snapshot", func() bool { return len(c.snapshotFiles(1)) > 0 })

	// The count starts over.
	scan(scansPerSnapshot / 2)
	c.stop(1)
	require.Len(t, c.snapshotFiles(1), 1)
}

func TestReadsAndSmallScansBringNoSnapshotForward(t *testing.T) {
	t.Parallel()
	c := newScanningCluster(t)
	all := encode(kv.Request{Op: kv.OpRange, Range: kv.Range{Key: []byte("k"), End: []byte("l")}})

	// The log and the scans each reach more than half of the limit.
	for range scansPerSnapshot * 3 / 4 {
		do(t, c.nodes[1], putIfUnchanged("l"))
		do(t, c.nodes[1], put("b", string(make([]byte, 400))))
		_, err := c.nodes[1].ReadLocal(all)
		require.NoError(t, err)
	}
	c.stop(1)
	require.Empty(t, c.snapshotFiles(1))
}
