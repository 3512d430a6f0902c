package disk

import (
	"fmt"
	"strings"
)

// A VersionError reports that a file is intact but has a format from another version of the
// program.
type VersionError struct {
	File   string // file name, relative to the directory
	Format int    // the file's format version
	Reads  int    // the format version that this program reads
}

func (e *VersionError) Error() string {
	text := fmt.Sprintf("%s has format %d, and this program reads format %d: ", e.File, e.Format,
		e.Reads)
	if e.Format > e.Reads {
		return text + "a newer version wrote it; start that version, or a later one"
	}
	return text + "an older version wrote it; start that version to read the data or, if the rest of the cluster is running, start this version with an empty directory and --join: the node joins as a learner, and `synod member replace` makes it a voter"
}

// CheckVersion returns a VersionError if a file has a different version of the given format. begins
// holds the first bytes of the file. A format is a name that ends in a version number, such as
// synodnd2. CheckVersion returns nil if the version matches or the name is not recognized. The
// caller must already know that the file is not damaged.
func CheckVersion(file, begins, format string) error {
	const digits = "0123456789"
	name := strings.TrimRight(format, digits)
	version, named := strings.CutPrefix(begins, name)
	if !named {
		return nil
	}

	afterVersion := strings.TrimLeft(version, digits)
	version = version[:len(version)-len(afterVersion)]

	e := &VersionError{File: file}
	if _, err := fmt.Sscan(version, &e.Format); err != nil {
		return nil
	}
	if _, err := fmt.Sscan(format[len(name):], &e.Reads); err != nil || e.Format == e.Reads {
		return nil
	}
	return e
}
