package disk_test

import (
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// badBlocksFS fails all writes to some files until they are replaced. It counts the calls that
// would commit a file system's journal.
type badBlocksFS struct {
	disk.FS
	bad     []string
	commits int
}

type unwritableFile struct{ disk.File }

func (unwritableFile) WriteAt([]byte, int64) (int, error) { return 0, syscall.EIO }

func (b *badBlocksFS) Open(name string) (disk.File, error) {
	f, err := b.FS.Open(name)
	if slices.Contains(b.bad, name) {
		f = unwritableFile{f}
	}
	return f, err
}

func (b *badBlocksFS) Create(name string, bytes int64) (disk.File, error) {
	b.commits++
	return b.FS.Create(name, bytes)
}

func (b *badBlocksFS) Remove(name string) error {
	b.commits++
	return b.FS.Remove(name)
}

func (b *badBlocksFS) Rename(from, to string) error {
	b.bad = slices.DeleteFunc(b.bad, func(name string) bool { return name == to })
	return b.FS.Rename(from, to)
}

var probeSummary = disk.Summary{LSN: 1, Data: []byte("summary")}

func openForProbe(t *testing.T, files disk.FS) *disk.Log {
	l, err := disk.Open("d", disk.Options{FS: files, SegmentBytes: 64 << 10,
		Header: func(b []byte) []byte { return append(b, 'h') }})
	require.NoError(t, err)
	return l
}

func syncRecord(t *testing.T, l *disk.Log) error {
	_, err := l.Append([]byte("record"))
	require.NoError(t, err)
	_, err = l.Sync()
	return err
}

func newSummarizedLog(t *testing.T) (*memfs.Disk, *badBlocksFS, *disk.Log) {
	d := memfs.New(1 << 20)
	files := &badBlocksFS{FS: d.Mount()}
	l := openForProbe(t, files)
	require.NoError(t, l.Replay(nil, nil))
	require.NoError(t, syncRecord(t, l))
	require.NoError(t, l.WriteSummary(probeSummary))
	files.commits = 0
	return d, files, l
}

func TestNoMetadataChangesWhileTheDeviceFails(t *testing.T) {
	for _, logFailsFirst := range []bool{false, true} {
		d, files, l := newSummarizedLog(t)
		d.FailChanges(0, 1000)
		if logFailsFirst {
			require.Error(t, syncRecord(t, l))
		} else {
			require.Error(t, l.WriteSummary(probeSummary))
		}
		for range 2 {
			require.ErrorIs(t, l.WriteFile("SMALL", nil), syscall.EIO)
			require.ErrorIs(t, l.RemoveFile("SMALL"), syscall.EIO)
			require.ErrorIs(t, l.Probe(), syscall.EIO)
			require.ErrorIs(t, l.WriteSummary(probeSummary), syscall.EIO)
		}
		require.Zero(t, files.commits)
		d.FailChanges(0, 0)
		require.NoError(t, l.WriteFile("SMALL", nil))
		require.NoError(t, l.Probe())
	}
}

func TestProbePassesWithOneBadCopyOfTheSummary(t *testing.T) {
	for _, name := range []string{"SUMMARY-1", "SUMMARY-2"} {
		d, files, l := newSummarizedLog(t)
		files.bad = []string{name}
		require.NoError(t, l.Probe())
		require.Empty(t, files.bad)
		d.FailReads(name, 0)
		require.NoError(t, l.Probe())
		d.Replace(name, nil)
		require.NoError(t, l.Probe())
	}
}

func TestProbePassesWithTwoBadCopiesOfTheSummary(t *testing.T) {
	_, files, l := newSummarizedLog(t)
	files.bad = []string{"SUMMARY-1", "SUMMARY-2"}
	require.NoError(t, l.Probe())
	require.Empty(t, files.bad)
}

func TestProbeAcceptsAHeaderThatOpenCouldNotRead(t *testing.T) {
	const name = "log-00000001"
	d, _, l := newSummarizedLog(t)
	require.NoError(t, l.Close())
	intact := d.Stored(name)
	d.FailReads(name, 0)
	l = openForProbe(t, d.Mount())
	require.ErrorAs(t, l.Probe(), new(*disk.CorruptError))
	d.Replace(name, intact)
	require.NoError(t, l.Probe())
}
