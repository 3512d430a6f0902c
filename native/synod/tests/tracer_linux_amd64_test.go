package tests

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// This file makes the command's system calls fail. strace cannot do that here, because it counts
// each kind of call separately, and selects neither blocks nor files with random names.

// tracedEnv keeps the command's main goroutine on the only thread that is traced.
const tracedEnv = "TEST_TRACED"

func init() {
	if os.Getenv(tracedEnv) != "" {
		runtime.LockOSThread()
	}
}

// These system calls take a descriptor, or a directory's descriptor and a name.
var (
	callsWithDescriptor = map[uint64]string{
		syscall.SYS_READ: "read", syscall.SYS_PREAD64: "pread", syscall.SYS_LSEEK: "seek",
		syscall.SYS_WRITE: "write", syscall.SYS_PWRITE64: "pwrite", syscall.SYS_FSTAT: "fstat",
		syscall.SYS_FSYNC: "fsync", syscall.SYS_FDATASYNC: "fdatasync", syscall.SYS_CLOSE: "close",
		syscall.SYS_FALLOCATE: "fallocate", syscall.SYS_FTRUNCATE: "truncate",
		syscall.SYS_GETDENTS64: "list", syscall.SYS_FLOCK: "flock"}
	callsWithName = map[uint64]string{
		syscall.SYS_OPENAT: "open", syscall.SYS_NEWFSTATAT: "stat", syscall.SYS_MKDIRAT: "mkdir",
		syscall.SYS_RENAMEAT: "rename", syscall.SYS_LINKAT: "link", syscall.SYS_UNLINKAT: "unlink"}
)

// varyingNamePart matches the parts of file names that differ between runs.
var varyingNamePart = regexp.MustCompile(`[\w-]+\.part|unpacked-.*|-\d{8}T.*`)

// A systemCall is a call for a file, whose name is relative to the command's working directory.
type systemCall struct {
	memfs.Call
	from, to uint64 // the bytes of a pread
}

// runTraced runs synod in dir. A call for a file in dir returns EIO if fails says so.
func runTraced(t *testing.T, dir string, fails func(systemCall) bool,
	args ...string) (string, int) {
	runtime.LockOSThread() // only the thread that has started a process may trace it
	defer runtime.UnlockOSThread()
	out, err := os.Create(filepath.Join(t.TempDir(), "output"))
	require.NoError(t, err)
	defer out.Close()
	dir, err = filepath.EvalSymlinks(dir)
	require.NoError(t, err)
	c := synod(t.Context(), args...)
	p, err := os.StartProcess("/proc/self/exe", c.Args, &os.ProcAttr{Dir: dir,
		Env: append(c.Env, tracedEnv+"=1", "TMPDIR="+dir), Files: []*os.File{out, out, out},
		Sys: &syscall.SysProcAttr{Ptrace: true, Pdeathsig: syscall.SIGKILL}})
	if err != nil {
		testenv.Missing(t, "a child process cannot be traced: %v", err)
	}
	defer p.Release()
	status := traceUntilExit(t, p.Pid, dir, fails)
	text := string(testenv.ReadFile(t, out.Name()))
	require.True(t, status.Exited(), text)
	require.NotContains(t, text, "goroutine ")
	return text, status.ExitStatus()
}

func traceUntilExit(t *testing.T, pid int, dir string,
	fails func(systemCall) bool) (status syscall.WaitStatus) {
	inCall, failing := false, false
	for {
		_, err := syscall.Wait4(pid, &status, 0, nil)
		require.NoError(t, err)
		if !status.Stopped() {
			return status
		}
		signal := 0
		switch status.StopSignal() {
		case syscall.SIGTRAP: // the program has been loaded
			require.NoError(t, syscall.PtraceSetOptions(pid, syscall.PTRACE_O_TRACESYSGOOD))
		case syscall.SIGTRAP | 0x80: // a call begins or ends
			inCall = !inCall
			var regs syscall.PtraceRegs
			require.NoError(t, syscall.PtraceGetRegs(pid, &regs))
			if inCall {
				call, inDir := decodeCall(pid, dir, &regs)
				failing = inDir && fails(call)
			}
			if failing {
				failCall(&regs, inCall)
				require.NoError(t, syscall.PtraceSetRegs(pid, &regs))
			}
		default:
			signal = int(status.StopSignal())
		}
		require.NoError(t, syscall.PtraceSyscall(pid, signal))
	}
}

// failCall replaces a call with a harmless one when it begins, and sets its result when it ends.
func failCall(regs *syscall.PtraceRegs, begins bool) {
	if !begins {
		errno := uint64(syscall.EIO)
		regs.Rax = -errno
	} else if regs.Orig_rax != syscall.SYS_CLOSE { // even a failed close frees the descriptor
		regs.Orig_rax = syscall.SYS_GETPID
	}
}

func decodeCall(pid int, dir string, regs *syscall.PtraceRegs) (c systemCall, inDir bool) {
	c.Method = callsWithDescriptor[regs.Orig_rax] + callsWithName[regs.Orig_rax]
	if c.Method == "" {
		return c, false
	}
	path := dir
	if fd := int32(regs.Rdi); fd >= 0 {
		path, _ = os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", pid, fd))
	}
	if callsWithName[regs.Orig_rax] != "" {
		name := make([]byte, 256)
		_, _ = syscall.PtracePeekData(pid, uintptr(regs.Rsi), name) // the memory may end earlier
		name, _, _ = bytes.Cut(name, []byte{0})
		if filepath.IsAbs(string(name)) {
			path = ""
		}
		path = filepath.Join(path, string(name))
	}
	if c.Method == "pread" {
		c.from, c.to = regs.R10, regs.R10+regs.Rdx
	}
	path, inDir = strings.CutPrefix(path+"/", dir+"/")
	c.File = varyingNamePart.ReplaceAllString(filepath.Clean(path), "X")
	return c, inDir
}
