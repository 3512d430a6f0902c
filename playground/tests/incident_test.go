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
		require.Contains(t, p.text(".afterword"), "120 events from 3 nodes")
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

func TestTraceWithOnlyAnAccountOpens(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, linkCommand(t, incidentTrace(0)))
	p.awaitLine(lastIncident)
	p.press("#detail", "Cluster")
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
	old := p.leaderName()
	p.tap(serverShape(old))
	p.awaitRole(old, "stopped")
	p.leaderName()

	p.keepToasts()
	p.do(`HTMLAnchorElement.prototype.click = () => {}`)
	p.press(".action-bar", "Save the last minute")
	p.clickOn(toastButton("Show what happened"))
	p.awaitText(".key-moments", "ode "+old+", the leader,")
	p.wait(currentLineJS)
}
