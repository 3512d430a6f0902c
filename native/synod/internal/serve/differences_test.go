package serve

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
)

func TestSettingsThatDifferFromEtcdCauseAWarning(t *testing.T) {
	t.Chdir(t.TempDir())
	snap := filepath.Join("etcd", "member", "snap")
	require.NoError(t, os.MkdirAll(snap, 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(snap, "db"), nil, 0o600))
	const (
		cert    = "--cert-file c --key-file k "
		withCA  = cert + "--trusted-ca-file ca "
		mutual  = withCA + "--client-cert-auth "
		peer    = "--peer-cert-file c --peer-key-file k "
		metrics = "--listen-metrics-urls"
	)
	for _, c := range []struct{ flags, wantWarning string }{
		{"--data-dir new", ""},
		{"--data-dir etcd", "--data-dir"},
		{withCA, "--trusted-ca-file"},
		{withCA + "--client-cert-auth=false", "--client-cert-auth=false"},
		{peer, "--peer-cert-file"},
		{peer + "--peer-trusted-ca-file ca", ""},
		{mutual + peer, ""},
		{mutual + metrics + " https://127.0.0.1:1", metrics},
		{mutual + metrics + " http://127.0.0.1:1", ""},
		{cert + metrics + " https://127.0.0.1:1", ""},
	} {
		f, command := new(serveFlags), new(cobra.Command)
		f.register(command)
		require.NoError(t, command.ParseFlags(strings.Fields(c.flags)))
		require.NoError(t, f.tls.setDefaultsAndValidate())
		ports, err := f.parseListenPorts()
		require.NoError(t, err)
		var flags string
		for _, warning := range f.etcdCompatibilityWarnings(ports) {
			flags += strings.Fields(warning)[0]
		}
		require.Equal(t, c.wantWarning, flags, c.flags)
	}
}

func TestLoweringAnExplicitStorageQuotaLogsAWarning(t *testing.T) {
	for _, c := range []struct {
		configured, effective int64
		warns                 bool
	}{{0, 5, false}, {5, 5, false}, {-1, -1, false}, {8, 5, true}, {-1, 5, true}} {
		var log strings.Builder
		warnOfLoweredQuota(slog.New(slog.NewTextHandler(&log, nil)), c.configured, c.effective)
		require.Equal(t, c.warns, log.Len() > 0, "%+v", c)
	}
}
