package disk_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/disk"
)

func TestDatedFileIsSetAsideWhateverItHolds(t *testing.T) {
	for _, lost := range [][]string{nil, {"DISK"}, {"DISK", "SUMMARY-1", "SUMMARY-2"}} {
		d, _, l := newSummarizedLog(t)
		require.NoError(t, l.Close())
		for _, name := range lost {
			require.NoError(t, d.Mount().Remove(name))
		}
		dated := map[string][]byte{
			"log-00261228": {},
			"log-00261229": make([]byte, 8192),
			"log-00261230": []byte("synod started"),
			"log-00261231": d.Stored("log-00000001"),
		}
		for name, content := range dated {
			d.Replace(name, content)
		}

		require.NoError(t, openForProbe(t, d.Mount()).Close())
		require.Contains(t, d.Names(), "log-00000001")
		for name := range dated {
			require.Contains(t, d.Names(), "foreign-"+name, lost)
		}
	}
}

func TestTruncatedSegmentBeyondAStaleManifestIsDamage(t *testing.T) {
	d, _, l := newSummarizedLog(t)
	require.NoError(t, l.Close())
	d.Replace("log-00000004", []byte{})

	_, err := disk.Open("d", disk.Options{
		FS:     d.Mount(),
		Header: func(b []byte) []byte { return b },
	})
	require.ErrorAs(t, err, new(*disk.CorruptError))
	require.Contains(t, d.Names(), "log-00000004")
}
