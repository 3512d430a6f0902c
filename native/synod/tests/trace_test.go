package tests

import (
	"bytes"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/native/synod/internal/admin"
	"github.com/synodlab/synod/native/synod/internal/lab"
)

// gatedWriter forwards writes while open returns true, and fails otherwise.
type gatedWriter struct {
	io.Writer
	open func() bool
}

func (g gatedWriter) Write(b []byte) (int, error) {
	if !g.open() {
		return 0, net.ErrClosed
	}
	return g.Writer.Write(b)
}

// startRelay returns the address of a TCP proxy that forwards to the address to while open returns
// true.
func startRelay(t *testing.T, to string, open func() bool) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	pass := func(to, from net.Conn) {
		_, _ = io.Copy(gatedWriter{to, open}, from)
		_ = to.Close()
	}
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			out, err := net.Dial("tcp", to)
			if err != nil {
				_ = in.Close()
				continue
			}
			go pass(in, out)
			go pass(out, in)
		}
	}()
	return l.Addr().String()
}

// relayedPeers returns a --peers flag that routes a node's connections through TCP relays. The
// relays cut off the node whose number is stored in apart. The node's own address is a relay that
// never forwards. Peers learn that address, and could otherwise use it to reach a node that is cut
// off.
func (c *processCluster) relayedPeers(from int, apart *atomic.Int32) string {
	var peers []string
	for to := 1; to <= clusterSize; to++ {
		peers = append(peers, fmt.Sprint(to, "=", startRelay(c.t, c.addrs[to-1].peer, func() bool {
			n := int(apart.Load())
			return from != to && n != from && n != to
		})))
	}
	return "--peers=" + strings.Join(peers, ",")
}

// runTrace runs synod trace, and returns its report and its file.
func runTrace(t *testing.T, wantCode int, args ...string) (r admin.TraceReport, lines string) {
	t.Helper()
	file := filepath.Join(t.ArtifactDir(), "incident.jsonl")
	out, log, code := run(t, append([]string{"trace", "--json", "--out", file}, args...)...)
	require.Equal(t, wantCode, code, out+log)
	require.NoError(t, json.Unmarshal([]byte(out), &r), log)
	b, err := os.ReadFile(file)
	require.NoError(t, err)
	return r, string(b)
}

// requireAccountIsShown checks that every command that takes a report's trace shows its account.
func requireAccountIsShown(t *testing.T, r *admin.TraceReport, lines string) {
	t.Helper()
	require.NotEmpty(t, r.Account)
	require.Equal(t, strings.Count(lines, "\n")-len(r.Account), r.Events)
	var printed strings.Builder
	r.Print(&printed)
	for _, text := range []string{
		printed.String(),
		outputOf(t, "", "run", r.File),
		outputOf(t, "", "run", r.Link),
		html.UnescapeString(outputOf(t, "", "link", "--html", r.File)),
	} {
		for _, line := range r.Account {
			require.True(t, strings.Contains(text, line.String()), line)
		}
	}
}

func TestNodeCrashAndPartitionAreTracedAndReplayed(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	var apart atomic.Int32
	for n := 1; n <= clusterSize; n++ {
		c.start(n, c.relayedPeers(n, &apart))
	}
	puts := func(by int) {
		client := c.client(by)
		for range 3 {
			put(t, client, "secret-key", "secret-value")
		}
	}
	event := func(n int, kind string) string {
		return fmt.Sprintf(`"node":"%d","kind":%q`, n, kind)
	}
	awaitOnDisk := func(n int, text string) {
		c.eventually(text, func() bool {
			r, err := admin.ReadFlightDir(c.dataDir(n))
			return err == nil && bytes.Contains(r.Events, []byte(text))
		})
	}
	killed := c.leader()
	other := killed%clusterSize + 1
	endpoint := "--endpoint=" + c.addrs[other-1].client
	puts(killed)
	awaitOnDisk(killed, event(killed, "execute"))
	c.kill(killed)
	puts(other)

	r, _ := runTrace(t, 1, endpoint)
	require.Len(t, r.Nodes, 2)
	var output strings.Builder
	r.Print(&output)
	require.Contains(t, output.String(), fmt.Sprintf("node %d is missing: ", killed))
	r, lines := runTrace(t, 0, endpoint, c.dataDir(killed))
	require.Len(t, r.Nodes, 3)
	require.Contains(t, lines, event(killed, "crash"))

	c.start(killed, c.relayedPeers(killed, &apart))
	puts(killed)
	cut := c.leader()
	apart.Store(int32(cut))
	puts(cut%clusterSize + 1)
	awaitOnDisk(cut, event(cut, "step-down"))
	apart.Store(0)
	puts(cut)
	awaitOnDisk(cut, `"trusts"`)

	r, lines = runTrace(t, 0, endpoint)
	inLink, err := link.Decode(strings.Replace(r.Link, "#t=", "#s=", 1))
	require.NoError(t, err)
	for _, text := range []string{lines, inLink} {
		require.Regexp(t, "(?s)"+strings.Join([]string{event(killed, "lead"),
			event(killed, "crash"), `"lead"`, event(killed, "restart"),
			event(cut, "step-down")}, ".*"), text)
		require.Contains(t, text, fmt.Sprintf(`"to":"%d","note":"suspects"`, cut))
		require.NotContains(t, text, "secret")
	}
	require.NotContains(t, r.Sensitive, "keys or values")
	requireAccountIsShown(t, &r, lines)
	for _, n := range r.Nodes {
		out, log, code := run(t, "replay", n.Inputs)
		require.Zero(t, code, out+log)
		require.Regexp(t, `\d{2,} decisions, each as recorded`, out)
		require.NotContains(t, out, "another version")
		b, err := os.ReadFile(n.Inputs)
		require.NoError(t, err)
		require.NotContains(t, string(b), "secret")
		if int(n.Node) == killed {
			p, err := lab.PlayBack(bytes.NewReader(b))
			require.NoError(t, err)
			require.Greater(t, p.Comparison().Images, uint64(1), "before the kill, and after")
		}
	}
}

func TestTraceExplainsInvalidArguments(t *testing.T) {
	dir := t.TempDir()
	for want, args := range map[string][]string{
		"no flight recorder events": {"trace", dir},
		"no such file":              {"trace", filepath.Join(dir, "none")},
		"--last -1s":                {"trace", dir, "--last=-1s"},
	} {
		_, log, code := run(t, args...)
		require.Equal(t, 2, code, log)
		require.Contains(t, log, want)
	}
}
