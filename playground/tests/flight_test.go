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
)

// dropBytes drops a file, and waits until it is open.
func (p *tab) dropBytes(name string, b []byte) {
	p.t.Helper()
	p.drop(name, `Uint8Array.from(atob("`+base64.StdEncoding.EncodeToString(b)+
		`"), (c) => c.charCodeAt(0))`)
	p.shows("#story h1", name)
}

// opensTheFlightOf opens all that synod trace makes of a cluster in which one node was killed.
func (p *tab) opensTheFlightOf(killed, other *realNode) {
	said, err := exec.CommandContext(p.t.Context(), other.process.Path, "trace", "--json", "--out",
		filepath.Join(p.t.TempDir(), "kill.jsonl"), "--endpoint", other.client, killed.dir).Output()
	require.NoError(p.t, err, string(said))
	var report struct {
		File, Link string
		Nodes      []struct{ Inputs string }
	}
	require.NoError(p.t, json.Unmarshal(said, &report))
	drop := func(name string) {
		b, err := os.ReadFile(name)
		require.NoError(p.t, err)
		p.dropBytes(filepath.Base(name), b)
	}
	drop(report.File)
	p.wait(`document.querySelector("#tables th.down")`)
	require.Len(p.t, report.Nodes, 3)
	for _, n := range report.Nodes {
		drop(n.Inputs)
		p.shows(".replayed", "each as recorded")
	}
	p.do(fmt.Sprintf("location.hash = %q", report.Link))
	p.wait(`!document.querySelector(".replayed") && document.querySelector("#tables th.down")`)
}

// The file is of a leader that was killed, restarted, and saw a partition.
func TestTheTabSaysWhetherItDecidesAsTheNodeDid(t *testing.T) {
	b, err := os.ReadFile("../../native/synod/testdata/version3.inputs")
	require.NoError(t, err)
	p := open(t, desk, "")
	p.dropBytes("same.inputs", b)
	p.shows(".replayed", "each as recorded")

	const drain = "\x17\x08\x00\x00\x00"
	b[bytes.LastIndex(b[:len(b)-500], []byte(drain))+len(drain)]++
	p.dropBytes("other.inputs", b)
	p.shows(".replayed", " 1 not as recorded")
	p.shows(".legend, #legend", "alarm") // the picture marks where
	require.Empty(t, p.axe())
}
