package servers

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// Usage returns the time that a process has used, and the bytes of memory that it holds.
func Usage(pid int) (time.Duration, int, error) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, 0, err
	}
	// What follows the name in brackets: fields 14 and 15 of proc(5) count ticks, 24 counts pages.
	_, rest, _ := strings.Cut(string(stat), ") ")
	fields := strings.Fields(rest)
	user, _ := strconv.Atoi(fields[11])
	system, _ := strconv.Atoi(fields[12])
	pages, _ := strconv.Atoi(fields[21])
	const tick = 10 * time.Millisecond
	return time.Duration(user+system) * tick, pages * os.Getpagesize(), nil
}

// Usage returns the CPU time of all nodes together, and the resident bytes of the largest.
func (x *Cluster) Usage() (cpu time.Duration, bytes int, err error) {
	for _, p := range x.Processes {
		c, b, err := Usage(p.Process.Pid)
		if err != nil {
			return 0, 0, err
		}
		cpu, bytes = cpu+c, max(bytes, b)
	}
	return cpu, bytes, nil
}
