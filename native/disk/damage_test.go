package disk

import (
	"cmp"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/datafile"
)

// A logKind says what a directory holds besides its records.
type logKind string

const (
	withSummaries logKind = "with summaries"
	// withoutSummaries is a log of release 0.3 or earlier, or one whose summaries have been deleted.
	withoutSummaries logKind = "without summaries"
)

func forEachLogKind(t *testing.T, test func(*testing.T, logKind)) {
	for _, kind := range []logKind{withSummaries, withoutSummaries} {
		t.Run(string(kind), func(t *testing.T) { test(t, kind) })
	}
}

// newLog makes a directory with the given records. The seed determines its disk ID.
func (k logKind) newLog(t testing.TB, seed uint64, records ...string) *crashFS {
	fs := newCrashFS(true)
	l, _ := start(t, "mem", crashOptions(fs, seed))
	for _, record := range records {
		if k == withSummaries {
			l.SetTrailer(Summary{l.Status().Durable, []byte("trailer")})
		}
		put(t, l, record)
	}

	if k == withSummaries {
		require.NoError(t, l.WriteSummary(Summary{l.Status().Durable, []byte("summary")}))
	}
	require.NoError(t, l.Close())
	return fs
}

// nineRecordLog makes a directory with nine records in three segments.
func (k logKind) nineRecordLog(t testing.TB) *crashFS {
	fs := k.newLog(t, 1, longRecords(9)...)
	require.Contains(t, fs.names, segmentName(3))
	require.NotContains(t, fs.names, segmentName(4))
	return fs
}

// readAsNode reads a directory as a node does. It returns the records that are readable, and the
// damage, whether or not that has stopped the reading.
func readAsNode(fs FS) (records map[uint64]string, damage error) {
	l, err := Open("mem", crashOptions(fs, 2))
	if err != nil {
		return nil, err
	}
	defer l.Close()

	records = map[uint64]string{}
	err = l.ReplayWithGaps(nil, func(Gap) error { return nil }, func(lsn uint64, rec []byte) error {
		records[lsn] = string(rec)
		return nil
	})
	return records, cmp.Or(err, l.Skipped())
}

// requireDamage returns the damage that a node finds in a directory, and how many records it can
// still read. A caller that accepts no gaps must be refused.
func requireDamage(t *testing.T, fs *crashFS) (readable int, damage error) {
	t.Helper()
	l, err := Open("mem", crashOptions(fs.clone(), 2))
	if err == nil {
		defer l.Close()
		err = l.Replay(nil, func(uint64, []byte) error { return nil })
	}
	require.ErrorAs(t, err, new(*CorruptError))

	records, damage := readAsNode(fs)
	require.ErrorAs(t, damage, new(*CorruptError))
	return len(records), damage
}

// B-07: acknowledged records are never mistaken for a torn tail.
func TestDamageInsideTheLogIsReportedWithFileAndOffset(t *testing.T) {
	const first, each = blockBytes, frameHeaderBytes + 4000
	forEachLogKind(t, func(t *testing.T, kind logKind) {
		for name, offset := range map[string]int64{
			segmentName(1): first + 50,          // in a sealed segment
			segmentName(2): first + 2*each + 50, // its last record
			segmentName(3): first + each + 50,   // in the last segment, before a later batch
		} {
			fs := kind.nineRecordLog(t)
			fs.names[name].visible[offset] ^= 0x40
			readable, err := requireDamage(t, fs)
			require.Equal(t, 8, readable)

			var damage *CorruptError
			require.ErrorAs(t, err, &damage)
			require.Equal(t, name, damage.File)
			require.Equal(t, offset-50, damage.Offset)
			require.ErrorContains(t, err, "must not vote")
			require.ErrorContains(t, err, "synod member replace")
		}
	})
}

func TestZeroedBlockInsideTheLogIsReported(t *testing.T) {
	for kind, proof := range map[logKind]string{
		withSummaries:    "the log was durable up to record 9",
		withoutSummaries: "record 9 at byte",
	} {
		fs := kind.nineRecordLog(t)
		clear(fs.segmentBlock(3, 1))
		_, err := requireDamage(t, fs)
		require.ErrorContains(t, err, "record 7 cannot be read, but "+proof)
	}
}

func TestMissingFileIsReported(t *testing.T) {
	forEachLogKind(t, func(t *testing.T, kind logKind) {
		for name, want := range map[string]string{
			segmentName(1):    "log-00000001, byte 0: missing, but DISK lists segments 1 to 3",
			segmentName(2):    "log-00000002, byte 0: missing",
			segmentName(3):    "log-00000003, byte 0: missing",
			datafile.Manifest: "DISK, byte 0: missing, but the directory has 3 segments",
		} {
			fs := kind.nineRecordLog(t)
			delete(fs.names, name)
			_, err := requireDamage(t, fs)
			require.ErrorContains(t, err, want)
		}

		fs := kind.nineRecordLog(t)
		for seq := range uint64(3) {
			delete(fs.names, segmentName(seq+1))
		}
		_, err := requireDamage(t, fs)
		require.ErrorContains(t, err, "missing", "a directory that lost its log is not a new one")
	})
}

func TestSegmentWithRecordsButNoManifestIsNotANewLog(t *testing.T) {
	forEachLogKind(t, func(t *testing.T, kind logKind) {
		fs := kind.newLog(t, 1, "one")
		delete(fs.names, datafile.Manifest)
		readable, err := requireDamage(t, fs)
		require.ErrorContains(t, err, "DISK, byte 0: missing, but the directory has 1 segments")
		require.Equal(t, 1, readable)
	})
}

func TestMisplacedSegmentIsReported(t *testing.T) {
	forEachLogKind(t, func(t *testing.T, kind logKind) {
		fs := kind.nineRecordLog(t)
		other := kind.newLog(t, 77, longRecords(9)...)
		fs.names[segmentName(2)] = other.names[segmentName(2)]
		readable, err := requireDamage(t, fs)
		require.ErrorContains(t, err, "log-00000002, byte 8: belongs to disk")
		require.Equal(t, 6, readable)
		require.Contains(t, fs.names, datafile.ForeignPrefix+segmentName(2))

		fs = kind.nineRecordLog(t)
		fs.names[segmentName(2)] = fs.names[segmentName(1)]
		readable, err = requireDamage(t, fs)
		require.ErrorContains(t, err, "byte 24: the header belongs to segment 1")
		require.Equal(t, 6, readable)

		// The manifest could be out of date, so the end of the log is unknown.
		fs = kind.nineRecordLog(t)
		fs.names[segmentName(8)] = fs.names[segmentName(1)]
		_, err = requireDamage(t, fs)
		require.ErrorContains(t, err, "log-00000008, byte 24: the header belongs to segment 1")
	})
}

func TestTruncatedSegmentIsReported(t *testing.T) {
	forEachLogKind(t, func(t *testing.T, kind logKind) {
		for _, n := range []int{0, 1, 100, blockBytes - 1, blockBytes, 2 * blockBytes} {
			fs := kind.nineRecordLog(t)
			node := fs.names[segmentName(2)]
			node.visible = node.visible[:n]
			readable, _ := requireDamage(t, fs)
			require.GreaterOrEqual(t, readable, 6, "the other segments are intact")
		}
	})

	dir := t.TempDir() // repeat on real files, where direct reads need whole blocks
	l, _ := start(t, dir, smallOptions(dir))
	put(t, l, "one")
	require.NoError(t, l.Close())
	require.NoError(t, os.Truncate(filepath.Join(dir, segmentName(1)), 5000))
	l, err := Open(dir, smallOptions(dir))
	require.NoError(t, err)
	defer l.Close()
	require.ErrorAs(t, l.Skipped(), new(*CorruptError))
}

// Releases before 0.4 wrote no summaries, and filled the block that a trailer now needs.
func TestSegmentWithoutRoomForATrailerIsReadWhole(t *testing.T) {
	want := longRecords(5)
	fs := withoutSummaries.newLog(t, 1, want[:3]...)
	l, _ := start(t, "mem", crashOptions(fs, 2))
	require.NoError(t, l.Close())
	const each = frameHeaderBytes + 4000
	lastFrame := fs.names[segmentName(1)].visible[blockBytes+3*each:][:each]
	encodeFrame(lastFrame, l.segments[0].crcSalt, 4, 0, []byte(want[3]))

	l, got := start(t, "mem", crashOptions(fs, 3))
	require.Equal(t, want[:4], got)
	l.SetTrailer(Summary{4, []byte("trailer")})
	put(t, l, want[4])
	require.NoError(t, l.Close())

	_, got = start(t, "mem", crashOptions(fs, 4))
	require.Equal(t, want, got)
}

// A misdirected write can put a record with a valid checksum at the wrong offset of its own
// segment. Replay must ignore that record.
func TestValidRecordAtTheWrongOffsetIsNotRead(t *testing.T) {
	fs := newCrashFS(true)
	l, _ := start(t, "mem", crashOptions(fs, 1))
	put(t, l, "one", "two")
	const each = frameHeaderBytes + 3
	view := fs.names[segmentName(1)].visible[blockBytes:]
	copy(view[2*each:3*each], view[:each])
	records, err := readAsNode(fs)
	require.NoError(t, err)
	require.Len(t, records, 2)
}

func TestBlockPaddingIsZero(t *testing.T) {
	fs := newCrashFS(true)
	l, _ := start(t, "mem", crashOptions(fs, 1))
	put(t, l, longRecords(1)[0], longRecords(1)[0][:200], "three")
	end := blockBytes + 4000 + 200 + 5 + 3*frameHeaderBytes
	for _, b := range fs.names[segmentName(1)].visible[end:roundUpToBlock(end)] {
		require.Zero(t, b)
	}
}

// requireRecordsOrDamage checks a changed copy of nineRecordLog. No record may be wrong, and none
// may be missing unless damage is reported. It returns the results of readAsNode.
func (k logKind) requireRecordsOrDamage(t *testing.T, fs FS) (map[uint64]string, error) {
	t.Helper()
	written := longRecords(9)
	records, err := readAsNode(fs)
	for lsn, record := range records {
		require.LessOrEqual(t, lsn, uint64(len(written)))
		require.Equal(t, written[lsn-1], record)
	}

	// Without a summary, the loss of the last records looks like a torn write.
	if err == nil && k == withSummaries {
		require.Len(t, records, len(written))
	}
	return records, err
}

func TestAnyChangedByteIsDetectedOrHarmless(t *testing.T) {
	testenv.NoRace(t)
	forEachLogKind(t, func(t *testing.T, kind logKind) {
		rng := rand.New(rand.NewPCG(1, 2))
		origin := kind.nineRecordLog(t)
		for range 3000 {
			fs := origin.clone()
			names, _ := fs.List()
			node := fs.names[names[rng.IntN(len(names))]]
			node.visible[rng.IntN(len(node.visible))] ^= byte(1 + rng.IntN(255))

			records, err := kind.requireRecordsOrDamage(t, fs)
			if err != nil {
				require.ErrorAs(t, err, new(*CorruptError))
			} else {
				require.GreaterOrEqual(t, len(records), 8, "only the last batch can look torn")
			}
		}
	})
}

func FuzzDamagedDirectoryIsReadOrRefused(f *testing.F) {
	f.Add(uint8(0), uint32(5000), []byte{1})
	f.Add(uint8(1), uint32(24), []byte{9, 0, 0, 0})
	f.Add(uint8(2), uint32(blockBytes+4), []byte{0xff, 0xff, 0xff, 0xff})
	f.Add(uint8(3), uint32(14), []byte("ff"))
	f.Add(uint8(2), uint32(blockBytes+4040), make([]byte, 3000))
	origins := map[logKind]*crashFS{
		withSummaries:    withSummaries.nineRecordLog(f),
		withoutSummaries: withoutSummaries.nineRecordLog(f),
	}
	f.Fuzz(func(t *testing.T, file uint8, at uint32, bytes []byte) {
		for kind, origin := range origins {
			fs := origin.clone()
			names, _ := fs.List()
			node := fs.names[names[int(file)%len(names)]]
			if len(node.visible) > 0 {
				copy(node.visible[int(at)%len(node.visible):], bytes)
			}

			records, err := kind.requireRecordsOrDamage(t, fs)
			if err == nil {
				again, err := readAsNode(fs)
				require.NoError(t, err)
				require.Equal(t, records, again)
			}
		}
	})
}

func FuzzManifestIsRefusedOrRoundTrips(f *testing.F) {
	f.Add(manifest{id: ID{1}, oldestSegment: 1, newestSegment: 2}.encode())
	f.Add([]byte("synod disk 1\nid 00\noldest 1\nnewest 1\ncrc 0\n"))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, err := parseManifest(b); err == nil && string(m.encode()) != string(b) {
			t.Fatalf("%q reads as %q", b, m.encode())
		}
	})
}
