package serve

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGCRunsNoMoreOftenForASmallStoreThanALargeOne(t *testing.T) {
	for live, percent := range map[uint64]int{
		0: 1600, 1 << 20: 1600, 16 << 20: 400, 100 << 20: 60, 500 << 20: 40, 1 << 30: 25,
		4 << 30: 10,
	} {
		require.Equal(t, percent, gcPercentForHeap(live), live)
	}
}

func TestGCRunsRarelyWhileTheStoreGrows(t *testing.T) {
	const mib = 1 << 20
	for kept, percent := range map[uint64]int{0: 40, 50: 80, 100: 128} {
		require.Equal(t, percent,
			gcPercentForGrowingHeap(memoryUsage{liveBytes: (200 - kept) * mib},
				memoryUsage{liveBytes: 200 * mib, allocatedBytes: 100 * mib}), kept)
	}
	require.Equal(t, 12, gcPercentForGrowingHeap(memoryUsage{liveBytes: 1000 * mib},
		memoryUsage{liveBytes: 2000 * mib, allocatedBytes: 1000 * mib}))
}

func TestStoreOfLargeValuesKeepsLessGarbage(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		name          string
		live, scanned uint64
		percent       int
	}{
		{"empty", 0, 0, 1600},
		{"small", 400 * mib, 4 * mib, 40},
		{"values of 100 bytes", 600 * mib, 130 * mib, 40},
		{"values of 3 KiB", 1200 * mib, 24 * mib, 8},
		{"values of 1 MB", 1000 * mib, mib, 6},
		{"many values of 1 MB", 8000 * mib, mib, 5},
	} {
		u := memoryUsage{liveBytes: c.live, scannedBytes: c.scanned}
		require.Equal(t, c.percent, limitByScanCost(gcPercentForHeap(c.live), u), c.name)
	}
}
