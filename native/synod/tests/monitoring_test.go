package tests

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/synodlab/synod/.ci/testenv"
)

const alertsFile = "../../monitoring/alerts.yaml"

// metricName matches the name of a metric in a query.
var metricName = regexp.MustCompile(`\b(?:synod|etcd|grpc_server|process|go)_\w+`)

type dashboardPanel struct {
	Title   string
	Targets []struct{ Expr string }
}

func dashboardPanels(t *testing.T) []dashboardPanel {
	t.Helper()
	type dashboard struct{ Panels []dashboardPanel }
	return testenv.ReadJSON[dashboard](t, "../../monitoring/dashboard.json").Panels
}

type alertRule struct {
	Alert, Expr string
	Annotations struct{ Summary, Description string }
}

func alertRules(t *testing.T) (all []alertRule) {
	t.Helper()
	var file struct{ Groups []struct{ Rules []alertRule } }
	require.NoError(t, yaml.Unmarshal(testenv.ReadFile(t, alertsFile), &file))
	for _, group := range file.Groups {
		all = append(all, group.Rules...)
	}
	return all
}

// prometheusQueries returns the Prometheus queries of the dashboard and the alerts.
func prometheusQueries(t *testing.T) (all []string) {
	t.Helper()
	for _, p := range dashboardPanels(t) {
		require.NotEmpty(t, p.Targets, p.Title)
		for _, target := range p.Targets {
			all = append(all, target.Expr)
		}
	}
	for _, rule := range alertRules(t) {
		require.NotEmpty(t, rule.Annotations.Summary, rule.Alert)
		require.NotEmpty(t, rule.Annotations.Description, "%s: what to do", rule.Alert)
		all = append(all, rule.Expr)
	}
	return all
}

// testRules has promtool run a file of tests of the alerts.
func testRules(t *testing.T, file string) {
	t.Helper()
	promtool, err := exec.LookPath("../../../bin/promtool/promtool") // from .ci/setup
	if err != nil {
		promtool = testenv.Program(t, "promtool")
	}
	out, err := exec.CommandContext(t.Context(), promtool, "test", "rules", file).CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// The series in this file are made up. They cover exact times and limits, which real nodes would
// not meet reliably.
func TestAlertsFireWhenTheyShould(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	testRules(t, "../../monitoring/alerts_test.yaml")
}

// This test relies on the manual's list of metrics, which another test compares with a real node.
func TestDashboardAndAlertsUseOnlyExistingMetrics(t *testing.T) {
	known := []string{"process_resident_memory_bytes", "process_cpu_seconds_total",
		"process_start_time_seconds"}
	reference := readDocument(t, referenceDir+"/metrics.md") +
		readDocument(t, referenceDir+"/etcd-metrics.md")
	listed := regexp.MustCompile("(?m)^\\| `(\\w+)`")
	for _, row := range listed.FindAllStringSubmatch(reference, -1) {
		known = append(known, row[1])
	}
	seen := 0
	for _, e := range prometheusQueries(t) {
		require.Equal(t, strings.Count(e, "("), strings.Count(e, ")"), e)
		names := metricName.FindAllString(e, -1)
		require.NotEmpty(t, names, e)
		for _, n := range names {
			for _, part := range []string{"_bucket", "_sum", "_count"} { // of a histogram
				n = strings.TrimSuffix(n, part)
			}
			require.Contains(t, known, n, e)
			seen++
		}
	}
	require.Greater(t, seen, 30)
}
