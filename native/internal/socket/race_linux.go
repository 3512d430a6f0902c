//go:build race

package socket

import "syscall"

// The race detector learns from package syscall that a write happens before its read.

func read(fd uintptr, b []byte) (int, error)  { return syscall.Read(int(fd), b) }
func write(fd uintptr, b []byte) (int, error) { return syscall.Write(int(fd), b) }
