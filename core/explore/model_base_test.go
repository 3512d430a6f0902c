package explore

import (
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
)

// The memory limit relies on these size constants, so they must match the real sizes.
func TestMemoryAccountingConstantsMatchStructSizes(t *testing.T) {
	require.EqualValues(t, unsafe.Sizeof(traceHistory{}), historyEntryBytes)
	require.EqualValues(t, unsafe.Sizeof(pairMapCell{}), pairMapCellBytes)
	require.EqualValues(t, unsafe.Sizeof(consCell{}), consCellBytes)
}
