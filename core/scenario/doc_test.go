package scenario

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPackageDocsNameFilesThatExist(t *testing.T) {
	for _, dir := range []string{".", "internal/syntax"} {
		text, err := os.ReadFile(filepath.Join(dir, "doc.go"))
		require.NoError(t, err)
		names := regexp.MustCompile(`\w+\.go\b`).FindAllString(string(text), -1)
		require.NotEmpty(t, names, dir)
		for _, name := range names {
			require.FileExists(t, filepath.Join(dir, name))
		}
	}
}
