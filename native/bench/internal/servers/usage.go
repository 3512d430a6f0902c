package servers

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// Usage returns the CPU time that a process has used, and its resident memory in bytes.
func Usage(pid int) (time.Duration, int, error) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, 0, err
	}
	// Skip the command name, which is in parentheses. In proc(5), fields 14 and 15 are the user and
	// system time in clock ticks, and field 24 is the resident size in pages.
	_, rest, _ := strings.Cut(string(stat), ") ")
	fields := strings.Fields(rest)
	user, _ := strconv.Atoi(fields[11])
	system, _ := strconv.Atoi(fields[12])
	pages, _ := strconv.Atoi(fields[21])
	const tick = 10 * time.Millisecond
	return time.Duration(user+system) * tick, pages * os.Getpagesize(), nil
}

// Usage returns the CPU time of all nodes together, and the resident bytes of the largest.
func (cl *Cluster) Usage() (cpu time.Duration, bytes int, err error) {
	for _, p := range cl.Processes[:cl.Size()] {
		c, b, err := Usage(p.Process.Pid)
		if err != nil {
			return 0, 0, err
		}
		cpu += c
		bytes = max(bytes, b)
	}
	return cpu, bytes, nil
}
