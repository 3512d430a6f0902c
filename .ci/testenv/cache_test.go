package testenv

import (
	"os/exec"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func init() { DisableCache() }

// DisableCache relies on a detail of the go command, which a new release of Go could change.
func TestDisableCacheMakesTheGoCommandRunATestAgain(t *testing.T) {
	// A flag such as -count=1 would disable the cache. The flags of the Makefile must stay, or the
	// standard library would be compiled again.
	flags, err := exec.Command("go", "env", "GOFLAGS").Output()
	require.NoError(t, err)
	uncached := regexp.MustCompile(`--?(count|exec|shuffle)=\S+`)
	t.Setenv("GOFLAGS", uncached.ReplaceAllString(string(flags), ""))
	secondRun := func(test, disable string) string {
		var out []byte
		for range 2 {
			c := exec.Command("go", "test", "-run", test, "./testdata/cached")
			c.Env = append(c.Environ(), "DISABLE_CACHE="+disable)
			var err error
			out, err = c.CombinedOutput()
			require.NoError(t, err, "%s", out)
		}
		return string(out)
	}
	require.Contains(t, secondRun("CacheEnabled", ""), "(cached)")
	require.NotContains(t, secondRun("CacheDisabled", "1"), "(cached)")
}
