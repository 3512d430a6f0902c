package durability

import (
	"bufio"
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/node"
)

func init() { testenv.DisableCache() }

// An image is a file system in a file, which is mounted through a loop device.
type image struct {
	t         *testing.T
	file, dir string
	mounted   bool
}

func newImage(t *testing.T, fileSystem string) *image {
	if os.Getuid() != 0 {
		testenv.Missing(t, "only root may mount a file system")
	}
	mkfs := testenv.Program(t, "mkfs."+fileSystem)
	m := &image{t: t, file: filepath.Join(t.TempDir(), "image"), dir: t.TempDir()}
	require.NoError(t, os.WriteFile(m.file, nil, 0o600))
	require.NoError(t, os.Truncate(m.file, 512<<20))
	require.NoError(t, run(mkfs, "-q", m.file))
	if err := m.mount(); err != nil {
		testenv.Missing(t, "an image with %s cannot be mounted: %v", fileSystem, err)
	}
	t.Cleanup(m.unmount)
	return m
}

func run(program string, args ...string) error {
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, out)
	}
	return nil
}

func (m *image) mount() error {
	err := run("mount", "-o", "loop", m.file, m.dir)
	m.mounted = err == nil
	return err
}

// unmount also frees the loop device.
func (m *image) unmount() {
	if m.mounted {
		require.NoError(m.t, run("umount", m.dir))
		m.mounted = false
	}
}

// cutPower stops all writes to the image at once. The page cache and the part of the file system's
// journal that is still in memory are lost. Unlike a real disk, the image has no volatile cache,
// and tears no sector.
func (m *image) cutPower() {
	// ext4 and XFS share these values: _IOR('X', 125, __u32) and GOING_FLAGS_NOLOGFLUSH.
	const shutdown, noLogFlush = 0x8004587d, 2
	dir, err := os.Open(m.dir)
	require.NoError(m.t, err)
	defer dir.Close()
	require.NoError(m.t, unix.IoctlSetPointerInt(int(dir.Fd()), shutdown, noLogFlush))
}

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
	for _, fileSystem := range []string{"ext4", "xfs"} {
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
					m.unmount()
					require.NoError(t, m.mount())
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
