package serve

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRestartsBackOffAfterTheThirdUntilTheNodeIsStable(t *testing.T) {
	var b restartBackoff
	var seconds []int
	for range 9 {
		seconds = append(seconds, int(b.uptime.Seconds()))
		b.noteRestart(b.uptime + time.Minute)
	}
	require.Equal(t, []int{0, 0, 0, 20, 40, 80, 160, 300, 300}, seconds)
	b.noteRestart(stableUptime)
	require.Less(t, b.uptime, time.Second)
}
