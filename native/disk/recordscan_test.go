package disk

import (
	"encoding/binary"
	"hash/crc32"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// readCountingFile counts the bytes that are read from it.
type readCountingFile struct {
	File
	data      []byte
	bytesRead int
}

func (f *readCountingFile) ReadAt(b []byte, at int64) (int, error) {
	f.bytesRead += len(b)
	return copy(b, f.data[at:]), nil
}

func TestScanFindsAnIntactRecordAmongFalseFramesInLinearTime(t *testing.T) {
	testenv.NoRace(t)
	const size, tail = 8 * blockReaderBufferBytes, 100
	le := binary.LittleEndian
	// Place the intact record before, across and after the end of the first read.
	for at := tail + blockReaderBufferBytes - frameHeaderBytes - 2; at < tail+
		blockReaderBufferBytes+2; at++ {
		file := &readCountingFile{data: make([]byte, size)}
		s := &segment{firstLSN: 1, size: size, crcSalt: 7}
		frame := func(off, length int) []byte {
			le.PutUint32(file.data[off+4:], uint32(length))
			le.PutUint64(file.data[off+8:], 1000)
			return file.data[off : off+frameHeaderBytes+length]
		}
		for off := blockBytes; off < size/2; off += blockBytes {
			frame(off, size/2)
		}
		b := frame(at, at)
		le.PutUint32(b, crc32.Update(s.crcSalt, crc32cTable, b[4:]))
		require.True(t, frameCRCValid(b, s.crcSalt))

		r := logReplayer{nextLSN: 999, offset: tail,
			readWindow: bufferedBlockReader{file: file, fileSize: size}}
		found, err := r.intactRecordsPastDamage(s)
		require.NoError(t, err)
		require.Len(t, found, 1)
		require.EqualValues(t, at, found[0].offset)
		require.Less(t, file.bytesRead, 3*size)
	}
}

func TestRecordScanFindsAFrameAfterAnyNumberOfZeros(t *testing.T) {
	// An LSN can itself begin with up to seven zero bytes.
	for shift := 0; shift < 64; shift += 8 {
		lsn := uint64(1) << shift
		for offset := range 3 * len(minSkippedZeroRun) {
			b := make([]byte, offset+frameHeaderBytes)
			binary.LittleEndian.PutUint64(b[offset+8:], lsn)
			at, found := findFrameOffset(b, lsn, 1)
			require.True(t, found, "LSN %d at offset %d", lsn, offset)
			require.Equal(t, offset, at)
		}
	}
}
