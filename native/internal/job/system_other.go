//go:build unix && !linux

package job

import (
	"os"
	"syscall"
	"time"
)

// censusInterval is the time between two searches for new descendants.
const censusInterval = 100 * time.Millisecond

func ownProgram() (string, error) { return os.Executable() }

// adoptOrphans does nothing, because only Linux offers that.
func adoptOrphans() error { return nil }

// dieWithParent returns no attributes, because only Linux offers that.
func dieWithParent() *syscall.SysProcAttr { return nil }

// An alarm does nothing, because macOS has no timer that can continue a stopped process.
type alarm struct{}

func (*alarm) set(time.Duration) {}
