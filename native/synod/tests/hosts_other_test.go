//go:build !linux

package tests

import "syscall"

// inNewNamespaces is nil, because only Linux has namespaces.
var inNewNamespaces *syscall.SysProcAttr
