package tests

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/playground"
)

// realNode is a process of `synod serve`.
type realNode struct {
	process       *exec.Cmd
	recordingPath string // the file in which the node records all its inputs
	dir           string
	client        string
	peer          string
	page          string
}

// synodCommand returns the path of the synod binary, and builds it if make has not already done so.
func synodCommand(t *testing.T) string {
	t.Helper()
	if program := os.Getenv("SYNOD_COMMAND"); program != "" {
		return program
	}
	program := t.TempDir() + "/synod"
	// The command must embed the page under test, and not the released one.
	overlay := program + ".json"
	replacement := fmt.Appendf(nil, `{"Replace": {"../released/page.zip": %q}}`, archive)
	require.NoError(t, os.WriteFile(overlay, replacement, 0o600))
	output, err := exec.CommandContext(t.Context(), "go", "build", "-overlay", overlay, "-o", program,
		"../../native/synod").CombinedOutput()
	require.NoError(t, err, string(output))
	return program
}

// listen opens the node's ports, and returns them as files that its process can inherit.
func (n *realNode) listen(t *testing.T) (files []*os.File) {
	t.Helper()
	for _, address := range []*string{&n.client, &n.peer, &n.page} {
		if *address == "" {
			*address = "127.0.0.1:" + testenv.FreePort(t)
		}
		l, err := net.Listen("tcp", *address)
		require.NoError(t, err)
		file, err := l.(*net.TCPListener).File()
		require.NoError(t, err)
		files = append(files, file)
		require.NoError(t, l.Close())
	}
	return files
}

func (n *realNode) start(t *testing.T, sockets []*os.File, command ...string) {
	t.Helper()
	n.process = exec.Command(command[0], command[1:]...)
	n.process.ExtraFiles = sockets
	require.NoError(t, n.process.Start())
	t.Cleanup(n.kill)
	for _, file := range sockets {
		require.NoError(t, file.Close())
	}
}

func (n *realNode) kill() {
	_ = n.process.Process.Kill() // the process may have exited already
	_ = n.process.Wait()
}

// launchNodes starts a cluster. route returns the address at which one node dials another.
func launchNodes(t *testing.T, count int, route func(from, to *realNode) string,
	flags ...string) (nodes []*realNode) {
	t.Helper()
	program := synodCommand(t)
	var sockets [][]*os.File
	for range count {
		n := &realNode{dir: t.TempDir(), recordingPath: filepath.Join(t.TempDir(), "recording")}
		nodes, sockets = append(nodes, n), append(sockets, n.listen(t))
	}
	for i, n := range nodes {
		var peers []string
		for j, other := range nodes {
			peers = append(peers, fmt.Sprint(j+1, "=", route(n, other)))
		}
		n.start(t, sockets[i], append([]string{program, "serve", "--inherit",
			"--node", strconv.Itoa(i + 1), "--data-dir", n.dir, "--peers", strings.Join(peers, ","),
			"--client-listen", n.client, "--peer-listen", n.peer, "--http-listen", n.page,
			"--cluster", "page", "--segment-mib", "8", "--log-level", "error", "--trace-values",
			"--record", n.recordingPath}, flags...)...)
	}
	return nodes
}

func directRoute(_, to *realNode) string { return to.peer }

// startRealNodes starts a cluster, and serves the page under test with a list of all its traces.
func startRealNodes(t *testing.T, count int) (nodes []*realNode, origin string) {
	t.Helper()
	nodes = launchNodes(t, count, directRoute)
	mux := http.NewServeMux()
	mux.Handle("/", playground.New(site, playground.Options{}))
	listed := make([]string, count)
	for i, n := range nodes {
		number := strconv.Itoa(i + 1)
		to := &url.URL{Scheme: "http", Host: n.page}
		forward := func(r *httputil.ProxyRequest) {
			r.SetURL(to)
			r.Out.URL.Path = path.Dir(r.In.URL.Path)
			r.Out.Header.Set("Origin", to.String())
		}
		mux.Handle("/trace/"+number, &httputil.ReverseProxy{Rewrite: forward})
		listed[i] = fmt.Sprintf(`{"name":%[1]q,"trace":"trace/%[1]s"}`, number)
	}
	mux.HandleFunc("/cluster.json", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"nodes":[`+strings.Join(listed, ",")+`]}`)
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return nodes, server.URL
}

func put(t *testing.T, n *realNode, key, value string) {
	t.Helper()
	ctx, stop := context.WithTimeout(t.Context(), waitLimit)
	defer stop()
	client, err := clientv3.New(clientv3.Config{
		Endpoints: []string{n.client}, Logger: zap.NewNop()})
	require.NoError(t, err)
	defer client.Close()
	for {
		if _, err = client.Put(ctx, key, value); err == nil || ctx.Err() != nil {
			break
		}
		time.Sleep(50 * time.Millisecond)
	}
	require.NoError(t, err)
}

// leaderJS is an expression for the current leader, according to the state table below the diagram.
const leaderJS = `[...document.querySelectorAll("#tables tbody tr")]
	.filter((r) => r.querySelector("th").textContent.trim() === "role")
	.flatMap((r) => [...r.querySelectorAll("td")])
	.findIndex((c) => c.textContent.trim() === "leads") + 1`

func TestRealClusterTraceIsDrawnAndSaved(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	useClipboard(t)
	nodes, origin := startRealNodes(t, 3)
	p := openEvents(t, origin)
	p.awaitText("#story", "This page can reach 3 of 3 nodes")
	p.press(".pictures", "Diagram")
	// If the page was slow to load, the election is no longer among the events that it gets.
	put(t, nodes[0], "colour", "green")
	p.wait(leaderJS)
	leader := eval[int](p, leaderJS)

	put(t, nodes[leader-1], "colour", "red")
	p.awaitText(".log", fmt.Sprintf("Node %d sends accept(put colour=red) to node %d", leader,
		leader%3+1))
	p.awaitText(".log", fmt.Sprintf("Node %d accepts put colour=red", leader%3+1))

	require.NoError(t, nodes[leader-1].process.Process.Kill())
	p.wait(fmt.Sprintf(`document.querySelector("#tables th:nth-child(%d).down")`, leader+1))
	p.wait(fmt.Sprintf(`(%s) > 0 && (%s) !== %d`, leaderJS, leaderJS, leader))
	require.Contains(t, p.text(".log"), fmt.Sprintf("Node %d stops responding", leader))

	// Pause the live view and save the last minute. The saved file must open with the same events.
	p.press(".live", "Pause")
	p.awaitText(".about", "This is an earlier moment.")
	p.press(".live", "Back to now")
	p.press(".live", "Pause")
	p.do(`const make = URL.createObjectURL;
		URL.createObjectURL = (blob) => ((window.kept = blob), make(blob))`)
	p.press(".live", "Save the last minute")
	p.wait(`window.kept`)
	p.awaitToast("Saved the last minute as synod-")
	p.awaitToast("holds keys or values")
	p.awaitToast("run synod trace")
	lines := eval[int](p, `window.kept.text().then((text) => text.trim().split("\n").length)`)
	require.Greater(t, lines, 20)
	p.dropFile("kept.jsonl", "window.kept")
	p.awaitText("#story h1", "kept.jsonl")
	require.Equal(t, lines, p.eventCount())
	p.awaitText("#tables", "leads")
	require.Empty(t, p.accessibilityViolations())

	recorded, err := os.ReadFile(nodes[leader%3].recordingPath)
	require.NoError(t, err)
	p.dropBytes("node.recording", recorded)
	require.Regexp(t, `^\d+$`, p.stateRow("chosen")[leader%3])

	p.checkClusterTrace(nodes[leader-1], nodes[leader%3])

	p.mu.Lock()
	defer p.mu.Unlock()
	// Ignore the console errors that the browser logs for each failed WebSocket connection to the
	// old leader.
	p.consoleErrors = slices.DeleteFunc(p.consoleErrors, func(message string) bool {
		return strings.Contains(message, fmt.Sprint("/trace/", leader, "' failed"))
	})
}

// dropFile drops a file on the page. The JavaScript expression content gives the file's contents.
func (p *tab) dropFile(name, content string) {
	p.t.Helper()
	p.do(`const dataTransfer = new DataTransfer();
		dataTransfer.items.add(new File([` + content + `], "` + name + `"));
		for (const type of ["dragover", "drop"])
			document.body.dispatchEvent(new DragEvent(type, {dataTransfer, bubbles: true,
				cancelable: true}))`)
}
