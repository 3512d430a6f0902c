package disk_test

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// stickyCacheFS cannot evict the pages of a segment, like a system other than Linux.
type stickyCacheFS struct{ disk.FS }

func (s stickyCacheFS) Open(name string) (disk.File, error) {
	f, err := s.FS.Open(name)
	return struct{ disk.File }{f}, err
}

// B-08: a record that a failed sync has left in the page cache is either dropped or written again.
func TestRecordsReplayedAfterAFailedSyncSurviveAPowerCut(t *testing.T) {
	for evicts, want := range map[bool]int{true: 1, false: 2} {
		d := memfs.New(1 << 20)
		open := func() (l *disk.Log, records int) {
			var files disk.FS = d.Mount()
			if !evicts {
				files = stickyCacheFS{files}
			}
			l, err := disk.Open("d", disk.Options{FS: files,
				SegmentBytes: 64 << 10, Header: func(b []byte) []byte { return append(b, 'h') }})
			require.NoError(t, err)
			require.NoError(t, l.Replay(nil, func(uint64, []byte) error { records++; return nil }))
			return l, records
		}
		l, _ := open()
		d.FailChanges(3, 1) // the second sync
		for _, result := range []error{nil, disk.ErrDead} {
			_, err := l.Append(bytes.Repeat([]byte("x"), 10_000))
			require.NoError(t, err)
			_, err = l.Sync()
			require.ErrorIs(t, err, result)
		}
		require.NoError(t, l.Close())
		require.ErrorIs(t, l.Probe(), disk.ErrClosed)

		_, records := open()
		require.Equal(t, want, records)
		d.CutPower(rand.New(rand.NewPCG(1, 1)))
		_, records = open()
		require.Equal(t, want, records)
	}
}

func TestProbeReportsEveryFailedWriteAndLeavesTheLogUnusable(t *testing.T) {
	d := memfs.New(1 << 20)
	files := d.Mount()
	l, err := disk.Open("d", disk.Options{FS: files, SegmentBytes: 64 << 10,
		Header: func(b []byte) []byte { return append(b, 'h') }})
	require.NoError(t, err)
	require.NoError(t, l.Replay(nil, nil))
	d.FailChanges(0, 1)
	_, err = l.Roll()
	require.ErrorIs(t, err, disk.ErrDead)

	before, names := files.Changes(), d.Names()
	require.NoError(t, l.Probe())
	require.Equal(t, names, d.Names())
	for after := range files.Changes() - before {
		d.FailChanges(after, 1)
		require.Error(t, l.Probe(), "change %d", after)
	}
	require.NoError(t, l.Probe())
	_, err = l.Sync()
	require.ErrorIs(t, err, disk.ErrDead)
}
