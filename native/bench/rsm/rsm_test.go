package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func init() { testenv.DisableCache() }

func TestMain(m *testing.M) {
	serveIfChildProcess()
	m.Run()
}

func TestEveryLibraryCommitsCommandsOnAllThreeNodes(t *testing.T) {
	for _, l := range comparedLibraries {
		for _, where := range []layout{oneProcess, separateProcesses} {
			t.Run(fmt.Sprint(l.name, where.processes), func(t *testing.T) {
				t.Parallel()
				c, err := startCluster(t.Context(), l, t.TempDir(), where)
				require.NoError(t, err)
				defer func() { require.NoError(t, c.stop()) }()

				s, err := measureLoad(t.Context(), c, Load{8, 100 * time.Millisecond}, &profiler{})
				require.NoError(t, err)
				require.GreaterOrEqual(t, s.Commands, 8)
				for _, h := range c.hosts {
					var state State
					require.NoError(t, h.Call("Host.State", None{}, &state))
					require.Greater(t, state.Applied, uint64(s.Commands))
				}
			})
		}
	}
}

func TestThroughputRatiosCompareSamplesFromTheSameRound(t *testing.T) {
	var b strings.Builder
	printRow(&b, libraryAndLoad{"peer", loadConfig{separateProcesses, 64}},
		[]Sample{{Rate: 10}, {Rate: 40}, {Rate: 90}}, []Sample{{Rate: 10}, {Rate: 5}, {Rate: 30}})
	require.Contains(t, b.String(), "| 3 | 0s | 64 | peer | 3.0 (1.0–8.0) |")
}
