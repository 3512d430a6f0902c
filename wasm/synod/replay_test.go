//go:build !wasip1

package main_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/synodlab/synod/.ci/testenv"
)

func init() { testenv.DisableCache() }

// waitLimit is the timeout for a build or a cluster. It is generous because the machine may be
// busy.
const waitLimit = 5 * time.Minute

// findOrBuild returns the file named by an environment variable. If the variable is not set, it
// builds the file by running the go command with args followed by the output path.
func findOrBuild(t *testing.T, variable string, args ...string) (file string) {
	t.Helper()
	file = os.Getenv(variable)
	if file != "" {
		require.FileExists(t, file) // also makes go test rerun this test when the file changes
		return file
	}
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	file = filepath.Join(t.TempDir(), "program")
	output, err := exec.CommandContext(ctx, "go", append(args, file)...).CombinedOutput()
	require.NoError(t, err, string(output))
	return file
}

// TestRealClusterRecordingReplaysIdenticallyInWasm records a real cluster while clients write to
// it. It replays each node's recording with both the command and synod.wasm, and requires the same
// hash from both (B-32).
func TestRealClusterRecordingReplaysIdenticallyInWasm(t *testing.T) {
	testenv.Slow(t)
	dir := t.TempDir()
	synod := findOrBuild(t, "SYNOD_COMMAND", "-C", "../../native/synod", "build", "-o")
	wasm := findOrBuild(t, "SYNOD_WASM", "run", "./pack", "-o")
	recordCluster(t, synod, dir)
	binary, err := os.ReadFile(wasm)
	require.NoError(t, err)
	tab := newWasmInstance(t, binary)
	for i := range 3 {
		file := filepath.Join(dir, fmt.Sprintf("node%d.transcript", i+1))
		output, err := exec.CommandContext(t.Context(), synod, "replay", file).CombinedOutput()
		require.NoError(t, err, string(output))
		var hash string
		var events, drains uint64
		_, err = fmt.Sscanf(string(output), "%s %d events, %d drains", &hash, &events, &drains)
		require.NoError(t, err, string(output))
		require.Greater(t, events, uint64(200))
		recorded, err := os.ReadFile(file)
		require.NoError(t, err)
		require.Equal(t, fmt.Sprintf("%s %d %d", hash, events, drains), tab.replay(recorded))
		t.Logf("node %d: %s", i+1, output)
	}
}

// recordCluster runs three nodes with synod play, writes through each of them, and stops them.
func recordCluster(t *testing.T, synod, dir string) {
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	c := exec.CommandContext(ctx, synod, "play", "--record", dir)
	out, err := c.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, c.Start())
	var output strings.Builder
	r := bufio.NewReader(out)
	for !strings.Contains(output.String(), "Ctrl-C") {
		line, err := r.ReadString('\n')
		require.NoError(t, err, output.String())
		output.WriteString(line)
	}
	found := regexp.MustCompile(`--endpoints (\S+) `).FindStringSubmatch(output.String())
	require.Len(t, found, 2, output.String())
	for _, endpoint := range strings.Split(found[1], ",") {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint},
			Logger: zap.NewNop()})
		require.NoError(t, err)
		for i := range 60 {
			_, err := client.Put(ctx, fmt.Sprint("k", i), strings.Repeat("v", 200*i))
			for err != nil && ctx.Err() == nil { // the leader may change on a busy machine
				_, err = client.Put(ctx, fmt.Sprint("k", i), strings.Repeat("v", 200*i))
			}
			require.NoError(t, err)
		}
		require.NoError(t, client.Close())
	}
	require.NoError(t, c.Process.Signal(os.Interrupt))
	require.NoError(t, c.Wait())
}

// wasmInstance is an instance of synod.wasm running in wazero.
type wasmInstance struct {
	t      *testing.T
	module api.Module
}

func newWasmInstance(t *testing.T, binary []byte) *wasmInstance {
	r := wazero.NewRuntime(t.Context())
	t.Cleanup(func() { _ = r.Close(context.Background()) })
	wasi_snapshot_preview1.MustInstantiate(t.Context(), r)
	m, err := r.InstantiateWithConfig(t.Context(), binary,
		wazero.NewModuleConfig().WithStartFunctions("_initialize"))
	require.NoError(t, err)
	return &wasmInstance{t, m}
}

func (w *wasmInstance) call(name string, args ...uint64) uint32 {
	results, err := w.module.ExportedFunction(name).Call(w.t.Context(), args...)
	require.NoError(w.t, err, name)
	return uint32(results[0])
}

// replay plays a recording in pieces, as a page does, and returns the result.
func (w *wasmInstance) replay(recorded []byte) string {
	const piece = 100_001
	w.call("replay", 0)
	for len(recorded) > 0 {
		n := min(piece, len(recorded))
		at := w.call("input", uint64(n))
		require.True(w.t, w.module.Memory().Write(at, recorded[:n]))
		require.EqualValues(w.t, 1, w.call("replay", uint64(n)), w.result())
		recorded = recorded[n:]
	}
	return w.result()
}

func (w *wasmInstance) result() string {
	b, ok := w.module.Memory().Read(w.call("out"), w.call("outlen"))
	require.True(w.t, ok)
	return string(b)
}
