//go:build !linux

package socket

import "syscall"

type rawIO struct{}

func (rawIO) init(syscall.RawConn) {}
