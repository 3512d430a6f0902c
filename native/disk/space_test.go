package disk

import (
	"math"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// fillLastSegment fills the log's last segment on a full disk, and returns the first record that
// does not fit.
func fillLastSegment(t *testing.T, l *Log, fs *crashFS) (record []byte, records int) {
	fs.setFull(true)
	record = []byte(longRecords(1)[0])
	for ; ; records++ {
		if _, err := l.Append(record); err != nil {
			require.ErrorIs(t, err, ErrNoRoom)
			return record, records
		}
		_, err := l.Sync()
		require.NoError(t, err)
	}
}

func TestLogWaitsForFreeSpaceAndResumes(t *testing.T) {
	fs, opt := newCrashFS(true), smallOptions("mem")
	opt.FS = fs
	l, _ := start(t, "mem", opt)
	record, n := fillLastSegment(t, l, fs)
	require.Positive(t, n)
	require.NoError(t, l.Status().Err, "a full disk is no reason to end")
	_, err := l.NewReader().Read(1)
	require.NoError(t, err)

	// Reopening the log on the full disk finds all records.
	require.NoError(t, l.Close())
	l, got := start(t, "mem", opt)
	require.Len(t, got, n)
	_, err = l.Append(record)
	require.ErrorIs(t, err, ErrNoRoom)

	// There is space for one segment. The new manifest only fits if the log deletes its ballast
	// file, which reserves a few blocks.
	fs.setFull(true)
	fs.freeBytes = opt.SegmentBytes
	put(t, l, string(record))
	require.True(t, l.manifestStale || l.manifest.newestSegment == 2)
	require.NoError(t, l.Close())
	l, got = start(t, "mem", opt)
	require.Len(t, got, n+1)

	require.NoError(t, l.Release(l.segments[1].firstLSN), "DISK has room")
	require.True(t, l.HasSpare())
	_, _ = fillLastSegment(t, l, fs)
	require.False(t, l.HasSpare())
	fs.setFull(false)
	put(t, l, string(record))
}

// A new segment whose name is not durable can return after a power cut. It would then hide the
// records that the log has written to the previous segment since.
func TestRecordsSurviveAPowerCutAfterTheDirectoryCouldNotBeSynced(t *testing.T) {
	for failures, wantErr := range map[int]error{1: ErrNoRoom, 2: ErrDead} {
		// The seed chooses how many of the unsynced changes to the directory survive.
		for seed := range uint64(20) {
			fs, opt := newCrashFS(true), smallOptions("mem")
			opt.FS = fs
			l, _ := start(t, "mem", opt)
			acknowledged := []string{"before"}
			put(t, l, "before")

			fs.fullDirSyncs = failures
			_, rollErr := l.Roll()
			if _, err := l.Append([]byte("after")); err == nil {
				_, err = l.Sync()
				require.NoError(t, err)
				acknowledged = append(acknowledged, "after")
			}

			opt.FS = fs.crash(rand.New(rand.NewPCG(seed, 0)), tornWritePatterns["none"])
			l, got := start(t, "mem", opt)
			require.Equal(t, acknowledged, got, "%d failures, seed %d", failures, seed)
			require.ErrorIs(t, rollErr, wantErr)

			// The restarted log can begin its next segment.
			_, err := l.Roll()
			require.NoError(t, err)
			put(t, l, "later")
		}
	}
}

func TestLogKeepsTheReservedSpaceFree(t *testing.T) {
	fs, opt := newCrashFS(true), smallOptions("mem")
	opt.FS = fs
	l, _ := start(t, "mem", opt)
	record, _ := fillLastSegment(t, l, fs)
	fs.setFull(true)
	fs.freeBytes = 3 * opt.SegmentBytes
	l.KeepFree(2*opt.SegmentBytes + 1)
	_, err := l.Append(record)
	require.ErrorIs(t, err, ErrNoRoom)
	l.KeepFree(2 * opt.SegmentBytes)
	put(t, l, string(record))
}

// TestBatchIsWrittenLaterIfTheDiskIsFull simulates a full copy-on-write file system.
func TestBatchIsWrittenLaterIfTheDiskIsFull(t *testing.T) {
	for _, direct := range []bool{true, false} {
		fs, opt := newCrashFS(direct), smallOptions("mem")
		opt.FS, fs.copyOnWrite = fs, true
		l, _ := start(t, "mem", opt)
		put(t, l, "a")
		fs.setFull(true)
		for _, record := range []string{"b", "c"} {
			_, err := l.Append([]byte(record))
			require.NoError(t, err)
			to, err := l.Sync()
			require.ErrorIs(t, err, ErrNoRoom)
			require.EqualValues(t, 1, to)
		}
		fs.setFull(false)
		to, err := l.Sync()
		require.NoError(t, err)
		require.EqualValues(t, 3, to)
		require.NoError(t, l.Close())
		_, got := start(t, "mem", opt)
		require.Equal(t, []string{"a", "b", "c"}, got)
	}
}

func TestFreeSpaceIsUnknownIfStatfsIsImplausible(t *testing.T) {
	for _, c := range []struct {
		all, free             uint64
		available, size, want int64
	}{
		{100, 50, 40, 4096, 40 * 4096},
		{100, 5, 0, 4096, 0},
		{100, 5, -3, 4096, 0}, // as on FreeBSD
		{100, 50, 60, 4096, 50 * 4096},
		{0, 0, 0, 4096, -1},
		{100, 101, 1, 4096, -1},
		{100, 50, 50, 0, -1},
		{math.MaxUint64, math.MaxUint64, math.MaxInt64, 4096, -1},
	} {
		got, err := freeBytesFromBlockCounts(c.all, c.free, c.available, c.size)
		if c.want < 0 {
			require.Error(t, err, "%+v", c)
			continue
		}
		require.NoError(t, err)
		require.Equal(t, c.want, got, "%+v", c)
	}
}

func TestSmallDiskHasSmallSegments(t *testing.T) {
	for _, c := range []struct{ disk, segment int64 }{
		{0, 64 << 20}, {64 << 20, 8 << 20}, {300 << 20, 9 << 20}, {1 << 30, 32 << 20},
		{2 << 30, 64 << 20}, {1 << 40, 64 << 20},
	} {
		require.Equal(t, c.segment, segmentBytesForDiskSize(c.disk), "%d", c.disk)
	}
	require.NotZero(t, SegmentBytesFor(filepath.Join(t.TempDir(), "not", "there", "yet")))
}
