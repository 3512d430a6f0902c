package rsmtest

import (
	"testing"
	"time"
)

// SetHangLimit shortens the time after which a call counts as hanging.
func SetHangLimit(t *testing.T, limit time.Duration) {
	old := hangLimit
	hangLimit = limit
	t.Cleanup(func() { hangLimit = old })
}
