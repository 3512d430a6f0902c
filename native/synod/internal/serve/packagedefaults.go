package serve

import (
	"fmt"
	"os"

	"github.com/spf13/pflag"

	"github.com/synodlab/synod/native/synod/internal/cli"
)

// applyPackageDefaults gives the Debian package's defaults to the flags that the operator has left
// unset. The package cannot use the flags' own variables, which would override the node's folder.
func (f *serveFlags) applyPackageDefaults(flags *pflag.FlagSet) error {
	for variable, name := range cli.PackageDefaults {
		value := os.Getenv(variable)
		// The default is a duration, which means nothing in another mode.
		applies := name != cli.RetentionFlag || f.storeLimits.compactionMode == cli.PeriodicMode
		if value == "" || flags.Changed(name) || !applies {
			continue
		}
		if err := flags.Set(name, value); err != nil {
			return fmt.Errorf("%s: %w", variable, cli.ExplainValue(err))
		}
	}
	return nil
}
