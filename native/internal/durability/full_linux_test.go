package durability

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"

	"github.com/synodlab/synod/.ci/testenv"
)

var largeValue = strings.Repeat("v", 1_000_000)

// newVolumeWithReserve returns an ext4 file system that reserves a quarter of its blocks for root,
// which is more than a node's safety margin.
func newVolumeWithReserve(t *testing.T) *volume {
	return newVolume(t, filepath.Join(t.TempDir(), "image"), imageBytes, "ext4", "-m", "25")
}

func (v *volume) availableBytes() int64 {
	var s unix.Statfs_t
	require.NoError(v.t, unix.Statfs(v.dir, &s))
	return int64(s.Bavail) * int64(s.Frsize)
}

// occupy lets another program take some of the space.
func (v *volume) occupy(bytes int64) {
	require.NoError(v.t, run("fallocate", "-l", fmt.Sprint(bytes), filepath.Join(v.dir, "other")))
}

// requireClientsCanEmpty deletes all keys of a node that refuses writes, and waits until that has
// freed enough space.
func requireClientsCanEmpty(t *testing.T, s *server) {
	// Deletions need space too. These match nothing, and fill several segments of the log.
	for range 30 {
		eventually(t, func() error {
			_, err := s.Delete(s.timeout(), largeValue)
			return err
		})
	}

	var deleted *clientv3.DeleteResponse
	eventually(t, func() (err error) {
		deleted, err = s.Delete(s.timeout(), "", clientv3.WithPrefix())
		return err
	})
	_, err := s.Compact(s.timeout(), deleted.Header.Revision)
	require.NoError(t, err)
	require.Empty(t, s.keys())

	eventually(t, func() error {
		_, err := s.Put(s.timeout(), "again", largeValue)
		return err
	})
}

func TestClientsCanEmptyAFullDiskInAUserNamespace(t *testing.T) {
	testenv.Soak(t)
	const nobody = 65534
	v := newVolumeWithReserve(t)
	s := newServer(t, filepath.Join(v.dir, "data"))

	// The node is user 0 in its namespace, as in a rootless container, but ext4 sees nobody.
	s.attributes.Cloneflags = syscall.CLONE_NEWUSER
	s.attributes.UidMappings = []syscall.SysProcIDMap{{HostID: nobody, Size: 1}}
	s.attributes.GidMappings = s.attributes.UidMappings
	s.attributes.Credential = &syscall.Credential{NoSetGroups: true}
	probe := exec.Command("true")
	probe.SysProcAttr = &s.attributes
	if err := probe.Run(); err != nil {
		testenv.Missing(t, "a user namespace cannot be created: %v", err)
	}

	s.program = filepath.Join(v.dir, "synod")
	require.NoError(t, run("install", synodProgram(), s.program))
	require.NoError(t, os.Chmod(filepath.Dir(v.dir), 0o755))
	require.NoError(t, os.Chown(v.dir, nobody, nobody))
	v.sync()
	v.occupy(v.availableBytes() - 64<<20)

	s.start()
	require.Empty(t, s.keys())
	var refusal error
	for i := 0; refusal == nil; i++ {
		_, refusal = s.Put(s.timeout(), fmt.Sprint(i), largeValue)
	}
	require.ErrorIs(t, refusal, rpctypes.ErrNoSpace)
	require.NotEmpty(t, s.keys())
	requireClientsCanEmpty(t, s)
}

// The data of release 0.11 or earlier may fill the reserve, if the node ran as root.
func TestClientsCanEmptyANodeThatAlreadyUsesTheReserveOfRoot(t *testing.T) {
	testenv.Soak(t)
	const keys = 60
	v := newVolumeWithReserve(t)
	s := newServer(t, filepath.Join(v.dir, "data"))
	s.start()
	require.Empty(t, s.keys())
	for i := range keys {
		_, err := s.Put(s.timeout(), fmt.Sprint(i), largeValue)
		require.NoError(t, err)
	}
	// This leaves no superseded files, whose removal would free space.
	_, err := s.Defragment(s.timeout(), s.endpoint)
	require.NoError(t, err)
	s.kill()

	v.sync()
	v.occupy(v.availableBytes() + 16<<20)
	require.Zero(t, v.availableBytes())

	s.start()
	require.Len(t, s.keys(), keys)
	_, err = s.Put(s.timeout(), "more", largeValue)
	require.ErrorIs(t, err, rpctypes.ErrNoSpace)
	requireClientsCanEmpty(t, s)
}
