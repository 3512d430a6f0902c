//go:build unix && !linux

package play

import "syscall"

const freezeSignal, resumeSignal = syscall.SIGSTOP, syscall.SIGCONT

var processAttributes *syscall.SysProcAttr
