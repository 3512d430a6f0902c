package tests

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario/library"
)

func TestPlayLearnAndWorkbenchScreensWorkInFirefox(t *testing.T) {
	testenv.Soak(t)
	f := startFirefox(t)

	f.open("")
	// Wait until a message has moved, which shows that the animation runs.
	f.wait(`[...document.querySelectorAll(".message")].some((m) => {
		const place = m.getAttribute("transform");
		return (m.firstPlace ??= place) !== place;
	})`)
	f.wait(roleIs("S1", "leader"))
	f.click(serverShape("S1"))
	f.wait(roleIs("S1", "stopped") + ` && document.querySelector(".server.leader")`)

	entry, found := library.Find("L-08")
	require.True(t, found)
	f.open("#" + entry.ID)
	f.wait(`document.querySelector(".reading .cluster-view")`)
	f.click(namedButton("Open in the workbench"))
	require.Equal(t, fmt.Sprintf("%016x", runScenario(t, entry.Text).Hash()),
		f.wait(textOf("#trace-hash"))["value"])

	f.open("#learn")
	f.wait(`[...document.querySelectorAll(".cluster-view, #diagram[data-position]")]
		.some((picture) => picture.getBoundingClientRect().height > 100)`)
	// Ignore the heading "Synod", which the static HTML shows before any script has run.
	f.wait(`[...document.querySelectorAll("h1")]
		.some((h) => h.offsetHeight && !["", "Synod"].includes(h.textContent.trim()))`)

	require.Empty(t, f.consoleErrors)
}
