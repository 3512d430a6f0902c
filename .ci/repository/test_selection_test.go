package repository_test

import (
	"go/build"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// These tests check that every test is run by some target. They read the commands from a dry run of
// make, and compare them with the tests in the sources.

var (
	goTestPattern        = regexp.MustCompile(`\bgo (?:-C (\S+) )?test (.*)`)
	nightlyMatrixPattern = regexp.MustCompile(`target:\s*\[([^\]]*)\]`)
	nightlyStepPattern   = regexp.MustCompile(`(?m) make ([a-z-]+)$`)
	scriptTestPattern    = regexp.MustCompile(`from ["']node:test["']`)
)

// clientTests is a folder whose script copies its tests into other modules, and runs them there.
const clientTests = ".ci/goclients"

// A goTest is a function that `go test` runs.
type goTest struct{ file, name string }

func (g goTest) dir() string { return path.Dir(g.file) }

// A testCommand is a call of `go test`.
type testCommand struct {
	packages  []string // relative to the repository's root; each may end in "/..."
	run, skip string
	isShort   bool
	isSoak    bool
}

func (c testCommand) selects(test goTest) bool {
	hasPackage := slices.ContainsFunc(c.packages, func(pattern string) bool {
		folder, isTree := strings.CutSuffix(pattern, "/...")
		return test.dir() == folder || isTree && isUnder(test.dir(), folder)
	})
	if !hasPackage || c.skip != "" && regexp.MustCompile(c.skip).MatchString(test.name) {
		return false
	}
	return regexp.MustCompile(c.run).MatchString(test.name)
}

// dryRun returns the commands of some targets, each on one line.
func dryRun(t *testing.T, targets ...string) string {
	t.Helper()
	c := exec.Command(testenv.Program(t, "make"), append([]string{"--dry-run"}, targets...)...)
	c.Dir = repoRoot
	c.Stderr = os.Stderr
	c.Env = append(c.Environ(), "MAKEFLAGS=") // this test usually runs under another make
	out, err := c.Output()
	require.NoError(t, err)
	return strings.ReplaceAll(string(out), "\\\n", " ")
}

// testCommandsIn finds the calls of `go test` in the output of dryRun.
func testCommandsIn(script string) (commands []testCommand) {
	for line := range strings.Lines(script) {
		m := goTestPattern.FindStringSubmatch(line)
		if m == nil {
			continue
		}

		module := m[1]
		arguments, _, _ := strings.Cut(m[2], " | ")
		c := testCommand{isSoak: strings.Contains(line, "SYNOD_SOAK=1 ")}
		previous := ""
		for word := range strings.FieldsSeq(arguments) {
			switch {
			case previous == "-run":
				c.run = strings.Trim(word, "'")
			case previous == "-skip":
				c.skip = strings.Trim(word, "'")
			case word == "-short":
				c.isShort = true
			case strings.HasPrefix(word, "."):
				c.packages = append(c.packages, path.Join(module, word))
			case strings.HasPrefix(word, modulePath):
				c.packages = append(c.packages, strings.TrimPrefix(word, modulePath))
			}
			previous = word
		}
		commands = append(commands, c)
	}
	return commands
}

// goTests lists the tests of all modules, apart from clientTests.
func goTests(t *testing.T) (tests []goTest) {
	t.Helper()
	for _, file := range testenv.ProjectFiles(t, repoRoot) {
		if !strings.HasSuffix(file, "_test.go") || isTestData(file) || isUnder(file, clientTests) {
			continue
		}
		for _, line := range readLines(t, file) {
			m := testFuncPattern.FindStringSubmatch(line)
			if m != nil && m[1] != "TestMain" && !strings.HasPrefix(m[1], "Benchmark") {
				tests = append(tests, goTest{file, m[1]})
			}
		}
	}
	require.NotEmpty(t, tests)
	return tests
}

// assertAllSelected reports the tests that no command selects. Short mode may skip any test, so it
// does not count.
func assertAllSelected(t *testing.T, tests []goTest, commands []testCommand) {
	t.Helper()
	var missed []string
	for _, test := range tests {
		runs := func(c testCommand) bool { return !c.isShort && c.selects(test) }
		if !slices.ContainsFunc(commands, runs) {
			missed = append(missed, test.file+": "+test.name)
		}
	}
	assert.Empty(t, missed, "no command runs these tests")
}

// nightlyTargets returns the targets that the nightly workflow makes.
func nightlyTargets(t *testing.T) []string {
	t.Helper()
	workflow := strings.Join(readLines(t, ".github/workflows/soak.yml"), "\n")
	matrix := nightlyMatrixPattern.FindStringSubmatch(workflow)
	require.NotNil(t, matrix)

	targets := strings.Fields(strings.ReplaceAll(matrix[1], ",", " "))
	for _, step := range nightlyStepPattern.FindAllStringSubmatch(workflow, -1) {
		targets = append(targets, step[1])
	}
	return targets
}

func TestSoakRunsEveryTest(t *testing.T) {
	t.Parallel()
	script := dryRun(t, "soak")
	skipsLongTests := func(c testCommand) bool { return !c.isSoak }
	assertAllSelected(t, goTests(t), slices.DeleteFunc(testCommandsIn(script), skipsLongTests))
	assert.Contains(t, script, "\n"+clientTests+"/run\n")
}

func TestNightlyWorkflowRunsEveryPartOfTheSoak(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	nightly := testCommandsIn(dryRun(t, nightlyTargets(t)...))
	assert.Subset(t, nightly, testCommandsIn(dryRun(t, "soak")))
}

func TestFullTestsSelectEveryTestOfTheMainModule(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	tests := goTests(t)
	for _, file := range testenv.ProjectFiles(t, repoRoot) {
		if path.Base(file) == "go.mod" && file != "go.mod" {
			isInModule := func(g goTest) bool { return isUnder(g.file, path.Dir(file)) }
			tests = slices.DeleteFunc(tests, isInModule)
		}
	}

	// Even a dry run of test-full itself would overwrite the log of the real one.
	script := dryRun(t, "tests-with-clocks", "tests-without-clocks", "check")
	assertAllSelected(t, tests, testCommandsIn(script))
}

// CI runs on Linux and amd64, and passes no build tags.
func TestNoBuildConstraintHidesATestFromCI(t *testing.T) {
	t.Parallel()
	ci := build.Default
	ci.GOOS = "linux"
	ci.GOARCH = "amd64"
	sameFile := func(a, b goTest) bool { return a.file == b.file }
	for _, test := range slices.CompactFunc(goTests(t), sameFile) {
		isBuilt, err := ci.MatchFile(filepath.Join(repoRoot, test.dir()), path.Base(test.file))
		require.NoError(t, err)
		assert.True(t, isBuilt, "CI never compiles %s", test.file)
	}
}

// scriptTestGlobs lists the patterns by which the JavaScript tests are found.
var scriptTestGlobs = []string{
	".ci/etcd3/*.test.mjs",            // in the Makefile
	"playground/tests/unit/*.test.ts", // in playground/bundle
	"wasm/npm/tests/replicated/*.ts",  // in wasm/npm/groups_test.go
	"wasm/npm/tests/object/*.ts",      // in wasm/npm/object_test.go
}

func TestEveryJavaScriptTestFileIsRun(t *testing.T) {
	t.Parallel()
	files := testenv.ProjectFiles(t, repoRoot)

	// The other scripts in wasm/npm/tests each have a Go test, which passes their name to a helper.
	var npmTests strings.Builder
	for _, file := range files {
		if path.Dir(file) == "wasm/npm" && strings.HasSuffix(file, "_test.go") {
			npmTests.Write(testenv.ReadFile(t, filepath.Join(repoRoot, file)))
		}
	}

	for _, file := range files {
		isScript := slices.Contains([]string{".js", ".mjs", ".ts"}, path.Ext(file))
		if !isScript || !slices.ContainsFunc(readLines(t, file), scriptTestPattern.MatchString) {
			continue
		}

		isFound := slices.ContainsFunc(scriptTestGlobs, func(glob string) bool {
			matches, _ := path.Match(glob, file) // fails only for a malformed pattern
			return matches
		})
		name := strings.TrimSuffix(strings.TrimPrefix(file, "wasm/npm/tests/"), ".ts")
		call := regexp.MustCompile(`Script\(t, .*"` + regexp.QuoteMeta(name) + `"`)
		assert.True(t, isFound || call.MatchString(npmTests.String()), "nothing runs %s", file)
	}
}
