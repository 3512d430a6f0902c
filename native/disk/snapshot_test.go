package disk

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// snapshotBody returns the contents of the snapshot with the given number, which span more than one
// chunk.
func snapshotBody(number uint64) []byte {
	b := make([]byte, snapshotChunkBytes+int(number%7)*1000+1)
	rng := rand.New(rand.NewPCG(number, 3))
	for i := range b {
		b[i] = byte(rng.Uint32())
	}
	return b
}

func writeSnapshot(s *Snapshots, number uint64) error {
	w, err := s.Create(number)
	if err != nil {
		return err
	}
	for b := snapshotBody(number); len(b) > 0; b = b[min(5000, len(b)):] {
		if _, err := w.Write(b[:min(5000, len(b))]); err != nil {
			return err
		}
	}
	return w.Commit()
}

func readSnapshot(s *Snapshots, number uint64) ([]byte, error) {
	r, err := s.Open(number)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

// cycleSnapshots writes snapshots until power fails. After each snapshot it truncates the log and
// removes all but the last two snapshots. It returns the number of the newest snapshot that is
// known to be committed, or the argument committed if it commits none.
func cycleSnapshots(t *testing.T, fs *crashFS, seed, from, committed uint64, m *logModel) uint64 {
	l, err := Open("mem", crashOptions(fs, seed))
	if fs.failed {
		return committed
	}
	require.NoError(t, err)
	if !m.verify(t, fs, l) {
		return committed
	}
	s := l.Snapshots()
	for n := from + 1; n <= from+4; n++ {
		for range 3 {
			rec := bytes.Repeat([]byte{byte(n)}, 2500)
			_, err := l.Append(rec)
			m.records = append(m.records, rec)
			if err != nil {
				return committed
			}
		}
		to, err := l.Sync()
		m.acked = max(m.acked, to)
		if err != nil {
			return committed
		}
		if writeSnapshot(s, n) != nil {
			return committed
		}
		committed = n
		if s.Keep(n, n-1) != nil {
			return committed
		}
		m.released = max(m.released, to-2)
		if l.Release(to-2) != nil {
			return committed
		}
	}
	require.NoError(t, l.Close())
	return committed
}

func TestCommittedSnapshotSurvivesPowerFailureAtEveryStep(t *testing.T) {
	testenv.NoRace(t)
	for name, tear := range tornWritePatterns {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for failAt := 0; ; failAt += 5 {
				rng := rand.New(rand.NewPCG(1, uint64(failAt)))
				fs, m := newCrashFS(failAt%2 == 0), &logModel{}
				fs.failAtStep = failAt
				committed := cycleSnapshots(t, fs, 1, 0, 0, m)
				if !fs.failed {
					return
				}
				if failAt%15 == 0 {
					fs = fs.kill()
				} else {
					fs = fs.crash(rng, tear)
				}
				requireIntactSnapshots(t, fs, committed)
				fs.failAtStep = rng.IntN(40) // cut the power again after the restart
				committed = cycleSnapshots(t, fs, 2, 10, committed, m)
				requireIntactSnapshots(t, fs.crash(rng, tear), committed)
			}
		})
	}
}

// requireIntactSnapshots checks that every snapshot with a final name can be read, and that the
// newest is no older than committed, the last one whose commit is known to have succeeded.
func requireIntactSnapshots(t *testing.T, fs *crashFS, committed uint64) {
	s := &Snapshots{fs: fs, writtenBytes: new(atomic.Int64)}
	all, err := s.List()
	require.NoError(t, err)
	for _, n := range all {
		b, err := readSnapshot(s, n)
		require.NoError(t, err)
		require.Equal(t, snapshotBody(n), b)
	}
	if committed > 0 {
		require.NotEmpty(t, all)
		require.GreaterOrEqual(t, all[0], committed)
	}
}

func TestSnapshotReceivedInPiecesIsValidOnlyWhenComplete(t *testing.T) {
	from := &Snapshots{fs: newCrashFS(false), writtenBytes: new(atomic.Int64)}
	to := &Snapshots{fs: newCrashFS(false), writtenBytes: new(atomic.Int64)}
	require.NoError(t, writeSnapshot(from, 5))
	part, err := to.Receive(5)
	require.NoError(t, err)
	piece := make([]byte, 10_000)
	var at int64
	for size := int64(1); at < size; {
		r, err := part.Open()
		if err == nil {
			_, err = io.Copy(io.Discard, r)
		}
		var damage *CorruptError
		require.ErrorAs(t, err, &damage, "what has come so far is not taken for the whole")
		var n int
		n, size, err = from.Piece(5, at, piece)
		require.NoError(t, err)
		_, err = part.WriteAt(piece[:n], at)
		require.NoError(t, err)
		at += int64(n)
	}
	require.NoError(t, part.Commit())
	b, err := readSnapshot(to, 5)
	require.NoError(t, err)
	require.Equal(t, snapshotBody(5), b)
	_, _, err = from.Piece(6, 0, piece)
	require.True(t, Missing(err))
	_, err = to.Open(6)
	require.True(t, Missing(err))
}

func TestRenamedOrModifiedSnapshotIsReportedAsCorrupt(t *testing.T) {
	fs := newCrashFS(false)
	s := &Snapshots{fs: fs, writtenBytes: new(atomic.Int64)}
	require.NoError(t, writeSnapshot(s, 5))
	good := fs.names[SnapshotName(5)]
	fs.names[SnapshotName(6)] = good
	_, err := readSnapshot(s, 6)
	require.ErrorContains(t, err, "snapshot 5 instead of 6")
	size := len(good.visible)
	for at := 0; at < size; at += 1 + size/100 {
		for what, view := range map[string][]byte{
			"changed": append(append(slices.Clone(good.visible[:at]), good.visible[at]^4),
				good.visible[at+1:]...),
			"cut": good.visible[:at],
		} {
			fs.names[SnapshotName(5)] = &inode{visible: view}
			_, err := readSnapshot(s, 5)
			var damage *CorruptError
			require.ErrorAs(t, err, &damage, fmt.Sprint(what, at))
			require.Equal(t, SnapshotName(5), damage.File)
			require.False(t, errors.Is(err, io.EOF))
		}
	}
}
