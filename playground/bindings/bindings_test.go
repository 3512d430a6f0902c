package main

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGeneratedBindingsAreUpToDate(t *testing.T) {
	want, err := generateTypeScript("../..")
	require.NoError(t, err)
	have, err := os.ReadFile("../src/engine/core.gen.ts")
	require.NoError(t, err)
	require.Equal(t, string(want), string(have),
		"playground/src/engine/core.gen.ts is stale; run go generate ./playground/bindings")
}
