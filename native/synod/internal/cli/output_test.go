package cli

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSizesAreHumanReadable(t *testing.T) {
	for size, text := range map[int64]string{0: "0 B", 1023: "1023 B", 1024: "1.0 KiB",
		2 << 30: "2.0 GiB", 1 << 60: "1048576.0 TiB"} {
		require.Equal(t, text, FormatBytes(size))
	}
}
