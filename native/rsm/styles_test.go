package rsm

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestEveryStyleOfMachineSurvivesUpgradesRestartsAndGrowth(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	previous, current := buildWithBothReleases(t, "styles")
	founders := map[string]string{"this release": current, "the previous release": previous}
	for style := range strings.SplitSeq(runProgram(t, current), "\n") {
		for _, c := range []struct {
			release string
			version int // at 2, the code is ahead of the version in effect
		}{
			{"this release", 0}, {"this release", 1}, {"this release", 2},
			{"the previous release", 0}, {"the previous release", 1},
		} {
			name := fmt.Sprintf("%s/version %d from %s", style, c.version, c.release)
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				dir, program := t.TempDir(), founders[c.release]
				addresses := []string{testenv.FreeAddress(t), testenv.FreeAddress(t),
					testenv.FreeAddress(t)}
				// The group is founded, upgraded, restarted with a new node, and restarted again.
				for start, size := range []int{2, 2, 3, 3} {
					flags := []string{"-style", style, "-version", fmt.Sprint(c.version),
						"-dir", dir, "-start", fmt.Sprint(start)}
					runProgram(t, program, append(flags, addresses[:size]...)...)
					program = current
				}
			})
		}
	}
}

func runProgram(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.Command(program, args...).CombinedOutput()
	require.NoError(t, err, "%q: %s", args, out)
	return string(out)
}
