package disk

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/datafile"
)

// A file from another version is not damage: the error names its format and the next step.
func TestUnknownFormatVersionIsNotReportedAsDamage(t *testing.T) {
	for prefix, wantErr := range map[string]string{
		"synod disk 5\nnew yes\n": "DISK has format 5, and this program reads format 1: a newer",
		"synod disk 12\n":         "DISK has format 12, and this program reads format 1: a newer",
		"synod disk 0\n":          "DISK has format 0, and this program reads format 1: an older",
	} {
		dir := t.TempDir()
		name := filepath.Join(dir, datafile.Manifest)
		require.NoError(t, os.WriteFile(name, appendCRCLine([]byte(prefix)), 0o600))
		_, err := Open(dir, Options{Header: func(dst []byte) []byte { return dst }})
		var other *VersionError
		require.ErrorAs(t, err, &other)
		require.Contains(t, err.Error(), wantErr)
		require.Contains(t, err.Error(), "start that version")
	}
	require.NoError(t, CheckVersion("", "synodlg1", "synodlg1"))
	require.NoError(t, CheckVersion("", "rotten", "synodlg1"))
	require.NoError(t, CheckVersion("", "synodlg?", "synodlg1"))
	require.NoError(t, CheckVersion("", "synodlg", "synodlg1"))
}
