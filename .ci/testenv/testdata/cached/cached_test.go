package cached

import (
	"os"
	"testing"

	"github.com/synodlab/synod/.ci/testenv"
)

func init() {
	if os.Getenv("DISABLE_CACHE") != "" {
		testenv.DisableCache()
	}
}

func TestCacheEnabled(*testing.T)  {}
func TestCacheDisabled(*testing.T) {}
