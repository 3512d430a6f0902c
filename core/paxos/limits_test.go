package paxos

import (
	"math"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

// extremeLimits returns valid combinations of small, middling and maximal values of each limit.
func extremeLimits() (all []Limits) {
	for _, window := range []int{1, 64, 1 << 18, maxWindowSlots} {
		for _, windowBytes := range []int{2, 1 << 27, 1 << 28, 1 << 29, 3 << 28, maxWindowBytes} {
			for _, entryBytes := range []int{1, windowBytes / 2} {
				for _, batchEntries := range []int{1, window} {
					all = append(all, Limits{window, entryBytes, windowBytes, batchEntries, windowBytes})
				}
			}
		}
	}
	return all
}

func TestAcceptedLimitsOverflowNoSize(t *testing.T) {
	for _, l := range extremeLimits() {
		c := configOf(3, 0, l, 1)
		require.Positive(t, c.Bytes(), "%+v", l)
		if err := c.Check(); err != nil {
			require.ErrorIs(t, err, errLimitsOverflow, "%+v", l)
			require.Equal(t, 32, strconv.IntSize, "%+v", l)
			continue
		}

		// A replica has four payload buffers, each of which can hold a window.
		require.Greater(t, c.Bytes()/4, l.WindowBytes, "%+v", l)
		require.Greater(t, int(payloadBufferBytes(phase1BufferLimits(&l))), l.WindowBytes, "%+v", l)
		require.Greater(t, l.MessageBytes(), l.BatchBytes, "%+v", l)
		require.Greater(t, l.RecordBytes(), l.BatchBytes, "%+v", l)
	}
}

func TestEveryConstructorRefusesLimitsThatOverflow(t *testing.T) {
	members, err := Founders(3)
	require.NoError(t, err)
	for windowBytes, fitsIn32Bits := range map[int]bool{128 << 20: true, 256 << 20: false, 1 << 30: false} {
		var want error
		if strconv.IntSize == 32 && !fitsIn32Bits {
			want = errLimitsOverflow
		}
		l := smallLimits()
		l.WindowBytes = windowBytes
		c := configOf(3, 0, l, 1)

		_, err = Open(&c)
		require.ErrorIs(t, err, want)
		_, err = NewAcceptor(0, 1, l)
		require.ErrorIs(t, err, want)
		_, err = NewProposer(0, 1, members, l)
		require.ErrorIs(t, err, want)
		_, err = NewLearner(members, l)
		require.ErrorIs(t, err, want)
		_, err = DecodeGenesis(c.Genesis.AppendTo(nil), new(Genesis))
		require.ErrorIs(t, err, want)
	}
}

func TestEntryBytesCannotWrapAround(t *testing.T) {
	l := smallLimits()
	l.EntryBytes = math.MaxInt/2 + 1
	require.ErrorIs(t, l.validate(), errInvalidWindowBytes)
}
