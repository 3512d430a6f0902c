package disk

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSegmentIsZeroFilledAheadOnlyForSmallWrites(t *testing.T) {
	s, b := &segment{size: 1 << 20}, &recordBatch{fileOffset: blockBytes, usedBytes: 100}
	require.Equal(t, 256<<10, s.zeroFillLength(b))
	s.writeHighWaterMark = 2*blockBytes + trailerBytes
	require.Zero(t, s.zeroFillLength(b))
	b.usedBytes = 100 << 10
	require.Zero(t, s.zeroFillLength(b))
	b.fileOffset, b.usedBytes = 26*blockBytes, 100
	require.Zero(t, s.zeroFillLength(b), "it follows a large one")
	b.fileOffset, b.usedBytes = s.size-3*blockBytes-trailerBytes, 100
	require.Equal(t, 2*blockBytes, s.zeroFillLength(b))
}
