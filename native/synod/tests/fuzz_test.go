package tests

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/synod/internal/cli"
)

// fuzzReport holds the fields of the JSON report that the tests use.
type fuzzReport struct {
	First, Last, Runs uint64
	Events            int64
	Measured, Soon    int64
	Fingerprint       string
	TraceHash         string `json:"trace_hash"`
	Faults            map[string]int64
	Matrix            []struct{ Message, Role string }
	Failures          []struct{ Name, Scenario, Link, Command string }
	Passed            bool
}

func TestFuzzReportsTheCoverageOfItsSeeds(t *testing.T) {
	t.Parallel()
	out, log, code := run(t, "fuzz", "--seeds", "3..5", "--nodes", "3", "--json")
	require.Zero(t, code, log)
	require.Empty(t, log, "nobody watches")
	var r fuzzReport
	require.NoError(t, json.Unmarshal([]byte(out), &r))
	require.EqualValues(t, []uint64{3, 5, 3}, []uint64{r.First, r.Last, r.Runs})
	require.True(t, r.Passed)
	require.Empty(t, r.Failures)
	require.Positive(t, r.Events)
	require.Contains(t, r.Faults, "crashes that lost writes")
	require.NotEmpty(t, r.Matrix)

	again, _, code := run(t, "fuzz", "--seeds", "3..5", "--nodes", "3", "--workers", "1")
	require.Zero(t, code)
	require.Contains(t, again, r.Fingerprint, "whatever the number of workers")
	require.Contains(t, again, "nothing failed")
	require.Contains(t, again, "cells are empty")
	require.EqualValues(t, 3, r.Measured)
	require.Contains(t, again, fmt.Sprintf("+ R of the last fault: %d of 3 runs", r.Soon))
}

func TestScenarioOfAFuzzSeedReproducesItsRun(t *testing.T) {
	t.Parallel()
	out, _, code := run(t, "fuzz", "--seed", "5", "--nodes", "3", "--json")
	require.Zero(t, code)
	var r fuzzReport
	require.NoError(t, json.Unmarshal([]byte(out), &r))
	text, _, code := run(t, "fuzz", "--seed", "5", "--nodes", "3", "--show")
	require.Zero(t, code)
	out, log, code := run(t, "run", "--json", scenarioFile(t, text))
	require.Zero(t, code, log)
	var v struct {
		TraceHash string `json:"trace_hash"`
		Events    int64
	}
	require.NoError(t, json.Unmarshal([]byte(out), &v))
	require.Equal(t, r.TraceHash, v.TraceHash)
	require.Equal(t, r.Events, v.Events)
}

func TestFuzzRefusesBadFlags(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"--seeds", "7..3"}, {"--seeds", "many"}, {"--nodes", "99"},
		{"--for", "-1s"}, {"--show"}, {"--seed", "1", "--seeds", "2"}, {"--speed", "9"}, {"here"}} {
		out, log, code := run(t, append([]string{"fuzz"}, args...)...)
		require.Equal(t, cli.ExitBad, code, args)
		require.Empty(t, out)
		require.True(t, strings.HasPrefix(log, "synod: "), log)
	}
}
