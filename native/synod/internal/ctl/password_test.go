package ctl

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func FuzzAcceptedPasswordIsScannedWhole(f *testing.F) {
	for _, input := range []string{"", "\nword", "word\r\nnext", "two words", "a\u00a0b", "a\rb",
		" word", "caf\xe9", "café", strings.Repeat("x", maxLineBytes)} {
		f.Add(input)
	}
	f.Fuzz(func(t *testing.T, input string) {
		line, err := readLine(strings.NewReader(input))
		if err != nil || checkPassword(line, false) != nil {
			return
		}
		var scanned string
		_, err = fmt.Sscanf(line+"\n", "%s", &scanned) // as in etcdctl
		require.NoError(t, err)
		first, _, _ := strings.Cut(input, "\n")
		require.Equal(t, strings.TrimSuffix(first, "\r"), scanned)
	})
}
