//go:build !linux

package socket

import "syscall"

type calls struct{}

func (calls) init(syscall.RawConn) {}
