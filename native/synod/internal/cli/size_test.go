package cli

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSizesHaveDecimalAndBinaryUnits(t *testing.T) {
	for text, want := range map[string]Size{"8589934592": 8 << 30, "-1": -1, "0x10": 16, "8GB": 8e9,
		"8G": 8e9, "8GiB": 8 << 30, "8Gi": 8 << 30, "1.5 mib": 3 << 19, "12B": 12, "2kB": 2000} {
		var s Size
		require.NoError(t, s.Set(text))
		require.Equal(t, want, s, text)
	}
	for _, text := range []string{"", "GB", "1.5", "8XB", "-8GB", "1,5GB", "8iB", "99999999TB"} {
		require.Error(t, new(Size).Set(text), text)
	}
}

func FuzzSize(f *testing.F) {
	f.Add("1.5GiB")
	f.Fuzz(func(t *testing.T, text string) {
		var s, again Size
		if s.Set(text) == nil {
			require.NoError(t, again.Set(s.String()))
			require.Equal(t, s, again)
			require.True(t, s >= 0 || text[0] == '-')
		}
	})
}
