//go:build !race

package socket

import (
	"syscall"
	"unsafe"
)

// These system calls never block, so they use RawSyscall, which does not notify the Go scheduler.
// Notifying it would wake the runtime's monitor thread whenever the process was idle, which costs
// more than the call itself.

func sysRead(fd uintptr, b []byte) (int, error)  { return rawSyscall(syscall.SYS_READ, fd, b) }
func sysWrite(fd uintptr, b []byte) (int, error) { return rawSyscall(syscall.SYS_WRITE, fd, b) }

func rawSyscall(trap, fd uintptr, b []byte) (int, error) {
	n, _, errno := syscall.RawSyscall(trap, fd, uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)))
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
