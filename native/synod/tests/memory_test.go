package tests

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// residentMiB returns the resident memory of a process, in MiB.
func residentMiB(t *testing.T, pid int) int {
	file, err := os.Open(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		testenv.Missing(t, "cannot read the memory use of a process: %v", err)
	}
	defer file.Close()
	for lines := bufio.NewScanner(file); lines.Scan(); {
		var kib int
		if _, err := fmt.Sscanf(lines.Text(), "VmRSS: %d kB", &kib); err == nil {
			return kib >> 10
		}
	}
	t.Fatal("no VmRSS")
	return 0
}

func TestIdleNodeTakesLittleMemory(t *testing.T) {
	testenv.NoRace(t)
	t.Parallel()
	c := synod(t.Context(), "serve", "--data-dir", filepath.Join(t.TempDir(), "data"),
		"--client-listen", "127.0.0.1:0", "--peer-listen", "127.0.0.1:0",
		"--http-listen", "127.0.0.1:0", "--until-stdin-ends", "--log-level", "info")
	input, err := c.StdinPipe()
	require.NoError(t, err)
	log, err := c.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, c.Start())
	lines := bufio.NewScanner(log)
	for lines.Scan() {
		if strings.Contains(lines.Text(), "node 1 leads") { // the replica is open, and has written
			break
		}
	}
	require.NoError(t, lines.Err())
	resident := residentMiB(t, c.Process.Pid)
	require.NoError(t, input.Close())
	for lines.Scan() {
	}
	require.NoError(t, c.Wait())
	require.Less(t, resident, 80)
}
