package play

import "syscall"

// Nodes do not run on Windows, so these signals are never sent.
const freezeSignal, resumeSignal = syscall.Signal(0), syscall.Signal(0)

var processAttributes *syscall.SysProcAttr
