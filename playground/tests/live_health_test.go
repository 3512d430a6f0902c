package tests

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// healthFacts are the facts that both the page and `synod status --json` report.
type healthFacts struct {
	Healthy          bool
	Leader, Survives int
	Members          []struct{ Running bool }
	Problems         []healthProblem
}

type healthProblem struct {
	Name, Do string
	Node     int
}

// shownHealthJS reads the healthFacts from the picture and the text of the page.
const shownHealthJS = `((all) => ({
	Healthy: all(".vitals .state")[0]?.textContent === "healthy",
	Leader: Number(all(".server.leader .name").map((e) => e.textContent).join("")),
	Survives: parseInt(all(".vitals .survives")[0]?.textContent) || 0,
	Members: all(".server").map((e) => ({Running: !e.matches(".stopped")})),
	Problems: all(".conditions li:not(.is-note)").map((e) => ({Name: e.dataset.name,
		Node: Number(e.dataset.about), Do: e.querySelector("p")?.textContent})),
}))((selector) => [...document.querySelectorAll(selector)])`

// String leaves out the typography of the remedies.
func (f healthFacts) String() string {
	text := fmt.Sprint(f.Healthy, f.Leader, f.Survives, f.Members, f.Problems)
	return strings.NewReplacer("`", "", ".", "").Replace(strings.ToLower(text))
}

func statusAt(t *testing.T, n *realNode) (f healthFacts) {
	t.Helper()
	// The exit code is 1 for a cluster that is not healthy, and there is no output without answers.
	output, _ := exec.CommandContext(t.Context(), n.process.Path, "status", "--json",
		"--endpoint", n.client).Output()
	_ = json.Unmarshal(output, &f)
	return f
}

// awaitAgreement waits until `synod status` reports a leader and the named problem, or none, and
// the page shows the same facts. Each of ignore removes facts from the comparison.
func (p playTab) awaitAgreement(t *testing.T, n *realNode, problem string,
	ignore ...func(*healthFacts)) {
	t.Helper()
	for end := time.Now().Add(waitLimit); ; time.Sleep(500 * time.Millisecond) {
		status, shown := statusAt(t, n), eval[healthFacts](p.tab, shownHealthJS)
		reached := (problem == "" && status.Healthy && status.Survives == 1) ||
			slices.ContainsFunc(status.Problems,
				func(found healthProblem) bool { return found.Name == problem })
		for _, remove := range ignore {
			remove(&status)
			remove(&shown)
		}
		if reached && status.Leader != 0 && status.String() == shown.String() {
			return
		}
		require.True(t, time.Now().Before(end), "%s\nstatus: %v\npage: %v", problem, status, shown)
	}
}

// peerLinks forwards the connections between nodes, so that a test can cut them.
type peerLinks struct {
	t   *testing.T
	cut sync.Map // its keys are pairs of nodes, in both orders
}

func (l *peerLinks) sever(a, b *realNode) {
	l.cut.Store([2]*realNode{a, b}, true)
	l.cut.Store([2]*realNode{b, a}, true)
}

func (l *peerLinks) route(from, to *realNode) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(l.t, err)
	l.t.Cleanup(func() { _ = listener.Close() })
	forward := func(dst io.WriteCloser, src io.Reader) {
		defer dst.Close()
		for buffer := make([]byte, 32<<10); ; {
			n, err := src.Read(buffer)
			// A node advertises its own entry, and its peers must not bypass a cut through it.
			if _, isCut := l.cut.Load([2]*realNode{from, to}); isCut || from == to || err != nil {
				return
			}
			_, _ = dst.Write(buffer[:n]) // the other direction notices a failure
		}
	}
	go func(target string) {
		for in, err := listener.Accept(); err == nil; in, err = listener.Accept() {
			if out, err := net.Dial("tcp", target); err != nil {
				_ = in.Close()
			} else {
				go forward(out, in)
				go forward(in, out)
			}
		}
	}(to.peer)
	return listener.Addr().String()
}

func TestPageAgreesWithStatusThroughEveryFault(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	links := &peerLinks{t: t}
	nodes := launchNodes(t, 3, links.route, "--quota-backend-bytes", "1MB")
	put(t, nodes[0], "colour", "red")
	// The page is that of a follower, which has no --http-peers.
	at := statusAt(t, nodes[0]).Leader
	leader, own, third := nodes[(at+2)%3], nodes[at%3], nodes[(at+1)%3]
	p := openPageOf(t, desktop, own.page)
	p.awaitAgreement(t, own, "")

	require.NoError(t, leader.process.Process.Signal(syscall.SIGSTOP))
	p.awaitAgreement(t, own, "node_down")
	require.Empty(t, p.accessibilityViolations())
	require.NoError(t, leader.process.Process.Signal(syscall.SIGCONT))
	p.awaitAgreement(t, own, "")

	links.sever(leader, third)
	p.awaitAgreement(t, own, "link_broken")
	p.wait(element(".link.cut"))
	// The command still reaches a cut-off node, which its peers cannot tell from a dead one.
	links.sever(own, third)
	p.awaitText(".conditions", "down, or cut off")
	p.awaitAgreement(t, own, "link_broken", func(f *healthFacts) {
		f.Members, f.Problems = nil, nil
	})
	cutOff := openPageOf(t, phone, third.page)
	cutOff.awaitText(".narration", "knows no leader. In its view, 1 of 3 nodes")
	cutOff.awaitText(".vitals .survives", "unknown")
	links.cut.Clear()
	p.awaitAgreement(t, own, "")

	third.kill()
	p.awaitAgreement(t, own, "node_down")
	cutOff.wait(element(".live-picture.old"))
	require.NoError(t, os.RemoveAll(third.dir))
	third.start(t, third.listen(t), third.process.Args...)
	p.awaitAgreement(t, own, "new_disk")
	p.awaitText(".cluster-view", "learner · new disk")

	for _, key := range []string{"a", "b", "c"} {
		fill := exec.Command(own.process.Path, "put", "--endpoint", own.client, key)
		fill.Stdin = strings.NewReader(strings.Repeat("x", 700_000))
		_ = fill.Run() // the last one is refused
	}
	p.awaitAgreement(t, own, "alarm_nospace")
	table, _ := exec.Command(own.process.Path, "status", "--endpoint", own.client).Output()
	require.Regexp(t, strings.Replace(p.text(".vitals .space"), " of ", " +", 1), string(table))
}

func TestPictureIsMarkedAsOldWhileItsNodeIsSilent(t *testing.T) {
	t.Parallel()
	n := launchNodes(t, 1, directRoute)[0]
	p := openPageOf(t, desktop, n.page)
	p.awaitText("#play h1", "is healthy")
	require.NoError(t, n.process.Process.Signal(syscall.SIGSTOP))
	p.awaitText(".old + .narration", "Node 1 no longer answers")
	require.Equal(t, "unknown", p.text(".vitals .state"))
	require.False(t, eval[bool](p.tab, "!!"+element(".pulse, .message")))
	require.NoError(t, n.process.Process.Signal(syscall.SIGCONT))
	p.awaitText("#play h1", "is healthy")
}
