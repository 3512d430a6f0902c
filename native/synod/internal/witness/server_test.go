package witness

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/disk"
)

func TestDeletedDatabaseAdmitsNoSecondWitness(t *testing.T) {
	dir := t.TempDir()
	first, err := openServer(dir, "", nil)
	require.NoError(t, err)
	defer first.close()
	for _, name := range []string{"witness.db", "LOCK"} {
		require.NoError(t, os.Remove(filepath.Join(dir, name)))
	}
	_, err = openServer(dir, "", nil)
	require.ErrorAs(t, err, new(*disk.LockedError))
}
