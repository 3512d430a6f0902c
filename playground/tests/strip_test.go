package tests

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOverviewStripShowsTheWholeRun(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "#M-55")
	ink := `(() => { const c = document.querySelector("#strip"); const d = c.getContext("2d")
		.getImageData(0, 0, c.width, c.height).data; return d.some((x) => x > 0); })()`
	require.True(t, eval[bool](p, ink))
	p.do(`const c = document.querySelector("#strip"); const b = c.getBoundingClientRect();
		c.dispatchEvent(new MouseEvent("click", {clientX: b.left + b.width / 2}))`)
	p.settle()
	require.InDelta(t, 0.5, eval[float64](p, `(() => { const s = document.querySelector(
		".scrub input"); return s.value / s.max; })()`), 0.02)

	require.Empty(t, p.accessibilityViolations())
}
