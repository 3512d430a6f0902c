package main

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

// prometheusQueries returns the Prometheus queries of the dashboard and the alerts.
func prometheusQueries(t *testing.T) (all []string) {
	t.Helper()
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	require.NoError(t, json.Unmarshal([]byte(readDocument(t, "../monitoring/dashboard.json")),
		&dashboard))
	for _, p := range dashboard.Panels {
		require.NotEmpty(t, p.Targets, p.Title)
		for _, target := range p.Targets {
			all = append(all, target.Expr)
		}
	}
	var alerts struct {
		Groups []struct {
			Rules []struct {
				Alert, Expr string
				Annotations struct{ Summary, Description string }
			}
		}
	}
	require.NoError(t,
		yaml.Unmarshal([]byte(readDocument(t, "../monitoring/alerts.yaml")), &alerts))
	for _, rule := range alerts.Groups[0].Rules {
		require.NotEmpty(t, rule.Annotations.Summary, rule.Alert)
		require.NotEmpty(t, rule.Annotations.Description, "%s: what to do", rule.Alert)
		all = append(all, rule.Expr)
	}
	return all
}

// This test relies on the manual's list of metrics, which another test compares with a real node.
func TestDashboardAndAlertsUseOnlyExistingMetrics(t *testing.T) {
	known := []string{"process_resident_memory_bytes", "process_cpu_seconds_total"}
	reference := readDocument(t, referenceDir+"/metrics.md") +
		readDocument(t, referenceDir+"/etcd-metrics.md")
	listed := regexp.MustCompile("(?m)^\\| `(\\w+)`")
	for _, row := range listed.FindAllStringSubmatch(reference, -1) {
		known = append(known, row[1])
	}
	name := regexp.MustCompile(`\b(?:synod|etcd|grpc_server|process|go)_\w+`)
	seen := 0
	for _, e := range prometheusQueries(t) {
		require.Equal(t, strings.Count(e, "("), strings.Count(e, ")"), e)
		names := name.FindAllString(e, -1)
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
