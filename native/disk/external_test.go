package disk

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// The files must never be written again.
func TestManifestFormats3And4MatchTheirGoldenFiles(t *testing.T) {
	for name, damaged := range map[string]bool{"testdata/DISK-3": false, "testdata/DISK-4": true} {
		want := manifest{id: ID{1, 2, 3}, oldestSegment: 4, newestSegment: 5,
			logDamaged: damaged, hasExternalState: true}
		stored, err := os.ReadFile(name)
		require.NoError(t, err)
		got, err := parseManifest(stored)
		require.NoError(t, err)
		require.Equal(t, want, got)
		require.Equal(t, stored, want.encode())
	}
}
