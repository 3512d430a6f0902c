package witness

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/disk"
)

func TestWitnessRenamesOnlyTheForeignFileWhoseNameItNeeds(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"LOCK", "next"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("notes"), 0o600))
	}

	s, err := openServer(dir, "", nil)
	require.NoError(t, err)
	defer s.close()
	for _, name := range []string{"foreign-LOCK", "next"} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		require.Equal(t, "notes", string(text))
	}
}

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
