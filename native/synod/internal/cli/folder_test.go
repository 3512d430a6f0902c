package cli

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestOnlyPathsInAFolderAreRelativeToIt(t *testing.T) {
	folder := t.TempDir()
	_, err := ReadSettings(folder)
	require.ErrorContains(t, err, "synod init")

	file := filepath.Join(folder, FolderSettings)
	testenv.WriteFile(t, file, []byte(
		"{data-dir: data, key-file: a/key, cert: /cert, dir: ~/backups, key: null, name: data}"))
	want := map[string]string{"data-dir": "data", "key-file": "a/key", "cert": "/cert",
		"dir": "~/backups", "key": "", "name": "data"}
	got, err := ReadSettings(file)
	require.NoError(t, err)
	require.Equal(t, want, got)

	want["data-dir"], want["key-file"] = folder+"/data", folder+"/a/key"
	got, err = ReadSettings(folder)
	require.NoError(t, err)
	require.Equal(t, want, got)
}
