package explore

import (
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
)

// The memory limit relies on these size constants, so they must match the real sizes.
func TestTableSizeConstantsMatchTheRealSizes(t *testing.T) {
	require.EqualValues(t, unsafe.Sizeof(history{}), historyBytes)
	require.EqualValues(t, unsafe.Sizeof(cell{}), cellBytes)
	require.EqualValues(t, unsafe.Sizeof(consCell{}), consCellBytes)
}
