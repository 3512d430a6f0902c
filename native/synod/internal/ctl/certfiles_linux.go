package ctl

import (
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// fileInMemory returns the name of a new file, which lasts until this process exits.
func fileInMemory(content []byte) (name string, err error) {
	fd, err := unix.MemfdCreate("synod", unix.MFD_CLOEXEC)
	if err != nil {
		return "", err
	}
	name = "/proc/self/fd/" + strconv.Itoa(fd)
	return name, os.WriteFile(name, content, 0o600)
}
