package node

import (
	"errors"
	"io/fs"
)

// checkSystem says why no node may run on this operating system.
func checkSystem() error {
	return errors.New("node: none runs on Windows: its directory is not synced there, so a " +
		"power cut could make it forget a vote")
}

// occupiedBytes is what a file takes on the disk: none has holes here, unless it asks for them.
func occupiedBytes(info fs.FileInfo) int64 { return info.Size() }
