//go:build !js

package main

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/library"
)

// maxAdvanceCalls bounds the number of calls to advance, so that a run that never ends fails the
// test. It equals the scenario language's limit on the events in one run.
const maxAdvanceCalls = 1_000_000

// wasmInstance is an instance of synod.wasm, like the one in a browser's web worker.
type wasmInstance struct {
	ctx      context.Context
	instance api.Module
}

func TestBrowserWasmMatchesTheNativeBuild(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	open := instanceFactory(t)
	for _, entry := range scenariosToTest(t) {
		t.Run(entry.ID, func(t *testing.T) {
			want, ran := scenario.RunJSON(nil, "", entry.Text)
			require.True(t, ran, "%s", want)
			in := open(t)
			in.write(t, entry.Text)
			require.Equal(t, uint64(1), in.call(t, "runfile", uint64(len(entry.Text))))
			require.Equal(t, string(want), in.result(t))
			for _, slice := range []uint64{1, 1000} {
				require.Equal(t, hashes(t, string(want)), in.runInSlices(t, entry.Text, slice),
					"in slices of %d events", slice)
			}
		})
	}
}

// scenariosToTest returns the library scenarios to test in WebAssembly, which is many times slower
// than native code. For each protocol, it selects the shortest scenario with one run, the shortest
// with many seeds, and the shortest with a search. It omits searches of multi-paxos, which take
// longer than all the others together. If SYNOD_SOAK is set, it returns every scenario.
func scenariosToTest(t *testing.T) []library.Card {
	t.Helper()
	cards, err := library.Index()
	require.NoError(t, err)
	if os.Getenv("SYNOD_SOAK") != "" {
		return cards
	}
	slices.SortStableFunc(cards, func(a, b library.Card) int { return len(a.Text) - len(b.Text) })
	type kind struct {
		protocol        string
		seeds, searches bool
	}
	known := map[kind]bool{{protocol: "multi-paxos", searches: true}: true}
	return slices.DeleteFunc(cards, func(c library.Card) bool {
		of := kind{c.Protocol, hasSeedLoop(c.Text), hasSearch(c.Text)}
		again := known[of]
		known[of] = true
		return again
	})
}

func hasSeedLoop(text string) bool { return strings.Contains(text, "\neach seed ") }
func hasSearch(text string) bool   { return strings.Contains(text, "\nexplore ") }

// instanceFactory compiles synod.wasm and returns a function that creates instances of it. It uses
// the file named by SYNOD_WASM, or builds the program if that variable is not set.
func instanceFactory(t *testing.T) (open func(*testing.T) wasmInstance) {
	t.Helper()
	file := os.Getenv("SYNOD_WASM")
	if file == "" {
		file = filepath.Join(t.TempDir(), "synod.wasm")
		mustRun(t, "go", "run", "../synod/pack", "-o", file)
	}
	program, err := os.ReadFile(file)
	require.NoError(t, err)
	ctx := context.Background()
	runtime := wazero.NewRuntime(ctx)
	t.Cleanup(func() { require.NoError(t, runtime.Close(ctx)) })
	wasi_snapshot_preview1.MustInstantiate(ctx, runtime)
	compiled, err := runtime.CompileModule(ctx, program)
	require.NoError(t, err)
	reactor := wazero.NewModuleConfig().WithName("").WithStartFunctions("_initialize")
	return func(t *testing.T) wasmInstance {
		t.Helper()
		instance, err := runtime.InstantiateModule(ctx, compiled, reactor)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, instance.Close(ctx)) })
		return wasmInstance{ctx, instance}
	}
}

func (in wasmInstance) call(t *testing.T, export string, args ...uint64) uint64 {
	t.Helper()
	results, err := in.instance.ExportedFunction(export).Call(in.ctx, args...)
	require.NoError(t, err, export)
	if len(results) == 0 {
		return 0
	}
	return results[0]
}

// write puts a text where the next export expects its input.
func (in wasmInstance) write(t *testing.T, text string) {
	t.Helper()
	at := in.call(t, "input", uint64(len(text)))
	require.True(t, in.instance.Memory().WriteString(uint32(at), text))
}

// result returns the text result of the last export that was called.
func (in wasmInstance) result(t *testing.T) string {
	t.Helper()
	at, n := in.call(t, "out"), in.call(t, "outlen")
	text, ok := in.instance.Memory().Read(uint32(at), uint32(n))
	require.True(t, ok)
	return string(text)
}

// runInSlices executes the first run of a scenario a few events at a time, as the page does.
func (in wasmInstance) runInSlices(t *testing.T, text string, slice uint64) [2]string {
	t.Helper()
	in.write(t, text)
	require.Equal(t, uint64(1), in.call(t, "open", uint64(len(text)), 0, 0))
	state := uint64(0)
	for range maxAdvanceCalls {
		state = in.call(t, "advance", slice)
		if state != 0 {
			break
		}
	}
	require.Equal(t, uint64(1), state, "the run ends")
	require.Equal(t, uint64(1), in.call(t, "verdict"))
	return hashes(t, in.result(t))
}

// hashes returns the trace hash and the state hash of a verdict, which must be the same on every
// platform.
func hashes(t *testing.T, verdict string) [2]string {
	t.Helper()
	var run struct {
		TraceHash string `json:"trace_hash"`
		StateHash string `json:"state_hash"`
	}
	require.NoError(t, json.Unmarshal([]byte(verdict), &run))
	require.Len(t, run.TraceHash, 16)
	return [2]string{run.TraceHash, run.StateHash}
}
