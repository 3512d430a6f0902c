package programs

import (
	"context"
	"encoding/xml"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/bench/internal/servers"
)

func TestH2specPassesEveryCaseThatEtcdPasses(t *testing.T) {
	testenv.Soak(t)
	tools := t.TempDir()
	run(t, "go", "build", "-modfile=h2spec.mod", "-o", tools, "tool")
	run(t, "go", "build", "-modfile=../node/etcd.mod", "-o", tools, "go.etcd.io/etcd/server/v3")
	passed := [2]map[string]bool{{}, {}}
	etcd := servers.Contender{Name: "etcd", Program: filepath.Join(tools, "server")}
	t.Run("etcd", func(t *testing.T) { passed[0] = h2spec(t, tools, etcd) })
	require.NotEmpty(t, passed[0])
	// Some cases fail by chance, if the server answers a request before the invalid frame that
	// follows it arrives. A case therefore only has to pass in one of several runs.
	for range 4 {
		t.Run("synod", func(t *testing.T) {
			maps.Copy(passed[1],
				h2spec(t, tools, servers.Contender{Name: "synod", Program: synodPath}))
		})
	}
	for name := range passed[0] {
		assert.True(t, passed[1][name], name)
	}
	t.Logf("etcd passes %d cases, and Synod %d", len(passed[0]), len(passed[1]))
}

// h2spec returns the cases that a server passes over TLS.
func h2spec(t *testing.T, tools string, c servers.Contender) map[string]bool {
	// Clear the CA file, because h2spec has no client certificate and etcd requires one whenever a
	// CA is configured.
	x := startCluster(t, c, "--trusted-ca-file=")
	if c.Name == "synod" {
		x.restore(x.backup())
	}

	file := x.file("report.xml")
	args := []string{"--host", "127.0.0.1", "--port", strconv.Itoa(firstPort + servers.Nodes),
		"--tls", "--insecure", "--path", "/version", "--junit-report", file, "generic", "hpack"}
	// Run every section except 5.1.2, which opens as many streams as the server allows. For etcd,
	// that is 2^32.
	for section := range strings.FieldsSeq("3 4 5.1.1 5.3 5.4 5.5 6 7 8") {
		args = append(args, "http2/"+section)
	}
	for i := range 13 {
		args = append(args, "http2/5.1/"+strconv.Itoa(i+1))
	}
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	// Ignore the exit status, because h2spec exits with an error if any case fails.
	out, _ := exec.CommandContext(ctx, filepath.Join(tools, "h2spec"), args...).CombinedOutput()
	text, err := os.ReadFile(file)
	require.NoError(t, err, "%s", out)
	var report struct {
		Cases []struct {
			Section string     `xml:"package,attr"`
			Name    string     `xml:"classname,attr"`
			Faults  []xml.Name `xml:",any"` // failure, error or skipped elements
		} `xml:"testsuite>testcase"`
	}
	require.NoError(t, xml.Unmarshal(text, &report))
	passed := map[string]bool{}
	for _, c := range report.Cases {
		if name := c.Section + ": " + c.Name; len(c.Faults) == 0 {
			passed[name] = true
		} else {
			t.Log("fails", name)
		}
	}
	return passed
}
