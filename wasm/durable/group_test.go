package durable

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The tests of wasm/npm cover the calls that reach a group.
func TestCommandThatIsNeverSentIsRefused(t *testing.T) {
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for _, c := range []struct {
		ctx         context.Context
		size        int
		name, cause string
	}{
		{canceled, 0, "main", context.Canceled.Error()},
		{t.Context(), maxInputBytes + 1, "main", "48001 bytes"},
		{t.Context(), 0, "\xff", "UTF-8"},
		{t.Context(), maxInputBytes, "main", "GOOS=js"},
	} {
		_, err := Group{Name: c.name}.Do(c.ctx, make([]byte, c.size))
		require.ErrorContains(t, err, c.cause)
		require.NotErrorIs(t, err, ErrUnknownOutcome)
	}
}

func TestInvalidKeyIsRefused(t *testing.T) {
	for _, key := range []string{"\xff", strings.Repeat("k", maxKeyBytes+1)} {
		_, err := Group{Name: "main"}.DoWithKey(t.Context(), key, nil)
		require.ErrorContains(t, err, "at most 256 bytes")
		require.NotErrorIs(t, err, ErrUnknownOutcome)
	}
}
