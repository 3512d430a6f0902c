package disk_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

func TestPassingReadErrorsDuringAReplayLoseNoRecord(t *testing.T) {
	open := func(d *memfs.Disk) *disk.Log {
		l, err := disk.Open("d", disk.Options{FS: d.Mount(), KeepSummary: true,
			SegmentBytes: 1 << 20, BatchBytes: 384 << 10,
			Header: func(b []byte) []byte { return append(b, 'h') }})
		require.NoError(t, err)
		return l
	}
	replay := func(l *disk.Log) (records int, err error) {
		defer l.Close()
		err = l.ReplayWithGaps(nil, func(disk.Gap) error { return nil },
			func(uint64, []byte) error { records++; return nil })
		return records, err
	}
	written := memfs.New(4 << 20)
	l := open(written)
	require.NoError(t, l.Replay(nil, nil))
	require.NoError(t, syncRecord(t, l))
	require.NoError(t, l.WriteSummary(probeSummary))
	// The last batch is larger than the read buffer, so it is read again before it is rewritten.
	for range 3 {
		_, err := l.Append(bytes.Repeat([]byte("x"), 100<<10))
		require.NoError(t, err)
	}
	require.NoError(t, syncRecord(t, l))
	for after := range 12 {
		for _, count := range []int{1, 2, 5, 1000} {
			d := written.Copy()
			l := open(d)
			d.FailNextReads(after, count)
			if records, err := replay(l); err == nil {
				require.Equal(t, 5, records, "%d errors after %d reads", count, after)
			}
			d.FailNextReads(0, 0)
			records, err := replay(open(d))
			require.NoError(t, err)
			require.Equal(t, 5, records, "the start after %d errors after %d reads", count, after)
		}
	}
}
