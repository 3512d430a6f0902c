package tests

import (
	"fmt"
	"os"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// axe runs axe-core on the current page, and returns each accessibility violation with its rule and
// location.
func (p *tab) axe() []string {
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
	for _, v := range []view{desk, {390, 844, true}} {
		t.Run(fmt.Sprint(v.width, v.dark), func(t *testing.T) {
			p := navigate(t, v, address, linkOf(t, []byte(endless)))
			p.shows(searchSection, "per second")
			require.Empty(t, p.axe(), "while it goes on")
			p.press(searchSection, "Stop")
			p.shows(searchSection, "stopped")
			require.Empty(t, p.axe(), "stopped")
			p = open(t, v, linkOf(t, []byte(half)))
			p.shows(searchSection, "and no sooner")
			require.Empty(t, p.axe(), "violated")
			p = openHeldSearch(t, v)
			require.Empty(t, p.axe(), "while its ends are judged")
		})
	}
}
