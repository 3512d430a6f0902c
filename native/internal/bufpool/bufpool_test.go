package bufpool

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGetReturnsEnoughRoomButNotTwiceAsMuch(t *testing.T) {
	for size := MinBytes; size <= 2*maxBytes; size *= 2 {
		for _, n := range []int{size - 1, size, size + 1} {
			Put(make([]byte, n)) // it must not be taken for a larger buffer
			b := Get(n)
			require.Empty(t, b)
			require.GreaterOrEqual(t, cap(b), n)
			require.Less(t, cap(b), 2*n)
			Put(b)
		}
	}
	Put(nil)
	require.Equal(t, MinBytes, cap(Get(0)))
}

func TestAppendKeepsTheContentsOfBuffersThatGrowTogether(t *testing.T) {
	var got, want [3][]byte
	for i := 0; len(want[0]) <= maxBytes; i++ {
		data, k := bytes.Repeat([]byte{byte(i)}, i*i), i%len(got)
		got[k], want[k] = Append(got[k], data), append(want[k], data...)
		require.LessOrEqual(t, cap(got[k]), 2*len(got[k])+8)
	}
	for k := range got {
		require.True(t, bytes.Equal(want[k], got[k]), "buffer %d", k)
	}
}
