package admin

import (
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"
)

func TestEtcdctlPasswordAppliesOnlyToAUserWithoutOne(t *testing.T) {
	t.Setenv("ETCDCTL_PASSWORD", "variable")
	for user, want := range map[string]string{"ann": "variable", "ann:flag": "flag"} {
		f, flags := newCtlFlags(), pflag.NewFlagSet("", pflag.ContinueOnError)
		f.connection.register(flags)
		require.NoError(t, flags.Set("user", user))
		require.NoError(t, f.applyEtcdctlVariables(flags))
		name, password := f.connection.userAndPassword()
		require.Equal(t, "ann "+want, name+" "+password)
	}
}
