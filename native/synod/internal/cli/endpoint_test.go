package cli

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func FuzzEndpointKeepsItsMeaningAsAURL(f *testing.F) {
	for _, text := range []string{"a:1", "https://[::1]:0/", "unix:2379", "unixs:///run/s", ""} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		e, err := ParseEndpoint(text)
		if err != nil || e.Scheme == "" {
			return
		}
		again, err := ParseEndpoint(e.Scheme + "://" + e.Address)
		require.NoError(t, err)
		require.Equal(t, e, again)
	})
}
