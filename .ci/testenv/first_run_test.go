package testenv

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// fakePath returns a setting of PATH with only basic tools, and scripts in place of other programs.
func fakePath(t *testing.T, scripts map[string]string) string {
	dir := t.TempDir()
	for _, name := range strings.Fields("bash dirname env find make mkdir rm sed touch") {
		require.NoError(t, os.Symlink(Program(t, name), filepath.Join(dir, name)))
	}
	for name, script := range scripts {
		WriteScript(t, filepath.Join(dir, name), script+"\n")
	}
	return "PATH=" + dir
}

func TestFailingAptStopsSetupOnlyInCI(t *testing.T) {
	require.FileExists(t, "../setup") // this makes the script an input of Go's test cache
	for _, failing := range []string{"update", "install"} {
		path := fakePath(t, map[string]string{"id": "echo 0",
			"apt-get": `echo "called $1" >&2; [ $1 != ` + failing + " ] || exit 100"})
		setup := func(ci string) ([]byte, error) {
			c := exec.Command("../setup", "z3")
			c.Env = []string{path, "CI=" + ci}
			return c.CombinedOutput()
		}
		out, err := setup("")
		require.NoError(t, err, "%s", out)
		require.Contains(t, string(out), "called install")
		out, err = setup("true")
		require.Error(t, err, "%s", out)
	}
}

func TestMakeBuildsThePageOnlyWhereItShould(t *testing.T) {
	Slow(t)
	require.FileExists(t, "../../Makefile")
	const current, stale = "true", `[ "$1" != run ]`
	for name, c := range map[string]struct {
		target   string
		programs map[string]string
		builds   bool
	}{
		"current":  {"play", map[string]string{"go": current, "node": "", "npm": ""}, false},
		"stale":    {"play", map[string]string{"go": stale, "node": "", "npm": ""}, true},
		"no Node":  {"play", map[string]string{"go": stale}, false},
		"no npm":   {"play", map[string]string{"go": stale, "node": ""}, false},
		"old Node": {"play", map[string]string{"go": stale, "node": "false", "npm": ""}, false},
		"tests":    {"bin/synod", map[string]string{"go": current}, true},
	} {
		t.Run(name, func(t *testing.T) {
			// Even a dry run executes the line that chooses the page, because it calls make.
			dryRun := exec.Command(Program(t, "make"), "--dry-run", "--always-make", c.target)
			dryRun.Dir, dryRun.Env = "../..", []string{fakePath(t, c.programs)}
			out, err := dryRun.CombinedOutput()
			require.NoError(t, err, "%s", out)
			require.Equal(t, 1, strings.Count(string(out), "-o bin/synod "), "%s", out)
			for _, step := range []string{"setup npm", "go run ./native/synod", "-overlay"} {
				require.Equal(t, c.builds, strings.Contains(string(out), step), "%s: %s", step, out)
			}
		})
	}
}

func TestBrowserThatCannotStartCountsAsMissing(t *testing.T) {
	const stub = "echo install the snap; exit 1"
	onlyStub := fakePath(t, map[string]string{"chromium-browser": stub})
	both := fakePath(t, map[string]string{"chromium-browser": stub, "google-chrome": "echo 1.0"})

	t.Setenv("PATH", strings.TrimPrefix(onlyStub, "PATH="))
	_, err := Chromium()
	require.ErrorContains(t, err, "install the snap")

	t.Setenv("PATH", strings.TrimPrefix(both, "PATH="))
	path, err := Chromium()
	require.NoError(t, err)
	require.Equal(t, "google-chrome", filepath.Base(path))
}

func TestMakeQuotesAPathWithAnApostrophe(t *testing.T) {
	makefile, err := os.ReadFile("../../Makefile")
	require.NoError(t, err)
	dir, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	dir = filepath.Join(dir, "Ann's clone")
	require.NoError(t, os.Mkdir(dir, 0o777))
	ci, err := filepath.Abs("..")
	require.NoError(t, err)
	require.NoError(t, os.Symlink(ci, filepath.Join(dir, ".ci"))) // for the included files
	makefile = append(makefile, "\nwords:\n\t@printf '%s\\n' $(tool) $(built)\n"...)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "Makefile"), makefile, 0o666))

	c := exec.Command(Program(t, "make"), "words")
	c.Dir = dir
	c.Env = []string{fakePath(t, map[string]string{"go": ""})}
	out, err := c.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "\n-modfile="+dir+"/.ci/tools.mod\n")
	require.Contains(t, string(out), "\nSYNOD_COMMAND="+dir+"/bin/synod\n")
}

func TestSoakGoesOnAfterAFailureAndNamesIt(t *testing.T) {
	path := fakePath(t, map[string]string{"go": `[ "$2" != ./.ci/mutants ]`, "git": ""})
	soak := func(parts string) string {
		c := exec.Command(Program(t, "make"), "soak", "PART="+parts)
		c.Dir = "../.."
		c.Env = []string{path}
		out, err := c.CombinedOutput()
		require.Error(t, err, "%s", out)
		return string(out)
	}

	out := soak("mutants delays mutants-sim")
	require.Contains(t, out, "go run ./.ci/delays")
	require.Contains(t, out, "failed: mutants mutants-sim\n")

	out = soak("delays no-such-part")
	require.NotContains(t, out, "go run")
	require.Contains(t, out, "Choose from: mutants ")
}
