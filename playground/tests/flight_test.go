package tests

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// dropBytes drops a file on the page and waits until the page has opened it.
func (p *tab) dropBytes(name string, b []byte) {
	p.t.Helper()
	p.dropFile(name, `Uint8Array.from(atob("`+base64.StdEncoding.EncodeToString(b)+
		`"), (c) => c.charCodeAt(0))`)
	p.awaitText("#story h1", name)
}

// checkClusterTrace runs `synod trace` on a cluster in which one node was killed, and checks that
// the page opens every file and link that the command produces.
func (p *tab) checkClusterTrace(killed, other *realNode) {
	output, err := exec.CommandContext(p.t.Context(), other.process.Path, "trace", "--json",
		"--out", filepath.Join(p.t.TempDir(), "kill.jsonl"),
		"--endpoint", other.client, killed.dir).Output()
	require.NoError(p.t, err, string(output))
	var report struct {
		File, Link string
		Nodes      []struct{ Inputs string }
	}
	require.NoError(p.t, json.Unmarshal(output, &report))
	drop := func(name string) {
		b, err := os.ReadFile(name)
		require.NoError(p.t, err)
		p.dropBytes(filepath.Base(name), b)
	}
	drop(report.File)
	p.awaitTimeline()
	p.press("#story", "Open in the workbench")
	p.do(`document.querySelector("[title^='To the end']").click()`)
	p.wait(`document.querySelector("#tables th.down")`)
	require.Len(p.t, report.Nodes, 3)
	for _, n := range report.Nodes {
		drop(n.Inputs)
		p.awaitText(".replayed", "all matching the recording")
		p.wait(`!document.querySelector(".foreign")`)
	}
	b, err := os.ReadFile(report.Nodes[0].Inputs)
	require.NoError(p.t, err)
	p.dropBytes("changed.inputs", corruptExcerpt(b))
	p.awaitText(".alarm.replayed", " 1 different from the recording")
	p.awaitText(".legend, #legend", "alarm") // the diagram marks the mismatch
	require.Empty(p.t, p.accessibilityViolations())
	p.do(fmt.Sprintf("location.hash = %q", report.Link))
	p.wait(`!document.querySelector(".replayed")`)
	p.awaitTimeline()
}

// corruptExcerpt corrupts an excerpt from `synod trace`. It changes the recorded hash of one
// of the replica's last outputs, so that a replay no longer matches.
func corruptExcerpt(b []byte) []byte {
	const drain = "\x17\x08\x00\x00\x00"
	b[bytes.LastIndex(b[:len(b)-100], []byte(drain))+len(drain)]++
	return b
}

func TestOpeningARecordingFromAnotherSynodVersionShowsAWarning(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	read := func(name string) []byte {
		b, err := os.ReadFile("../../native/synod/tests/testdata/" + name)
		require.NoError(t, err)
		return b
	}
	p := open(t, desktop, "")
	p.dropBytes("recording", read("77c13e5/recording"))
	p.awaitText(".foreign", "another version")
	p.dropBytes("old.inputs", corruptExcerpt(read("version3.inputs")))
	p.awaitText(".foreign", "another version")
	p.awaitText(".about.replayed", " different from the recording")
	require.Empty(t, p.accessibilityViolations())
}
