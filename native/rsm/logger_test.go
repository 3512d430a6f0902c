package rsm

import (
	"log"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyWarningsGoToTheDefaultLogger(t *testing.T) {
	var output strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&output) // the default handler of package slog writes there
	config := Config{Dir: t.TempDir()}
	for fee := range 2 {
		g, err := Open(config, &wallet{fee: fee})
		require.NoError(t, err)
		_, err = g.Do(t.Context(), []byte("70"))
		require.Equal(t, fee == 0, err == nil, err)
		require.NoError(t, g.Close())
	}
	require.NotContains(t, output.String(), "INFO")
	require.Contains(t, output.String(), changedReplay)
}
