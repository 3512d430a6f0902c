package durability

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/synodlab/synod/.ci/testenv"
)

var fileSystems = []string{"ext4", "xfs"}

// A volume is a file system in a sparse file, which is mounted through a loop device.
type volume struct {
	t         *testing.T
	file, dir string
	mounted   bool
}

func newVolume(t *testing.T, file string, size int64, fileSystem string, options ...string) *volume {
	if os.Getuid() != 0 {
		testenv.Missing(t, "only root may mount a file system")
	}
	mkfs := testenv.Program(t, "mkfs."+fileSystem)
	v := &volume{t: t, file: file, dir: t.TempDir()}

	require.NoError(t, os.WriteFile(file, nil, 0o600))
	require.NoError(t, os.Truncate(file, size))
	require.NoError(t, run(mkfs, append(options, "-q", file)...))
	if err := v.mount(); err != nil {
		testenv.Missing(t, "an image with %s cannot be mounted: %v", fileSystem, err)
	}
	t.Cleanup(v.unmount)
	return v
}

func run(program string, args ...string) error {
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, out)
	}
	return nil
}

func (v *volume) mount() error {
	err := run("mount", "-o", "loop", v.file, v.dir)
	v.mounted = err == nil
	return err
}

// unmount also frees the loop device.
func (v *volume) unmount() {
	if !v.mounted {
		return
	}
	// The loop device of an inner volume releases its file a moment after the unmount.
	eventually(v.t, func() error { return run("umount", v.dir) })
	v.mounted = false
}

// sync makes everything on the volume durable.
func (v *volume) sync() { require.NoError(v.t, run("sync", "--file-system", v.dir)) }

// eventually calls try until it succeeds.
func eventually(t *testing.T, try func() error) {
	t.Helper()
	deadline := time.Now().Add(2 * time.Minute)
	for err := try(); err != nil; err = try() {
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// An image is a disk whose power can be cut. Its volume is a file on a second one, whose page cache
// plays the disk's volatile cache: a write is durable only once the disk has been flushed.
type image struct {
	*volume
	cache *volume
}

const imageBytes = 512 << 20

func newImage(t *testing.T, fileSystem string) *image {
	cache := newVolume(t, filepath.Join(t.TempDir(), "cache"), 2*imageBytes, "xfs")
	m := &image{newVolume(t, filepath.Join(cache.dir, "image"), imageBytes, fileSystem), cache}
	m.sync()
	cache.sync()
	return m
}

// cutPower stops all writes to the disk at once, and loses those that were not flushed. Unlike a
// real disk, the image tears no sector.
func (m *image) cutPower() {
	// These are _IOR('X', 125, __u32) and XFS_FSOP_GOING_FLAGS_NOLOGFLUSH.
	const shutdown, noLogFlush = 0x8004587d, 2
	require.True(m.t, m.cache.mounted, "the cut would hit the machine's own file system")

	dir, err := os.Open(m.cache.dir)
	require.NoError(m.t, err)
	defer dir.Close()
	require.NoError(m.t, unix.IoctlSetPointerInt(int(dir.Fd()), shutdown, noLogFlush))
}

// reboot mounts the disk again after a power cut. No process may be using it.
func (m *image) reboot() {
	m.unmount()
	m.cache.unmount()
	require.NoError(m.t, m.cache.mount())
	require.NoError(m.t, m.mount())
}

// The other tests would pass without any sync if an image kept such writes.
func TestPowerCutLosesWritesThatWereNotFlushed(t *testing.T) {
	testenv.Soak(t)
	for _, fileSystem := range fileSystems {
		t.Run(fileSystem, func(t *testing.T) {
			m := newImage(t, fileSystem)
			path := filepath.Join(m.dir, "file")
			block, err := unix.Mmap(-1, 0, 4096, unix.PROT_READ|unix.PROT_WRITE,
				unix.MAP_ANON|unix.MAP_PRIVATE) // a direct write needs an aligned buffer
			require.NoError(t, err)
			defer unix.Munmap(block)
			write := func(text string, flags int) {
				f, err := os.OpenFile(path, os.O_WRONLY|unix.O_DIRECT|flags, 0)
				require.NoError(t, err)
				defer f.Close()
				copy(block, text)
				must(f.Write(block))
			}

			testenv.WriteFile(t, path, block)
			m.sync()
			write("flushed", unix.O_DSYNC)
			write("only cached", 0)
			m.cutPower()
			m.reboot()
			require.Equal(t, "flushed", string(bytes.TrimRight(testenv.ReadFile(t, path), "\x00")))
		})
	}
}
