package testenv

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSettingsOfTheShellAreHidden(t *testing.T) {
	hidden := []string{"ETCD_VERSION", "ETCDCTL_ENDPOINTS", "SYNOD_EDGE_URL", "LC_ALL"}
	for _, name := range append(hidden, "SYNOD_EDGE", "no_proxy", "NO_PROXY") {
		t.Setenv(name, "x")
	}
	ignoreShell()
	for _, name := range hidden {
		require.Empty(t, os.Getenv(name), name)
	}
	require.Equal(t, "x", os.Getenv("SYNOD_EDGE"))
	require.Contains(t, os.Getenv("no_proxy"), "x,localhost")
}

func TestNoVariableThatATestReadsIsHidden(t *testing.T) {
	reads := regexp.MustCompile(`Getenv\("((?:SYNOD|ETCD)_\w+)"`)
	for _, file := range ProjectFiles(t, "../..") {
		if !strings.HasSuffix(file, "_test.go") {
			continue
		}
		for _, m := range reads.FindAllSubmatch(ReadFile(t, "../../"+file), -1) {
			require.Regexp(t, testSettingPattern, string(m[1]),
				"%s reads this variable, so add it to testSettingPattern in shell.go", file)
		}
	}
}
