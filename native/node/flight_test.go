package node

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/flight"
)

func TestEachFlightRecorderFileCanBeReplayedAlone(t *testing.T) {
	size := int64(1 << 20)
	c := newCluster(t, 3, func(c *Config) { c.FlightBytes = size })
	c.startAll()
	leader := c.leader()
	n := c.nodes[leader]
	for i := range 400 {
		do(t, n, put(fmt.Sprint("secret", i), "secret"))
	}
	names, err := n.FlightFiles()
	require.NoError(t, err)
	c.stop(leader)
	files := 0
	for _, name := range names {
		b, err := n.ReadFlightFile(name)
		require.NoError(t, err)
		require.NotContains(t, string(b), "secret")
		if strings.HasSuffix(name, ".inputs") {
			p := paxos.NewPlayer(1 << 30)
			played, err := p.Play(b)
			require.NoError(t, err)
			require.Len(t, b, played)
			require.Zero(t, p.Comparison().Different, name)
			files++
		}
	}
	require.Greater(t, files, 1)

	size = -1
	c.start(leader)
	_, err = c.nodes[leader].FlightFiles()
	require.ErrorIs(t, err, ErrNoFlight)
	names, err = flight.List(c.dir(leader))
	require.NoError(t, err)
	require.Empty(t, names)
}

// The replica of a single node starts before its recorder does.
func TestFirstFlightFileNamesTheVoters(t *testing.T) {
	c := newCluster(t, 1, nil)
	c.startAll()
	n := c.nodes[c.leader()]
	do(t, n, put("k", "v"))

	// Listing the files would make the node repeat its configuration, so read the directory.
	require.Eventually(t, func() bool {
		files, _ := filepath.Glob(filepath.Join(c.dir(1), "flight-*.events*"))
		return slices.ContainsFunc(files, func(name string) bool {
			text, _ := os.ReadFile(name)
			return strings.Contains(string(text), `"kind":"configure"`)
		})
	}, time.Minute, 10*time.Millisecond)
}
