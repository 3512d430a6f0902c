package rsmtest

import (
	"testing"
	"time"
)

// SetHangLimit shortens the time after which a call counts as hanging.
func SetHangLimit(t *testing.T, limit time.Duration) {
	old := hangTimeout
	hangTimeout = limit
	t.Cleanup(func() { hangTimeout = old })
}
