package testenv

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSummaryNamesEveryKindOfFailure(t *testing.T) {
	require.FileExists(t, "../failures") // this makes the script an input of Go's test cache
	summary := exec.Command("../failures")
	summary.Stdin = strings.NewReader(strings.Join([]string{
		"ok  \tm/fine\t1s",
		"--- FAIL: TestA (0.1s)", "    --- FAIL: TestA/case (0.1s)", "FAIL", "FAIL\tm/a\t1s",
		"panic: test timed out after 10m0s", "\trunning tests:", "\t\tTestB (10m0s)", "",
		"\t\tother", "FAIL\tm/b\t600s",
		"FAIL\tm/c [build failed]",
		"SIGSEGV: segmentation violation", "fatal error: a consequence", "FAIL\tm/d\t48s",
		"    not ok 3 - a link opens", "✖ a run ends (1.5ms)", "✖ failing tests:",
		"✖ a run ends (1.5ms)",
		"make[2]: *** [Makefile:330: lint] Error 1", "make[1]: *** Waiting for unfinished jobs....",
	}, "\n"))
	out, err := summary.CombinedOutput()
	require.NoError(t, err)
	require.Equal(t, `  m/a: TestA
  m/a: TestA/case
  m/b: TestB (timed out)
  m/c [build failed]
  m/d: SIGSEGV: segmentation violation
  a link opens
  a run ends
  make lint
`, string(out))
}
