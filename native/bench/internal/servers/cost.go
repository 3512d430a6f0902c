package servers

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// Cost holds the resources that a process has used since it started.
type Cost struct {
	CPU           time.Duration
	Read, Written int64 // bytes from and to storage devices
}

// Cost returns the cost of node i. Unlike Usage, which counts clock ticks, it is precise enough for
// a process that mostly sleeps. It omits threads that have ended, which are rare in a Go program.
func (cl *Cluster) Cost(i int) (c Cost, err error) {
	dir := fmt.Sprint("/proc/", cl.Processes[i].Process.Pid)
	counters, err := os.ReadFile(dir + "/io")
	if err != nil {
		return c, err
	}
	_, rest, _ := strings.Cut(string(counters), "read_bytes:")
	if _, err := fmt.Sscanf(rest, "%d\nwrite_bytes: %d", &c.Read, &c.Written); err != nil {
		return c, fmt.Errorf("parsing %s/io: %w", dir, err)
	}
	threads, _ := filepath.Glob(dir + "/task/*") // the pattern is valid
	for _, thread := range threads {
		stat, err := os.ReadFile(thread + "/schedstat")
		if err != nil {
			return c, err
		}
		var used time.Duration
		if _, err := fmt.Sscan(string(stat), &used); err != nil {
			return c, fmt.Errorf("parsing %s/schedstat: %w", thread, err)
		}
		c.CPU += used
	}
	return c, nil
}
