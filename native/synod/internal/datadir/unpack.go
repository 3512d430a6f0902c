package datadir

import (
	"os"
	"path/filepath"

	"github.com/synodlab/synod/native/internal/backupfile"
)

var isBoltDatabase, readFileHeader = backupfile.IsDatabase, backupfile.ReadHeader

// decompressSnapshot unpacks a snapshot file, preferably in dir or its parent, because the system's
// temporary directory may be small or in memory.
func decompressSnapshot(file *os.File, dir string) (*os.File, func(), error) {
	return backupfile.Unpack(file, dir, filepath.Dir(filepath.Clean(dir)))
}
