package tests

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// currentLineJS is an expression for the line of a trace's account whose moment is shown.
var currentLineJS = textOf(".key-moments [aria-current]")

const (
	firstIncident = "Node 3 falls silent."
	lastIncident  = "Node 1 says: <b>cannot connect</b> to 10.0.0.3:2380."
)

// incidentTrace returns a trace with two incidents and an account. After each of them, node 1 sends
// the given number of messages to node 2, and as many to node 3, which has no recording.
func incidentTrace(messages int) string {
	var text strings.Builder
	count := 0
	add := func(format string, args ...any) {
		fmt.Fprintf(&text, `{"event":%d,"at":%d,%s}`+"\n",
			count, 2000*count, fmt.Sprintf(format, args...))
		count++
	}
	const line = `"kind":"note","value":"account-%s","note":%q`
	const message = `"node":"%d","kind":%q,"id":%d,"from":"1","to":"%d","message":"accept",` +
		`"ballot":"1.1.1","value":"%04x"`

	add(line, "remark", "The times are on 3 January 2027, in UTC.")
	for i, sentence := range []string{firstIncident, lastIncident} {
		add(line, "incident", fmt.Sprintf("10:09:2%d.0  %s", i, sentence))
		for range messages {
			send := count
			add(message, 1, "send", send, 2, send)
			add(message, 1, "send", send+1, 3, send)
			add(message+`,"cause":%d`, 2, "deliver", send, 2, send, send)
		}
		add(line, "line", fmt.Sprintf("10:09:2%d.5  Node 1 still leads.", i))
	}
	return text.String()
}

// linkCommand runs `synod link` on a trace, and returns its output.
func linkCommand(t *testing.T, trace string, flags ...string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "incident.jsonl")
	require.NoError(t, os.WriteFile(file, []byte(trace), 0o600))
	out, err := exec.Command(synodCommand(t), append([]string{"link", file}, flags...)...).Output()
	require.NoError(t, err)
	return strings.TrimSpace(string(out))
}

func (p *tab) awaitLine(text string) {
	p.t.Helper()
	p.wait(currentLineJS + ".includes(`" + text + "`)")
}

func TestTraceOpensWithItsAccountAtTheLastIncident(t *testing.T) {
	t.Parallel()
	link := linkCommand(t, incidentTrace(20))
	for _, v := range []viewport{desktop, phone} {
		p := open(t, v, link)
		p.awaitLine(lastIncident)
		require.Contains(t, p.text(".afterword"), "120 events from 2 nodes")
		require.True(t, eval[bool](p,
			element(".key-moments")+".getBoundingClientRect().bottom < innerHeight / 2"))
		require.Empty(t, p.accessibilityViolations())

		p.clickOn(element(".key-moments button"))
		p.awaitLine(firstIncident)
		p.wait(element("#diagram") + `.dataset.position === "2"`)

		p.press("#story", "Open in the workbench")
		p.wait(element("#tables table"))
		p.press("#story", "Leave the workbench")
		p.awaitLine(firstIncident)
	}
}

func TestMessagesWithoutARecordedEndDoNotStayInFlight(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	// Without its marks, the trace is like one of release 0.10, which opens at its end.
	old := strings.ReplaceAll(incidentTrace(40), "account-", "")
	p := open(t, desktop, linkCommand(t, old))
	p.awaitText("#legend", "arrival not recorded")
	p.press("#detail", "Cluster")
	p.wait(element("#nodes .server"))
	require.Less(t, eval[int](p, `document.querySelectorAll("#nodes .message").length`), 5)
}

func TestLineOfAnAccountShowsTheEventsOfItsMoment(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const trace = `{"event":0,"at":0,"node":"1","kind":"lead","ballot":"1.1.1"}
{"event":1,"at":5,"kind":"note","value":"account-incident","note":"10:09:24.0  Node 1 ends."}
{"event":2,"at":5,"node":"1","kind":"crash"}
{"event":3,"at":9,"node":"1","kind":"restart"}
`
	p := open(t, desktop, linkCommand(t, trace))
	p.awaitLine("Node 1 ends.")
	p.wait(element("#diagram") + `.dataset.position === "3"`)
}

func TestNodeThatIsDownIsNotCalledUnchanged(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const trace = `{"event":0,"at":0,"node":"1","kind":"lead","ballot":"1.1.1"}
{"event":1,"at":5,"node":"2","kind":"crash"}
`
	p := open(t, desktop, linkCommand(t, trace))
	p.dispatchKey("End")
	p.awaitText(".node-states", "down")
	require.Equal(t, "down", strings.TrimSpace(p.text(".node-states dd:has(.bad)")))
}

func TestTraceWithOnlyAnAccountOpens(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, linkCommand(t, incidentTrace(0)))
	p.awaitLine(lastIncident)
	p.press("#story", "Open in the workbench")
	p.awaitText("#story", "no events")
}

func TestSavedPageOfATraceHasItsAccountWithAndWithoutScripts(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	sender := open(t, desktop, "")
	sender.keepToasts()
	sender.dropBytes("fits.jsonl", []byte(incidentTrace(300)))
	saved := sender.savePage()
	sender.awaitToast("holds addresses")

	large := incidentTrace(1000)
	sender.dropBytes("large.jsonl", []byte(large))
	sender.clickOn(element(".share"))
	sender.clickOn(menuEntry(savePageEntry))
	sender.awaitToast("synod link --html")

	for _, text := range []string{saved, linkCommand(t, large, "--html")} {
		preview := openFile(t, phone, text, false)
		require.Contains(t, preview.visibleText(), "10:09:21.0 "+lastIncident)
		preview.wait(`document.images.length === 1 && document.images[0].naturalWidth > 0`)
		openSavedRun(t, text).awaitLine(lastIncident)
	}
}

func TestLastMinuteOfALocalClusterSaysWhatHappened(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openLocalCluster(t, desktop)
	// This click starts the first step, which restarts its victim after only two seconds.
	p.tap(serverShape(p.leaderName()))
	p.wait(element("[data-phase]"))
	p.do(element(".proceed .filled") + ".focus()")
	p.finishStep("Kill the leader")
	old := p.firstVictim()

	p.keepToasts()
	p.do(`HTMLAnchorElement.prototype.click = () => {}`)
	p.press(".action-bar", "Save the last minute")
	p.clickOn(toastButton("Show what happened"))
	p.awaitText(".key-moments", "ode "+old+", the leader,")
	p.awaitTimeline()
	p.wait(element(`.kind-down[title^="node ` + old + `:"]`))

	// The new leader's band begins with the messages of its election.
	p.clickOn(`[...document.querySelectorAll(".timeline-band.kind-leading")]
		.sort((a, b) => b.offsetLeft - a.offsetLeft)[0]`)
	p.wait(element("#diagram") + ".checkVisibility()")
}

// powerCutTrace has two nodes that end together, one of which returns on a new disk. Node 3 has no
// recording.
const powerCutTrace = `{"event":0,"at":0,"kind":"note","value":"account-remark","note":"In UTC."}
{"event":1,"at":0,"node":"1","kind":"lead","ballot":"1.1.1"}
{"event":2,"at":1,"node":"1","kind":"send","id":1,"from":"1","to":"3","message":"accept"}
{"event":3,"at":5000,"kind":"note","value":"account-incident","note":"10:09:24.0  Both end."}
{"event":4,"at":5000,"node":"1","kind":"crash"}
{"event":5,"at":5250,"node":"2","kind":"crash"}
{"event":6,"at":9000,"kind":"note","value":"account-line","note":"10:09:28.0  Node 2 is back."}
{"event":7,"at":9000,"node":"2","kind":"restart"}
{"event":8,"at":9000,"node":"2","kind":"note","note":"starts"}
{"event":9,"at":9500,"node":"2","kind":"configure","ballot":2,"slot":9,"value":"1 2.2 3"}
{"event":10,"at":9500,"kind":"note","value":"account-remark","note":"Run ` + "`synod trace`" + `."}
`

func TestCaptionOfAClickedLineIsThatLine(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	// A long account pushes the picture off a phone's first screen.
	remark := `"note":"In UTC.` + strings.Repeat(" The clocks agree.", 50)
	link := linkCommand(t, strings.Replace(powerCutTrace, `"note":"In UTC.`, remark, 1))
	for _, v := range []viewport{desktop, shortPhone} {
		p := open(t, v, link)
		p.awaitText("#narration", "Both end.")
		require.Equal(t, 6, p.position(), "both nodes have ended")

		p.clickOn(element(".key-moments .incident + li button"))
		p.awaitText("#narration", "Node 2 is back.")
		p.wait(element("#narration") + ".getBoundingClientRect().bottom <= " +
			element("#transport") + ".getBoundingClientRect().top + 1")
	}
}

func TestPageAroundAnAccountClaimsNoMoreThanTheAccount(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	p := open(t, desktop, linkCommand(t, powerCutTrace))
	p.awaitText("#story h1", "What happened in the cluster")
	p.awaitText(".afterword", "7 events from 2 nodes")
	p.awaitText("#legend", "recording ends")
	require.NotContains(t, p.text("#detail"), "Cluster")
	require.NotContains(t, p.visibleText(), "/ 11")

	p.goTo(5)
	p.awaitText("#narration", "The recording of node 1 ends.")
	require.NotContains(t, p.visibleText(), "crash")
	p.goTo(10)
	p.awaitText("#narration", "2 (on its disk number 2)")
	p.goTo(11)
	p.awaitText("#narration", "Run “synod trace”.")

	p.press("#story", "Open in the workbench")
	p.awaitText("#story", "also counts 4 notes")
	require.NotContains(t, p.text("#detail"), "Cluster")
	p.clickOn(element(".share"))
	p.wait(menuEntry(savePageEntry))
	require.NotContains(t, p.visibleText(), "GIF")
}

func TestPreviewOfATraceHasNoMarkupAndSaysHowToScroll(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	sender := open(t, desktop, linkCommand(t, powerCutTrace))
	sender.awaitLine("Both end.")
	for _, text := range []string{sender.savePage(), linkCommand(t, powerCutTrace, "--html")} {
		preview := openFile(t, desktop, text, false)
		require.Contains(t, preview.visibleText(), "Run “synod trace”.")
		require.Contains(t, eval[string](preview,
			`getComputedStyle(`+element("figure")+`, "::before").content`), "scroll sideways")
	}
}

func TestDiagramOfATraceNamesTheNodeOfANote(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "incident.jsonl")
	require.NoError(t, os.WriteFile(file, []byte(powerCutTrace), 0o600))
	svg, err := exec.Command(synodCommand(t), "run", "--svg", file).Output()
	require.NoError(t, err)
	require.Contains(t, string(svg), ">node 2 starts<")
}
