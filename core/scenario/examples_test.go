package scenario

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// examples returns the example texts by file name.
func examples(t testing.TB) map[string]string {
	paths, err := filepath.Glob("testdata/examples/*.synod")
	require.NoError(t, err)
	require.Len(t, paths, 20)
	texts := map[string]string{}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		texts[filepath.Base(path)] = string(text)
	}
	return texts
}

func TestEveryExampleMeetsItsExpectations(t *testing.T) {
	for name, text := range examples(t) {
		f, err := Parse(name, text, Known())
		require.NoError(t, err)
		v, err := RunFile(f, Choice{})
		require.NoError(t, err)
		for _, c := range v.Cases {
			for _, o := range c.Expectations {
				require.True(t, o.Met, "%s: %s: %s", name, o.Expect.Text, o.Detail)
			}
		}
		require.True(t, v.Passed, name)
	}
}
