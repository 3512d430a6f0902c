package tests

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
)

// stubbornFamily is a script whose processes ignore SIGTERM. It prints the IDs of itself, of a
// child in another session, and of an orphan.
const stubbornFamily = `trap '' TERM; echo $$
	setsid sh -c 'echo $$; exec sleep 600' &
	(sleep 600 & echo $!)
	wait`

// mixedFamily adds a fourth process, which prints "asked" when it gets SIGTERM. That process prints
// its ID only once it has set the trap, so that a test cannot suspend it before.
const mixedFamily = `sh -c 'trap "echo asked; exit" TERM; echo $$; sleep 600 & wait' & ` +
	stubbornFamily

// lockRunLimit is the time after which a run is killed. A test that waits in vain for its output then
// fails at that line, instead of using up the timeout of the whole package.
const lockRunLimit = 5 * waitLimit

// A lockRun is a run of `synod ctl lock` with a script.
type lockRun struct {
	t     *testing.T
	cmd   *exec.Cmd
	input io.Writer
	lines *bufio.Scanner
	log   syncBuffer
}

func lockCommandLine(t *testing.T, endpoints string, ttl int, script string) *exec.Cmd {
	// If the tests run in a script's background, commands would inherit that SIGINT is ignored.
	if signal.Ignored(os.Interrupt) {
		signal.Notify(make(chan os.Signal, 1), os.Interrupt)
	}
	ctx, cancel := context.WithTimeout(t.Context(), lockRunLimit)
	t.Cleanup(cancel)
	c := synod(ctx, "ctl", "lock", "job", "--endpoint", endpoints, "--dial-timeout", "1m",
		"--command-timeout", "10s", "--ttl", strconv.Itoa(ttl), "--", "sh", "-c", script)
	c.Env = append(c.Env, "GORACE=atexit_sleep_ms=0")
	return c
}

func startLock(t *testing.T, endpoints string, ttl int, script string) *lockRun {
	return startLockCommand(t, lockCommandLine(t, endpoints, ttl, script))
}

func startLockCommand(t *testing.T, lock *exec.Cmd) *lockRun {
	r := &lockRun{t: t, cmd: lock}
	r.cmd.Stderr = &r.log
	r.cmd.WaitDelay = time.Second // a process that survives must fail the test, and not block it
	r.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	var err error
	r.input, err = r.cmd.StdinPipe()
	require.NoError(t, err)
	out, err := r.cmd.StdoutPipe()
	require.NoError(t, err)
	r.lines = bufio.NewScanner(out)
	require.NoError(t, r.cmd.Start())
	return r
}

func (r *lockRun) line() string {
	r.t.Helper()
	require.True(r.t, r.lines.Scan(), r.log.String())
	return r.lines.Text()
}

// processes reads the IDs of some processes, which it kills after the test.
func (r *lockRun) processes(count int) (ids []int) {
	for range count {
		id, err := strconv.Atoi(r.line())
		require.NoError(r.t, err)
		p, err := os.FindProcess(id) // this handle cannot refer to a later process with that ID
		require.NoError(r.t, err)
		r.t.Cleanup(func() { _ = p.Kill() })
		ids = append(ids, id)
	}
	return ids
}

// signalGroup sends a signal to synod's process group, as a terminal does.
func (r *lockRun) signalGroup(s syscall.Signal) {
	require.NoError(r.t, syscall.Kill(-r.cmd.Process.Pid, s))
}

func (r *lockRun) requireExitCode(want int) {
	r.t.Helper()
	_ = r.cmd.Wait()
	require.Equal(r.t, want, r.cmd.ProcessState.ExitCode(), r.log.String())
}

func anyIsRunning(ids ...int) bool {
	for _, id := range ids {
		p, _ := procfs.NewProc(id)
		if stat, err := p.Stat(); err == nil && stat.PID == id && stat.State != "Z" {
			return true
		}
	}
	return false
}

// countRunning returns a script that prints how many of some processes are running. It does not count
// zombies, because a suspended synod cannot collect those that it has adopted.
func countRunning(ids []int) string {
	script := "cat"
	for _, id := range ids {
		script += fmt.Sprintf(" /proc/%d/stat", id)
	}
	return script + ` | awk '$3 != "Z" { count++ } END { print count + 0 }'`
}

func TestLockPassesOnInputTokenAndExitCode(t *testing.T) {
	t.Parallel()
	c := newLoneNode(t)
	lock := lockCommandLine(t, c.addrs[0].client, 60, `cat - /dev/fd/3; echo $ETCD_LOCK_REV; exit 7`)
	lock.Env = append(lock.Env, "ETCD_LOCK_REV=1") // as under another lock
	lock.Stdin = strings.NewReader("input ")
	extra, err := os.Open(configFile(t, "file "))
	require.NoError(t, err)
	defer extra.Close()
	lock.ExtraFiles = []*os.File{extra}
	out, _ := lock.Output()
	require.Equal(t, []string{"input", "file", "2"}, strings.Fields(string(out)))
	require.Equal(t, 7, lock.ProcessState.ExitCode())

	startLock(t, c.addrs[0].client, 60, "kill -9 $$").requireExitCode(255)
	runLine(t, 1, "ctl lock job /no/such/program --endpoint "+c.addrs[0].client)
	require.Empty(t, runLine(t, 0, "get job --prefix --endpoint "+c.addrs[0].client))
}

func TestLockStopsItsCommandBeforeTheNextHolderStarts(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	c.awaitHealthy()
	follower := c.leader()%clusterSize + 1
	// SIGTERM comes 1/8 of the TTL before the lock can expire, and SIGKILL 1/32. Both margins must
	// outlast a stall of a busy machine.
	const ttl = 40
	first := startLock(t, c.addrs[follower-1].client, ttl, mixedFamily)
	family := first.processes(4)

	next := startLock(t, c.addrs[follower%clusterSize].client, 60, "echo started")
	require.NoError(t, c.nodes[follower-1].cmd.Process.Signal(syscall.SIGSTOP))
	next.line()
	require.False(t, anyIsRunning(family...))
	require.Equal(t, "asked", first.line())
	first.requireExitCode(1)
	require.Contains(t, first.log.String(), "lost the lock")
	next.requireExitCode(0)
}

func TestSuspendedLockStopsItsCommandBeforeTheNextHolderStarts(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const ttl = 40 // see the previous test
	type contest struct {
		first, next *lockRun
	}
	var contests []contest
	for _, suspend := range []func(*lockRun){
		func(r *lockRun) { r.signalGroup(syscall.SIGTSTP) },
		func(r *lockRun) { r.signalGroup(syscall.SIGSTOP) },
		func(r *lockRun) { require.NoError(t, r.cmd.Process.Signal(syscall.SIGSTOP)) },
	} {
		endpoint := newLoneNode(t).addrs[0].client
		first := startLock(t, endpoint, ttl, mixedFamily)
		next := startLock(t, endpoint, 60, countRunning(first.processes(4)))
		suspend(first)
		contests = append(contests, contest{first, next})
	}

	for _, c := range contests {
		require.Equal(t, "0", c.next.line())
		c.next.requireExitCode(0)
		require.Equal(t, "asked", c.first.line())
		c.first.signalGroup(syscall.SIGCONT)
		c.first.requireExitCode(1)
		require.Contains(t, c.first.log.String(), "lost the lock")
	}
}

func TestBrieflySuspendedLockKeepsItsCommand(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const ttl = 15 * time.Second
	c := newLoneNode(t)
	r := startLock(t, c.addrs[0].client, int(ttl.Seconds()), "echo started; read line")
	r.line()

	r.signalGroup(syscall.SIGTSTP)
	time.Sleep(ttl / 5)
	r.signalGroup(syscall.SIGCONT)
	time.Sleep(ttl)
	fmt.Fprintln(r.input)
	r.requireExitCode(0)
}

func TestLockKillsItsCommandWhenTheLockOrSynodIsGone(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newLoneNode(t)
	client := c.client(1)
	revoke := func(key string) {
		lease, err := strconv.ParseInt(path.Base(key), 16, 64)
		require.NoError(t, err)
		_, err = client.Revoke(t.Context(), clientv3.LeaseID(lease))
		require.NoError(t, err)
	}

	for _, event := range []string{"revoke", "delete", "kill guard", "kill synod"} {
		r := startLock(t, c.addrs[0].client, 3600,
			"echo $PPID; echo $ETCD_LOCK_KEY; "+stubbornFamily)
		guard := r.processes(1)[0]
		key := r.line()
		family := r.processes(3)

		code := 1
		switch event {
		case "revoke":
			revoke(key)
		case "delete":
			_, err := client.Delete(t.Context(), key)
			require.NoError(t, err)
		case "kill guard":
			require.NoError(t, syscall.Kill(guard, syscall.SIGKILL))
		case "kill synod":
			require.NoError(t, r.cmd.Process.Kill())
			code = -1
		}
		c.eventually("the command to end after: "+event, func() bool { return !anyIsRunning(family...) })
		r.requireExitCode(code)
	}
}

func TestLockEndsLeftoverProcessesButNotDaemons(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := startLock(t, newLoneNode(t).addrs[0].client, 60,
		`sleep 600 & echo $!; setsid sh -c 'echo $$; exec sleep 600' 2>&- & read line`)
	ids := r.processes(2)
	fmt.Fprintln(r.input)
	r.requireExitCode(0)
	require.False(t, anyIsRunning(ids[0]))
	require.True(t, anyIsRunning(ids[1]))
}

func TestLockOutlastsAnOutageAndAFrozenLeader(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const ttl = 20 * time.Second
	c := newProcessCluster(t)
	c.startAll()
	c.awaitHealthy()
	r := startLock(t, c.clientEndpoints(), int(ttl.Seconds()), "echo started; read line")
	r.line()

	for n := 1; n <= clusterSize; n++ {
		c.kill(n)
	}
	time.Sleep(ttl / 5)
	c.startAll()
	c.awaitHealthy()
	time.Sleep(ttl / 5)

	leader := c.nodes[c.leader()-1].cmd.Process
	require.NoError(t, leader.Signal(syscall.SIGSTOP))
	time.Sleep(ttl)
	require.NoError(t, leader.Signal(syscall.SIGCONT))
	fmt.Fprintln(r.input)
	r.requireExitCode(0)
}

func TestLockDeliversEachSignalOnce(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newLoneNode(t)
	r := startLock(t, c.addrs[0].client, 60, `for s in INT USR1; do trap "echo $s" $s; done
		trap 'exit 9' TERM; echo ready; while :; do sleep 0.05; done`)
	r.line()

	waiting := startLock(t, c.addrs[0].client, 60, "true")
	contenders := func() int {
		return len(strings.Fields(runLine(t, 0, "get job --prefix --endpoint "+c.addrs[0].client)))
	}
	c.eventually("a second contender", func() bool { return contenders() == 2 })
	require.NoError(t, waiting.cmd.Process.Signal(syscall.SIGTERM))
	requireDeathBy(t, waiting.cmd, syscall.SIGTERM)
	require.Equal(t, 1, contenders())

	synodAlone := r.cmd.Process.Pid
	for _, target := range []int{synodAlone, -synodAlone} {
		require.NoError(t, syscall.Kill(target, syscall.SIGINT))
		require.Equal(t, "INT", r.line())
		time.Sleep(time.Second) // a second delivery would come now
		require.NoError(t, syscall.Kill(synodAlone, syscall.SIGUSR1))
		require.Equal(t, "USR1", r.line())
	}
	require.NoError(t, syscall.Kill(synodAlone, syscall.SIGTERM))
	r.requireExitCode(9)
	require.Zero(t, contenders())
}

func TestSignalForTheLockSparesTheChildrenOfItsCommand(t *testing.T) {
	t.Parallel()
	r := startLock(t, newLoneNode(t).addrs[0].client, 60, `trap 'echo asked' TERM; exec 3<&0
		sh -c 'echo ready; read line; echo finished' <&3 & wait; wait`)
	r.line()
	require.NoError(t, r.cmd.Process.Signal(syscall.SIGTERM))
	require.Equal(t, "asked", r.line())
	fmt.Fprintln(r.input)
	require.Equal(t, "finished", r.line())
	r.requireExitCode(0)
}

func TestLockedCommandInheritsIgnoredSignalsAndMayHandleThem(t *testing.T) {
	t.Parallel()
	c := newLoneNode(t)
	lock := lockCommandLine(t, c.addrs[0].client, 60, `kill -INT $$; kill -HUP $$
		exec env --default-signal=INT sh -c 'trap "exit 9" INT; echo alive; while sleep 0.05; do :; done'`)
	lock.Args = append([]string{"sh", "-c", `trap '' INT HUP; exec "$@"`, "sh"}, lock.Args...)
	lock.Path = "/bin/sh"
	r := startLockCommand(t, lock)
	require.Equal(t, "alive", r.line())

	// The command may run before synod has installed its own handler.
	c.eventually("the command to handle SIGINT", func() bool {
		require.NoError(t, r.cmd.Process.Signal(os.Interrupt))
		return !anyIsRunning(r.cmd.Process.Pid)
	})
	r.requireExitCode(9)
}

func TestLockedCommandUsesTheTerminal(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	screen, device := openTerminal(t)
	lock := lockCommandLine(t, newLoneNode(t).addrs[0].client, 60,
		`trap 'exit 9' INT; read line; echo "got $line"; while :; do sleep 0.05; done`)
	lock.Stdin, lock.Stdout, lock.Stderr = device, device, device
	lock.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	require.NoError(t, lock.Start())
	require.NoError(t, device.Close())

	fmt.Fprintln(screen, "typed")
	for lines := bufio.NewScanner(screen); lines.Text() != "got typed"; {
		require.True(t, lines.Scan())
	}
	fmt.Fprint(screen, "\x03") // Ctrl-C
	_ = lock.Wait()
	require.Equal(t, 9, lock.ProcessState.ExitCode())
}

func TestLockWithoutACommandIsHeldUntilASignal(t *testing.T) {
	t.Parallel()
	endpoint := "--endpoint=" + newLoneNode(t).addrs[0].client
	lock := synod(t.Context(), "ctl", "lock", "job", "--command-timeout=1m", endpoint)
	out, err := lock.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, lock.Start())
	key, err := bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)
	require.Equal(t, key+"\n", runLine(t, 0, "get job --prefix "+endpoint))

	require.NoError(t, lock.Process.Signal(os.Interrupt))
	require.NoError(t, lock.Wait())
	require.Empty(t, runLine(t, 0, "get job --prefix "+endpoint))
}
