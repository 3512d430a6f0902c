package durability

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/disk"
)

// strace returns the words of a command that traces a program into the file output.
func strace(t *testing.T, output string, options ...string) []string {
	program := testenv.Program(t, "strace")
	if out, err := exec.Command(program, "-o", output, "true").CombinedOutput(); err != nil {
		testenv.Missing(t, "strace cannot trace a program: %s", out)
	}
	return append([]string{program, "-f", "--seccomp-bpf", "-qq", "-o", output}, options...)
}

// trace runs a workload under strace, and returns the output of strace.
func trace(t *testing.T, options []string, name string, args ...string) string {
	output := filepath.Join(t.TempDir(), "trace")
	c := workload(t, strace(t, output, options...), name, args...)
	require.NoError(t, c.Run(), "%s", c.Stderr)
	return string(testenv.ReadFile(t, output))
}

// checkWorkload checks the system calls of a workload in a new directory, in both modes. wanted
// lists the acknowledgements, and the files that are renamed, that the check must have seen.
func checkWorkload(t *testing.T, name string, args []string, wanted ...string) {
	for _, mode := range []string{direct, buffered} {
		t.Run(mode, func(t *testing.T) {
			requireMode(t, t.TempDir(), mode)
			root := t.TempDir()
			// The limit on strings covers every batch, but not all of the zeros that follow it.
			calls := trace(t, []string{"-s", "16384", "-e", "trace=" + modeledCalls}, name,
				append([]string{filepath.Join(root, "new", "data"), mode}, args...)...)
			m := newModel(root)
			require.NoError(t, m.follow(calls))
			for _, event := range wanted {
				require.Contains(t, m.counts, event)
			}
		})
	}
}

func TestLogReturnsOnlyWhenItsChangesAreDurable(t *testing.T) {
	checkWorkload(t, "log", nil, storedLine, doneLine,
		"next", "spare", "log-", "DISK.new", "snapshot.new", "snapshot.part")
}

func TestNodeAcknowledgesOnlyDurableWrites(t *testing.T) {
	checkWorkload(t, "node", []string{"0", "200"}, storedLine, "next", "DISK.new")
}

// On ext4 with fast_commit, a power cut after such a sync can leave the file system unmountable.
func TestRemovedFileIsFreedInStepsWithoutBeingSynced(t *testing.T) {
	dir := must(filepath.EvalSymlinks(t.TempDir()))
	if (&volume{t: t, dir: dir}).availableBytes() < 2<<30 {
		testenv.Missing(t, "with so little free space, a file is freed at once")
	}

	calls := trace(t, []string{"-y", "-e", "trace=ftruncate,fsync,fdatasync", "-e", "signal=none"},
		"remove", dir)
	step := `\d+ +ftruncate\(.*\n\d+ +fsync\(\d+<` + regexp.QuoteMeta(dir) + `>\).*\n`
	require.Regexp(t, `^(`+step+`){3}`, calls)
	require.NotRegexp(t, `sync\(.*large`, calls)
}

func TestInterruptedSystemCallsAreRepeated(t *testing.T) {
	const calls = "/^(flock|fallocate|ftruncate|fsync|fdatasync|pwrite64|statfs|fadvise64" +
		"|getdents64|mkdirat|renameat2?|unlinkat)$"
	for _, mode := range []string{direct, buffered} {
		requireMode(t, t.TempDir(), mode)
		// Every other call of each kind fails, starting with the first.
		out := trace(t, []string{"-e", "trace=" + calls,
			"-e", "inject=" + calls + ":error=EINTR:when=1+2"},
			"log", filepath.Join(t.TempDir(), "data"), mode)
		require.Regexp(t, `fallocate.*EINTR`, out)
	}
}

func TestLogWorksWhereADirectoryCannotBeLocked(t *testing.T) {
	dir := must(filepath.EvalSymlinks(t.TempDir()))
	out := trace(t, []string{"-P", dir, "-e", "trace=flock", "-e", "inject=flock:error=EBADF"},
		"log", dir, buffered)
	require.Contains(t, out, "EBADF")
}

func TestDirectoryWithCorruptMetadataIsReportedAsDamaged(t *testing.T) {
	dir := must(filepath.EvalSymlinks(t.TempDir()))
	c := workload(t, strace(t, os.DevNull, "-P", dir, "-e", "trace=getdents64",
		"-e", "inject=getdents64:error=EUCLEAN"), "log", dir, buffered)
	require.Error(t, c.Run())
	damage := disk.CorruptError{File: ".",
		What: "the device cannot read it: readdirent " + dir + ": structure needs cleaning"}
	require.Contains(t, fmt.Sprint(c.Stderr), damage.Error())
}

func TestModelIgnoresCallsThatStraceInventsAtTheExit(t *testing.T) {
	for _, name := range []string{"syscall_0xfffffffffffffffe", "unlinkat", "renameat"} {
		line := "15610 " + name + "(0xffffffffffffff01, 0xc000012345, 0 <detached ...>\n"
		require.NoError(t, newModel(t.TempDir()).follow(line))
	}

	// One of the meaningless pointers can happen to be readable.
	line := `15610 renameat(0, "x", 0, 0xc000012345 <detached ...>` + "\n"
	require.NoError(t, newModel(t.TempDir()).follow(line))
}
