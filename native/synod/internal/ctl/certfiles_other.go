//go:build !linux

package ctl

import "errors"

// fileInMemory always fails, because these systems have no such file with a name.
func fileInMemory([]byte) (name string, err error) { return "", errors.ErrUnsupported }
