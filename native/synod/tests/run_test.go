package tests

import (
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/synod/internal/cli"
)

// unsafeScenario is a scenario that violates the order check, and expects that violation.
const unsafeScenario = `# two servers, no order
title Whoops
clients C1 C2
protocol two-servers
servers S1 S2
schedule by-hand

C1 sends m1 to S1 S2
C2 sends m2 to S1 S2
deliver request C1 C2 -> S1
deliver request C2 C1 -> S2   # the other way round
run
expect breaks order
expect S1 executed m1 m2
`

// scenarioFile writes a scenario and returns its path.
func scenarioFile(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "x.synod")
	require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	return name
}

func TestExitCodeReportsWhetherAScenarioPassed(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int{
		unsafeScenario:                                    0,
		unsafeScenario + "expect S1 executed m2":          cli.ExitUnmet,
		unsafeScenario + "expect S3 executed m2":          cli.ExitBad,
		unsafeScenario + "deliver request C1 -> S1":       cli.ExitBad,
		strings.Replace(unsafeScenario, "breaks ", "", 1): cli.ExitUnmet,
	} {
		out, log, code := run(t, "run", scenarioFile(t, text))
		require.Equal(t, want, code, "%s\n%s%s", text, out, log)
		require.Equal(t, want == cli.ExitBad, out == "", "a refusal is told on the other stream")
		require.Equal(t, want == cli.ExitBad, strings.HasPrefix(log, "synod: "), log)
	}
}

func TestTraceHashMatchesThePrintedTrace(t *testing.T) {
	t.Parallel()
	name := scenarioFile(t, unsafeScenario)
	out, _, code := run(t, "run", "--json", name)
	require.Zero(t, code)
	var v struct {
		TraceHash string `json:"trace_hash"`
		Events    int
		Link      string
	}
	require.NoError(t, json.Unmarshal([]byte(out), &v))
	trace, _, code := run(t, "run", "--trace", name)
	require.Zero(t, code)
	h := fnv.New64a()
	notHashed := regexp.MustCompile(`,"line":\d+|("kind":"violation"),"value":"[^"]*"`)
	h.Write(notHashed.ReplaceAll([]byte(trace), []byte("$1")))
	require.Equal(t, v.TraceHash, fmt.Sprintf("%016x", h.Sum64()))
	lines := strings.Split(strings.TrimSuffix(trace, "\n"), "\n")
	require.Len(t, lines, v.Events)
	for _, line := range lines {
		require.True(t, json.Valid([]byte(line)), line)
	}
}

func TestSVGOutputIsWellFormed(t *testing.T) {
	t.Parallel()
	out, _, code := run(t, "run", "--svg", scenarioFile(t, unsafeScenario))
	require.Zero(t, code)
	d := xml.NewDecoder(strings.NewReader(out))
	for {
		_, err := d.Token()
		if errors.Is(err, io.EOF) {
			return
		}
		require.NoError(t, err)
	}
}

func TestShareLinkContainsTheCanonicalScenarioText(t *testing.T) {
	t.Parallel()
	name := scenarioFile(t, unsafeScenario)
	canonical, _, code := run(t, "fmt", name)
	require.Zero(t, code)
	again, _, _ := run(t, "fmt", scenarioFile(t, canonical))
	require.Equal(t, canonical, again)
	require.Contains(t, canonical, "# the other way round")
	link, _, code := run(t, "link", name)
	require.Zero(t, code)
	text, _, code := run(t, "show", strings.TrimSpace(link))
	require.Zero(t, code)
	require.Equal(t, canonical, text)
}

func TestScenarioReportShowsMeasuredValuesAndSkippedSteps(t *testing.T) {
	t.Parallel()
	const one = "protocol single-server\nservers S1\nclients C1\n"
	for text, want := range map[string]string{
		one + "retry 500ms\ncrash S1\nC1 sends m1":         "60000.000 ms, not quiet,",
		one + "C1 sends m1\nmeasure latency m1":            "min 20ms, median 20ms",
		one + "whenever C1 heard m1 crash S1\nC1 sends m1": "line 5 skipped: C1 sends m1",
		one + "C1 sends m1\nexpect latency m1 = 21ms":      "it is 20ms (line 5)",
		one + "network delay 1us\nC1 sends m1\n" +
			"expect latency m1 = 1us": "is 2us",
	} {
		out, log, _ := run(t, "run", scenarioFile(t, text))
		require.Contains(t, out, want, "%s\n%s", text, log)
	}
}

func TestControlsSkippedStepsAreListedOnlyInJSONOrOnFailure(t *testing.T) {
	t.Parallel()
	require.NotContains(t, outputOf(t, "", "run", "E-10"), "skipped")
	require.Contains(t, outputOf(t, "", "run", "--json", "E-10"), "has no message")

	failing := strings.Replace(outputOf(t, "", "show", "E-10"), "same-state", "different-state", 1)
	require.Contains(t, outputOf(t, "", "run", scenarioFile(t, failing)), "line 15 skipped")
}

func TestScenarioRunWithAnotherProtocolReportsSkippedSteps(t *testing.T) {
	t.Parallel()
	out, _, code := run(t, "run", "--protocol", "multi-paxos", scenarioFile(t, unsafeScenario))
	require.Zero(t, code)
	require.Contains(t, out, "  order: ")
	out, _, _ = run(t, "run", "--protocol", "paxos",
		scenarioFile(t, unsafeScenario+"deliver reply S1 -> C1\n"))
	require.Contains(t, out,
		"line 15 skipped: deliver reply S1 -> C1 (no such message is in flight)")
	votes := scenarioFile(t, `protocol paxos
servers S1 S2 S3
case a
S1 proposes red
expect sent prepare > 0
expect S1.accepted_value = red
case b
explore numbers 0..1 values red blue
expect safe
`)
	out, log, code := run(t, "run", "--protocol", "primary-backup", votes)
	require.Zero(t, code, "what is expected of paxos is not asked for: "+log)
	require.Regexp(t, "case a\n.*line 4 skipped: S1 proposes red", out)
	require.Regexp(t, "case b\n.*line 8 skipped: explore .* cannot make any proposal", out)
}

func TestProtocolListUsesEmptyArraysInsteadOfNull(t *testing.T) {
	out, _, code := run(t, "protocols", "--json")
	require.Zero(t, code)
	require.NotContains(t, out, "null")
	require.True(t, json.Valid([]byte(out)))
}

func TestUnnamedScenarioWithSeveralRunsIsTitledByItsRunCount(t *testing.T) {
	family := "protocol single-server\nservers S1\nclients C1\neach m in a b\nC1 sends $m\n"
	for text, want := range map[string]string{
		family:                     "2 runs\n",
		"case x of two\n" + family: "case x of two, 2 runs\n",
	} {
		out, _, code := run(t, "run", scenarioFile(t, text))
		require.Zero(t, code)
		require.Contains(t, out, "\nChecks:\n"+want)
	}
}

func TestScenarioFileNameIsNotMistakenForAURL(t *testing.T) {
	for _, name := range []string{"1.synod", "s=1.synod", "a#s=b"} {
		name = filepath.Join(t.TempDir(), name)
		require.NoError(t, os.WriteFile(name, []byte(unsafeScenario), 0o600))
		t.Chdir(filepath.Dir(name))
		_, log, code := run(t, "run", filepath.Base(name))
		require.Zero(t, code, log)
	}
}

func TestFailedReformattingLeavesTheFileUnchanged(t *testing.T) {
	t.Parallel()
	name := scenarioFile(t, "\n\n"+unsafeScenario)
	c := exec.Command("sh", "-c", `ulimit -f 0; exec "$0" fmt -w "$1"`, os.Args[0], name)
	c.Env = append(os.Environ(), runAsSynodEnv+"=1")
	out, err := c.CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), "too large")
	left, err := os.ReadFile(name)
	require.NoError(t, err)
	require.Equal(t, "\n\n"+unsafeScenario, string(left))
	beside, err := os.ReadDir(filepath.Dir(name))
	require.NoError(t, err)
	require.Len(t, beside, 1)
}
