//go:build linux || darwin

package metric

import (
	"os"
	"syscall"
	"time"
)

var processStartTime = time.Now()

// reportResourceUsage reports the resources of this process that need no /proc, which macOS lacks.
func reportResourceUsage(out Sink) {
	out.emitUnlabeledMetric("process_start_time_seconds", "The start time, since the Unix epoch.",
		float64(processStartTime.Unix()))
	var usage syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &usage) == nil {
		out.emitUnlabeledMetric("process_cpu_seconds_total", "User and system CPU time.",
			time.Duration(usage.Utime.Nano()+usage.Stime.Nano()).Seconds())
	}
	if dir, err := os.Open("/dev/fd"); err == nil {
		defer dir.Close()
		if names, err := dir.Readdirnames(0); err == nil {
			// The listing includes the directory's own descriptor.
			out.emitUnlabeledMetric("process_open_fds", "The number of open files.",
				float64(len(names)-1))
		}
	}
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) == nil {
		out.emitUnlabeledMetric("process_max_fds", "The limit for open files.", float64(limit.Cur))
	}
	if syscall.Getrlimit(syscall.RLIMIT_AS, &limit) == nil {
		out.emitUnlabeledMetric("process_virtual_memory_max_bytes", "The limit for virtual memory.",
			float64(limit.Cur))
	}
}
