package fuzz

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/sim"
)

// productionServer combines the simulator interfaces that a production server implements.
type productionServer interface {
	sim.Process
	sim.Machined
	sim.Sender
}

// diskLosingServer is a server that loses its whole disk at each restart, but keeps voting.
type diskLosingServer struct{ productionServer }

func (f diskLosingServer) Step(in *sim.Input, out *sim.Out) string {
	if in.Kind == sim.Boot {
		blank := *in
		blank.Disk = &sim.Disk{}
		in = &blank
	}
	return f.productionServer.Step(in, out)
}

// syncSkippingServer is a server that treats its writes as durable before they are synced (B-01).
type syncSkippingServer struct {
	productionServer
	disk *sim.Disk
}

func (h *syncSkippingServer) Step(in *sim.Input, out *sim.Out) string {
	if in.Kind == sim.Boot {
		h.disk = in.Disk
		return h.productionServer.Step(in, out)
	}
	h.productionServer.Step(&sim.Input{Kind: sim.Durable, Now: in.Now, LSN: h.disk.Last()}, out)
	return h.productionServer.Step(in, out)
}

// voteIgnoringServer is a server that ignores the votes reported in promises (B-25).
type voteIgnoringServer struct {
	productionServer
	arena [64]paxos.Entry
}

func (h *voteIgnoringServer) Step(in *sim.Input, out *sim.Out) string {
	var m paxos.Message
	if in.Kind != sim.Deliver || len(in.Message.Body) == 0 {
		return h.productionServer.Step(in, out)
	}
	n, err := paxos.DecodeMessage(in.Message.Body, &m, h.arena[:])
	if err == nil && m.Kind == paxos.Promise {
		for i := range m.Entries {
			m.Entries[i] = paxos.Entry{Kind: paxos.Noop}
		}
		altered, message := *in, *in.Message
		message.Body = append(paxos.AppendMessage(nil, &m), in.Message.Body[n:]...)
		altered.Message = &message
		return h.productionServer.Step(&altered, out)
	}
	return h.productionServer.Step(in, out)
}

// fetchIgnoringServer is a server that ignores Fetch requests, so its peers cannot catch up.
type fetchIgnoringServer struct{ productionServer }

func (s fetchIgnoringServer) Step(in *sim.Input, out *sim.Out) string {
	var m paxos.Message
	var arena [64]paxos.Entry
	if in.Kind == sim.Deliver && len(in.Message.Body) > 0 {
		_, err := paxos.DecodeMessage(in.Message.Body, &m, arena[:])
		if err == nil && m.Kind == paxos.Fetch {
			return ""
		}
	}
	return s.productionServer.Step(in, out)
}

// registerBroken registers a copy of the production protocol whose servers are wrapped by wrap.
func registerBroken(t *testing.T, name string, wrap func(productionServer) sim.Process) {
	p := *protocols.Find(Shipping)
	open := p.Open
	p.Name = name
	p.Open = func(place *sim.Place, o protocols.Options) (func(sim.Node) sim.Process, error) {
		boot, err := open(place, o)
		return func(n sim.Node) sim.Process {
			if s, ok := boot(n).(productionServer); ok {
				return wrap(s)
			}
			return boot(n)
		}, err
	}
	before := protocols.All
	protocols.All = append(before[:len(before):len(before)], &p)
	t.Cleanup(func() { protocols.All = before })
}

// maxShrunkLines is the maximum length of a shrunk scenario: about one page.
const maxShrunkLines = 40

// seedBudget is the number of seeds within which the fuzzer must find a bug.
const seedBudget = 400

// findFailingPlan returns the first plan that fails with the given protocol, and its failure. It
// skips runs that the model rejects first, because a scenario cannot expect such a failure.
func findFailingPlan(t *testing.T, protocol string) (*Plan, *Failure) {
	r := NewRunner()
	for seed := uint64(1); seed <= seedBudget; seed++ {
		p := Draw(seed, Shape{Protocol: protocol})
		if o := r.Run(p, false); o.Failure != nil && o.Failure.Name != formalModelFailure {
			t.Log("seed", seed, o.Failure.Name, firstLine(o.Failure.Detail))
			return p, o.Failure
		}
	}
	require.Fail(t, "nothing was found", "%d seeds", seedBudget)
	return nil, nil
}

func TestBrokenServerIsDetectedAndItsRunIsShrunk(t *testing.T) {
	testenv.Slow(t)
	testenv.NoRace(t)
	for name, wrap := range map[string]func(productionServer) sim.Process{
		"forgetful": func(s productionServer) sim.Process { return diskLosingServer{s} },
		"hasty": func(s productionServer) sim.Process {
			return &syncSkippingServer{productionServer: s}
		},
		"headstrong": func(s productionServer) sim.Process {
			return &voteIgnoringServer{productionServer: s}
		},
		"stingy": func(s productionServer) sim.Process { return fetchIgnoringServer{s} },
	} {
		t.Run(name, func(t *testing.T) {
			registerBroken(t, name, wrap)
			p, f := findFailingPlan(t, name)
			if name == "stingy" {
				testenv.Soak(t) // The bug was found, but shrinking it takes a minute.
			}
			s := Shrink(p, f, Budget{Runs: 1500})
			t.Log(s.Tries, "runs\n"+s.Text)
			require.True(t, s.Failure.Alike(f))
			require.NotEmpty(t, s.Failure.Claim)
			require.LessOrEqual(t, strings.Count(s.Text, "\n"), maxShrunkLines)
			requireExpectationsMet(t, s.Text)
			requireProductionPasses(t, s.Text)
		})
	}
}

// requireProductionPasses requires that the scenario passes with the unmodified production
// protocol.
func requireProductionPasses(t *testing.T, text string) {
	file, err := scenario.Parse("shrunk", text, scenario.Known())
	require.NoError(t, err)
	use, err := scenario.ParseProtocol(Shipping, scenario.Known())
	require.NoError(t, err)
	v, err := scenario.RunFile(file, scenario.Choice{Protocol: use})
	require.NoError(t, err)
	require.True(t, v.Passed, "%+v", v.First.Checks)
}

func TestShrinkingReplacesALossRateWithExplicitDrops(t *testing.T) {
	p := manualPlan(Step{At: 0, Text: "S1 leads"},
		Step{At: 200, Text: "C1 sends put(a,1) put(a,2)"},
		Step{At: 300, Text: "C1 sends put(a,3) to S2"}, Step{At: 400, Text: "C1 sends get(a)"})
	p.World = []Option{{Line: "network delay 5ms loss 40% duplicate 10%",
		Simpler: []string{"", "network delay 1ms"}}} // the client never retries a lost request
	p.Recovers, p.Patience = true, 1000
	f := NewRunner().Run(p, false).Failure
	require.NotNil(t, f)
	require.Equal(t, Unanswered, f.Name)
	s := Shrink(p, f, Budget{Runs: 1500})
	t.Log(s.Tries, "runs\n"+s.Text)
	require.NotContains(t, s.Text, "loss")
	require.Contains(t, s.Text, "lose re")
	require.LessOrEqual(t, strings.Count(s.Text, "\n"), 10, s.Text)
	requireExpectationsMet(t, s.Text)
}
