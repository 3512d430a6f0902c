package tests

import (
	"fmt"
	"os"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// accessibilityViolations runs axe-core on the current page, and returns each accessibility
// violation with its rule and location.
func (p *tab) accessibilityViolations() []string {
	p.t.Helper()
	script, err := os.ReadFile("../node_modules/axe-core/axe.min.js")
	require.NoError(p.t, err)
	_, err = chromedp.Run(p.ctx, chromedp.Evaluate[bool](string(script)+"; true"))
	require.NoError(p.t, err)
	return eval[[]string](p, `axe.run({resultTypes: ["violations"]}).then((r) =>
		r.violations.flatMap((v) => v.nodes.map((n) =>
			v.id + ": " + n.target.join(" ") + ": " + (n.failureSummary ?? ""))))`)
}

func TestSearchPanelPassesAccessibilityAudit(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for _, v := range []viewport{desktop, {390, 844, true}} {
		t.Run(fmt.Sprint(v.width, v.dark), func(t *testing.T) {
			p := navigate(t, v, address, linkOf(t, []byte(hugeSearchScenario)))
			p.awaitText(searchSection, "per second")
			require.Empty(t, p.accessibilityViolations(), "while it goes on")
			p.press(searchSection, "Stop")
			p.awaitText(searchSection, "stopped")
			require.Empty(t, p.accessibilityViolations(), "stopped")
			p = open(t, v, linkOf(t, []byte(halfQuorumScenario)))
			p.awaitText(searchSection, "and no sooner")
			require.Empty(t, p.accessibilityViolations(), "violated")
			p = openPausedSearch(t, v)
			require.Empty(t, p.accessibilityViolations(), "while its ends are judged")
		})
	}
}
