package testenv

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// runClass runs .ci/class on a package with one test file. A fake go command lists that file, and
// prints the arguments of `go test`.
func runClass(t *testing.T, source string) (string, error) {
	dir := t.TempDir()
	WriteFile(t, filepath.Join(dir, "a_test.go"), []byte(source))
	WriteScript(t, filepath.Join(dir, "go"), `case "$1 $2" in
		"list -m") echo module ;;
		list*) echo module a_test.go ;;
		*) echo "$@" ;;
	esac`)
	script, err := filepath.Abs("../class")
	require.NoError(t, err)

	c := exec.Command(script, "Rare", "./...", "-v")
	c.Dir = dir
	c.Env = append(c.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
	out, err := c.CombinedOutput()
	return string(out), err
}

func TestClassRunsOnlyTheTestsThatDeclareIt(t *testing.T) {
	out, err := runClass(t, "func TestA(t *testing.T) {\n\ttestenv.Rare(t)\n}\n"+
		"func TestAB(t *testing.T) {\n\t// testenv.Rare(t)\n}\n"+
		"func FuzzC(f *testing.F) { testenv.Rare(f) }\n")
	require.NoError(t, err, out)
	require.Equal(t, "test -run ^(TestA|FuzzC)$ . -v\n", out)
}

func TestClassFailsRatherThanMissATest(t *testing.T) {
	out, err := runClass(t, "func TestA(t *testing.T) {}\n")
	require.Error(t, err)
	require.Contains(t, out, "no test in ./...")

	out, err = runClass(t, "func TestA(t *testing.T) { testenv.Rare(t) }\n"+
		"func helper(t *testing.T) { testenv.Rare(t) }\n")
	require.Error(t, err)
	require.Contains(t, out, "a_test.go:2: ")
}
