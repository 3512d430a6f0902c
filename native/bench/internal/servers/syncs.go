package servers

import (
	"os"
	"strconv"
	"time"
)

// DelaySyncs returns the prefix of a command whose durable writes take longer by a delay. With -D,
// the program remains this process's child. With --seccomp-bpf, its other calls run at full speed.
func DelaySyncs(name string, delay time.Duration) []string {
	calls := SyncCalls(name)
	return []string{
		"strace", "-D", "-f", "--seccomp-bpf", "-qq", "-o", os.DevNull,
		"-e", "signal=none", "-e", "trace=" + calls,
		"-e", "inject=" + calls + ":delay_exit=" + strconv.Itoa(int(delay.Microseconds())),
	}
}

// SyncCalls returns the system calls in which the named program or library waits for its disk, as a
// list for strace.
func SyncCalls(name string) string {
	if name == "synod" { // its log has O_DSYNC, so a write includes the sync
		return "fsync,fdatasync,pwrite64"
	}
	return "fsync,fdatasync"
}
