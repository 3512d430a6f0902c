package tests

import "syscall"

// inNewNamespaces gives a process its own mounts and network.
var inNewNamespaces = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET}
