package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOrdinaryClassIsReplicatedOnSimulatedDurableObjects(t *testing.T) {
	t.Parallel()
	testdata, err := filepath.Abs("testdata")
	require.NoError(t, err)
	runScript(t, newProject(t), "objects", testdata)
}

func TestOrdinaryClassIsReplicatedInWorkerd(t *testing.T) {
	t.Parallel()
	dir := newProject(t)
	code, err := os.ReadFile("testdata/seats-worker.js")
	require.NoError(t, err)
	write(t, dir, "worker.js", string(code))
	script := filepath.Join(dir, "worker.js")
	d := newDurableHost(t, script, "SEATS")
	invoke := func(path, arguments string) any {
		result, err := call[any](d, path, "["+arguments+"]")
		require.NoError(t, err, path)
		return result
	}

	require.Len(t, invoke("/hold", `"A1"`), 36)
	d.kill()
	d.deploy(script)
	require.Equal(t, "RangeError: A1 is taken", invoke("/hold", `"A1"`))

	for _, use := range []string{"fetch", "timer", "binding", "imported", "sql", "sockets"} {
		require.Contains(t, invoke("/misuse", `"`+use+`"`), "a replicated class cannot use", use)
	}
	for _, method := range []string{"hold", "save", "restore"} {
		require.Contains(t, invoke("/raw/"+method, ""), "does not implement", method)
	}
	invoke("/group/move", `0, "oc"`)
	require.Equal(t, "opera,A1", invoke("/describe", ""))
	require.Empty(t, invoke("/group/status", "").(map[string]any)["problems"])

	require.Equal(t, "changed,changed,changed,live,1012", invoke("/follow", ""))
}
