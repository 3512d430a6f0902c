package node

import "io/fs"

// occupiedBytes is what a file takes on the disk: none has holes here, unless it asks for them.
func occupiedBytes(info fs.FileInfo) int64 { return info.Size() }
