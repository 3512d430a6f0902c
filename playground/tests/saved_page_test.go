package tests

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// releasedPage returns a page that release 0.10 saved.
func releasedPage(t *testing.T, name string) string {
	return string(testenv.ReadFile(t,
		"../../native/internal/webpage/testdata/070b22fa-"+name+".html"))
}

// dropPage drops an HTML file on the page. It does not wait, because the page may reload.
func (p *tab) dropPage(text string) {
	p.t.Helper()
	quoted, err := json.Marshal(text)
	require.NoError(p.t, err)
	eval[bool](p, `{
		const dataTransfer = new DataTransfer();
		dataTransfer.items.add(new File([`+string(quoted)+`], "run.html"));
		document.body.dispatchEvent(new DragEvent("drop",
			{dataTransfer, bubbles: true, cancelable: true}));
	}`)
}

func TestDroppedPageOpensItsRunLessonOrTrace(t *testing.T) {
	t.Parallel()
	sender := openShared(t, desktop, "#B-14")
	sender.change(desktop, pillJS("accept(0, v0)"), menuEntry("Drop"))

	p := openShared(t, desktop, "#new")
	p.keepToasts()
	p.dropPage(sender.savePage())
	p.awaitText(".changes", "is dropped")
	require.Equal(t, sender.moment(), p.moment())
	p.awaitText("#toast", "Opened run.html") // it must outlast the navigation

	for _, saved := range []struct{ name, heading string }{
		{"command-scenario", `Homework & "more"`},
		{"browser-library", "Accepting a ballot"},
		{"command-lesson", "A message to one server"},
		{"command-trace", "Shared trace"},
		{"browser-scenario", `Homework & "more"`},
	} {
		p.dropPage(releasedPage(t, saved.name))
		p.awaitText("#story", saved.heading)
		p.awaitText("#toast", "Opened run.html")
	}
}

func TestOtherHTMLLeavesTheRunAloneAndRunsNoScript(t *testing.T) {
	t.Parallel()
	p := openShared(t, desktop, "#K-15")
	before := p.moment()
	saved := releasedPage(t, "command-scenario")
	for reason, text := range map[string]string{
		"without a saved run": "<html><script>window.ran = 1</script><img src=/x>\nprotocol paxos\n",
		"start page":          releasedPage(t, "command-start"),
		"is damaged":          strings.Replace(saved, "&amp;c=", "x&amp;c=", 1),
	} {
		p.dropPage(text)
		p.awaitToast(reason)
		require.Equal(t, before, p.moment())
	}
	require.False(t, eval[bool](p, `"ran" in window`))
}

func TestLessonEditorOpensASavedLessonAsADraft(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "#write.paxos.ballots")
	p.awaitText(".writer-checks", "All checks pass")
	p.dropPage("<html>News")
	p.awaitToast("without a saved run")
	p.dropPage(releasedPage(t, "command-lesson"))
	p.awaitText(".writer-tools", "A message to one server (open)")
	p.dropPage(releasedPage(t, "command-scenario"))
	p.awaitText("h1", "Homework")
}

func TestPlayOpensADroppedPage(t *testing.T) {
	t.Parallel()
	p := openPlay(t, desktop, "")
	p.dropPage("<html>News")
	p.awaitToast("without a saved run")
	p.dropPage(releasedPage(t, "browser-play"))
	p.awaitToast("paused at the moment when it was shared")
	p.reloadBy(func() { p.dropPage(releasedPage(t, "command-scenario")) })
	p.awaitText("h1", "Homework")
}
