package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/certs"
)

func TestVariablesMustNotNameAnotherClusterThanTheFolder(t *testing.T) {
	t.Chdir(t.TempDir())
	var bundle []byte
	for _, name := range []string{"own", "other"} {
		ca, err := certs.NewAuthority(name, "the same name")
		require.NoError(t, err)
		require.NoError(t, ca.Issue("root", certs.Subject{Name: "root"}, time.Hour))
		bundle = append(bundle, testenv.ReadFile(t, name+"/ca.crt")...)
	}
	testenv.WriteFile(t, "bundle", bundle)
	testenv.WriteFile(t, "copy", testenv.ReadFile(t, "own/ca.crt"))
	testenv.WriteFile(t, "own/synod.yaml", []byte("endpoint: a:1,b:1\ncacert: ca.crt"))
	for _, c := range []struct {
		endpoint, ca, cert, flags string
		refused                   bool
	}{
		{endpoint: "z:1", ca: "other/ca.crt", refused: true},
		{endpoint: "a:1,z:1", ca: "other/ca.crt", refused: true},
		{endpoint: "z:1", ca: "missing", refused: true},
		{endpoint: "z:1", ca: "bundle", cert: "other/root.crt", refused: true},
		{endpoint: "z:1", ca: "bundle", cert: "own/root.crt"},
		{endpoint: "z:1", ca: "copy"},
		{endpoint: "z:1"},
		{endpoint: "https://b:1", ca: "other/ca.crt"},
		{endpoint: "z:1", ca: "other/ca.crt", flags: "--endpoint a:1"},
	} {
		t.Setenv("SYNOD_ENDPOINT", c.endpoint)
		t.Setenv("SYNOD_CACERT", c.ca)
		t.Setenv("SYNOD_CERT", c.cert)
		del := &cobra.Command{Use: "del", Run: func(*cobra.Command, []string) {}}
		for _, name := range []string{"endpoint", "cacert", "cert"} {
			del.Flags().String(name, "", "")
		}
		root := &cobra.Command{SilenceErrors: true, SilenceUsage: true}
		root.AddCommand(Configurable(del))
		root.SetArgs(strings.Fields("del --config own " + c.flags))
		require.Equal(t, c.refused, root.Execute() != nil, "%+v", c)
	}
}
