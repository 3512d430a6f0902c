package disk_test

import (
	"bytes"
	"errors"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

func TestPassingReadErrorsDuringAReplayLoseNoRecord(t *testing.T) {
	replay := func(l *disk.Log) (records int, err error) {
		defer l.Close()
		err = l.ReplayWithGaps(nil, func(disk.Gap) error { return nil },
			func(uint64, []byte) error { records++; return nil })
		return records, err
	}
	written := memfs.New(4 << 20)
	l := openOnDisk(t, written)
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
			l := openOnDisk(t, d)
			d.FailNextReads(after, count)
			if records, err := replay(l); err == nil {
				require.Equal(t, 5, records, "%d errors after %d reads", count, after)
			}
			d.FailNextReads(0, 0)
			records, err := replay(openOnDisk(t, d))
			require.NoError(t, err)
			require.Equal(t, 5, records, "the start after %d errors after %d reads", count, after)
		}
	}
}

func TestBadBlocksAtTheEndFailAReplayOnlyIfTheEndIsUnknown(t *testing.T) {
	// Each of the three records is one batch. They are in blocks 1 to 3, and the trailer is in 4.
	for name, c := range map[string]struct {
		bad        []int64
		summarized uint64
		fails      bool
	}{
		"the last block":                   {[]int64{3}, 1, false},
		"the last block and an unused one": {[]int64{3, 9}, 1, false},
		"two blocks in the middle":         {[]int64{1, 2}, 1, false},
		"two blocks that are summarized":   {[]int64{2, 3}, 3, false},
		"two blocks with a newer batch":    {[]int64{2, 3}, 2, true},
		"the last block and the trailer":   {[]int64{3, 4}, 3, true},
	} {
		d := memfs.New(4 << 20)
		l := openOnDisk(t, d)
		require.NoError(t, l.Replay(nil, nil))
		for i, size := range []int{4076, 4076, 100} {
			l.SetTrailer(disk.Summary{LSN: uint64(i), Data: []byte("trailer")})
			_, err := l.Append(bytes.Repeat([]byte("x"), size))
			require.NoError(t, err)
			_, err = l.Sync()
			require.NoError(t, err)
		}
		require.NoError(t, l.WriteSummary(disk.Summary{LSN: c.summarized, Data: []byte("file")}))
		require.NoError(t, l.Close())
		for _, block := range c.bad {
			d.FailReads("log-00000001", block*memfs.BlockBytes)
		}

		l = openOnDisk(t, d)
		err := l.ReplayWithGaps(nil, func(disk.Gap) error { return nil },
			func(uint64, []byte) error { return nil })
		if !c.fails {
			require.NoError(t, err, name)
			continue
		}
		require.IsType(t, &disk.CorruptError{}, err, name)
		_, err = l.Append([]byte("x"))
		require.ErrorIs(t, err, disk.ErrNotReplayed, name)
		_, err = l.NewReader().Read(1)
		require.NoError(t, err, "a rescue reads what is left")
	}
}

func TestUnreadableManifestDoesNotMakeReleasedSegmentsCountAsLost(t *testing.T) {
	// The process dies before each step of the release in turn, and finally not at all.
	for step, died := 1, true; died; step++ {
		d := memfs.New(4 << 20)
		process := d.Mount()
		l, err := openLogIn(process)
		require.NoError(t, err)
		first := fillTwoSegments(t, l)
		died = false
		process.KillAt(step, func() { died = true })
		err = l.Release(first)
		require.True(t, died || err == nil, err)
		process.Kill()

		d = d.Copy()
		d.FailCalls(func(c memfs.Call) bool { return c.File == "DISK" })
		l = openOnDisk(t, d)
		require.Contains(t, d.Names(), l.Segments()[0].Name, "step %d", step)
	}
}

func TestUnreadableSegmentThatNothingListsDoesNotCountAsEmpty(t *testing.T) {
	d := memfs.New(4 << 20)
	l := openOnDisk(t, d)
	fillTwoSegments(t, l)
	before := d.Copy()
	_, err := l.Roll()
	require.NoError(t, err)
	require.NoError(t, syncRecord(t, l))
	require.NoError(t, l.Close())
	// This is the result if a full disk refuses the updates of the manifest and the summary.
	for _, name := range before.Names() {
		if !strings.HasPrefix(name, "log-") {
			d.Replace(name, before.Stored(name))
		}
	}

	d.FailCalls(func(c memfs.Call) bool { return c.File == "log-00000003" && c.Method == "ReadAt" })
	_, err = openLogIn(d.Mount())
	require.ErrorAs(t, err, new(*disk.CorruptError))
}

func TestUnreadableSnapshotKeepsItsNameUntilItIsReplaced(t *testing.T) {
	d := memfs.New(4 << 20)
	l := openOnDisk(t, d)
	write := func() error {
		w, err := l.Snapshots().Create(7)
		require.NoError(t, err)
		return w.Commit()
	}
	require.NoError(t, write())
	d.FailCalls(func(c memfs.Call) bool {
		if c.File == disk.SnapshotName(7) {
			return c.Method == "ReadAt"
		}
		return c.File == "snapshot.new" && c.Method == "Rename"
	})
	_, err := l.Snapshots().Open(7)
	require.ErrorAs(t, err, new(*disk.CorruptError))
	l.NoteDamage(err)

	require.ErrorIs(t, write(), syscall.EIO)
	require.Contains(t, d.Names(), disk.SnapshotName(7))
}

// fillTwoSegments writes one record to each of two segments, and returns the second one's LSN.
func fillTwoSegments(t *testing.T, l *disk.Log) uint64 {
	require.NoError(t, l.Replay(nil, nil))
	require.NoError(t, syncRecord(t, l))
	require.NoError(t, l.WriteSummary(probeSummary))
	second, err := l.Roll()
	require.NoError(t, err)
	require.NoError(t, syncRecord(t, l))
	return second
}

func openOnDisk(t *testing.T, d *memfs.Disk) *disk.Log {
	l, err := openLogIn(d.Mount())
	require.NoError(t, err)
	return l
}

func openLogIn(dir disk.FS) (*disk.Log, error) {
	return disk.Open("d", disk.Options{FS: dir,
		SegmentBytes: 1 << 20, BatchBytes: 384 << 10,
		Header: func(b []byte) []byte { return append(b, 'h') }})
}

// failEachCall runs an operation once for each of its calls that can return the error, on a log
// with two segments, and makes that call fail.
func failEachCall(t *testing.T, errno syscall.Errno, run func(l *disk.Log, second uint64) error,
	check func(l *disk.Log, failed memfs.Call, err error)) {
	for number := 1; ; number++ {
		d := memfs.New(8 << 20)
		l := openOnDisk(t, d)
		second := fillTwoSegments(t, l)
		var failed memfs.Call
		count := 0
		d.FailCallsWith(errno, func(c memfs.Call) bool {
			if !c.CanReturn(errno) {
				return false
			}
			count++
			if count == number {
				failed = c
			}
			return count == number
		})
		err := run(l, second)
		d.FailCalls(nil)
		if count < number {
			return
		}
		check(l, failed, err)
	}
}

func TestErrNoRoomAlwaysMeansThatTheLogStillWorks(t *testing.T) {
	rollAndRelease := func(l *disk.Log, second uint64) error {
		if _, err := l.Roll(); err != nil {
			return err
		}
		return l.Release(second)
	}
	for _, errno := range []syscall.Errno{syscall.ENOSPC, syscall.EACCES, syscall.EMFILE} {
		failEachCall(t, errno, rollAndRelease, func(l *disk.Log, failed memfs.Call, err error) {
			if errors.Is(err, disk.ErrNoRoom) {
				require.NotErrorIs(t, err, disk.ErrDead, "%v: %v", errno, failed)
				require.NoError(t, syncRecord(t, l), "%v: %v", errno, failed)
			}
		})
	}
}

func TestSnapshotIsNotCommittedUnlessEveryChangeSucceeds(t *testing.T) {
	write := func(l *disk.Log, _ uint64) error {
		w, err := l.Snapshots().Create(7)
		if err != nil {
			return err
		}
		return w.Commit()
	}
	var methods []string
	failEachCall(t, syscall.EIO, write, func(l *disk.Log, failed memfs.Call, err error) {
		if !failed.IsChange() {
			return
		}
		methods = append(methods, failed.Method)
		require.ErrorIs(t, err, syscall.EIO, failed)

		// Only the sync of the directory follows the rename.
		numbers, err := l.Snapshots().List()
		require.NoError(t, err)
		require.Equal(t, failed.Method == "SyncDir", len(numbers) > 0, failed)
	})
	require.Subset(t, methods, []string{"WriteAt", "Sync", "Rename", "SyncDir"})
}
