package scenario

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTotalCommandSizeOfARunIsLimited(t *testing.T) {
	f, err := Parse("", "protocol single-server\nservers S1\nclients C1\n"+
		"C1 sends a1..a64 of 1MiB\ntry C1 sends b of 1B\nC1 sends b of 1B\n", nil)
	require.NoError(t, err)
	_, err = RunFile(f, Choice{})
	require.ErrorContains(t, err, "6:1: this step is not possible: the commands exceed 64MiB")
}
