package folder

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestRecordOfVersion1IsReadAndWritten(t *testing.T) {
	const sample = "testdata/record-1.json"
	r, _, err := ReadRecord(sample)
	require.NoError(t, err)
	require.Equal(t, Record{1, "/var/lib/synod", "1=a:2380,2=b:2380", "1=a:2380"}, r)
	path := RecordPath(t.TempDir(), 1)
	require.NoError(t, r.Write(path))
	require.Equal(t, testenv.ReadFile(t, sample), testenv.ReadFile(t, path))
}

func TestOnlyAMissingRecordDoesNotCount(t *testing.T) {
	path := filepath.Join(t.TempDir(), "record")
	_, exists, _ := ReadRecord(path)
	require.False(t, exists)
	for _, text := range []string{"", "{", `{"version": 2, "voters": "1=a:1"}`} {
		testenv.WriteFile(t, path, []byte(text))
		r, exists, err := ReadRecord(path)
		require.Error(t, err)
		require.True(t, exists)
		require.Zero(t, r)
	}
}
