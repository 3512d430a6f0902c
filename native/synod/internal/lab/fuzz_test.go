package lab

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/native/fuzz"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// silentServer is a server that ignores client requests.
type silentServer struct{ sim.Process }

func (m silentServer) Step(in *sim.Input, out *sim.Out) string {
	if in.Kind == sim.Deliver && in.Message.Kind == 0 {
		return ""
	}
	return m.Process.Step(in, out)
}

// This test changes the list of protocols, so it must not run beside the others.
func TestFuzzFailureIsPrintedAsAReproducingScenario(t *testing.T) {
	p := *protocols.Find(fuzz.Shipping)
	open := p.Open
	p.Name = "mute"
	p.Open = func(place *sim.Place, o protocols.Options) (func(sim.Node) sim.Process, error) {
		boot, err := open(place, o)
		return func(n sim.Node) sim.Process { return silentServer{boot(n)} }, err
	}
	before := protocols.All
	protocols.All = append(before[:len(before):len(before)], &p)
	t.Cleanup(func() { protocols.All = before })

	f := fuzzFlags{seedRange: "20", nodeCount: 3, json: true, protocol: "mute",
		shrinkBudget: fuzz.Budget{Runs: 200}}
	var out, log bytes.Buffer
	err := f.run(t.Context(), &out, &log)
	var e *cli.Exit
	require.ErrorAs(t, err, &e)
	require.Equal(t, cli.ExitUnmet, e.Code)
	var r struct {
		Failures []struct{ Name, Scenario, Link, Command string }
	}
	require.NoError(t, json.Unmarshal(out.Bytes(), &r))
	require.Len(t, r.Failures, 1)
	x := r.Failures[0]
	require.Equal(t, "unanswered", x.Name)
	require.Equal(t, "synod fuzz --seed 1 --nodes 3", x.Command)
	require.LessOrEqual(t, strings.Count(x.Scenario, "\n"), 16, x.Scenario)
	saved := filepath.Join(t.TempDir(), "x.synod")
	require.NoError(t, os.WriteFile(saved, []byte(x.Scenario), 0o600))
	for _, source := range []string{saved, x.Link} {
		require.NoError(t, (&runFlags{}).run(&bytes.Buffer{}, source))
	}

	f.json, f.shrinkBudget.Runs = false, 1
	out.Reset()
	require.Error(t, f.run(t.Context(), &out, &log))
	require.Contains(t, out.String(), "FAILED seed 1 at ")
	require.Contains(t, out.String(), "expect no-progress")
	require.Contains(t, out.String(), "\n#s=2.")
	require.Contains(t, out.String(), "repeat: synod fuzz --seed 1 --nodes 3\n")
	require.Regexp(t, `^Without --public-url, .*\n$`, log.String())
}

func TestFuzzProgressBarTracksTheNearerOfTheTimeAndSeedLimits(t *testing.T) {
	t.Parallel()
	c := fuzz.Config{Count: 100, For: time.Minute}
	line := formatFuzzProgress(fuzz.Totals{Runs: 25, Events: 3e6, Failed: 2}, &c, 30*time.Second)
	require.Equal(t, 12, strings.Count(line, "█"), "half of the time is over")
	require.Contains(t, line, "25 seeds, 3.00 M events, 0.10 M/s")
	require.Contains(t, line, "2 FAILED")
	name, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	defer name.Close()
	require.False(t, cli.IsTerminal(name))
}
