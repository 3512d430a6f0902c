package job

import (
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// An alarm is a timer in the kernel that sends SIGCONT to this process. The guard cannot ignore
// SIGSTOP, which `kill -STOP %1` sends to its whole group. The zero value is ready to use.
type alarm struct {
	id      int32
	created bool
}

// sigevent is the kernel's struct of that name, which has 64 bytes.
type sigevent struct {
	_      uintptr
	signal int32
	_      [52]byte // the zeros ask for SIGEV_SIGNAL
}

// set makes this process continue at a reading of systemClock, if it is stopped then. If a sandbox
// denies the timer, the guard still does the rest of its work.
func (a *alarm) set(at time.Duration) {
	if !a.created {
		event := sigevent{signal: int32(unix.SIGCONT)}
		_, _, errno := unix.Syscall(unix.SYS_TIMER_CREATE, unix.CLOCK_MONOTONIC,
			uintptr(unsafe.Pointer(&event)), uintptr(unsafe.Pointer(&a.id)))
		if errno != 0 {
			return
		}
		a.created = true
	}
	setting := unix.ItimerSpec{Value: unix.NsecToTimespec(at.Nanoseconds())}
	_, _, _ = unix.Syscall6(unix.SYS_TIMER_SETTIME, uintptr(a.id), unix.TIMER_ABSTIME,
		uintptr(unsafe.Pointer(&setting)), 0, 0, 0)
}
