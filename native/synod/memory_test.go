package main

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// residentMiB is how much memory a process has now.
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

func TestAnIdleNodeTakesLittleMemory(t *testing.T) {
	t.Parallel()
	info, _ := debug.ReadBuildInfo()
	for _, s := range info.Settings {
		if s.Key == "-race" && s.Value == "true" {
			t.Skip("the race detector takes several times as much")
		}
	}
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

func TestMemoryIsGivenBackOnceAfterMuchWork(t *testing.T) {
	given, trimmed, now := 0, 0, time.Unix(0, 0)
	m := memory{trim: func() { trimmed++ }, give: func() { given++ }}
	u := usage{}
	look := func(times int, allocated, loose uint64) {
		for range times {
			now = now.Add(memoryLooks)
			u.allocated += allocated
			u.loose = loose
			m.look(now, u)
		}
	}
	look(100, 1<<20, 1<<20)
	require.Zero(t, given, "there was no work")
	look(100, 100<<20, 1<<30)
	require.Zero(t, given, "there still is")
	look(quietLooks-1, 0, 1<<30)
	require.Zero(t, given, "it may be a pause")
	look(100, 1<<20, 1<<20)
	require.Equal(t, 1, given)
	look(2*quietLooks, 1<<20, 2*idleGarbage)
	require.Equal(t, 3, given, "garbage that comes together slowly")
	require.Equal(t, given, trimmed)
	m.notBefore = now.Add(time.Minute)
	look(50, 0, 2*idleGarbage)
	require.Equal(t, 3, given, "to give it back took long")
	look(20, 0, 2*idleGarbage)
	require.Greater(t, given, 3)
}

func TestASmallStoreIsCollectedNoMoreOftenThanALargeOne(t *testing.T) {
	for live, percent := range map[uint64]int{
		0: 1600, 1 << 20: 1600, 16 << 20: 400, 100 << 20: 60, 4 << 30: 40,
	} {
		require.Equal(t, percent, garbagePercent(live), live)
	}
}

func TestAStoreThatGrowsIsCollectedAsSeldomAsItsGarbageAllows(t *testing.T) {
	const mib = 1 << 20
	for kept, percent := range map[uint64]int{0: 40, 50: 80, 100: 128} {
		require.Equal(t, percent, growthPercent(usage{live: (200 - kept) * mib},
			usage{live: 200 * mib, allocated: 100 * mib}), kept)
	}
	require.Equal(t, 100, growthPercent(usage{live: 1000 * mib},
		usage{live: 2000 * mib, allocated: 1000 * mib}))
}
