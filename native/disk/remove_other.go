//go:build !linux

package disk

import "os"

// remove frees all blocks at once: only Linux tells whether somebody else still reads the file.
func (f *osFS) remove(path string) error { return os.Remove(path) }
