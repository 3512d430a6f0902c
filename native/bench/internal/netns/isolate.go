// Package netns builds networks of hosts from Linux namespaces, and drops or delays the packets
// between them. It needs the programs ip, nft and nsenter.
//
// A program first starts itself again with [RunIsolated]. The copy has its own network, mounts and
// process IDs, so it can neither reach nor change the machine's network. When it ends in any way,
// the kernel kills all of its descendants, and removes their interfaces, rules and mounts.
//
// The copy's network namespace is the router between all hosts. Rules apply only to the packets
// that it forwards, so a sender gets no local error, and the program can always reach every host.
package netns

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"time"
)

const isolatedEnv = "BENCH_ISOLATED" // the nodes would warn about a name that begins with SYNOD_

// Isolated reports whether RunIsolated started this process.
func Isolated() bool { return os.Getenv(isolatedEnv) != "" && os.Getpid() == 1 }

var errNotIsolated = errors.New("this process shares the machine's network; use RunIsolated")

// RunIsolated runs this program in new namespaces, and waits until it exits. The copy must call
// [Init] first. It gets SIGTERM when ctx is done, and SIGKILL if this process dies.
func RunIsolated(ctx context.Context, args ...string) error {
	c := exec.CommandContext(ctx, "/proc/self/exe", args...)
	// On Debian, only root has nft on its PATH.
	c.Env = append(os.Environ(), isolatedEnv+"=1", "PATH="+os.Getenv("PATH")+":/usr/sbin")
	c.Stdout = os.Stdout
	c.Stderr = os.Stderr
	c.Cancel = func() error { return c.Process.Signal(syscall.SIGTERM) }
	c.WaitDelay = 10 * time.Second

	// With CLONE_NEWNS in Unshareflags, Go also stops mounts from propagating to the machine.
	c.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:   syscall.CLONE_NEWNET | syscall.CLONE_NEWPID,
		Unshareflags: syscall.CLONE_NEWNS,
		Pdeathsig:    syscall.SIGKILL,
	}
	if os.Getuid() != 0 {
		c.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		c.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
		c.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}

	// The kernel sends Pdeathsig when the parent thread ends, rather than the parent process.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := c.Start(); err != nil {
		return fmt.Errorf("creating namespaces, which needs root or user namespaces: %w", err)
	}
	return c.Wait()
}

// Init prepares the namespaces of a process that RunIsolated has started.
func Init() error {
	if !Isolated() {
		return errNotIsolated
	}
	// A proxy is unreachable from here, but clients would try it for the hosts' addresses.
	if err := os.Setenv("NO_PROXY", "*"); err != nil {
		return err
	}
	_, err := run("mount -t proc proc /proc; ip link set lo up; echo 1 > /proc/sys/net/ipv4/ip_forward",
		"sh", "-e")
	return err
}

// run runs a command with the given standard input, and returns its output.
func run(input string, command ...string) (string, error) {
	c := exec.Command(command[0], command[1:]...)
	c.Stdin = strings.NewReader(input)
	out, err := c.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("running %v with the input %q: %w: %s", command, input, err, out)
	}
	return string(out), err
}
