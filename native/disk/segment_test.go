package disk

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlySmallBatchesZeroFillAheadWithinTheFile(t *testing.T) {
	s, b := &segment{size: 1 << 20}, &batch{start: blockBytes, n: 100}
	require.Equal(t, 256<<10, s.zerosBehind(b, 0))
	s.written = 2 * blockBytes
	require.Zero(t, s.zerosBehind(b, 0))
	b.n = 100 << 10
	require.Zero(t, s.zerosBehind(b, 0))
	b.start, b.n = 26*blockBytes, 100
	require.Zero(t, s.zerosBehind(b, 0), "it follows a large one")
	b.start, b.n = s.size-3*blockBytes, 100
	require.Equal(t, 2*blockBytes, s.zerosBehind(b, 0))
}
