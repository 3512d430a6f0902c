package testenv

import (
	"os"
	"slices"
	"strings"
)

// DisableCache keeps `go test` from caching the results of the calling package. Call it from an
// init function in a test file.
//
// The go command reuses a pass until the test binary changes, or a file that the binary opened. It
// cannot see the files that a child process reads, so a test that builds or runs another program
// would still pass after that program was broken.
func DisableCache() {
	// The go command asks for the list of opened files with this flag, and caches no result without
	// that list.
	os.Args = slices.DeleteFunc(os.Args, func(arg string) bool {
		return strings.HasPrefix(arg, "-test.testlogfile=")
	})
}
