package serve

import (
	"os"
	"runtime"
	"strconv"
	"syscall"
	"time"
)

// timerSlack is by how much the system may wake a sleeping thread of a node late.
const timerSlack = time.Millisecond

// relaxTimers lets the threads of this process oversleep. During each write to the disk, Go's
// monitor thread wakes every 20 µs to take the writer's processor away: that costs a sixth of a
// node's CPU, and doubles its worst latencies. Sockets and disks wake threads as soon as ever.
func relaxTimers() {
	if runtime.GOMAXPROCS(0) == 1 {
		return // nothing else runs until the monitor has taken the only processor
	}
	_, _, errno := syscall.AllThreadsSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK,
		uintptr(timerSlack), 0)
	if errno == 0 {
		return
	}
	// A program that is linked with C has this way alone, which needs CAP_SYS_NICE.
	threads, _ := os.ReadDir("/proc/self/task")
	for _, thread := range threads {
		_ = os.WriteFile("/proc/"+thread.Name()+"/timerslack_ns",
			[]byte(strconv.Itoa(int(timerSlack))), 0)
	}
}
