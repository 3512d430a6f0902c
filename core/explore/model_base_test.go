package explore

import (
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
)

// The memory limit relies on these size constants, so they must match the real sizes.
func TestMemoryAccountingConstantsMatchStructSizes(t *testing.T) {
	require.EqualValues(t, unsafe.Sizeof(traceHistoryEntry{}), historyEntryBytes)
	require.EqualValues(t, unsafe.Sizeof(uint32PairMapCell{}), pairMapCellBytes)
	require.EqualValues(t, unsafe.Sizeof(consCell{}), consCellBytes)
}
