//go:build !linux

package socket

import "syscall"

type rawIO struct{}

func (rawIO) init(syscall.RawConn) {}

// stopListening does nothing, because other systems can shut down only a connected socket.
func stopListening(uintptr) {}
