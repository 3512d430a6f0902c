package serve

import (
	"os"
	"runtime"
	"strconv"
	"syscall"
	"time"
)

// timerSlack is how late the kernel may wake a sleeping thread of this process.
const timerSlack = time.Millisecond

// raiseTimerSlack raises the timer slack of all threads. During each disk write, Go's monitor
// thread (sysmon) wakes every 20 µs to retake the writer's processor. That costs a sixth of a
// node's CPU time and doubles its worst latencies. Wake-ups from sockets and disks are not delayed.
func raiseTimerSlack() {
	if runtime.GOMAXPROCS(0) == 1 {
		return // with one processor, nothing else runs until sysmon has retaken it
	}
	_, _, errno := syscall.AllThreadsSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK,
		uintptr(timerSlack), 0)
	if errno == 0 {
		return
	}
	// AllThreadsSyscall does not work with cgo, so fall back to /proc, which needs CAP_SYS_NICE.
	threads, _ := os.ReadDir("/proc/self/task")
	for _, thread := range threads {
		_ = os.WriteFile("/proc/"+thread.Name()+"/timerslack_ns",
			[]byte(strconv.Itoa(int(timerSlack))), 0)
	}
}
