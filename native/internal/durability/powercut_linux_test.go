package durability

import (
	"bufio"
	"bytes"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/node"
)

func init() { testenv.DisableCache() }

// writeUntilPowerCut runs a node, and cuts the power while it is busy, after it has acknowledged
// count keys. It returns those keys.
func (m *image) writeUntilPowerCut(dir, mode string, first, count int) (keys []string) {
	c := workload(m.t, nil, "node", dir, mode, strconv.Itoa(first), strconv.Itoa(keysPerRound))
	out, err := c.StdoutPipe()
	require.NoError(m.t, err)
	require.NoError(m.t, c.Start())
	defer func() {
		_ = c.Process.Kill() // it may have failed already
		_ = c.Wait()
	}()
	for lines := bufio.NewScanner(out); len(keys) < count && lines.Scan(); {
		keys = append(keys, strings.TrimPrefix(lines.Text(), storedLine))
	}
	if len(keys) < count {
		m.t.Fatalf("the node has stopped: %v: %s", c.Wait(), c.Stderr)
	}
	m.cutPower()
	return keys
}

// keysPerRound is more than a node can store before the power is cut.
const keysPerRound = 100_000

func TestPowerCutLosesNoAcknowledgedWrite(t *testing.T) {
	testenv.Soak(t)
	for _, fileSystem := range fileSystems {
		for _, mode := range []string{direct, buffered} {
			t.Run(fileSystem+"/"+mode, func(t *testing.T) {
				m := newImage(t, fileSystem)
				requireMode(t, filepath.Join(m.dir, "probe"), mode)
				var dir string
				var keys []string
				for round := range 30 {
					// A young store writes snapshots, and reuses segments, far more often.
					if round%5 == 0 {
						dir, keys = filepath.Join(m.dir, strconv.Itoa(round), "data"), nil
					}
					keys = append(keys,
						m.writeUntilPowerCut(dir, mode, round*keysPerRound, 1+rand.IntN(400))...)
					m.reboot()
					requireIntact(t, dir, mode, keys)
				}
			})
		}
	}
}

// requireIntact checks that a directory has no damage, and that a node finds all the keys in it.
func requireIntact(t *testing.T, dir, mode string, keys []string) {
	found, err := node.Examine(dir, true, nil)
	require.NoError(t, err)
	require.Empty(t, found.Damage)
	n, err := openNode(dir, mode)
	require.NoError(t, err)
	defer n.Close()
	r, err := do(n, kv.Request{Op: kv.OpRange,
		Range: kv.Range{Key: []byte("key"), End: []byte("kez")}})
	require.NoError(t, err)
	values := map[string][]byte{}
	for _, pair := range r.KVs {
		values[string(pair.Key)] = pair.Value
	}
	for _, key := range keys {
		require.True(t, bytes.Equal(values[key], valueOf(key)), "%s is lost", key)
	}
}
