//go:build !linux

package disk

import (
	"errors"
	"os"
)

// dropCache does nothing outside Linux, so checks may read the page cache.
func dropCache(*os.File) {}

func adviseReadAhead(*os.File, bool) {}

// openDirect always fails outside Linux, so the log uses os.File.Sync instead. Other systems have
// different flags for direct writes, and on some, such as Darwin, those flags do not guarantee
// durability (`synod run B-08`).
func openDirect(string, int) (*os.File, error) {
	return nil, errors.New("not supported on this operating system")
}

func newDirectIOBuffer(n int) []byte { return alignedBuffer(n) }

// preallocate only sets the file's length. Blocks are allocated when they are first written.
func preallocate(f *os.File, bytes int64) error { return f.Truncate(bytes) }

func syncData(f *os.File) error { return f.Sync() }
