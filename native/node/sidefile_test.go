package node

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/storage"
	"github.com/synodlab/synod/native/internal/revtime"
)

func TestSideFilesOfVersion1AreReadAndTheirDamageIsDetected(t *testing.T) {
	checkSideFile(t, "testdata/HISTORY-1", []revisionAge{{7, 3e9}, {90, 1e9}})
	checkSideFile(t, "testdata/REVISION-TIMES-1", revtime.Marks{
		{Revision: 7, Seen: 1_800_000_000, Newest: 1_799_999_997},
		{Revision: 9, Seen: 1_800_000_060}})
	checkSideFile(t, "testdata/ALARM-1", slotRange{5, 9})
	checkSideFile(t, "testdata/PROBATION-1", 90)
	checkSideFile(t, "testdata/RECENCY-1", storage.Recency{UnixMilli: 1772460451000, Slot: 48})
	checkSideFile(t, "testdata/RIVAL-1", storage.Rival{Node: 2, Cluster: "0700000000000000"})
}

func checkSideFile[T any](t *testing.T, name string, want T) {
	b, err := os.ReadFile(name)
	require.NoError(t, err)
	require.Equal(t, b, storage.EncodeFacts([16]byte{1}, want))
	got, err := storage.DecodeFacts[T]([16]byte{1}, b)
	require.NoError(t, err)
	require.Equal(t, want, got)
	for bit := range 8 * len(b) {
		damaged := slices.Clone(b)
		damaged[bit/8] ^= 1 << (bit % 8)
		// JSON ignores the case of names, so some flips are harmless.
		if got, err := storage.DecodeFacts[T]([16]byte{1}, damaged); err == nil {
			require.Equal(t, want, got)
		}
	}
}

func FuzzHistoryFileNeverCompactsNewRevisions(f *testing.F) {
	f.Add(storage.EncodeFacts([16]byte{}, []revisionAge{{7, 3e9}}), int64(90), int64(2e9))
	f.Fuzz(func(t *testing.T, b []byte, revision, age int64) {
		ages, _ := storage.DecodeFacts[[]revisionAge]([16]byte{}, b)
		s := newCompactionSchedule(&Config{KeepFor: time.Second}, 0)
		s.resume(0, append(ages, revisionAge{revision, age}), 50)
		require.LessOrEqual(t, s.dueRevision(1, 100, true), int64(50))
	})
}

func TestFailedChangeOfASmallFileIsRepeated(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, nil)
	path := func(name string) string { return filepath.Join(c.dir(1), name) }
	// A folder that is not empty can be neither removed nor replaced.
	block := func(name string) { require.NoError(t, os.MkdirAll(path(name+"/x"), 0o700)) }
	// The first start would rename the obstacle.
	c.start(1)
	c.stop(1)
	require.NoError(t, os.Remove(path(datafile.Writers)))
	block(datafile.Writers)
	c.start(1)
	require.NoError(t, os.Remove(path(datafile.Incomplete)))
	block(datafile.Incomplete)
	c.start(2)
	c.awaitLog(1, "file="+datafile.Incomplete)

	require.NoError(t, os.Remove(path(datafile.Incomplete+"/x")))
	require.NoError(t, os.RemoveAll(path(datafile.Writers)))
	c.eventually("both files to be right", func() bool {
		_, err := os.Stat(path(datafile.Incomplete))
		writers, _ := os.ReadFile(path(datafile.Writers))
		return os.IsNotExist(err) && storage.CheckWriters(writers) == nil
	})
}
