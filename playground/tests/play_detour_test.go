package tests

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/narrator"
)

// These tests leave the path that Play suggests, with another click, a reload or the Back button.

func TestHintsRestartAStoppedServerBeforeTheySplitTheNetwork(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for step, server := range map[string]string{"Cut the leader off": "S1", "Read a stale value": "S4"} {
		p := pausedPlay(t, desktop)
		p.startStep(step)
		p.tap(serverShape(server))
		p.awaitText(".next-step", "Restart the stopped server: click "+server+".")
		p.followHints()
	}
}

func TestWaitingReadIsNotTakenForAWrite(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := pausedPlay(t, desktop)
	p.startStep("Stop a majority")
	for _, name := range []string{"S3", "S4", "S5"} {
		p.tap(serverShape(name))
		p.awaitRole(name, "stopped")
	}
	p.tap(playControl("Read"))
	p.awaitText(".progress", "your request")
	require.Equal(t, "Now press Write.", p.text(".next-step"))
	p.followHints()
	require.Contains(t, p.text(".ending"), "The write waited")
}

func TestCompletedStepStaysMarkedAfterAReload(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := pausedPlay(t, desktop)
	p.startStep("Cut the leader off")
	p.followHints()
	p.chooseStep("Fool a leader's clock")
	p.reloadPlay()
	require.Equal(t, 1, eval[int](p.tab,
		`[...document.querySelectorAll(".segments i")].findIndex((s) => s.matches(".won"))`))
}

func TestBackReturnsToTheResultAfterADoubleClickOnNext(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := pausedPlay(t, desktop)
	p.followHints()
	entries := eval[int](p.tab, "history.length")
	// Both clicks arrive before the next step has started.
	p.do(`const next = ` + playControl("Next") + `;
		for (const detail of [1, 2]) next.dispatchEvent(new MouseEvent("click", {bubbles: true, detail}))`)
	p.savedText("title Cut the leader off")
	require.Equal(t, entries+1, eval[int](p.tab, "history.length"))
	p.do("history.back()")
	p.awaitText(".ending", "took over")
}

// staleRead returns the link to a run that has won the challenge "Read a stale value".
func staleRead(t *testing.T) string {
	text := playScenario(t, "at 20000ms try cut S1 S2 <-> S3..S7\n"+
		"at 21000ms try You sends put(a,42) to S3\nat 40000ms try You sends get(a) to S1\n", 45_000)
	return playLink(t, strings.NewReplacer("Five servers, one log", "Reads ask nobody",
		"reads=index", "reads=local replies=value").Replace(text))
}

func TestRecipientIsNeverCreditedWithASharedResult(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openPlay(t, desktop, staleRead(t))
	requireShared := func() {
		t.Helper()
		p.wait(failedEndingJS)
		require.Equal(t, headline(check.StaleValue, 0), p.text(".ending .says"))
		p.wait(element(".story"))
	}
	requireShared()

	p.tap(playControl("Replay with the safeguard"))
	p.savedText("(safeguard restored)")
	p.do("history.back()")
	requireShared()

	p.reloadPlay()
	requireShared()
	p.tap(playControl("Start from step 1"))
	p.awaitText(".next-step", "Click the server with the crown.")
	require.Empty(t, p.texts(".segments .won"))
}

func TestLinkWithoutAResultTellsItsRecipientWhatTheSenderDid(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	sender := pausedPlay(t, desktop)
	sender.tap(serverShape("S3"))
	sender.savedText("crash S3")
	sender.reloadPlay()
	sender.awaitToast("where you left it")
	require.Empty(t, sender.text(".story"))
	require.Equal(t, "Stop the leader", sender.text(".instruction h2"))

	p := openPlay(t, smallPhone, eval[string](sender.tab, "location.hash"))
	p.awaitText(".story", wordsOf(narrator.NodesCrash, "S3"))
	p.requireInSight(".story, .next-step button")
	require.NotContains(t, p.text(".instruction"), "Stop the leader")

	require.Empty(t, p.accessibilityViolations())

	// An action leads to its moment, and the run remains the sender's.
	p.playUntil(fmt.Sprint(playheadJS, " > ", midWriteMs+2000))
	p.tap(element(".story [role=button]"))
	p.wait(fmt.Sprint(playheadJS, " < ", midWriteMs+10))
	p.awaitRole("S3", "stopped")
	p.reloadPlay()
	p.awaitText(".story", wordsOf(narrator.NodesCrash, "S3"))

	p.tap(serverShape("S2"))
	p.awaitText(".next-step", "Click the server with the crown.")
	require.Empty(t, p.text(".story"))
}
