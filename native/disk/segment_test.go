package disk

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSegmentIsZeroFilledAheadOnlyForSmallWrites(t *testing.T) {
	s, b := &segment{size: 1 << 20}, &recordBatch{fileOffset: blockBytes, usedBytes: 100}
	require.Equal(t, 256<<10, s.zeroFillLength(b, 0))
	s.writeHighWaterMark = 2 * blockBytes
	require.Zero(t, s.zeroFillLength(b, 0))
	b.usedBytes = 100 << 10
	require.Zero(t, s.zeroFillLength(b, 0))
	b.fileOffset, b.usedBytes = 26*blockBytes, 100
	require.Zero(t, s.zeroFillLength(b, 0), "it follows a large one")
	b.fileOffset, b.usedBytes = s.size-3*blockBytes, 100
	require.Equal(t, 2*blockBytes, s.zeroFillLength(b, 0))
}
