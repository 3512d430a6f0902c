package tests

import (
	"bytes"
	"compress/gzip"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/synod/internal/cli"
)

func TestDiskVerifyChecksABackupFile(t *testing.T) {
	t.Parallel()
	c := newLoneNode(t)
	put(t, c.client(1), "key", "value")
	store := runLine(t, 0, "backup - --endpoint "+c.addrs[0].client)
	name := filepath.Join(t.TempDir(), "backup")
	verify := func(code int, content []byte) string {
		require.NoError(t, os.WriteFile(name, content, 0o600))
		return runLine(t, code, "disk verify --json "+name)
	}
	for field, whole := range map[string][]byte{`"keys": 1`: []byte(store),
		`"slot"`: []byte(readDocument(t, groupBackup))} {
		var packed bytes.Buffer
		z := gzip.NewWriter(&packed)
		_, _ = z.Write(whole)
		require.NoError(t, z.Close())
		require.Contains(t, verify(0, whole), field)
		require.Contains(t, verify(0, packed.Bytes()), field)
		flipped := bytes.Clone(whole)
		flipped[len(whole)/2] ^= 1
		for _, broken := range [][]byte{flipped, whole[:len(whole)-1],
			packed.Bytes()[:packed.Len()/2]} {
			require.Contains(t, verify(cli.ExitUnmet, broken), `"intact": false`)
		}
	}
	for _, other := range []string{"", "some other file"} {
		require.Contains(t, verify(cli.ExitBad, []byte(other)), `"intact": false`)
	}
	require.NotContains(t, runLine(t, cli.ExitBad,
		"restore --survivor "+name+" --data-dir "+t.TempDir()), "device")
}
