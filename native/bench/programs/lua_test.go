package programs

import (
	"fmt"
	"io"
	"net"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLuaClientWatchesAndComparesExactlyAfterEachOfTwoRestores(t *testing.T) {
	x, _ := startSynodBehindLink(t)
	_, port, err := net.SplitHostPort(x.Endpoint(0))
	require.NoError(t, err)

	client := exec.CommandContext(t.Context(), "luajit", "testdata/client.lua", port)
	client.Stderr = t.Output()
	input, err := client.StdinPipe()
	require.NoError(t, err)
	output, err := client.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, client.Start())
	t.Cleanup(func() { _ = client.Wait() })

	update := func() (reloads int) {
		_, err := io.WriteString(input, "\n")
		require.NoError(t, err)
		var revision int64
		_, err = fmt.Fscanln(output, &revision, &reloads)
		require.NoError(t, err, "the client has failed")
		t.Log("revision", revision)
		return reloads
	}

	require.Zero(t, update())
	file := x.backup()
	require.Zero(t, update())
	for range 2 {
		x.restore(file)
		require.Equal(t, 1, update(), "only the watch from before the restore is compacted")
	}
}
