package disk

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/datafile"
)

// nineRecordLog makes a directory with nine records in three segments.
func nineRecordLog(t testing.TB) *crashFS {
	fs := newCrashFS(true)
	l, _ := start(t, "mem", crashOptions(fs, 1))
	put(t, l, longRecords(9)...)
	require.Equal(t, 3, l.Status().Files)
	require.NoError(t, l.Close())
	return fs
}

// countRecords opens and replays a directory and returns how many records it holds.
func countRecords(fs FS) (int, error) {
	l, err := Open("mem", crashOptions(fs, 2))
	if err != nil {
		return 0, err
	}
	defer l.Close()
	n := 0
	err = l.Replay(nil, func(uint64, []byte) error { n++; return nil })
	return n, err
}

// B-07: acknowledged records are never mistaken for a torn tail.
func TestDamageInsideTheLogIsReportedWithFileAndOffset(t *testing.T) {
	const first, each = blockBytes, frameHeaderBytes + 4000
	for name, offset := range map[string]int64{
		segmentName(1): first + 50,          // in a sealed segment
		segmentName(2): first + 2*each + 50, // its last record
		segmentName(3): first + each + 50,   // in the last segment, before a later batch
	} {
		fs := nineRecordLog(t)
		fs.names[name].visible[offset] ^= 0x40
		_, err := countRecords(fs)
		var damage *CorruptError
		require.ErrorAs(t, err, &damage)
		require.Equal(t, name, damage.File)
		require.Equal(t, offset-50, damage.Offset)
		require.ErrorContains(t, err, "must not vote")
		require.ErrorContains(t, err, "synod member replace")
	}
}

func TestZeroedBlockInsideTheLogIsRefused(t *testing.T) {
	fs := nineRecordLog(t)
	clear(fs.names[segmentName(3)].visible[blockBytes : 2*blockBytes])
	_, err := countRecords(fs)
	require.ErrorContains(t, err, "record 7 cannot be read, but record 9")
}

func TestLogWithAMissingFileIsRefused(t *testing.T) {
	for name, want := range map[string]string{
		segmentName(1):    "log-00000001, byte 0: missing, but DISK lists segments 1 to 3",
		segmentName(2):    "log-00000002, byte 0: missing",
		segmentName(3):    "log-00000003, byte 0: missing",
		datafile.Manifest: "DISK, byte 0: missing, but the directory has 3 segments",
	} {
		fs := nineRecordLog(t)
		delete(fs.names, name)
		_, err := countRecords(fs)
		require.ErrorContains(t, err, want)
	}
	fs := nineRecordLog(t)
	for seq := range uint64(3) {
		delete(fs.names, segmentName(seq+1))
	}
	_, err := countRecords(fs)
	require.ErrorContains(t, err, "missing", "a directory that lost its log is not a new one")
}

func TestSegmentWithRecordsButNoManifestIsRefused(t *testing.T) {
	fs := newCrashFS(true)
	l, _ := start(t, "mem", crashOptions(fs, 1))
	put(t, l, "one")
	delete(fs.names, datafile.Manifest)
	_, err := countRecords(fs)
	require.ErrorContains(t, err, "DISK, byte 0: missing, but the directory has 1 segments")
}

func TestSegmentOfAnotherDiskIsRefused(t *testing.T) {
	fs := nineRecordLog(t)
	other := newCrashFS(true)
	l, _ := start(t, "mem", crashOptions(other, 77))
	put(t, l, longRecords(9)...)
	fs.names[segmentName(2)] = other.names[segmentName(2)]
	_, err := countRecords(fs)
	require.ErrorContains(t, err, "log-00000002, byte 8: belongs to disk")

	fs = nineRecordLog(t)
	fs.names[segmentName(2)] = fs.names[segmentName(1)]
	_, err = countRecords(fs)
	require.ErrorContains(t, err, "byte 24: the header belongs to segment 1")

	fs = nineRecordLog(t)
	fs.names[segmentName(8)] = fs.names[segmentName(1)]
	_, err = countRecords(fs)
	require.ErrorContains(t, err, "log-00000008, byte 0: unexpected file")
}

func TestTruncatedSegmentIsRefused(t *testing.T) {
	for _, n := range []int{0, 1, 100, blockBytes - 1, blockBytes, 2 * blockBytes} {
		fs := nineRecordLog(t)
		node := fs.names[segmentName(2)]
		node.visible = node.visible[:n]
		_, err := countRecords(fs)
		var damage *CorruptError
		require.ErrorAs(t, err, &damage)
	}
	dir := t.TempDir() // repeat on real files, where direct reads need whole blocks
	l, _ := start(t, dir, smallOptions(dir))
	put(t, l, "one")
	require.NoError(t, l.Close())
	require.NoError(t, os.Truncate(filepath.Join(dir, segmentName(1)), 5000))
	_, err := Open(dir, smallOptions(dir))
	var damage *CorruptError
	require.ErrorAs(t, err, &damage)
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
	n, err := countRecords(fs)
	require.NoError(t, err)
	require.Equal(t, 2, n)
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

// After any single byte of any file is changed, either the log is refused or all records are read.
// The exception is a byte in the last batch, which may look like a torn write.
func TestAnyChangedByteIsDetectedOrHarmless(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	origin := nineRecordLog(t)
	for range 3000 {
		fs := origin.clone()
		names, _ := fs.List()
		node := fs.names[names[rng.IntN(len(names))]]
		node.visible[rng.IntN(len(node.visible))] ^= byte(1 + rng.IntN(255))
		n, err := countRecords(fs)
		if err != nil {
			var damage *CorruptError
			require.ErrorAs(t, err, &damage)
			continue
		}
		require.GreaterOrEqual(t, n, 8)
	}
}

func FuzzDamagedDirectoryIsReadOrRefused(f *testing.F) {
	f.Add(uint8(0), uint32(5000), []byte{1})
	f.Add(uint8(1), uint32(24), []byte{9, 0, 0, 0})
	f.Add(uint8(2), uint32(blockBytes+4), []byte{0xff, 0xff, 0xff, 0xff})
	f.Add(uint8(3), uint32(14), []byte("ff"))
	f.Add(uint8(2), uint32(blockBytes+4040), make([]byte, 3000))
	origin := nineRecordLog(f)
	f.Fuzz(func(t *testing.T, file uint8, at uint32, bytes []byte) {
		fs := origin.clone()
		names, _ := fs.List()
		node := fs.names[names[int(file)%len(names)]]
		if len(node.visible) > 0 {
			copy(node.visible[int(at)%len(node.visible):], bytes)
		}
		n, err := countRecords(fs)
		if n > 9 {
			t.Fatalf("%d records, 9 were written", n)
		}
		if err != nil {
			return
		}
		if again, err := countRecords(fs); err != nil || again != n {
			t.Fatalf("%d records, then %d, %v", n, again, err)
		}
	})
}

func FuzzManifestIsRefusedOrRoundTrips(f *testing.F) {
	f.Add(manifest{id: ID{1}, oldestSegment: 1, newestSegment: 2}.encode())
	f.Add([]byte("synod disk 1\nid 00\noldest 1\nnewest 1\ncrc 0\n"))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, err := parseManifest(b, true); err == nil && string(m.encode()) != string(b) {
			t.Fatalf("%q reads as %q", b, m.encode())
		}
	})
}
