package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func init() { testenv.DisableCache() }

const (
	// isolatedEnv passes a directory to the child process that has its own network and mounts.
	isolatedEnv = "SYNOD_TEST_ISOLATED"
	// imageVersion is the version of the image that the test builds.
	imageVersion = "1.2.3"
	// waitLimit is the timeout for things that must happen eventually, even on a busy machine.
	waitLimit = 3 * time.Minute
)

// runIsolated runs the test again in a process with its own network and mounts, and calls test
// there. The manual's names and ports then collide with nothing, and no firewall rule remains. The
// directory comes from buildImage, which may need the network.
func runIsolated(t *testing.T, test func(dir string)) {
	if dir := os.Getenv(isolatedEnv); dir != "" {
		test(dir)
		return
	}
	for _, program := range []string{"podman", "runc", "ip", "iptables"} {
		testenv.Program(t, program)
	}
	c := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
	c.Env = append(os.Environ(), isolatedEnv+"="+buildImage(t))
	c.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET}
	out, err := c.CombinedOutput()
	if errors.Is(err, syscall.EPERM) {
		testenv.Missing(t, "only root may create namespaces")
	}
	require.NoError(t, err, "%s", out)
	if strings.Contains(string(out), "--- SKIP") {
		t.Skip(string(out)) // the child process has called testenv.Missing
	}
	t.Logf("%s", out)
}

// buildImage writes the command and the archive of its image to a new directory.
func buildImage(t *testing.T) (dir string) {
	dir = t.TempDir()
	build := exec.Command("go", "build", "-ldflags=-s -w", "-buildvcs=false", "-o", dir,
		"../../native/synod")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	require.NoError(t, runCommand(build))
	r := &release{outDir: dir, version: imageVersion, commitTime: time.Now()}
	var image ociLayout
	for _, processor := range architectures {
		synod := []byte("Podman must not choose this image")
		if processor == runtime.GOARCH {
			synod = testenv.ReadFile(t, filepath.Join(dir, "synod"))
		}
		require.NoError(t, image.addImage(r, processor, synod))
	}
	require.NoError(t, image.writeArchive(r))
	return dir
}

// A podmanShell runs shell commands in a directory, with a Podman that has its own images,
// containers, volumes and networks.
type podmanShell struct {
	t   *testing.T
	dir string
	env []string
}

// newPodmanShell returns a shell in dir, which contains the command synod. It must be called inside
// runIsolated.
func newPodmanShell(t *testing.T, dir string) *podmanShell {
	// Podman keeps its locks and the state of its networks here, whatever its settings say.
	for _, shared := range []string{"/run", "/dev/shm"} {
		require.NoError(t, syscall.Mount("tmpfs", shared, "tmpfs", 0, ""))
	}
	state := t.TempDir()
	// The driver vfs works on any file system. Podman's default limits may exceed those of this
	// process, which it might not be allowed to raise.
	testenv.WriteFile(t, state+"/storage.conf", fmt.Appendf(nil, `[storage]
driver = "vfs"
graphroot = "%s/storage"
runroot = "/run/storage"
`, state))
	testenv.WriteFile(t, state+"/containers.conf", fmt.Appendf(nil, `[containers]
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
log_driver = "k8s-file"
[network]
network_backend = "netavark"
network_config_dir = "%s/networks"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "none"
`, state))
	s := &podmanShell{t: t, dir: dir, env: append(os.Environ(),
		"PATH="+dir+":"+os.Getenv("PATH"), "CONTAINERS_CONF="+state+"/containers.conf",
		"CONTAINERS_STORAGE_CONF="+state+"/storage.conf")}
	s.run("ip link set lo up")
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := s.try("podman ps --all; podman ps -aq | xargs -n1 podman logs --names")
			t.Log(out)
		}
		if out, err := s.try("podman rm --all --force --volumes --time 0"); err != nil {
			t.Log(out)
		}
	})
	s.requireWorkingEngine()
	return s
}

// requireWorkingEngine skips the test unless Podman can start a container with a network and a
// memory limit. The container has no image, so a broken image cannot cause the skip.
func (s *podmanShell) requireWorkingEngine() {
	root := s.t.TempDir()
	require.NoError(s.t, os.Link(filepath.Join(s.dir, "synod"), filepath.Join(root, "synod")))
	out, err := s.try("podman network create probe; " +
		"podman run --rm --memory 512m --network probe --rootfs " + root + " /synod version; " +
		"podman network rm probe")
	if err != nil {
		testenv.Missing(s.t, "podman cannot start a container here: %s", out)
	}
}

// try runs a script until a command fails, and returns its output.
func (s *podmanShell) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), waitLimit)
	defer cancel()
	c := exec.CommandContext(ctx, "bash", "-ec", script)
	c.Dir, c.Env, c.WaitDelay = s.dir, s.env, time.Second
	out, err := c.CombinedOutput()
	return string(out), err
}

// run is like try, for a script that must succeed.
func (s *podmanShell) run(script string) string {
	s.t.Helper()
	out, err := s.try(script)
	require.NoError(s.t, err, "%s\n%s", script, out)
	return out
}

// await repeats a script until it succeeds and its output contains a text.
func (s *podmanShell) await(script, text string) string {
	s.t.Helper()
	for end := time.Now().Add(waitLimit); ; time.Sleep(500 * time.Millisecond) {
		out, err := s.try(script)
		if err == nil && strings.Contains(out, text) {
			return out
		}
		require.True(s.t, time.Now().Before(end), "%s: no %q in:\n%s", script, text, out)
	}
}
