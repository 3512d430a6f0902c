package tests

import (
	"bufio"
	"context"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/synodlab/synod/.ci/testenv"
)

// requireDeathBy waits for a process, and checks that a signal has killed it.
func requireDeathBy(t *testing.T, c *exec.Cmd, s syscall.Signal) {
	t.Helper()
	_ = c.Wait()
	require.Equal(t, s, c.ProcessState.Sys().(syscall.WaitStatus).Signal(), "%v: %v", c.Args[1:],
		c.ProcessState)
}

// interruptible returns a run of synod that does not inherit that SIGINT or SIGHUP is ignored.
func interruptible(t *testing.T, line string) *exec.Cmd {
	for _, s := range []os.Signal{os.Interrupt, syscall.SIGHUP} {
		if signal.Ignored(s) {
			signal.Notify(make(chan os.Signal, 1), s)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), lockRunLimit)
	t.Cleanup(cancel)
	c := synod(ctx, strings.Fields(line)...)
	c.Env = append(c.Env, "GORACE=atexit_sleep_ms=0")
	c.Dir = t.TempDir()
	return c
}

// startAtSilentPort starts a command at an endpoint that never answers, and waits until it connects.
func startAtSilentPort(t *testing.T, c *exec.Cmd) error {
	port, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { port.Close() })
	c.Args = append(c.Args, "--endpoint", port.Addr().String())
	if err := c.Start(); err != nil {
		return err
	}
	conn, err := port.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return nil
}

func TestInterruptedCommandDiesFromTheSignal(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, line := range []string{
		"backup backup.db", "status --can-stop 1", "status --watch", "bench", "history key", "get key",
	} {
		for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP} {
			c := interruptible(t, line)
			require.NoError(t, startAtSilentPort(t, c))
			require.NoError(t, c.Process.Signal(s))
			requireDeathBy(t, c, s)

			left, err := filepath.Glob(filepath.Join(c.Dir, "*"))
			require.NoError(t, err)
			require.Empty(t, left, line)
		}
	}
}

func TestProcessOneExitsWithTheShellsCodeForASignal(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, line := range []string{"backup backup.db", "get key"} { // only the first catches signals
		for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM} {
			c := interruptible(t, line)
			c.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
			if err := startAtSilentPort(t, c); err != nil {
				testenv.Missing(t, "creating a PID namespace needs root: %v", err)
			}
			require.NoError(t, c.Process.Signal(s))
			_ = c.Wait()
			require.Equal(t, 128+int(s), c.ProcessState.ExitCode(), line)
		}
	}
}

func TestLockIsReleasedBeforeASignalEndsIt(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	endpoint := newLoneNode(t).addrs[0].client
	requireReleased := func() { require.Empty(t, runLine(t, 0, "get job --prefix --endpoint "+endpoint)) }

	r := startLock(t, endpoint, 60, "echo ready; exec sleep 600")
	r.line()
	r.signalGroup(syscall.SIGINT)
	requireDeathBy(t, r.cmd, syscall.SIGINT)
	requireReleased()

	r = startLock(t, endpoint, 60, "echo ready; exec sleep 600")
	r.line()
	require.NoError(t, r.cmd.Process.Signal(syscall.SIGTERM))
	requireDeathBy(t, r.cmd, syscall.SIGTERM)
	requireReleased()

	// A signal that only the command gets is its failure, and no interruption.
	startLock(t, endpoint, 60, "kill -TERM $$").requireExitCode(255)
	requireReleased()
}

func TestSignalInterruptsACandidateAndReleasesALeader(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newLoneNode(t)
	endpoint := " --endpoint " + c.addrs[0].client
	keys := func() int { return strings.Count(runLine(t, 0, "get boss --prefix"+endpoint), "boss/") }

	leader := startLockCommand(t, interruptible(t, "ctl elect boss ann --command-timeout 1m"+endpoint))
	require.Contains(t, leader.line(), "boss/")
	require.Equal(t, "ann", leader.line())

	observer := startLockCommand(t, interruptible(t, "ctl elect --listen boss"+endpoint))
	observer.line()
	observer.signalGroup(syscall.SIGINT)
	requireDeathBy(t, observer.cmd, syscall.SIGINT)

	candidate := startLockCommand(t, interruptible(t, "ctl elect boss ben"+endpoint))
	c.eventually("a second candidate", func() bool { return keys() == 2 })
	candidate.signalGroup(syscall.SIGINT)
	requireDeathBy(t, candidate.cmd, syscall.SIGINT)
	require.Equal(t, 1, keys())

	leader.signalGroup(syscall.SIGINT)
	leader.requireExitCode(0)
	require.Zero(t, keys())
}

// typeAtPrompts runs a command on a terminal, and answers each of its prompts for a password.
func typeAtPrompts(t *testing.T, line string, answers ...string) (c *exec.Cmd, echoes func() bool) {
	screen, device := openTerminal(t)
	t.Cleanup(func() { device.Close() })
	echoes = func() bool {
		state, err := unix.IoctlGetTermios(int(device.Fd()), unix.TCGETS)
		return err == nil && state.Lflag&unix.ECHO != 0
	}
	c = interruptible(t, line)
	c.Stdin, c.Stdout, c.Stderr = device, device, device
	c.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	require.NoError(t, c.Start())

	printed := bufio.NewReader(screen)
	for _, answer := range answers {
		prompt, err := printed.ReadString(':')
		require.NoError(t, err)
		require.Contains(t, prompt, "assword")
		require.Eventually(t, func() bool { return !echoes() }, waitLimit, time.Millisecond)
		_, err = screen.WriteString(answer)
		require.NoError(t, err)
	}
	return c, echoes
}

func TestInterruptedPromptRestoresTheEchoAndStopsTheScript(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	endpoint := " --endpoint " + newLoneNode(t, "--bcrypt-cost", "4").addrs[0].client
	patience := " --dial-timeout 1m --command-timeout 1m"

	c, _ := typeAtPrompts(t, "ctl user add root"+patience+endpoint, "first\n", "first\n")
	require.NoError(t, c.Wait())
	c, _ = typeAtPrompts(t, "ctl user passwd root"+patience+endpoint, "two words\n", "two words\n")
	require.NoError(t, c.Wait())
	c, _ = typeAtPrompts(t, "ctl user passwd root"+patience+endpoint, "third\n", "typo\n")
	require.Error(t, c.Wait())
	runLine(t, 0, "ctl auth enable"+patience+endpoint)
	c, _ = typeAtPrompts(t, "du --user root"+endpoint, "two words\n")
	require.NoError(t, c.Wait())

	for _, line := range []string{"ctl user add ann", "backup file --user root", "get key --user root"} {
		c, echoes := typeAtPrompts(t, line+endpoint, "unfinished")
		require.NoError(t, c.Process.Signal(syscall.SIGINT))
		requireDeathBy(t, c, syscall.SIGINT)
		require.True(t, echoes(), line)
	}
}
