//go:build race

package socket

import "syscall"

// With the race detector, use package syscall, which tells the detector that a write happens before
// the matching read.

func sysRead(fd uintptr, b []byte) (int, error)  { return syscall.Read(int(fd), b) }
func sysWrite(fd uintptr, b []byte) (int, error) { return syscall.Write(int(fd), b) }
