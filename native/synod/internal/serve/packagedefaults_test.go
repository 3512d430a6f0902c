package serve

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

func TestWrittenSettingsWinOverThoseOfTheDebianPackage(t *testing.T) {
	script := string(testenv.ReadFile(t, "../../../../.ci/package/postinst"))
	for _, found := range regexp.MustCompile(`Environment=(\w+)=(\w+)`).FindAllStringSubmatch(script, -1) {
		t.Setenv(found[1], found[2])
	}

	for _, c := range []struct {
		file, variable, retention string
		autoReplace               time.Duration
	}{
		{"node: 1", "", "24h", 5 * time.Minute},
		{"auto-compaction-retention: 720h", "", "720h", 5 * time.Minute},
		{"auto-compaction-retention: 0\nauto-replace: 0", "", "0", 0},
		{"auto-compaction-retention: 720h", "48h", "48h", 5 * time.Minute},
		{"auto-compaction-mode: revision", "", "0", 5 * time.Minute},
	} {
		t.Setenv("SYNOD_AUTO_COMPACTION_RETENTION", c.variable)
		file := filepath.Join(t.TempDir(), "settings.yaml")
		testenv.WriteFile(t, file, []byte(c.file))

		var f serveFlags
		var log strings.Builder
		serve := &cobra.Command{
			Use:  "serve",
			RunE: func(c *cobra.Command, _ []string) error { return f.checkSources(c.Flags()) },
		}
		f.register(serve)
		root := new(cobra.Command)
		root.AddCommand(cli.Configurable(serve))
		root.SetErr(&log)
		root.SetArgs([]string{"serve", "--config", file})
		require.NoError(t, root.Execute())

		require.Equal(t, c.retention, f.storeLimits.historyRetention, c)
		require.Equal(t, c.autoReplace, f.autoReplace, c)
		require.NotContains(t, log.String(), "SYNOD_AUTO")
	}
}
