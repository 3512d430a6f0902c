package cli

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"
)

func TestCommandsFindANodeFromItsOwnSettings(t *testing.T) {
	const certs = " trusted-ca-file=ca cert-file=crt key-file=key"
	for _, c := range []struct{ file, args, want string }{
		{"", "", ""},
		{"client-listen=nonsense", "", ""},
		{"client-listen=a:1,b:2", "", "a:1"},
		{"client-listen=[::]:7", "", "127.0.0.1:7"},
		{"client-listen=a:1,:2379", "", DefaultEndpoint},
		{"client-listen=https://a:1,http://localhost:2379" + certs, "", "http://127.0.0.1:2379"},
		{"client-listen=unix:/run/s" + certs, "", "unix:///run/s"},
		{"client-listen=a:1" + certs, "", "https://a:1 ca crt key"},
		{"client-listen=a:1" + certs, "--cert mine --key secret", "https://a:1 ca mine secret"},
		{"client-listen=a:1" + certs, "--endpoint b:2", "b:2"},
		{"client-listen=a:1 insecure=true" + certs, "", "a:1"},
		{"client-cert-auth=false" + certs, "", "https://127.0.0.1:2379 ca"},
	} {
		flags, got := pflag.NewFlagSet("", pflag.ContinueOnError), make([]string, 4)
		for i, name := range []string{"endpoint", "cacert", "cert", "key"} {
			flags.StringVar(&got[i], name, "", "")
		}
		require.NoError(t, flags.Parse(strings.Fields(c.args)))
		var file []configFileEntry
		for line := range strings.FieldsSeq(c.file) {
			name, value, _ := strings.Cut(line, "=")
			file = append(file, configFileEntry{name: name, value: value})
		}
		require.NoError(t, useOwnNode(flags, file))
		require.Equal(t, c.want, strings.TrimSpace(strings.Join(got, " ")), c)
	}
}
