package disk

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/datafile"
)

func summaryOptions(fs FS) Options {
	opt := crashOptions(fs, 1)
	opt.SegmentBytes = 8 * blockBytes
	return opt
}

// surveyDamage opens a directory that may be damaged, and returns its readable records and its
// gaps.
func surveyDamage(t testing.TB, fs FS) (l *Log, records []uint64, gaps [][2]uint64) {
	l, err := Open("mem", summaryOptions(fs))
	require.NoError(t, err)
	require.NoError(t, l.ReplayWithGaps(nil, func(g Gap) error {
		gaps = append(gaps, [2]uint64{g.First, g.Next})
		return nil
	}, func(lsn uint64, _ []byte) error {
		records = append(records, lsn)
		return nil
	}))
	return l, records, gaps
}

// tenthOfBlockBytes is the size of a record of which ten almost fill a block.
const tenthOfBlockBytes = 409 - frameHeaderBytes

// writeWithTrailers syncs n records one by one, as a caller that keeps its trailer up to date.
func writeWithTrailers(t testing.TB, l *Log, n int) {
	for range n {
		l.SetTrailer(Summary{l.Status().Durable, []byte("trailer")})
		put(t, l, strings.Repeat("x", tenthOfBlockBytes))
	}
}

// partlySummarizedLog returns a directory with n records, whose summary covers only the first of
// them.
func partlySummarizedLog(t testing.TB, covered, n int) *crashFS {
	fs := newCrashFS(true)
	l, _, _ := surveyDamage(t, fs)
	writeWithTrailers(t, l, covered)
	require.NoError(t, l.WriteSummary(Summary{uint64(covered), []byte("summary")}))
	writeWithTrailers(t, l, n-covered)
	return fs.kill()
}

func (c *crashFS) segmentBlock(seq uint64, i int) []byte {
	return c.names[segmentName(seq)].visible[i*blockBytes:][:blockBytes]
}

func TestLostLogTailIsDetectedFromTheSummaryFile(t *testing.T) {
	fs := partlySummarizedLog(t, 9, 9)
	clear(fs.names[segmentName(1)].visible[blockBytes:])
	l, records, gaps := surveyDamage(t, fs)
	require.Empty(t, records)
	require.Equal(t, [][2]uint64{{1, 10}}, gaps)

	// The damaged file stays as it is, and the numbers of the lost records are not used again.
	before := slices.Clone(fs.names[segmentName(1)].visible)
	writeWithTrailers(t, l, 1)
	require.Equal(t, before, fs.names[segmentName(1)].visible)
	_, records, _ = surveyDamage(t, fs.kill())
	require.Equal(t, []uint64{10}, records)
}

func TestRecordsInAZeroedLastBlockAreReportedAsLost(t *testing.T) {
	fs := partlySummarizedLog(t, 0, 9)
	clear(fs.segmentBlock(1, 1))
	l, _, gaps := surveyDamage(t, fs)
	require.Equal(t, [][2]uint64{{1, 9}}, gaps)
	file, trailer := l.Summaries()
	require.Equal(t, Summary{0, []byte("summary")}, file)
	require.Equal(t, Summary{8, []byte("trailer")}, trailer)
}

// A misdirected write copies the last block to another place, and the log then keeps growing.
func TestMisdirectedWriteOfTheLastBlockDoesNotShortenTheLog(t *testing.T) {
	for before := 12; before <= 35; before++ {
		if before%10 == 1 {
			continue // the last record begins in the previous block, so the copy could destroy it
		}
		for target := 1; target <= 5; target++ {
			for after := range 4 {
				fs := newCrashFS(true)
				l, _, _ := surveyDamage(t, fs)
				writeWithTrailers(t, l, before)
				copy(fs.segmentBlock(1, target), fs.segmentBlock(1, 1+(before-1)/10))
				writeWithTrailers(t, l, after)
				l, _, _ = surveyDamage(t, fs.kill())
				require.EqualValues(t, before+after, l.Status().Durable,
					"copied to block %d after %d records", target, before)
			}
		}
	}
}

func TestLogUsesTheNewestIntactCopyOfItsSummaryFile(t *testing.T) {
	for _, name := range datafile.Summaries {
		fs := partlySummarizedLog(t, 1, 2)
		outdated := slices.Clone(fs.names[name].visible)
		l, _, _ := surveyDamage(t, fs)
		want := Summary{2, []byte("newer")}
		require.NoError(t, l.WriteSummary(want))
		versions := [][]byte{outdated}
		for at := range 100 {
			flipped := slices.Clone(fs.names[name].visible)
			flipped[at] ^= 4
			versions = append(versions, flipped)
		}
		for _, fs.names[name].visible = range versions {
			l, _, _ := surveyDamage(t, fs)
			got, _ := l.Summaries()
			require.Equal(t, want, got)
		}
	}
}

func TestDirectoryWithOnlyLogSummaryFilesReportsItsRecordsAsLost(t *testing.T) {
	fs := partlySummarizedLog(t, 9, 9)
	delete(fs.names, datafile.Manifest)
	delete(fs.names, segmentName(1))
	_, _, gaps := surveyDamage(t, fs)
	require.Equal(t, [][2]uint64{{1, 10}}, gaps)
}

func TestBatchTrailerWithTheWrongChecksumSaltIsIgnored(t *testing.T) {
	fs := partlySummarizedLog(t, 0, 1)
	encodeBatchTrailer(fs.segmentBlock(1, 4), 12345, Summary{99, []byte("forged without the salt")})
	_, _, gaps := surveyDamage(t, fs)
	require.Empty(t, gaps)
}

func TestNewSegmentWithALostHeaderIsReadUsingTheLogSummaryFile(t *testing.T) {
	fs := partlySummarizedLog(t, 1, 65)
	clear(fs.segmentBlock(2, 0))
	l, records, gaps := surveyDamage(t, fs)
	require.Len(t, records, 65)
	require.Empty(t, gaps)
	require.ErrorContains(t, l.Skipped(), segmentName(2))
}

func TestOpenFailsIfTheNewestSegmentAndLogSummaryFilesAreMissing(t *testing.T) {
	fs := partlySummarizedLog(t, 65, 65)
	for _, name := range []string{segmentName(2), datafile.Summaries[0], datafile.Summaries[1]} {
		delete(fs.names, name)
	}
	_, err := Open("mem", summaryOptions(fs))
	require.ErrorAs(t, err, new(*CorruptError))
}

func TestUnknownSegmentWithoutAHeaderIsReportedAndQuarantined(t *testing.T) {
	fs := partlySummarizedLog(t, 1, 1)
	require.NoError(t, replaceFile(fs, segmentName(2), []byte("unknown")))
	l, _, _ := surveyDamage(t, fs)
	require.ErrorContains(t, l.Status().LostEnd, segmentName(2))
	require.Contains(t, fs.names, segmentName(2))
	_, err := l.Roll()
	require.NoError(t, err)
	require.Contains(t, fs.names, datafile.DamagedPrefix+segmentName(2))
}

func TestOpenFailsIfTheSummaryLacksBothOfTheLastTwoDamagedSegments(t *testing.T) {
	older := partlySummarizedLog(t, 1, 1)
	fs := older.clone()
	l, _, _ := surveyDamage(t, fs)
	writeWithTrailers(t, l, 64)
	fs = fs.kill()
	for _, name := range datafile.Summaries {
		fs.names[name] = older.names[name]
	}
	clear(fs.segmentBlock(2, 0))
	require.NoError(t, replaceFile(fs, segmentName(3), []byte("unknown")))

	_, err := Open("mem", summaryOptions(fs))
	require.ErrorAs(t, err, new(*CorruptError))
}

// badBlockFS is a directory in which one block of the first segment cannot be read.
type badBlockFS struct {
	FS
	offset int64
}

type badBlockFile struct {
	File
	offset int64
}

func (b badBlockFS) Open(name string) (File, error) {
	f, err := b.FS.Open(name)
	if err == nil && name == segmentName(1) {
		f = badBlockFile{f, b.offset}
	}
	return f, err
}

func (f badBlockFile) ReadAt(b []byte, at int64) (int, error) {
	if at <= f.offset && f.offset < at+int64(len(b)) {
		return 0, syscall.EIO
	}
	return f.File.ReadAt(b, at)
}

func TestZeroedUnreadableOrOverwrittenBlockLosesOnlyItsRecords(t *testing.T) {
	for name, damage := range map[string]func(*crashFS) FS{
		"zeros":        func(fs *crashFS) FS { clear(fs.segmentBlock(1, 2)); return fs },
		"a read error": func(fs *crashFS) FS { return badBlockFS{fs, 2 * blockBytes} },
		"block 1": func(fs *crashFS) FS {
			copy(fs.segmentBlock(1, 2), fs.segmentBlock(1, 1))
			return fs
		},
		"block 4": func(fs *crashFS) FS {
			copy(fs.segmentBlock(1, 2), fs.segmentBlock(1, 4))
			return fs
		},
	} {
		l, records, gaps := surveyDamage(t, damage(partlySummarizedLog(t, 45, 45)))
		require.Equal(t, [][2]uint64{{11, 22}}, gaps, name)
		reader := l.NewReader()
		for _, lsn := range records {
			_, err := reader.Read(lsn)
			require.NoError(t, err, name)
		}
	}
	l, records, _ := surveyDamage(t, badBlockFS{partlySummarizedLog(t, 9, 9), 5 * blockBytes})
	require.Len(t, records, 9)
	require.NoError(t, l.Skipped(), "an unused block holds nothing")
}

func TestPowerFailureIsNeverReportedAsCorruption(t *testing.T) {
	testenv.Slow(t)
	testenv.NoRace(t)
	rng := rand.New(rand.NewPCG(1, 2))
	tear := func(rng *rand.Rand, old, new []byte) {
		copy(old, new[:rng.IntN(min(len(new), 200)+1)])
	}
	for step := range 400 {
		fs, acknowledged, summarized := newCrashFS(step%2 == 0), uint64(0), false
		for range 3 { // a second failure must not tear the copy that the first has left
			fs.failAtStep = fs.steps + 1 + rng.IntN(step+1)
			l, err := Open("mem", summaryOptions(fs))
			if err == nil {
				err = l.Replay(nil, func(uint64, []byte) error { return nil })
			}
			if !fs.failed {
				require.NoError(t, err)
				require.NoError(t, l.Skipped())
				require.GreaterOrEqual(t, l.Status().Durable, acknowledged)
				file, _ := l.Summaries()
				require.True(t, !summarized || file.Data != nil)
			}
			for !fs.failed {
				s := Summary{l.Status().Durable, fmt.Append(nil, rng.Uint64())}
				l.SetTrailer(s)
				summarized = l.WriteSummary(s) == nil || summarized
				_, _ = l.Append(make([]byte, 1+rng.IntN(5000)))
				durable, _ := l.Sync()
				acknowledged = max(acknowledged, durable)
			}
			fs = fs.crash(rng, tear)
		}
	}
}

// A program that ignores the summary reads only the first format, and so refuses a damaged log.
func TestLogMarkedAsDamagedHasAnotherFormatUntilItIsRepaired(t *testing.T) {
	fs := partlySummarizedLog(t, 1, 1)
	for _, damaged := range []bool{true, false} {
		l, records, _ := surveyDamage(t, fs)
		require.Equal(t, []uint64{1}, records)
		require.NoError(t, l.MarkDamaged(damaged))

		stored := string(fs.names[datafile.Manifest].visible)
		err := CheckVersion(datafile.Manifest, stored, manifestFormat)
		if damaged {
			require.ErrorAs(t, err, new(*VersionError))
		} else {
			require.NoError(t, err)
		}
	}
}

func TestHeaderCheckDetectsFilesDeletedWhileTheLogIsOpen(t *testing.T) {
	for _, name := range []string{segmentName(1), datafile.Manifest,
		datafile.Summaries[0], datafile.Summaries[1]} {
		fs := partlySummarizedLog(t, 1, 1)
		l, _, _ := surveyDamage(t, fs)
		require.NoError(t, l.WriteSummary(Summary{1, []byte("summary")}))
		require.NoError(t, l.CheckHeads())
		require.NoError(t, fs.Remove(name))
		require.ErrorContains(t, l.CheckHeads(), name)
		_, err := l.NewReader().Read(1)
		require.Equal(t, name == segmentName(1), err != nil)
	}
}

func TestDamagedSegmentsAndSnapshotsAreQuarantined(t *testing.T) {
	fs := partlySummarizedLog(t, 9, 9)
	clear(fs.segmentBlock(1, 1))
	l, _, _ := surveyDamage(t, fs)
	s := l.Snapshots()
	require.NoError(t, writeSnapshot(s, 7))
	fs.names[SnapshotName(7)].visible[100]++
	_, err := readSnapshot(s, 7)
	require.Error(t, err)

	require.NoError(t, writeSnapshot(s, 7))
	first, err := l.Roll()
	require.NoError(t, err)
	require.NoError(t, l.Release(first))
	quarantined := []string{datafile.DamagedPrefix + segmentName(1), datafile.DamagedPrefix + SnapshotName(7)}
	names, _ := fs.List()
	require.Subset(t, names, quarantined)
	require.NoError(t, l.RemoveDamaged())
	left, _ := fs.List()
	require.Len(t, left, len(names)-len(quarantined))
}

func TestDamagedSnapshotIsKeptUntilItsReplacementIsVerified(t *testing.T) {
	fs := partlySummarizedLog(t, 1, 1)
	l, _, _ := surveyDamage(t, fs)
	s := l.Snapshots()
	require.NoError(t, writeSnapshot(s, 7))
	old := fs.names[SnapshotName(7)]
	old.visible[100]++
	_, err := readSnapshot(s, 7)
	require.Error(t, err)

	w, err := s.Create(7)
	require.NoError(t, err)
	fs.names[datafile.TempSnapshot].visible[0]++
	require.ErrorAs(t, w.Commit(), new(*CorruptError))
	require.Same(t, old, fs.names[SnapshotName(7)])
}

func TestReadingADamagedPartOfASnapshotFails(t *testing.T) {
	// The sizes put the end of the file on either side of the start of a chunk.
	const three = 3 * snapshotChunkBytes
	for _, size := range []int{10, three - 9, three - 1, three, three + 1} {
		fs := newCrashFS(true)
		s := SnapshotsIn(fs)
		w, err := s.Create(1)
		require.NoError(t, err)
		_, _ = w.Write(make([]byte, size))
		require.NoError(t, w.Commit())
		file := fs.names[SnapshotName(1)]
		send := func(piece int) (sent []byte, err error) {
			for b, n := make([]byte, piece), 1; n > 0 && err == nil; sent = append(sent, b[:n]...) {
				n, _, err = s.Piece(1, int64(len(sent)), b)
			}
			return sent, err
		}
		whole := slices.Clone(file.visible)
		for _, piece := range []int{len(whole) - 3, 50_000} {
			sent, err := send(piece)
			require.NoError(t, err)
			require.Equal(t, whole, sent)
			end := len(whole)
			for _, at := range []int{0, snapshotHeaderBytes, end / 2, end - 17, end - 1} {
				file.visible[at] ^= 1
				sent, err := send(piece)
				require.ErrorAs(t, err, new(*CorruptError))
				require.LessOrEqual(t, len(sent), at)
				file.visible = slices.Clone(whole[:at])
				_, err = send(piece)
				require.ErrorAs(t, err, new(*CorruptError))
				file.visible = slices.Clone(whole)
			}
		}
	}
}

func FuzzSummaryAndTrailerAreRefusedOrRoundTrip(f *testing.F) {
	fs := partlySummarizedLog(f, 1, 2)
	f.Add(fs.names[datafile.Summaries[0]].visible)
	trailer := make([]byte, blockBytes)
	encodeBatchTrailer(trailer, 1, Summary{2, []byte("data")})
	f.Add(trailer)
	f.Fuzz(func(t *testing.T, b []byte) {
		if s := parseSummaryFile(b); s != nil {
			require.Equal(t, s, parseSummaryFile(s.encode()))
		}
		if s := decodeBatchTrailer(b, 1); s.LSN != 0 {
			again := make([]byte, blockBytes)
			encodeBatchTrailer(again, 1, s)
			require.Equal(t, s, decodeBatchTrailer(again, 1))
		}
	})
}

func TestTrimmedSegmentLeftInADamagedLogIsQuarantined(t *testing.T) {
	for name, putBack := range map[string][]string{
		"an earlier copy of the log beside a newer summary": {segmentName(1), datafile.Manifest},
		"a crash while a repair releases the segment":       {segmentName(1)},
	} {
		fs := partlySummarizedLog(t, 65, 65)
		earlier := map[string][]byte{}
		for _, file := range putBack {
			earlier[file] = slices.Clone(fs.names[file].visible)
		}
		l, _, _ := surveyDamage(t, fs)
		require.NoError(t, l.MarkDamaged(true))
		require.NoError(t, l.Release(65))
		require.NoError(t, l.WriteSummary(Summary{65, []byte("newer")}))
		for file, b := range earlier {
			require.NoError(t, replaceFile(fs, file, b))
		}
		surveyDamage(t, fs)
		require.Contains(t, fs.names, datafile.DamagedPrefix+segmentName(1), name)
	}
}

func TestSpareSegmentLosesItsStaleHeaderBeforeReuse(t *testing.T) {
	fs := partlySummarizedLog(t, 1, 1)
	l, _, _ := surveyDamage(t, fs)
	abandoned, err := l.newSegment(2, 2)
	require.NoError(t, err)
	require.NoError(t, fs.Rename(abandoned.name, datafile.SpareSegment)) // as if a crash had come first

	l, _, _ = surveyDamage(t, fs.kill())
	s := &segment{seq: 2, size: abandoned.size}
	name, err := l.openBlankSegmentFile(s)
	require.NoError(t, err)
	require.Equal(t, datafile.SpareSegment, name)
	_, err = s.readHeader()
	require.Error(t, err, "if the new header is lost, the old one must not pass for it")
}
