package tests

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// hosts simulates several machines for a test. Each host has its own address, ports and files,
// built from Linux namespaces and an overlay of this machine's file system. The hosts can reach
// each other and nothing else. A namespace disappears when its last process exits, so nothing is
// left behind if the test is killed.
type hosts struct {
	t             *testing.T
	dir           string
	namespacePIDs map[int]int // maps a host number to the process that holds its namespaces
	systemdPIDs   map[int]int // maps a host number to its systemd process, after bootDebian
}

// switchHost is the number of the host that connects the others.
const switchHost = 0

// mountRoot is a script that builds a host's file system in the directory "root". Overlays keep the
// files that a host writes private to that host. An overlay does not show the mounts below it, so
// each mount that holds one of the script's arguments gets its own. The upper layers are on a
// tmpfs, because Linux refuses some file systems there, such as the overlay of a container.
const mountRoot = `mkdir layers root
mount -t tmpfs none layers
for path; do findmnt --noheadings --output TARGET --target "$path"; done | LC_ALL=C sort -u |
while read -r dir; do
	layer=$(mktemp -d "$PWD/layers/XXXXXX")
	mkdir -p "$layer"/{upper,work} "root$dir"
	mount -t overlay overlay -o "lowerdir=$dir,upperdir=$layer/upper,workdir=$layer/work" "root$dir"
done
mount --bind /dev root/dev
mount --bind /proc root/proc
mkdir -p root/home/operator`

// newHosts creates one host for each number. Host n has the address 10.0.0.n. The test must run on
// Linux as root.
func newHosts(t *testing.T, numbers ...int) *hosts {
	h := &hosts{t: t, dir: t.TempDir(), namespacePIDs: map[int]int{}, systemdPIDs: map[int]int{}}
	if inNewNamespaces == nil {
		testenv.Missing(t, "only Linux has network namespaces")
	}
	if os.Getuid() != 0 {
		testenv.Missing(t, "only root may create network namespaces")
	}
	testenv.Program(t, "ip")
	testenv.Program(t, "curl")

	// The hosts need the system, this program, the programs that tests build, and the test data.
	program, err := os.Executable()
	require.NoError(t, err)
	source, err := os.Getwd()
	require.NoError(t, err)
	visible := []string{"/", "/etc", "/usr", "/usr/local", "/var", program, h.dir, source}

	h.createNamespaces(switchHost)
	h.runInNamespaces(switchHost, "ip link add br0 type bridge; ip link set br0 up")
	for _, n := range numbers {
		h.createNamespaces(n)
		h.runInNamespaces(switchHost,
			fmt.Sprintf("ip link add port%d type veth peer name eth0 netns %d; "+
				"ip link set port%[1]d master br0 up", n, h.namespacePIDs[n]))
		h.runInNamespaces(n, fmt.Sprintf("ip addr add 10.0.0.%d/24 dev eth0; ip link set eth0 up; "+
			"ip link set lo up", n))
		h.runInNamespaces(n, fmt.Sprintf("mkdir %s; cd %[1]s\n%s", filepath.Dir(h.root(n)),
			mountRoot), visible...)
	}
	return h
}

func (h *hosts) root(n int) string { return filepath.Join(h.dir, fmt.Sprint(n), "root") }

// createNamespaces creates the namespaces of host n, and keeps them alive with a process that exits
// when the test ends.
func (h *hosts) createNamespaces(n int) {
	c := exec.Command("cat")
	c.SysProcAttr = inNewNamespaces
	input, err := c.StdinPipe()
	require.NoError(h.t, err)
	if err := c.Start(); err != nil {
		testenv.Missing(h.t, "cannot create namespaces: %v", err)
	}
	h.t.Cleanup(func() {
		_ = input.Close()
		_ = c.Wait()
	})
	h.namespacePIDs[n] = c.Process.Pid
}

// runInNamespaces runs a shell command in the namespaces of host n, but outside the host's overlay.
func (h *hosts) runInNamespaces(n int, line string, args ...string) {
	h.t.Helper()
	enter := []string{"-t", fmt.Sprint(h.namespacePIDs[n]), "-n", "-m"}
	script := append([]string{"/bin/bash", "-ec", line, "bash"}, args...)
	out, err := exec.Command("nsenter", append(enter, script...)...).CombinedOutput()
	require.NoError(h.t, err, "%s: %s", line, out)
}

// commandPrefix returns the command prefix that runs a program on host n.
func (h *hosts) commandPrefix(n int) []string {
	if init := h.systemdPIDs[n]; init != 0 {
		return []string{"nsenter", "-t", fmt.Sprint(init), "--all"}
	}
	return []string{"nsenter", "-t", fmt.Sprint(h.namespacePIDs[n]), "-n", "-m",
		"chroot", h.root(n)}
}

// command prepares a shell command that runs on host n.
func (h *hosts) command(ctx context.Context, n int, line string) *exec.Cmd {
	args := append(h.commandPrefix(n), "/bin/bash", "-ec", "cd /home/operator; "+line)
	c := exec.CommandContext(ctx, args[0], args[1:]...)
	c.Env = []string{"PATH=/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin", "HOME=/home/operator",
		runAsSynodEnv + "=1"}
	return c
}

// move moves a file or directory from one host to the same path on another host.
func (h *hosts) move(from, to int, path string) {
	h.t.Helper()
	read := h.command(h.t.Context(), from, "tar -cf - "+path+"; rm -r "+path)
	write := h.command(h.t.Context(), to, "tar -C / -xf -")
	var err error
	write.Stdin, err = read.StdoutPipe()
	require.NoError(h.t, err)
	require.NoError(h.t, read.Start())
	require.NoError(h.t, write.Run())
	require.NoError(h.t, read.Wait())
}

// run runs a shell command on host n, and returns its standard output.
func (h *hosts) run(n int, line string) string {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(h.t.Context(), waitLimit)
	defer cancel()
	c := h.command(ctx, n, line)
	var out, log bytes.Buffer
	c.Stdout, c.Stderr = &out, &log
	require.NoError(h.t, c.Run(), "on host %d: %s\n%s%s", n, line, out.String(), log.String())
	return out.String()
}

// service is a program that runs on a host until it is stopped.
type service struct {
	hosts       *hosts
	cmd         *exec.Cmd
	log         *syncBuffer
	commandLine string
}

// start starts a long-running command on host n, and waits for its first output.
func (h *hosts) start(n int, line string) *service {
	h.t.Helper()
	d := &service{hosts: h, cmd: h.command(context.Background(), n, "exec "+line),
		log: new(syncBuffer), commandLine: line}
	d.cmd.Stderr = d.log
	out, err := d.cmd.StdoutPipe()
	require.NoError(h.t, err)
	require.NoError(h.t, d.cmd.Start())
	first := make([]byte, 1)
	if _, err := io.ReadFull(out, first); err != nil {
		_ = d.cmd.Wait()
		require.NoError(h.t, err, "on host %d: %s\n%s", n, line, d.log)
	}
	go func() { _, _ = io.Copy(io.Discard, out) }()
	h.t.Cleanup(func() {
		if d.cmd.ProcessState == nil {
			_ = d.cmd.Process.Kill()
			_ = d.cmd.Wait()
		}
		if h.t.Failed() {
			h.t.Logf("%s\n%s", line, d.log)
		}
	})
	return d
}

// stop sends SIGTERM to the service, and waits for it to exit successfully.
func (d *service) stop() {
	d.hosts.t.Helper()
	require.NoError(d.hosts.t, d.cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(d.hosts.t, d.cmd.Wait(), "%s\n%s", d.commandLine, d.log)
}

// In a container, the temporary directory is on an overlay. On many other machines, it is a mount
// of its own, and so is the test's program.
func TestHostsWorkWithTemporaryFilesOnAnOverlay(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	h := newHosts(t)
	program, err := os.Executable()
	require.NoError(t, err)
	source, err := os.Getwd()
	require.NoError(t, err)

	h.runInNamespaces(switchHost, `mount -t tmpfs none "$1"; mkdir "$1"/{lower,upper,work,tmp}
		mount -t overlay overlay -o "lowerdir=$1/lower,upperdir=$1/upper,workdir=$1/work" "$1/tmp"
		cp "$2" "$1/test"; cd "$3"
		TMPDIR=$1/tmp "$1/test" -test.v -test.run '^TestFolderWorksOnlyOnItsOwnMachine$' |
			tee -a /dev/stderr | grep -e '^--- PASS'`, h.dir, program, source)
}
