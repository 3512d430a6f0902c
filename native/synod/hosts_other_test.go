//go:build !linux

package main

import "syscall"

// inNewNamespaces is nil, because only Linux has namespaces.
var inNewNamespaces *syscall.SysProcAttr
